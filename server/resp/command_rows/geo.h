// Places. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo geo_rows[] = {
    {"geoadd", -5, write | denyoom, 1, 1, 1, Group::geo, "3.2.0",
     "Adds members with positions on earth, or moves them", ReplyShape::integer, {},
     "key [NX|XX] [CH] longitude latitude member [longitude latitude member ...]"},
    {"geodist", -4, readonly, 1, 1, 1, Group::geo, "3.2.0",
     "The distance between two members", ReplyShape::bulk_or_nil, {},
     "key member1 member2 [M|KM|FT|MI]"},
    {"geohash", -2, readonly, 1, 1, 1, Group::geo, "3.2.0",
     "The positions of members as geohashes", ReplyShape::array, {},
     "key [member [member ...]]"},
    {"geopos", -2, readonly, 1, 1, 1, Group::geo, "3.2.0",
     "The longitudes and latitudes of members", ReplyShape::array, {},
     "key [member [member ...]]"},
    {"georadius", -6, write | denyoom | movablekeys, 1, 1, 1, Group::geo, "3.2.0",
     "The members within a circle; GEOSEARCH does more", ReplyShape::mixed, {},
     "key longitude latitude radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC|DESC] [STORE key|STOREDIST key]"},
    {"georadius_ro", -6, readonly, 1, 1, 1, Group::geo, "3.2.10",
     "GEORADIUS without STORE", ReplyShape::array, {},
     "key longitude latitude radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC|DESC]"},
    {"georadiusbymember", -5, write | denyoom | movablekeys, 1, 1, 1, Group::geo, "3.2.0",
     "The members within a circle around one of them", ReplyShape::mixed, {},
     "key member radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC|DESC] [STORE key|STOREDIST key]"},
    {"georadiusbymember_ro", -5, readonly, 1, 1, 1, Group::geo, "3.2.10",
     "GEORADIUSBYMEMBER without STORE", ReplyShape::array, {},
     "key member radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC|DESC]"},
    {"geosearch", -7, readonly, 1, 1, 1, Group::geo, "6.2.0",
     "The members within a circle or a box", ReplyShape::array, {},
     "key (FROMMEMBER member|FROMLONLAT longitude latitude) (BYRADIUS radius unit|BYBOX width height unit) [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]"},
    {"geosearchstore", -8, write | denyoom, 1, 2, 1, Group::geo, "6.2.0",
     "Stores the result of GEOSEARCH", ReplyShape::integer, {},
     "destination source (FROMMEMBER member|FROMLONLAT longitude latitude) (BYRADIUS radius unit|BYBOX width height unit) [ASC|DESC] [COUNT count [ANY]] [STOREDIST]"},
};
// clang-format on

}  // namespace starling::resp::command_rows
