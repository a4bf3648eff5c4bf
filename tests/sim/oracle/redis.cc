// The specification of the Redis commands that random schedules use. It does not know other
// commands.
#include "tests/sim/oracle/redis.h"

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <utility>

namespace starling::sim {

using wire::Error;
using wire::ErrorCode;
using wire::Nil;
using wire::Ok;
using wire::Result;

namespace {

// A command for another type, for any key or for a database.
class OtherCommand : public OracleCommand {
 public:
  using OracleCommand::OracleCommand;

  std::optional<Result> run() {
    static const std::map<std::string, Result (OtherCommand::*)()> known = {
        {"GET", &OtherCommand::get},           {"SET", &OtherCommand::set},
        {"INCRBY", &OtherCommand::incrby},     {"DEL", &OtherCommand::del},
        {"EXISTS", &OtherCommand::exists},     {"TYPE", &OtherCommand::type},
        {"SADD", &OtherCommand::sadd},         {"SREM", &OtherCommand::srem},
        {"SMEMBERS", &OtherCommand::smembers}, {"SCARD", &OtherCommand::scard},
        {"SUNION", &OtherCommand::sunion},     {"SUNIONSTORE", &OtherCommand::sunionstore},
        {"HSET", &OtherCommand::hset},         {"HDEL", &OtherCommand::hdel},
        {"HINCRBY", &OtherCommand::hincrby},   {"HGETALL", &OtherCommand::hgetall},
        {"HLEN", &OtherCommand::hlen},         {"PFADD", &OtherCommand::pfadd},
        {"PFCOUNT", &OtherCommand::pfcount},   {"PFMERGE", &OtherCommand::pfmerge},
        {"PEXPIRE", &OtherCommand::pexpire},   {"PERSIST", &OtherCommand::persist},
        {"PTTL", &OtherCommand::pttl},         {"PEXPIRETIME", &OtherCommand::pexpiretime},
        {"FLUSHDB", &OtherCommand::flushdb},   {"FLUSHALL", &OtherCommand::flushall},
        {"DBSIZE", &OtherCommand::dbsize},     {"SETBIT", &OtherCommand::setbit},
    };
    const auto found = known.find(words_.front());
    const bool many = (words_.front() == "DEL" || words_.front() == "EXISTS") && words_.size() > 2;
    return found == known.end() || many ? std::nullopt : std::optional((this->*found->second)());
  }

 private:
  // -- strings --
  Result get() {
    if (act_.type() == ObjectType::hyperloglog) {
      return act_.object().registers->all().redis_string();
    }
    return of_type(ObjectType::string, [&] { return text_or_nil(act_.string().text()); });
  }
  Result set() {
    bool keep = false;
    bool if_absent = false;
    bool if_present = false;
    std::optional<std::int64_t> deadline;
    for (std::size_t i = 3; i < words_.size(); ++i) {
      if_absent = if_absent || words_[i] == "NX";
      if_present = if_present || words_[i] == "XX";
      keep = keep || words_[i] == "KEEPTTL";
      if (words_[i] == "PX") {
        deadline = act_.now_ms() + integer(words_[++i]);
      } else if (words_[i] == "PXAT") {
        deadline = integer(words_[++i]) - wall_ahead_ms();
      }
    }
    if ((if_absent && act_.exists()) || (if_present && !act_.exists())) {
      return Nil{};
    }
    if (deadline && *deadline <= act_.now_ms()) {
      if (act_.exists() || act_.object().expired) {
        act_.erase();
      }
      return Ok{};
    }
    act_.set_string(words_.at(2), keep);
    if (deadline) {
      act_.set_deadline(*deadline);
    }
    return Ok{};
  }
  Result incrby() {
    return of_type(ObjectType::string, [&] {
      return act_.add(act_.string(), Act::Part::string_increment, {}, integer(words_.at(2)));
    });
  }
  Result setbit() {
    return of_type(ObjectType::string, [&] {
      const auto offset = static_cast<std::uint64_t>(integer(words_.at(2)));
      return std::int64_t{act_.set_bit(offset, words_.at(3) == "1") ? 1 : 0};
    });
  }

  // -- any key --
  Result del() {
    const bool existed = act_.exists();
    if (existed || act_.object().expired) {
      act_.erase();
    }
    return std::int64_t{existed ? 1 : 0};
  }
  Result exists() { return std::int64_t{act_.exists() ? 1 : 0}; }
  Result type() {
    const ObjectType type = act_.type();
    if (type == ObjectType::json) {
      return "ReJSON-RL";
    }
    return std::string(type_name(type == ObjectType::hyperloglog ? ObjectType::string : type));
  }

  // -- sets and hashes --
  Result sadd() {
    return of_type(ObjectType::set, [&] { return act_.add_elements(from(2)); });
  }
  Result srem() {
    return of_type(ObjectType::set, [&] { return act_.remove_elements(from(2)); });
  }
  Result smembers() {
    return of_type(ObjectType::set, [&] { return act_.elements(); });
  }
  Result scard() {
    return of_type(ObjectType::set,
                   [&] { return static_cast<std::int64_t>(act_.object().elements.size()); });
  }
  // nullopt if a key holds another type.
  [[nodiscard]] std::optional<std::vector<std::string>> union_of(
      std::span<const std::string> keys) const {
    std::set<std::string> all;
    for (const std::string& key : keys) {
      const Act source = act_.other(key);
      if (source.wrong(ObjectType::set)) {
        return std::nullopt;
      }
      for (std::string& element : source.elements()) {
        all.insert(std::move(element));
      }
    }
    return std::vector<std::string>(all.begin(), all.end());
  }
  Result sunion() {
    auto all = union_of(from(1));
    return all ? Result(std::move(*all)) : wrong_type();
  }
  Result sunionstore() {
    const auto all = union_of(from(2));
    if (!all) {
      return wrong_type();
    }
    if (!all->empty()) {
      act_.clear_for(ObjectType::set, false);
      act_.add_elements(*all);
    } else if (act_.exists() || act_.object().expired) {
      act_.erase();
    }
    return static_cast<std::int64_t>(all->size());
  }
  Result hset() {
    return of_type(ObjectType::hash, [&] { return act_.set_fields(from(2)); });
  }
  Result hdel() {
    return of_type(ObjectType::hash, [&] { return act_.remove_fields(from(2)); });
  }
  Result hincrby() {
    return of_type(ObjectType::hash,
                   [&] { return act_.add_to_field(words_.at(2), integer(words_.at(3))); });
  }
  Result hgetall() {
    return of_type(ObjectType::hash, [&] { return act_.fields(); });
  }
  Result hlen() {
    return of_type(ObjectType::hash,
                   [&] { return static_cast<std::int64_t>(act_.object().fields.size()); });
  }

  // -- HyperLogLogs --
  Result pfadd() {
    return of_type(ObjectType::hyperloglog, [&] {
      HyperLogLog more;
      for (const std::string& element : from(2)) {
        more.add(element);
      }
      return std::int64_t{act_.count_in(more) ? 1 : 0};
    });
  }
  // nullopt if a key holds another type.
  [[nodiscard]] std::optional<HyperLogLog> registers_of(std::span<const std::string> keys) const {
    HyperLogLog all;
    for (const std::string& key : keys) {
      const Act source = act_.other(key);
      if (source.wrong(ObjectType::hyperloglog)) {
        return std::nullopt;
      }
      if (source.object().registers) {
        all.join(source.object().registers->all());
      }
    }
    return all;
  }
  Result pfcount() {
    const auto all = registers_of(from(1));
    return all ? Result(static_cast<std::int64_t>(all->count())) : wrong_type();
  }
  Result pfmerge() {
    const auto all = registers_of(from(1));
    if (!all) {
      return wrong_type();
    }
    act_.count_in(*all);
    return Ok{};
  }

  // -- deadlines --
  Result pexpire() {
    const std::int64_t deadline = act_.now_ms() + integer(words_.at(2));
    const std::string condition = words_.size() > 3 ? words_[3] : "";
    const auto now = act_.deadline();
    if (act_.object().expired && deadline <= act_.now_ms() && condition.empty()) {
      act_.erase();
    }
    if (!act_.exists() || (condition == "NX" && now) || (condition == "XX" && !now) ||
        (condition == "GT" && (!now || deadline <= *now)) ||
        (condition == "LT" && now && deadline >= *now)) {
      return std::int64_t{0};
    }
    deadline <= act_.now_ms() ? act_.erase() : act_.set_deadline(deadline);
    return std::int64_t{1};
  }
  Result persist() {
    const bool had = act_.deadline().has_value();
    if (had) {
      act_.set_deadline(std::numeric_limits<std::int64_t>::max());
    }
    return std::int64_t{had ? 1 : 0};
  }
  Result tell_deadline(std::int64_t from_ms) {
    const auto deadline = act_.deadline();
    if (!act_.exists()) {
      return std::int64_t{-2};
    }
    return deadline ? std::max<std::int64_t>(*deadline - from_ms, 0) : std::int64_t{-1};
  }
  Result pttl() { return tell_deadline(act_.now_ms()); }
  Result pexpiretime() { return tell_deadline(-wall_ahead_ms()); }
  [[nodiscard]] std::int64_t wall_ahead_ms() const {
    const auto& clocks = act_.time().clocks;
    return clocks == nullptr ? 0 : clocks->wall_ms();
  }

  // -- databases --
  Result flushdb() {
    act_.flush(act_.db());
    return Ok{};
  }
  Result flushall() {
    act_.flush(std::nullopt);
    return Ok{};
  }
  Result dbsize() { return act_.count_keys(); }
};

}  // namespace

std::optional<Result> act_as_redis(Act& act, const wire::Command& command) {
  if (auto result = act_on_remove_wins(act, command.args)) {
    return result;
  }
  if (auto result = act_on_list(act, command)) {
    return result;
  }
  if (auto result = act_on_json(act, command)) {
    return result;
  }
  if (auto result = act_on_stream(act, command)) {
    return result;
  }
  if (auto result = act_on_sorted_set(act, command)) {
    return result;
  }
  return OtherCommand(act, command).run();
}

}  // namespace starling::sim
