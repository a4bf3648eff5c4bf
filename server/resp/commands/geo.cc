// GEO commands. A place is the score of a sorted set member: the number of a cell in a grid over
// the earth.
#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/types/string.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/resp/commands/families.h"
#include "server/resp/values/geo_grid.h"
#include "server/resp/values/scored.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::Object;
using replica::ScoreOrder;

// ---------------------------------------------------------------- words and replies

std::optional<GeoPlace> read_place(const Call& call, std::size_t at) {
  const auto longitude = parse_score(call[at]);
  const auto latitude = longitude ? parse_score(call[at + 1]) : std::nullopt;
  if (!latitude) {
    call.not_a_float();
    return std::nullopt;
  }
  if (std::fabs(*longitude) > max_longitude || std::fabs(*latitude) > max_latitude) {
    std::array<char, 700> text{};  // two doubles of up to 309 digits
    std::snprintf(text.data(), text.size(), "ERR invalid longitude,latitude pair %f,%f", *longitude,
                  *latitude);
    call.reply.error(text.data());
    return std::nullopt;
  }
  return GeoPlace{*longitude, *latitude};
}

std::optional<double> read_unit_m(const Call& call, std::size_t at) {
  constexpr std::array units{std::pair{"M", 1.0}, std::pair{"KM", 1000.0}, std::pair{"FT", 0.3048},
                             std::pair{"MI", 1609.34}};
  const auto* unit =
      std::ranges::find_if(units, [&](const auto& one) { return is_word(call[at], one.first); });
  if (unit == units.end()) {
    call.reply.error("ERR unsupported unit provided. please use M, KM, FT, MI");
    return std::nullopt;
  }
  return unit->second;
}

// Reads "radius unit".
bool read_circle(const Call& call, std::size_t at, GeoArea& area) {
  const auto radius = parse_score(call[at]);
  if (!radius || *radius < 0) {
    call.reply.error(radius ? "ERR radius cannot be negative" : "ERR need numeric radius");
    return false;
  }
  const auto unit_m = read_unit_m(call, at + 1);
  area.is_box = false;
  area.radius = *radius;
  area.unit_m = unit_m.value_or(1);
  return unit_m.has_value();
}

// Reads "width height unit".
bool read_box(const Call& call, std::size_t at, GeoArea& area) {
  const auto width = parse_score(call[at]);
  const auto height = width ? parse_score(call[at + 1]) : std::nullopt;
  if (!height) {
    call.reply.error(width ? "ERR need numeric height" : "ERR need numeric width");
    return false;
  }
  if (*width < 0 || *height < 0) {
    call.reply.error("ERR height or width cannot be negative");
    return false;
  }
  const auto unit_m = read_unit_m(call, at + 2);
  area.is_box = true;
  area.width = *width;
  area.height = *height;
  area.unit_m = unit_m.value_or(1);
  return unit_m.has_value();
}

void reply_distance(const Call& call, double distance) {
  std::array<char, 340> text{};
  const int size = std::snprintf(text.data(), text.size(), "%.4f", distance);
  call.reply.bulk({text.data(), static_cast<std::size_t>(size)});
}

void reply_place(const Call& call, const GeoPlace& place) {
  call.reply.array(2);
  call.reply.decimal(format_real(place.longitude));
  call.reply.decimal(format_real(place.latitude));
}

std::optional<GeoPlace> place_of_member(const Object& object, std::string_view member) {
  const auto score = CountedRegister::member(object, member).score();
  return score ? std::optional(geo_place(*score)) : std::nullopt;
}

// ---------------------------------------------------------------- members and their places

// Computes the scores of the places, then runs ZADD with them.
void geoadd(Call& call) {
  std::size_t first = 2;
  bool if_absent = false;
  bool if_present = false;
  for (; first < call.size(); ++first) {
    if (is_word(call[first], "NX")) {
      if_absent = true;
    } else if (is_word(call[first], "XX")) {
      if_present = true;
    } else if (!is_word(call[first], "CH")) {
      break;
    }
  }
  if ((call.size() - first) % 3 != 0 || (if_absent && if_present)) {
    call.syntax_error();
    return;
  }
  std::vector<std::string> scores;
  for (std::size_t i = first; i < call.size(); i += 3) {
    const auto place = read_place(call, i);
    if (!place) {
      return;
    }
    scores.push_back(std::to_string(geo_score(*place)));
  }
  std::vector<std::string_view> words(call.args.begin(),
                                      call.args.begin() + static_cast<std::ptrdiff_t>(first));
  for (std::size_t i = 0; i < scores.size(); ++i) {
    words.push_back(scores[i]);
    words.push_back(call[first + 3 * i + 2]);
  }
  Call as_scores = call;
  as_scores.args = words;
  add_scored(as_scores);
}

void geopos(Call& call) {
  const auto object = sorted_set_at(call, call[1]);
  if (!object) {
    return;
  }
  call.reply.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    const auto place = place_of_member(*object, call[i]);
    place ? reply_place(call, *place) : call.reply.nil_array();
  }
}

void geohash_(Call& call) {
  const auto object = sorted_set_at(call, call[1]);
  if (!object) {
    return;
  }
  call.reply.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    const auto place = place_of_member(*object, call[i]);
    place ? call.reply.bulk(geohash(*place)) : call.reply.nil();
  }
}

void geodist(Call& call) {
  if (call.size() > 5) {
    call.syntax_error();
    return;
  }
  const auto unit_m = call.size() == 5 ? read_unit_m(call, 4) : std::optional(1.0);
  const auto object = unit_m ? sorted_set_at(call, call[1]) : std::nullopt;
  if (!object) {
    return;
  }
  const auto from = place_of_member(*object, call[2]);
  const auto to = place_of_member(*object, call[3]);
  from&& to ? reply_distance(call, geo_distance_m(*from, *to) / *unit_m) : call.reply.nil();
}

// ---------------------------------------------------------------- searches

struct Found {
  std::string member;
  double score;
  GeoPlace place;
  double distance_m;
};

enum class Order : std::uint8_t { none, nearest, farthest };

struct GeoSearch {
  // Set by the command's name.
  bool by_words = false;                   // GEOSEARCH: center and form are options
  bool may_store = false;                  // GEORADIUS: STORE is an option
  std::optional<std::size_t> target = {};  // the argument with the key for the result

  GeoArea area = {};
  bool has_member = false;
  bool has_place = false;
  bool has_circle = false;
  bool has_box = false;
  bool with_distance = false;
  bool with_hash = false;
  bool with_place = false;
  bool store_distance = false;
  bool any = false;
  Order order = Order::none;
  std::int64_t count = 0;  // 0: all
};

// If the member does not exist, the search finds nothing.
bool read_center(const Call& call, const Object& object, std::size_t at, GeoSearch& search) {
  if (!object.exists()) {
    return true;
  }
  const auto place = place_of_member(object, call[at]);
  if (!place) {
    call.reply.error("ERR could not decode requested zset member");
    return false;
  }
  search.area.center = *place;
  return true;
}

// Reads the option at argument `i` and moves `i` to its last word. False if it is invalid; the
// error is answered then.
bool read_option(const Call& call, const Object& object, std::size_t& i, GeoSearch& search) {
  const std::string_view word = call[i];
  const std::size_t left = call.size() - i - 1;
  if (is_word(word, "WITHDIST")) {
    search.with_distance = true;
  } else if (is_word(word, "WITHHASH")) {
    search.with_hash = true;
  } else if (is_word(word, "WITHCOORD")) {
    search.with_place = true;
  } else if (is_word(word, "ANY")) {
    search.any = true;
  } else if (is_word(word, "ASC")) {
    search.order = Order::nearest;
  } else if (is_word(word, "DESC")) {
    search.order = Order::farthest;
  } else if (is_word(word, "COUNT") && left >= 1) {
    const auto count = call.integer(++i);
    if (count && *count <= 0) {
      call.reply.error("ERR COUNT must be > 0");
    }
    search.count = count.value_or(0);
    return search.count > 0;
  } else if ((is_word(word, "STORE") || is_word(word, "STOREDIST")) && left >= 1 &&
             search.may_store) {
    search.store_distance = is_word(word, "STOREDIST");
    search.target = ++i;
  } else if (is_word(word, "STOREDIST") && search.by_words && search.target) {
    search.store_distance = true;
  } else if (is_word(word, "FROMMEMBER") && left >= 1 && search.by_words && !search.has_place) {
    search.has_member = true;
    return read_center(call, object, ++i, search);
  } else if (is_word(word, "FROMLONLAT") && left >= 2 && search.by_words && !search.has_member) {
    const auto place = read_place(call, i + 1);
    search.area.center = place.value_or(GeoPlace{});
    search.has_place = true;
    i += 2;
    return place.has_value();
  } else if (is_word(word, "BYRADIUS") && left >= 2 && search.by_words && !search.has_box) {
    search.has_circle = true;
    i += 2;
    return read_circle(call, i - 1, search.area);
  } else if (is_word(word, "BYBOX") && left >= 3 && search.by_words && !search.has_circle) {
    search.has_box = true;
    i += 3;
    return read_box(call, i - 2, search.area);
  } else {
    call.syntax_error();
    return false;
  }
  return true;
}

// The error for options that exclude each other.
std::optional<std::string> contradiction(const Call& call, const GeoSearch& search) {
  if (search.target && (search.with_distance || search.with_hash || search.with_place)) {
    return std::string(search.by_words ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS") +
           " is not compatible with WITHDIST, WITHHASH and WITHCOORD options";
  }
  const std::string name(call[0]);
  if (search.by_words && !search.has_member && !search.has_place) {
    return "exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name;
  }
  if (search.by_words && !search.has_circle && !search.has_box) {
    return "exactly one of BYRADIUS and BYBOX can be specified for " + name;
  }
  if (search.any && search.count == 0) {
    return "the ANY argument requires COUNT argument";
  }
  return std::nullopt;
}

// Reads only the scores of the cells around the center. With ANY the search ends after COUNT
// members.
std::vector<Found> found_in(const Object& object, const GeoSearch& search) {
  std::vector<Found> found;
  const std::size_t enough = search.any ? static_cast<std::size_t>(search.count) : SIZE_MAX;
  object.transaction().by_score(object.key(), [&](const ScoreOrder& index) {
    for (const GeoCell& cell : cells_around(search.area)) {
      const auto before = [&](std::uint64_t score) {
        return index.count_before([&](const ScoreOrder::Entry& entry) {
          return entry.score < static_cast<double>(score);
        });
      };
      const std::size_t first = before(cell.first_score());
      const std::size_t end = std::max(before(cell.end_score()), first);
      if (found.size() >= enough || !object.transaction().step(end - first)) {
        return;
      }
      index.for_each(first, end - first, ScoreOrder::Direction::up,
                     [&](const ScoreOrder::Entry& entry) {
                       const GeoPlace place = geo_place(entry.score);
                       if (found.size() < enough && search.area.holds(place) &&
                           object.transaction().charge(sizeof(Found) + entry.member.size())) {
                         found.push_back({std::string(entry.member), entry.score, place,
                                          geo_distance_m(search.area.center, place)});
                       }
                       object.transaction().step(0);
                     });
    }
  });
  return found;
}

void reply_found(const Call& call, const GeoSearch& search, const std::vector<Found>& found) {
  const std::size_t more = (search.with_distance ? 1U : 0U) + (search.with_hash ? 1U : 0U) +
                           (search.with_place ? 1U : 0U);
  call.reply.array(found.size());
  for (const Found& one : found) {
    if (more > 0) {
      call.reply.array(more + 1);
    }
    call.reply.bulk(one.member);
    if (search.with_distance) {
      reply_distance(call, one.distance_m / search.area.unit_m);
    }
    if (search.with_hash) {
      call.reply.integer(static_cast<std::int64_t>(geo_bits(one.score)));
    }
    if (search.with_place) {
      reply_place(call, one.place);
    }
    call.tx->step(0);
  }
}

// Reads the options from argument `first` on, then runs the search.
void search_from(Call& call, const Object& object, std::size_t first, GeoSearch search) {
  for (std::size_t i = first; i < call.size(); ++i) {
    if (!read_option(call, object, i, search)) {
      return;
    }
  }
  if (const auto wrong = contradiction(call, search)) {
    call.reply.error("ERR " + *wrong);
    return;
  }
  std::vector<Found> found = object.exists() ? found_in(object, search) : std::vector<Found>{};
  if (search.order == Order::none && search.count > 0 && !search.any) {
    search.order = Order::nearest;
  }
  if (search.order != Order::none) {
    call.tx->run_off_thread([&] {
      std::ranges::stable_sort(found, [&](const Found& a, const Found& b) {
        return search.order == Order::nearest ? a.distance_m < b.distance_m
                                              : a.distance_m > b.distance_m;
      });
    });
  }
  if (search.count > 0 && found.size() > static_cast<std::size_t>(search.count)) {
    found.erase(found.begin() + search.count, found.end());
  }
  if (!search.target) {
    reply_found(call, search, found);
    return;
  }
  ScoredMembers members;
  for (Found& one : found) {
    members.push_back({search.store_distance ? one.distance_m / search.area.unit_m : one.score,
                       std::move(one.member)});
  }
  store_scored(call, call[*search.target], members,
               search.by_words ? "geosearchstore" : "georadiusstore");
}

void geosearch(Call& call) {
  if (const auto object = sorted_set_at(call, call[1])) {
    search_from(call, *object, 2, {.by_words = true});
  }
}

void geosearchstore(Call& call) {
  if (const auto object = sorted_set_at(call, call[2])) {
    call.notify_if_missing(*object);
    search_from(call, *object, 3, {.by_words = true, .target = 1});
  }
}

// GEORADIUS key longitude latitude radius unit …
void georadius(Call& call) {
  const auto object = sorted_set_at(call, call[1]);
  const auto center = object ? read_place(call, 2) : std::nullopt;
  GeoSearch search{.may_store = call.info.has(flag::write)};
  search.area.center = center.value_or(GeoPlace{});
  if (center && read_circle(call, 4, search.area)) {
    search_from(call, *object, 6, search);
  }
}

// GEORADIUSBYMEMBER key member radius unit …; if the key does not exist, the radius is not checked.
void georadiusbymember(Call& call) {
  const auto object = sorted_set_at(call, call[1]);
  GeoSearch search{.may_store = call.info.has(flag::write)};
  if (object && read_center(call, *object, 2, search) &&
      (!object->exists() || read_circle(call, 3, search.area))) {
    search_from(call, *object, 5, search);
  }
}

}  // namespace

CommandRows geo_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"geoadd", geoadd, -5, write | denyoom | on_data, one_key("RW update"),
     Group::geo, "3.2.0", ReplyShape::integer,
     "key [NX|XX] [CH] longitude latitude member [longitude latitude member ...]",
     "Adds members with positions on earth, or moves them", "O(N log M) for the given members",
     "The later position of a member is read."},
    {"geodist", geodist, -4, readonly | on_data, one_key("RO access"),
     Group::geo, "3.2.0", ReplyShape::bulk_or_nil, "key member1 member2 [M|KM|FT|MI]",
     "The distance between two members", "O(1)"},
    {"geohash", geohash_, -2, readonly | on_data, one_key("RO access"),
     Group::geo, "3.2.0", ReplyShape::array, "key [member [member ...]]",
     "The positions of members as geohashes", "O(N) for the given members"},
    {"geopos", geopos, -2, readonly | on_data, one_key("RO access"),
     Group::geo, "3.2.0", ReplyShape::array, "key [member [member ...]]",
     "The longitudes and latitudes of members", "O(N) for the given members"},
    {"georadius", georadius, -6, write | denyoom | movablekeys | on_data,
     one_key("RO access").and_keys(KeySearch::store_option, 6, "OW update"),
     Group::geo, "3.2.0", ReplyShape::mixed,
     "key longitude latitude radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] "
     "[ASC|DESC] [STORE key|STOREDIST key]",
     "The members within a circle; GEOSEARCH does more",
     "O(log M + N) for the members in the surrounding cells"},
    {"georadius_ro", georadius, -6, readonly | on_data, one_key("RO access"),
     Group::geo, "3.2.10", ReplyShape::array,
     "key longitude latitude radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] "
     "[ASC|DESC]",
     "GEORADIUS without STORE", "O(log M + N) for the members in the surrounding cells"},
    {"georadiusbymember", georadiusbymember, -5, write | denyoom | movablekeys | on_data,
     one_key("RO access").and_keys(KeySearch::store_option, 5, "OW update"),
     Group::geo, "3.2.0", ReplyShape::mixed,
     "key member radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC|DESC] "
     "[STORE key|STOREDIST key]",
     "The members within a circle around one of them",
     "O(log M + N) for the members in the surrounding cells"},
    {"georadiusbymember_ro", georadiusbymember, -5, readonly | on_data, one_key("RO access"),
     Group::geo, "3.2.10", ReplyShape::array,
     "key member radius unit [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC|DESC]",
     "GEORADIUSBYMEMBER without STORE", "O(log M + N) for the members in the surrounding cells"},
    {"geosearch", geosearch, -7, readonly | on_data, one_key("RO access"),
     Group::geo, "6.2.0", ReplyShape::array,
     "key (FROMMEMBER member|FROMLONLAT longitude latitude) (BYRADIUS radius unit|BYBOX width "
     "height unit) [ASC|DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
     "The members within a circle or a box",
     "O(log M + N) for the members in the surrounding cells"},
    {"geosearchstore", geosearchstore, -8, write | denyoom | on_data,
     key_range(1, 2, 1, "OW update", "RO access"),
     Group::geo, "6.2.0", ReplyShape::integer,
     "destination source (FROMMEMBER member|FROMLONLAT longitude latitude) (BYRADIUS radius "
     "unit|BYBOX width height unit) [ASC|DESC] [COUNT count [ANY]] [STOREDIST]",
     "Stores the result of GEOSEARCH", "O(log M + N) for the members in the surrounding cells",
     "Replaces the elements that this node has seen in the destination; concurrent elements join "
     "it."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
