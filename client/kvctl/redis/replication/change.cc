#include "client/kvctl/redis/replication/change.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string_view>

#include "client/kvctl/redis/words.h"

namespace starling::migration {
namespace {

struct KnownKind {
  std::string_view command;
  ChangeKind kind;
};
constexpr std::array<KnownKind, 25> known_kinds{{{"SELECT", ChangeKind::select},
                                                 {"MULTI", ChangeKind::begin},
                                                 {"EXEC", ChangeKind::end},
                                                 {"FLUSHDB", ChangeKind::flush},
                                                 {"FLUSHALL", ChangeKind::flush_all},
                                                 {"SWAPDB", ChangeKind::swap},
                                                 {"EVAL", ChangeKind::script},
                                                 {"EVALSHA", ChangeKind::script},
                                                 {"FCALL", ChangeKind::script},
                                                 {"FUNCTION", ChangeKind::definition},
                                                 {"SCRIPT", ChangeKind::nothing},
                                                 {"RREPLAY", ChangeKind::envelope},
                                                 {"PING", ChangeKind::nothing},
                                                 {"REPLPING", ChangeKind::nothing},
                                                 {"REPLCONF", ChangeKind::nothing},
                                                 {"PUBLISH", ChangeKind::nothing},
                                                 {"SPUBLISH", ChangeKind::nothing},
                                                 {"ASKING", ChangeKind::nothing},
                                                 {"WAIT", ChangeKind::nothing},
                                                 {"OPINFO", ChangeKind::nothing},
                                                 {"CLUSTER", ChangeKind::nothing},
                                                 {"CONFIG", ChangeKind::nothing},
                                                 {"DISCARD", ChangeKind::nothing},
                                                 {"PFDEBUG", ChangeKind::nothing},
                                                 {"TRIMSLOTS", ChangeKind::trim_slots}}};

// Where the keys of a command are: from `first` to `last` in steps. A negative `last` counts from
// the end. All other commands have one key behind their name.
struct KeyPlaces {
  std::string_view command;
  std::size_t first;
  std::ptrdiff_t last;
  std::size_t step = 1;
};
constexpr std::array<KeyPlaces, 25> key_places{
    {{"DEL", 1, -1},         {"UNLINK", 1, -1},      {"MSET", 1, -1, 2},
     {"MSETNX", 1, -1, 2},   {"RENAME", 1, 2},       {"RENAMENX", 1, 2},
     {"RPOPLPUSH", 1, 2},    {"LMOVE", 1, 2},        {"SMOVE", 1, 2},
     {"COPY", 1, 2},         {"SINTERSTORE", 1, -1}, {"SUNIONSTORE", 1, -1},
     {"SDIFFSTORE", 1, -1},  {"PFMERGE", 1, -1},     {"PFCOUNT", 1, -1},
     {"BITOP", 2, -1},       {"ZRANGESTORE", 1, 2},  {"GEOSEARCHSTORE", 1, 2},
     {"XGROUP", 2, 2},       {"ZUNIONSTORE", 1, 1},  {"ZINTERSTORE", 1, 1},
     {"ZDIFFSTORE", 1, 1},   {"MSETEX", 2, -1, 2},   {"LMOVEM", 1, 2},
     {"JSON.MSET", 1, -1, 3}}};

// The other commands that a server passes on, in the forms of `plain_changes`.
constexpr std::string_view commands_with_leading_key =
    " APPEND BITFIELD DECR DECRBY EXPIRE EXPIREAT GEOADD GEORADIUS GEORADIUSBYMEMBER GETDEL GETEX"
    " GETSET HDEL HEXPIRE HEXPIREAT HGETDEL HGETEX HINCRBY HINCRBYFLOAT HMSET HPERSIST HPEXPIRE"
    " HPEXPIREAT HSET HSETEX INCR INCRBY INCRBYFLOAT LINSERT LPOP LPUSH LPUSHX LREM LSET LTRIM MOVE"
    " PERSIST PEXPIRE PEXPIREAT PFADD PSETEX RESTORE RESTORE-ASKING RPOP RPUSH RPUSHX SADD SET"
    " SETBIT SETEX SETRANGE SORT SPOP SREM XACK XACKDEL XADD XCLAIM XDEL XDELEX XNACK XSETID XTRIM"
    " ZADD ZINCRBY ZPOPMAX ZPOPMIN ZREM ZREMRANGEBYLEX ZREMRANGEBYRANK ZREMRANGEBYSCORE"
    " JSON.ARRAPPEND JSON.ARRINSERT JSON.ARRPOP JSON.ARRTRIM JSON.CLEAR JSON.DEL JSON.FORGET"
    " JSON.MERGE JSON.NUMINCRBY JSON.NUMMULTBY JSON.NUMPOWBY JSON.SET JSON.STRAPPEND JSON.TOGGLE ";

// The kinds of use of the first key of a command and of the other ones.
struct KnownUses {
  std::string_view command;
  KeyUse::Kind first;
  KeyUse::Kind others;
};
constexpr KeyUse::Kind reads = KeyUse::Kind::reads;
constexpr KeyUse::Kind changes = KeyUse::Kind::changes;
constexpr KeyUse::Kind replaces = KeyUse::Kind::replaces;
constexpr KeyUse::Kind removes = KeyUse::Kind::removes;
constexpr KeyUse::Kind moves = KeyUse::Kind::moves;
constexpr std::array<KnownUses, 31> known_uses{{{"DEL", removes, removes},
                                                {"UNLINK", removes, removes},
                                                {"GETDEL", removes, removes},
                                                {"SET", replaces, replaces},
                                                {"SETEX", replaces, replaces},
                                                {"PSETEX", replaces, replaces},
                                                {"GETSET", replaces, replaces},
                                                {"RESTORE", replaces, replaces},
                                                {"RESTORE-ASKING", replaces, replaces},
                                                {"MSET", replaces, replaces},
                                                {"MSETNX", replaces, replaces},
                                                {"RENAME", moves, replaces},
                                                {"RENAMENX", moves, replaces},
                                                {"MOVE", moves, replaces},
                                                {"COPY", reads, replaces},
                                                {"SINTERSTORE", replaces, reads},
                                                {"SUNIONSTORE", replaces, reads},
                                                {"SDIFFSTORE", replaces, reads},
                                                {"ZINTERSTORE", replaces, reads},
                                                {"ZUNIONSTORE", replaces, reads},
                                                {"ZDIFFSTORE", replaces, reads},
                                                {"ZRANGESTORE", replaces, reads},
                                                {"GEOSEARCHSTORE", replaces, reads},
                                                {"BITOP", replaces, reads},
                                                {"PFMERGE", changes, reads},
                                                {"SORT", reads, reads},
                                                {"GEORADIUS", reads, reads},
                                                {"GEORADIUSBYMEMBER", reads, reads},
                                                {"RPOPLPUSH", changes, changes},
                                                {"LMOVE", changes, changes},
                                                {"SMOVE", changes, changes}}};

std::uint32_t database(const std::string& word) {
  std::uint32_t db = 0;
  std::from_chars(word.data(), word.data() + word.size(), db);
  return db;
}

// SORT list BY weight_* GET object_* STORE result, or GEORADIUS key … STOREDIST result. A pattern
// stands for the keys that it names.
void add_options(const std::string& command, const std::vector<std::string>& words,
                 std::uint32_t db, std::vector<KeyUse>& uses) {
  const std::size_t first = command == "SORT" ? 2 : command == "GEORADIUS" ? 6 : 5;
  for (std::size_t i = first; i + 1 < words.size(); ++i) {
    const std::string option = upper_case(words[i]);
    if (option == "STORE" || option == "STOREDIST") {
      uses.push_back({db, ++i, replaces});
    } else if (option == "BY" || option == "GET") {
      ++i;
      if (words[i].contains('*')) {
        uses.push_back({db, i, reads, true});
      }
    }
  }
}

}  // namespace

ChangeKind kind_of_change(const std::vector<std::string>& words) {
  if (words.size() > 1 && is_word(words[0], "CLUSTER") && is_word(words[1], "FLUSHSLOT")) {
    return ChangeKind::flush_slots;
  }
  const auto* const found =
      std::ranges::find(known_kinds, upper_case(words.front()), &KnownKind::command);
  return found == known_kinds.end() ? ChangeKind::data : found->kind;
}

bool has_known_keys(const std::string& command) {
  return commands_with_leading_key.contains(' ' + command + ' ') ||
         std::ranges::find(key_places, command, &KeyPlaces::command) != key_places.end();
}

std::vector<std::size_t> keys_of_change(const std::vector<std::string>& words) {
  const std::string command = upper_case(words.front());
  const auto* const found = std::ranges::find(key_places, command, &KeyPlaces::command);
  const KeyPlaces places = found == key_places.end() ? KeyPlaces{command, 1, 1} : *found;
  auto size = static_cast<std::ptrdiff_t>(words.size());
  if (command == "MSETEX" && size > 1) {  // MSETEX 2 key value key value PXAT ms
    size = std::min(size, 2 + 2 * std::clamp<std::ptrdiff_t>(integer_in(words[1]), 0, size));
  }
  const auto last = static_cast<std::size_t>(
      std::min(size - 1, places.last < 0 ? size + places.last : places.last));
  std::vector<std::size_t> keys;
  for (std::size_t i = places.first; i <= last; i += places.step) {
    keys.push_back(i);
  }
  if (command.starts_with('Z') && command.ends_with("STORE") && words.size() > 2) {
    std::size_t count = 0;  // ZUNIONSTORE destination 2 key key …
    std::from_chars(words[2].data(), words[2].data() + words[2].size(), count);
    for (std::size_t i = 3; i < words.size() && count > 0 && command != "ZRANGESTORE";
         ++i, --count) {
      keys.push_back(i);
    }
  }
  return keys;
}

std::vector<KeyUse> uses_of_change(const std::vector<std::string>& words, std::uint32_t db) {
  const std::string command = upper_case(words.front());
  const auto* const found = std::ranges::find(known_uses, command, &KnownUses::command);
  const KnownUses known = found == known_uses.end() ? KnownUses{command, changes, changes} : *found;
  std::vector<KeyUse> uses;
  for (const std::size_t i : keys_of_change(words)) {
    uses.push_back({db, i, uses.empty() ? known.first : known.others});
  }
  if (command == "MOVE" && words.size() > 2) {
    uses.push_back({database(words[2]), 1, replaces});
  } else if (command == "COPY" && uses.size() > 1) {
    for (std::size_t i = 3; i + 1 < words.size(); ++i) {
      uses.back().db = upper_case(words[i]) == "DB" ? database(words[i + 1]) : uses.back().db;
    }
  } else if (command == "SORT" || command.starts_with("GEORADIUS")) {
    add_options(command, words, db, uses);
  } else if (command == "SET" && words.size() > 3 &&
             std::any_of(words.begin() + 3, words.end(),
                         [](const std::string& word) { return is_word(word, "KEEPTTL"); })) {
    uses.front().kind = changes;
  }
  return uses;
}

std::vector<KeyName> keys_with_needed_values(std::span<const std::vector<std::string>> commands,
                                             std::uint32_t db) {
  std::vector<KeyName> keys;
  for (const std::vector<std::string>& words : commands) {
    const ChangeKind kind = kind_of_change(words);
    if (kind == ChangeKind::select) {
      db = database(words.back());
    }
    for (const KeyUse& use :
         kind == ChangeKind::data ? uses_of_change(words, db) : std::vector<KeyUse>()) {
      if (use.needs_value() && !use.is_pattern) {
        keys.push_back({use.db, words[use.word]});
      }
    }
  }
  std::ranges::sort(keys);
  keys.erase(std::ranges::unique(keys).begin(), keys.end());
  return keys;
}

}  // namespace starling::migration
