#include "server/resp/values/redis_dump.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <iterator>
#include <limits>
#include <utility>
#include <vector>

#include "crdt/types/stream.h"
#include "server/resp/values/dump.h"
#include "server/resp/values/elements.h"
#include "wire/rdb/payload.h"

namespace starling::resp {
namespace {

// All parts of the value as one.
std::optional<rdb::Part> whole_value(std::string_view payload) {
  std::optional<rdb::Part> whole;
  const bool is_good = rdb::read_payload(
      payload, {},
      [&whole](rdb::Part part) {
        if (!whole) {
          whole = std::move(part);
          return true;
        }
        if (!part.field_deadlines.empty() || !whole->field_deadlines.empty()) {
          whole->field_deadlines.resize(whole->items.size() / 2);
          part.field_deadlines.resize(part.items.size() / 2);
        }
        std::ranges::move(part.items, std::back_inserter(whole->items));
        std::ranges::move(part.field_deadlines, std::back_inserter(whole->field_deadlines));
        std::ranges::move(part.commands, std::back_inserter(whole->commands));
        return true;
      },
      [](const std::string&, const std::string&) {});
  return is_good ? std::move(whole) : std::nullopt;
}

std::optional<double> score_of(std::string_view text) {
  constexpr double infinity = std::numeric_limits<double>::infinity();
  if (text == "inf" || text == "-inf") {
    return text == "inf" ? infinity : -infinity;
  }
  double score = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), score);
  return error == std::errc{} && end == text.data() + text.size() && !std::isnan(score)
             ? std::optional(score)
             : std::nullopt;
}

// Elements with what follows each of them. Few elements keep the order that they have in Redis.
// Many are written faster in the order of their rows.
std::optional<std::string> elements(const rdb::Part& part, ObjectType type, std::size_t step) {
  std::vector<std::pair<std::uint32_t, std::size_t>> order;  // the hash and the index of each name
  order.reserve(part.items.size() / step);
  for (std::size_t i = 0; i < part.items.size(); i += step) {
    order.emplace_back(hash_key(part.items[i]), i);
  }
  if (order.size() > max_in_order) {
    std::ranges::sort(order);
  }
  DumpWriter dump(type, !part.field_deadlines.empty());
  for (const auto& [hash, i] : order) {
    dump.add(part.items[i]);
    if (type == ObjectType::sorted_set) {
      const auto score = score_of(part.items[i + 1]);
      if (!score) {
        return std::nullopt;
      }
      dump.add(dumped_score(*score));
    } else if (type == ObjectType::hash) {
      dump.add(part.items[i + 1]);
      if (!part.field_deadlines.empty()) {
        dump.add(dumped_deadline(part.field_deadlines[i / 2]));
      }
    }
  }
  return dump.finish();
}

template <typename Number>
Number number_in_command(std::string_view word) {
  Number number = 0;
  std::from_chars(word.data(), word.data() + word.size(), number);
  return number;
}

// The commands have the words that wire/rdb/stream_value.cc gives them.
void add_to_groups(const std::vector<std::string>& words, DumpWriter& dump) {
  const auto id_at = [&](std::size_t i) { return parse_stream_id(words[i]).value_or(StreamId()); };
  if (words[0] == "XCLAIM") {
    dump.add_pending(id_at(5), {words[3], number_in_command<std::uint64_t>(words[7]),
                                number_in_command<std::uint64_t>(words[9])});
  } else if (words[0] == "XGROUP" && words[1] == "CREATE") {
    dump.add_group(
        words[3], id_at(4),
        words.size() > 7 ? number_in_command<std::int64_t>(words[7]) : StreamGroup::unknown);
  } else if (words[0] == "XGROUP") {
    dump.add_consumer(words[4], std::nullopt);
  }
}

// The first command of the last part is XSETID with the state: see wire/rdb/stream_value.cc.
std::optional<std::string> stream(const rdb::Part& part) {
  const auto found = std::ranges::find_if(
      part.commands, [](const std::vector<std::string>& words) { return words[0] == "XSETID"; });
  if (found == part.commands.end()) {
    return std::nullopt;
  }
  std::vector<std::pair<StreamId, std::vector<std::string_view>>> entries;
  for (auto next = part.items.begin(); next != part.items.end();) {
    const auto id = parse_stream_id(*next++);
    const auto words = static_cast<std::ptrdiff_t>(std::stoull(*next++));
    if (!id || (!entries.empty() && *id <= entries.back().first)) {
      return std::nullopt;
    }
    entries.emplace_back(*id, std::vector<std::string_view>(next, next + words));
    next += words;
  }
  StreamState state{.last = parse_stream_id((*found)[2]).value_or(StreamId()),
                    .added = entries.size(),
                    .deleted = {}};
  if (found->size() > 6) {
    state.added = std::max<std::uint64_t>(state.added, std::stoull((*found)[4]));
    state.deleted = parse_stream_id((*found)[6]).value_or(StreamId());
  }
  if (!entries.empty()) {
    state.last = std::max(state.last, entries.back().first);
  }
  DumpWriter dump(ObjectType::stream);
  dump.add({});
  dump.add(encode_stream_state(state));
  std::uint64_t number = state.added - entries.size();
  for (const auto& [id, fields] : entries) {
    dump.add(stream_subkey(id));
    dump.add(encode_stream_entry(++number, fields));
  }
  for (const std::vector<std::string>& words : part.commands) {
    add_to_groups(words, dump);
  }
  return dump.finish();
}

std::optional<std::string> in_own_form(const rdb::Part& part) {
  switch (part.type) {
    case rdb::Type::string:
    case rdb::Type::list: {
      DumpWriter dump(part.type == rdb::Type::list ? ObjectType::list : ObjectType::string);
      std::ranges::for_each(part.items, [&](const std::string& item) { dump.add(item); });
      return dump.finish();
    }
    case rdb::Type::json: {
      DumpWriter dump(ObjectType::json);
      dump.add(part.items.front());
      return dump.finish();
    }
    case rdb::Type::set:
      return elements(part, ObjectType::set, 1);
    case rdb::Type::hash:
      return elements(part, ObjectType::hash, 2);
    case rdb::Type::sorted_set:
      return elements(part, ObjectType::sorted_set, 2);
    case rdb::Type::stream:
      break;
  }
  return stream(part);
}

}  // namespace

std::string foreign_kind_of_redis_dump(std::string_view bytes) {
  std::string foreign;
  const bool is_good =
      rdb::has_valid_checksum(bytes) &&
      rdb::read_payload(
          bytes, {}, [](const rdb::Part&) { return false; },
          [&foreign](const std::string& kind, const std::string&) { foreign = kind; });
  return is_good && foreign != rdb::memory_of_producers ? foreign : std::string();
}

std::optional<std::string> translate_redis_dump(std::string_view bytes) {
  const auto part = rdb::has_valid_checksum(bytes) ? whole_value(bytes) : std::nullopt;
  return part ? in_own_form(*part) : std::nullopt;
}

}  // namespace starling::resp
