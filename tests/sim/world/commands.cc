#include "tests/sim/world/commands.h"

#include <array>
#include <cstdio>
#include <utility>
#include <vector>

#include "tests/sim/base/redis_command.h"

namespace starling::sim {

using wire::Command;
using wire::CommandCode;

// Returns a key for this type. Most commands use a key only for its own type.
std::string CommandMix::key_for(ObjectType type) {
  static constexpr std::array types = {
      ObjectType::string,      ObjectType::string,     ObjectType::set,  ObjectType::set,
      ObjectType::hash,        ObjectType::hash,       ObjectType::flag, ObjectType::mv_register,
      ObjectType::sorted_set,  ObjectType::sorted_set, ObjectType::list, ObjectType::list,
      ObjectType::hyperloglog, ObjectType::stream};
  for (;;) {
    const std::size_t i = random_.below(keys);
    const bool is_document = taste_.documents && (i == 1 || i == 3);
    if ((is_document ? ObjectType::json : types[i % types.size()]) == type ||
        random_.chance(0.02)) {
      return key(i);
    }
  }
}

std::string CommandMix::word() {
  if (taste_.large_values && random_.chance(0.2)) {
    return std::string(random_.between(500, 5000), static_cast<char>('a' + random_.below(26)));
  }
  return random_.chance(0.4) ? std::to_string(static_cast<std::int64_t>(random_.below(2000)) - 1000)
                             : "w" + std::to_string(random_.below(10'000));
}

std::int64_t CommandMix::delta() {
  if (random_.chance(0.02)) {  // sometimes close to the limits of 64 bits
    return random_.chance(0.5) ? std::int64_t{1} << 62 : -(std::int64_t{1} << 62);
  }
  return static_cast<std::int64_t>(random_.below(30)) - 10;
}

Command CommandMix::to_taste(Command command) const {
  using enum CommandCode;
  for (const auto& [add_wins, remove_wins] : {std::pair{set_add, rw_set_add},
                                              {set_remove, rw_set_remove},
                                              {set_has, rw_set_has},
                                              {set_members, rw_set_members},
                                              {set_size, rw_set_size},
                                              {flag_enable, dw_flag_enable},
                                              {flag_disable, dw_flag_disable},
                                              {flag_get, dw_flag_get}}) {
    if (taste_.remove_wins && command.code == add_wins) {
      command.code = remove_wins;
    }
  }
  return command;
}

Command CommandMix::any_write() {
  const std::uint64_t dice = random_.below(100);
  if (dice < 12) {
    return {CommandCode::set, 0, key_for(ObjectType::string), {word()}, 0};
  }
  if (dice < 28) {
    return {CommandCode::incr, 0, key_for(ObjectType::string), {}, delta()};
  }
  if (dice < 36) {
    return {CommandCode::del, 0, any_key(), {}, 0};
  }
  if (dice < 60) {
    const bool add = dice < 50;
    std::vector<std::string> elements{element()};
    while (random_.chance(add ? 0.4 : 0.3)) {
      elements.push_back(element());
    }
    return {add ? CommandCode::set_add : CommandCode::set_remove, 0, key_for(ObjectType::set),
            std::move(elements), 0};
  }
  if (dice < 70) {
    std::vector<std::string> pairs{field(), word()};
    if (random_.chance(0.3)) {
      pairs.insert(pairs.end(), {field(), word()});
    }
    return {CommandCode::hash_set, 0, key_for(ObjectType::hash), std::move(pairs), 0};
  }
  if (dice < 76) {
    return {CommandCode::hash_del, 0, key_for(ObjectType::hash), {field(), field()}, 0};
  }
  if (dice < 85) {
    return {CommandCode::hash_incr, 0, key_for(ObjectType::hash), {field()}, delta()};
  }
  if (dice < 93) {
    return {dice < 90 ? CommandCode::flag_enable : CommandCode::flag_disable,
            0,
            key_for(ObjectType::flag),
            {},
            0};
  }
  return {CommandCode::mv_set, 0, key_for(ObjectType::mv_register), {word()}, 0};
}

Command CommandMix::any_read() {
  switch (random_.below(12)) {
    case 0:
    case 1:
      return {CommandCode::get, 0, key_for(ObjectType::string), {}, 0};
    case 2:
      return {CommandCode::set_members, 0, key_for(ObjectType::set), {}, 0};
    case 3:
      return {CommandCode::set_has, 0, key_for(ObjectType::set), {element()}, 0};
    case 4:
      return {CommandCode::hash_get, 0, key_for(ObjectType::hash), {field()}, 0};
    case 5:
      return {CommandCode::hash_get_all, 0, key_for(ObjectType::hash), {}, 0};
    case 6:
      return {CommandCode::flag_get, 0, key_for(ObjectType::flag), {}, 0};
    case 7:
      return {CommandCode::mv_get, 0, key_for(ObjectType::mv_register), {}, 0};
    case 8:
      return {CommandCode::exists, 0, any_key(), {}, 0};
    case 9:
      return {CommandCode::set_size, 0, key_for(ObjectType::set), {}, 0};
    case 10:
      return {CommandCode::hash_size, 0, key_for(ObjectType::hash), {}, 0};
    default:
      return {CommandCode::type, 0, any_key(), {}, 0};
  }
}

Command CommandMix::special() {
  switch (random_.below(5)) {
    case 0:
      return {CommandCode::scan, 0, "", {""}, 5};
    case 1:
      return {CommandCode::export_, 0, "", {""}, 2000};
    case 2:
      return {CommandCode::why, 0, any_key(), {}, 0};
    case 3:
      return {CommandCode::explain, 0, any_key(), {}, 0};
    default:
      return {CommandCode::status, 0, "", {}, random_.chance(0.7) ? 1 : 0};
  }
}

// ---------------------------------------------------------------- the Redis port

const char* CommandMix::one_of(std::initializer_list<const char*> words) {
  return *(words.begin() + random_.below(words.size()));
}

std::string CommandMix::scores_key() {
  return taste_.board && random_.chance(0.5) ? board : key_for(ObjectType::sorted_set);
}

std::string CommandMix::member(const std::string& key) {
  return "m" + std::to_string(random_.below(key == board ? 150 : 6));
}

// Returns a multiple of 1/4, because such numbers have the same sum in any order.
std::string CommandMix::score() {
  if (random_.chance(0.02)) {
    return one_of({"inf", "-inf"});
  }
  std::array<char, 32> text{};
  const double quarters = static_cast<double>(random_.below(160)) - 80.0;
  std::snprintf(text.data(), text.size(), "%.17g", quarters / 4);
  return text.data();
}

// Returns a score beyond all earlier ones for one member. So each such command writes, and two of
// them are often concurrent.
Command CommandMix::break_record() {
  const bool raises = random_.chance(0.5);
  const std::string record = std::to_string(20 + ++records_);
  return redis_command(Words{"ZADD", key_for(ObjectType::sorted_set), raises ? "GT" : "LT",
                             raises ? record : "-" + record, raises ? "m0" : "m1"});
}

Command CommandMix::add_scores() {
  if (random_.chance(0.25)) {
    return break_record();
  }
  Words words{"ZADD", scores_key()};
  const char* option = one_of({"", "", "", "GT", "GT", "LT", "LT", "NX", "XX"});
  if (*option != 0) {
    words.emplace_back(option);
  }
  if (random_.chance(0.3)) {
    words.emplace_back("CH");
  }
  const bool increment = random_.chance(0.08);
  if (increment) {
    words.emplace_back("INCR");
  }
  std::size_t members = increment ? 1 : random_.between(1, 2);
  if (words[1] == board && !increment && random_.chance(0.4)) {
    members = 75;  // many, so that the set soon needs an index
  }
  for (; members > 0; --members) {
    words.push_back(score());
    words.push_back(member(words[1]));
  }
  return redis_command(std::move(words));
}

// Most deadlines come while other clients still write.
std::string CommandMix::lifetime_ms() {
  if (random_.chance(0.05)) {
    return std::to_string(static_cast<std::int64_t>(random_.below(10)) - 5);
  }
  return std::to_string(random_.chance(0.6) ? random_.between(50, 6'000)
                                            : random_.between(6'000, 60'000));
}

Command CommandMix::expire() {
  // Usually one of a few collections, so that several deadlines meet. SET would remove the
  // deadline.
  std::string key = random_.chance(0.6) ? CommandMix::key(random_.between(2, 3)) : any_key();
  if (taste_.board && random_.chance(0.05)) {
    key = board;
  }
  Words words{"PEXPIRE", std::move(key), lifetime_ms()};
  if (random_.chance(0.3)) {
    words.emplace_back(one_of({"NX", "XX", "GT", "LT"}));
  }
  return redis_command(std::move(words));
}

Command CommandMix::set_with_options() {
  Words words{"SET", key_for(ObjectType::string), word()};
  if (random_.chance(0.2)) {
    words.emplace_back(one_of({"NX", "XX"}));
  }
  if (random_.chance(0.5)) {
    words.emplace_back("PX");
    words.push_back(std::to_string(random_.between(1, 6'000)));
  } else if (random_.chance(0.4)) {
    words.emplace_back("KEEPTTL");
  }
  return redis_command(std::move(words));
}

// Adds so many items that the command is long under small limits, and is written in parts.
Command CommandMix::many_items() {
  Words words{one_of({"SADD", "HSET"})};
  const bool set = words[0] == "SADD";
  words.push_back(key_for(set ? ObjectType::set : ObjectType::hash));
  for (std::size_t i = 0; i < 5; ++i) {
    words.push_back(set ? element() : "f" + std::to_string(i));
    if (!set) {
      words.push_back(word());
    }
  }
  return redis_command(std::move(words));
}

Command CommandMix::change_list() {
  const std::string key = key_for(ObjectType::list);
  switch (random_.below(16)) {
    case 0:
    case 1:
    case 2: {
      Words words{one_of({"LPUSH", "RPUSH"}), key, element()};
      while (random_.chance(0.5)) {
        words.push_back(element());
      }
      return redis_command(std::move(words));
    }
    case 3:
    case 4:
    case 5:
    case 6:
      return redis_command(Words{one_of({"LPUSH", "RPUSH"}), key, element()});
    case 7:
    case 8:
    case 9:
      return redis_command(Words{one_of({"LPOP", "RPOP"}), key});
    case 10:
      return redis_command(Words{"LSET", key, one_of({"0", "1", "-1"}), element()});
    case 11:
    case 12:
      return redis_command(
          Words{"LINSERT", key, one_of({"BEFORE", "AFTER"}), element(), element()});
    case 13:
      return redis_command(Words{"LREM", key, "0", element()});
    case 14:
      return redis_command(Words{"LTRIM", key, "0", one_of({"1", "4", "9"})});
    default:
      return redis_command(Words{"RPOPLPUSH", key, key});
  }
}

// Small IDs are often given on several nodes. A generated ID is greater than all of them, and so
// ends that until the key is deleted.
Command CommandMix::change_stream() {
  const std::string key = key_for(ObjectType::stream);
  const auto small_id = [&] {
    return std::to_string(random_.below(12)) + "-" + std::to_string(random_.between(1, 3));
  };
  const std::string id = random_.chance(0.15) ? "*" : small_id();
  switch (random_.below(18)) {
    case 0:
    case 1:
      return redis_command(Words{"XDEL", key, small_id(), small_id()});
    case 10:
    case 11:
      return redis_command(Words{"XGROUP", "CREATE", key, "g", "0", "MKSTREAM"});
    case 12:
      return redis_command(random_.chance(0.3) ? Words{"XGROUP", "DESTROY", key, "g"}
                                               : Words{"XACK", key, "g", small_id(), small_id()});
    case 13:
    case 14:
    case 15:
    case 16:
    case 17:
      return redis_command(Words{"XREADGROUP", "GROUP", "g", one_of({"c", "d"}), "COUNT",
                                 one_of({"1", "2", "9"}), "STREAMS", key, ">"});
    case 2:
      return redis_command(Words{"XTRIM", key, "MAXLEN", one_of({"0", "1", "3"})});
    case 3:
      return redis_command(Words{"XADD", key, "MAXLEN", one_of({"0", "2", "4"}), id, "f", word()});
    case 4:
      return redis_command(Words{"XADD", key, id, "f", word(), "g", word()});
    default:
      return redis_command(Words{"XADD", key, id, "f", element()});
  }
}

// Sometimes counts so many elements that the registers do not fit into one cell.
Command CommandMix::count_in() {
  const std::string key = key_for(ObjectType::hyperloglog);
  if (random_.chance(0.2)) {
    return redis_command(Words{"PFMERGE", key, key_for(ObjectType::hyperloglog)});
  }
  Words words{"PFADD", key, element()};
  if (random_.chance(0.1)) {
    const std::uint64_t first = random_.below(300);
    for (std::uint64_t i = first; i < first + 150; ++i) {
      words.push_back("visitor" + std::to_string(i));
    }
  }
  return redis_command(std::move(words));
}

// Most bits go to one of the strings, so that nodes meet there. Bits 6 and 7 often keep a digit.
Command CommandMix::set_bit() {
  return redis_command(Words{"SETBIT", random_.chance(0.9) ? key(keys - 1) : any_key(),
                             one_of({"6", "7", "7", "1023", "1024", "5000"}),
                             one_of({"0", "1", "1"})});
}

// Most objects have the same members, so that most paths exist.
std::string CommandMix::json_value(int depth) {
  const auto number = [&] { return std::to_string(random_.below(100)); };
  if (depth == 0 || random_.chance(0.1)) {
    return random_.chance(0.5) ? number() : '"' + word() + '"';
  }
  const std::string inner = json_value(depth - 1);
  const std::string first = json_value(depth - 1);
  const std::string counter = number();
  return R"({"o":)" + inner + R"(,"n":)" + counter + R"(,"a":[)" + first + ",7]}";
}

Command CommandMix::on_document() {
  const std::string key = key_for(ObjectType::json);
  const std::string object = one_of({"", "", "", ".o", ".o", ".a[0]", ".a[-1]"});
  const std::string value = json_value(static_cast<int>(random_.below(2)));
  const std::string index = one_of({"0", "1", "-1"});
  const std::uint64_t dice = random_.below(100);
  if (dice < 14) {
    return redis_command(Words{"JSON.SET", key, ".", json_value(2)});
  }
  if (dice < 32) {
    return redis_command(
        Words{"JSON.SET", key, object + one_of({".o", ".n", ".x", ".y", ".a[0]"}), value});
  }
  if (dice < 38) {
    const std::string path = object + one_of({"", ".o", ".x", ".a[1]"});
    return redis_command(Words{"JSON.DEL", key, path.empty() ? "." : path});
  }
  if (dice < 54) {
    return redis_command(Words{"JSON.NUMINCRBY", key, object + ".n", one_of({"1", "5", "-3"})});
  }
  return redis_command(dice < 64   ? Words{"JSON.ARRAPPEND", key, object + ".a", value, "8"}
                       : dice < 72 ? Words{"JSON.ARRINSERT", key, object + ".a", index, value}
                       : dice < 78 ? Words{"JSON.ARRPOP", key, object + ".a", index}
                                   : Words{"JSON.GET", key, object.empty() ? "." : object});
}

Command CommandMix::redis_write() {
  const std::uint64_t dice = random_.below(342);
  if (dice >= 318) {
    return set_bit();
  }
  if (dice >= 310) {
    return redis_command(Words{"SCRIPT", "LOAD", script_of_commands});
  }
  if (dice >= 285) {
    return change_stream();
  }
  if (dice >= 270) {
    return count_in();
  }
  if (dice >= 220) {
    return change_list();
  }
  if (dice >= 212) {
    return many_items();
  }
  if (dice >= 206) {
    return redis_command(Words{"ZREMRANGEBYRANK", scores_key(), "0", one_of({"0", "2", "9"})});
  }
  if (dice >= 200) {
    return redis_command(Words{"SUNIONSTORE", key_for(ObjectType::set), key_for(ObjectType::set),
                               key_for(ObjectType::set)});
  }
  if (dice < 40) {
    return add_scores();
  }
  if (dice < 60) {
    const std::string key = scores_key();
    return redis_command(Words{"ZINCRBY", key, score(), member(key)});
  }
  if (dice < 74) {
    const std::string key = scores_key();
    return redis_command(Words{"ZREM", key, member(key), member(key)});
  }
  if (dice < 80) {
    return redis_command(Words{"ZPOPMIN", scores_key()});
  }
  if (dice < 124) {
    return expire();
  }
  if (dice < 132) {
    return redis_command(Words{"PERSIST", any_key()});
  }
  if (dice < 154) {
    return set_with_options();
  }
  if (dice < 162) {
    return redis_command(Words{"INCRBY", key_for(ObjectType::string), std::to_string(delta())});
  }
  if (dice < 172) {
    return redis_command(
        Words{one_of({"SADD", "SADD", "SREM"}), key_for(ObjectType::set), element(), element()});
  }
  if (dice < 178) {
    return redis_command(Words{"HSET", key_for(ObjectType::hash), field(), word()});
  }
  if (dice < 184) {
    return redis_command(
        Words{"HINCRBY", key_for(ObjectType::hash), field(), std::to_string(delta())});
  }
  if (dice < 187) {
    return redis_command(Words{"HDEL", key_for(ObjectType::hash), field(), field()});
  }
  if (dice < 199) {
    return redis_command(Words{"DEL", random_.chance(0.2) ? scores_key() : any_key()});
  }
  return redis_command(Words{one_of({"FLUSHDB", "FLUSHALL"})});
}

Command CommandMix::redis_read() {
  switch (random_.below(23)) {
    case 21:
    case 22:
      return redis_command(
          random_.chance(0.6) ? Words{"XRANGE", key_for(ObjectType::stream), "-", "+"}
          : random_.chance(0.5)
              ? Words{"XREVRANGE", key_for(ObjectType::stream), "+", "-", "COUNT", "1"}
          : random_.chance(0.5) ? Words{"XPENDING", key_for(ObjectType::stream), "g"}
                                : Words{"XLEN", key_for(ObjectType::stream)});
    case 20:
      return redis_command(Words{"PFCOUNT", key_for(ObjectType::hyperloglog)});
    case 16:
    case 17:
    case 18:
      return redis_command(Words{"LRANGE", key_for(ObjectType::list), "0", "-1"});
    case 19:
      return random_.chance(0.5) ? redis_command(Words{"LLEN", key_for(ObjectType::list)})
                                 : redis_command(Words{"LINDEX", key_for(ObjectType::list),
                                                       one_of({"0", "1", "-1"})});
    case 14:
    case 15:
      return redis_command(Words{"SUNION", key_for(ObjectType::set), key_for(ObjectType::set)});
    case 0:
    case 1:
      return redis_command(Words{"ZRANGE", scores_key(), "0", "-1", "WITHSCORES"});
    case 2: {
      const std::string key = scores_key();
      return redis_command(Words{"ZSCORE", key, member(key)});
    }
    case 3: {
      const std::string key = scores_key();
      return redis_command(Words{"ZRANK", key, member(key)});
    }
    case 4:
      return redis_command(Words{"ZCARD", scores_key()});
    case 5:
    case 6:
      return redis_command(Words{"PTTL", any_key()});
    case 7:
      return redis_command(Words{"PEXPIRETIME", any_key()});
    case 8:
      return redis_command(Words{"GET", key_for(ObjectType::string)});
    case 9:
      return redis_command(Words{"DBSIZE"});
    case 10:
      return redis_command(Words{one_of({"SMEMBERS", "SCARD"}), key_for(ObjectType::set)});
    case 11:
      return redis_command(Words{one_of({"HGETALL", "HLEN"}), key_for(ObjectType::hash)});
    case 12:
      return redis_command(Words{"EXISTS", any_key()});
    default:
      return redis_command(Words{"TYPE", any_key()});
  }
}

}  // namespace starling::sim
