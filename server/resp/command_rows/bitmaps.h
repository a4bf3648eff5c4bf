// Bitmaps. Rows of the command table, which command_table.cc joins.
#pragma once

#include "server/resp/table/command_table.h"

namespace starling::resp::command_rows {

using namespace flag;

// clang-format off
inline constexpr CommandInfo bitmap_rows[] = {
    {"bitcount", -2, readonly, 1, 1, 1, Group::bitmap, "2.6.0",
     "The number of bits that are set", ReplyShape::integer, {},
     "key [start end [BYTE|BIT]]"},
    {"bitfield", -2, write | denyoom, 1, 1, 1, Group::bitmap, "3.2.0",
     "Reads and writes integers of any number of bits within a string", ReplyShape::array, {},
     "key [GET encoding offset|[OVERFLOW WRAP|SAT|FAIL] SET encoding offset value|INCRBY encoding offset increment ...]"},
    {"bitfield_ro", -2, readonly | fast, 1, 1, 1, Group::bitmap, "6.0.0",
     "Reads integers of any number of bits within a string", ReplyShape::array, {},
     "key [GET encoding offset ...]"},
    {"bitop", -4, write | denyoom, 2, -1, 1, Group::bitmap, "2.6.0",
     "Combines strings bit by bit", ReplyShape::integer, {},
     "AND|OR|XOR|NOT|DIFF|DIFF1|ANDOR|ONE destkey key [key ...]"},
    {"bitpos", -3, readonly, 1, 1, 1, Group::bitmap, "2.8.7",
     "The position of the first bit that is 0 or 1", ReplyShape::integer, {},
     "key bit [start [end [BYTE|BIT]]]"},
    {"getbit", 3, readonly | fast, 1, 1, 1, Group::bitmap, "2.2.0",
     "Whether a bit is set", ReplyShape::integer, {},
     "key offset"},
    {"setbit", 4, write | denyoom, 1, 1, 1, Group::bitmap, "2.2.0",
     "Sets or clears a bit, and returns its old value", ReplyShape::integer, {},
     "key offset value"},
};
// clang-format on

}  // namespace starling::resp::command_rows
