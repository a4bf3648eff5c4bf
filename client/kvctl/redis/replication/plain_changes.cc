#include "client/kvctl/redis/replication/plain_changes.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <limits>
#include <span>
#include <utility>

#include "client/kvctl/redis/replication/stream_trim.h"
#include "wire/rdb/payload.h"

namespace starling::migration {
namespace {

void move_words(std::span<std::string> from, Args& to) {
  std::ranges::move(from, std::back_inserter(to));
}

PlainChanges one_change(Args words) {
  PlainChanges plain;
  plain.changes.push_back(std::move(words));
  return plain;
}

// SET key value [NX|XX|IFEQ old] …
Args set_without_condition(Args words) {
  for (std::size_t i = 3; i < words.size();) {
    const auto option = words.begin() + static_cast<std::ptrdiff_t>(i);
    if (is_word(*option, "NX", "XX")) {
      words.erase(option);
    } else if (is_word(*option, "IFEQ", "IFNE", "IFDEQ", "IFDNE") && i + 1 < words.size()) {
      words.erase(option, option + 2);
    } else {
      ++i;
    }
  }
  return words;
}

// MSETEX count key value … [NX|XX] [PXAT ms|KEEPTTL]
PlainChanges sets_of_msetex(Args words) {
  const std::int64_t count = integer_in(words[1]);
  if (count < 1 || std::cmp_greater(count, (words.size() - 2) / 2)) {
    return one_change(std::move(words));
  }
  const std::size_t end = 2 + 2 * static_cast<std::size_t>(count);
  PlainChanges plain;
  for (std::size_t i = 2; i < end; i += 2) {
    Args set{"SET"};
    move_words(std::span(words).subspan(i, 2), set);
    std::ranges::copy_if(std::span(words).subspan(end), std::back_inserter(set),
                         [](const std::string& word) { return !is_word(word, "NX", "XX"); });
    plain.changes.push_back(std::move(set));
  }
  return plain;
}

// JSON.MSET key path value …: the keys may be in different shards, or not all selected.
PlainChanges sets_of_documents(Args words) {
  PlainChanges plain;
  for (std::size_t i = 1; i < words.size(); i += 3) {
    plain.changes.push_back({"JSON.SET"});
    move_words(std::span(words).subspan(i, 3), plain.changes.back());
  }
  return plain;
}

// Redis 8.4 and later take options behind the fields, too. `each`: the words of one field.
Args with_fields_last(Args words, std::size_t each) {
  const auto fields = std::find_if(words.begin() + 2, words.end(),
                                   [](const std::string& word) { return is_word(word, "FIELDS"); });
  const std::ptrdiff_t left = words.end() - fields - 2;
  const std::int64_t count = left > 0 ? integer_in(fields[1]) : 0;
  if (count > 0 && count <= left / static_cast<std::ptrdiff_t>(each)) {
    std::rotate(fields, fields + 2 + count * static_cast<std::ptrdiff_t>(each), words.end());
  }
  return words;
}

Args hsetex_without_conditions(Args words) {
  words = with_fields_last(std::move(words), 2);
  for (auto word = words.begin() + 2; word != words.end() && !is_word(*word, "FIELDS");) {
    word = is_word(*word, "NX", "XX", "FNX", "FXX") ? words.erase(word) : word + 1;
  }
  return words;
}

// An XADD that repeats a message of its producer adds nothing. It is passed on all the same, with
// `*` in place of an ID.
PlainChanges plain_addition_or_trim(Args words) {
  const auto trim = parse_stream_trim(words);
  if (!trim) {
    return one_change(std::move(words));
  }
  if (trim->has_producer && trim->id < words.size() && words[trim->id] == "*") {
    return {};
  }
  PlainChanges plain = one_change(with_options(std::move(words), *trim));
  plain.left_out = trim->has_producer ? rdb::memory_of_producers : std::string_view();
  return plain;
}

void add_entries(RedisPart& part, std::vector<Args>& commands) {
  for (std::span<std::string> items = part.items; items.size() >= 2;) {  // ID, number, words
    const std::size_t count =
        std::min(static_cast<std::size_t>(integer_in(items[1])), items.size() - 2);
    Args add{"XADD", part.key, std::move(items[0])};
    move_words(items.subspan(2, count), add);
    commands.push_back(std::move(add));
    items = items.subspan(2 + count);
  }
}

std::vector<Args> field_deadline_commands(const RedisPart& part) {
  std::vector<Args> commands;
  for (std::size_t i = 0; i < part.field_deadlines.size(); ++i) {
    if (part.field_deadlines[i] > 0) {
      commands.push_back({"HPEXPIREAT", part.key, std::to_string(part.field_deadlines[i]), "FIELDS",
                          "1", part.items[2 * i]});
    }
  }
  return commands;
}

std::string_view command_that_fills(RedisType type) {
  switch (type) {
    case RedisType::string:
      return "SET";
    case RedisType::list:
      return "RPUSH";
    case RedisType::set:
      return "SADD";
    case RedisType::hash:
      return "HSET";
    case RedisType::stream:
      return "XADD";
    case RedisType::json:
      return "JSON.SET";
    case RedisType::sorted_set:
      break;
  }
  return "ZADD";
}

}  // namespace

PlainChanges plain_changes(Args words) {
  const std::string_view command = words.front();
  if (words.size() < 2) {
    return one_change(std::move(words));
  }
  if (command == "SET") {
    return one_change(set_without_condition(std::move(words)));
  }
  if (command == "SETNX" || command == "MSETNX" || command == "HSETNX") {
    words.front().resize(command.size() - 2);
    return one_change(std::move(words));
  }
  if (command == "DELEX" || command == "DELIFEQ") {
    return one_change({"DEL", std::move(words[1])});
  }
  if (command == "MSETEX") {
    return sets_of_msetex(std::move(words));
  }
  if (command == "JSON.MSET" && words.size() % 3 == 1) {
    return sets_of_documents(std::move(words));
  }
  if (command == "HSETEX") {
    return one_change(hsetex_without_conditions(std::move(words)));
  }
  if (command == "HPEXPIREAT") {
    return one_change(with_fields_last(std::move(words), 1));
  }
  if (command == "PEXPIREMEMBERAT" && words.size() == 4) {  // of KeyDB; fails for a set
    return one_change({"HPEXPIREAT", words[1], words[3], "FIELDS", "1", words[2]});
  }
  if (command == "XADD" || command == "XTRIM") {
    return plain_addition_or_trim(std::move(words));
  }
  if (command == "XIDMPRECORD" || command == "XCFGSET") {
    return {.left_out = command == "XCFGSET" ? std::string_view() : rdb::memory_of_producers};
  }
  return one_change(std::move(words));
}

std::optional<std::pair<Args, Args>> halves_of_change(const Args& words) {
  const std::string_view command = words.front();
  const bool has_pairs = is_word(command, "MSET", "HSET", "HMSET", "ZADD");
  if (!has_pairs && !is_word(command, "SADD", "LPUSH", "RPUSH", "LPUSHX", "RPUSHX")) {
    return std::nullopt;
  }
  std::size_t first = command == "MSET" ? 1 : 2;
  while (command == "ZADD" && first < words.size() &&
         is_word(words[first], "NX", "XX", "GT", "LT", "CH")) {
    ++first;
  }
  const std::size_t each = has_pairs ? 2 : 1;
  if (words.size() < first + 2 * each) {
    return std::nullopt;
  }
  const auto items = words.begin() + static_cast<std::ptrdiff_t>(first);
  const auto middle = items + static_cast<std::ptrdiff_t>((words.size() - first) / each / 2 * each);
  std::pair halves{Args(words.begin(), middle), Args(words.begin(), items)};
  halves.second.insert(halves.second.end(), middle, words.end());
  return halves;
}

std::string_view foreign_kind_of_change(std::string_view command) {
  constexpr std::array<std::string_view, 7> of_arrays{"ARSET",      "ARMSET", "ARINSERT", "ARDEL",
                                                      "ARDELRANGE", "ARRING", "ARSEEK"};
  if (std::ranges::find(of_arrays, command) != of_arrays.end()) {
    return "change of a value of the type array";
  }
  if (command == "VADD" || command == "VREM" || command == "VSETATTR") {
    return "change of a value of the type vectorset";
  }
  return command.contains('.') && !command.starts_with("JSON.") ? "change of a value of a module"
                                                                : std::string_view();
}

std::vector<Args> commands_of_part(RedisPart part) {
  std::vector<Args> commands;
  if (part.first) {
    commands.push_back({"DEL", part.key});
  }
  std::vector<Args> deadlines = field_deadline_commands(part);
  if (part.type == RedisType::stream) {
    add_entries(part, commands);
  } else if (!part.items.empty()) {
    for (std::size_t i = 0; part.type == RedisType::sorted_set && i + 1 < part.items.size();
         i += 2) {
      std::swap(part.items[i], part.items[i + 1]);  // ZADD takes the score first
    }
    commands.push_back({std::string(command_that_fills(part.type)), part.key});
    if (part.type == RedisType::json) {
      commands.back().emplace_back("$");
    }
    move_words(part.items, commands.back());
  }
  std::ranges::move(deadlines, std::back_inserter(commands));
  std::ranges::move(part.commands, std::back_inserter(commands));
  if (part.expires_at_ms) {
    commands.push_back({"PEXPIREAT", part.key, std::to_string(*part.expires_at_ms)});
  }
  return commands;
}

std::optional<std::vector<Args>> commands_of_restore(const Args& words, std::int64_t now_ms,
                                                     LeftOut& left_out) {
  if (words.size() < 4) {
    return std::nullopt;
  }
  std::vector<Args> commands{{"DEL", words[1]}};
  const auto take = [&commands](RedisPart part) {
    part.first = false;
    std::ranges::move(commands_of_part(std::move(part)), std::back_inserter(commands));
    return true;
  };
  const auto leave_out = [&left_out](const std::string& kind, const std::string& key) {
    left_out.note_skipped(kind, key);
  };
  if (!rdb::read_payload(words[3], {.key = words[1]}, take, leave_out)) {
    return std::nullopt;
  }
  const bool is_moment = std::any_of(words.begin() + 4, words.end(),
                                     [](const std::string& one) { return is_word(one, "ABSTTL"); });
  const std::int64_t base = is_moment ? 0 : now_ms;
  const std::int64_t ttl =
      std::min(integer_in(words[2]), std::numeric_limits<std::int64_t>::max() - base);
  if (ttl > 0 && commands.size() > 1) {
    commands.push_back({"PEXPIREAT", words[1], std::to_string(base + ttl)});
  }
  return commands;
}

}  // namespace starling::migration
