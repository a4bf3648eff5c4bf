// HyperLogLogs: estimate the number of different elements in at most 12 KiB.
#include <optional>
#include <string>
#include <utility>

#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/hyperloglog.h"
#include "server/resp/commands/families.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::Object;

constexpr std::size_t cells_of_a_large_one = HyperLogLog::chunk_count + 1;

// Reads the registers of a key. Redis stores a HyperLogLog in a string, and SET may have copied
// such a string here. If the value is anything else, answers the error and returns nullopt.
std::optional<HyperLogLog> registers_of(const Call& call, const Object& object) {
  call.tx->step(cells_of_a_large_one);
  if (object.is(ObjectType::hyperloglog)) {
    return replica::read_hyperloglog(object);
  }
  if (!object.is(ObjectType::string)) {
    call.wrong_type();
    return std::nullopt;
  }
  auto registers =
      HyperLogLog::from_redis_string(CountedRegister::string(object).text().value_or(""));
  if (!registers) {
    call.reply.error("WRONGTYPE Key is not a valid HyperLogLog string value.");
  }
  return registers;
}

// Joins `more` into the HyperLogLog of a key. False if that changes nothing. If the key holds
// something else, answers the error and returns nullopt.
std::optional<bool> count_in(const Call& call, Object object, const HyperLogLog& more) {
  if (object.is(ObjectType::hyperloglog)) {
    return replica::join_hyperloglog(object, more);
  }
  const auto before = registers_of(call, object);
  if (!before) {
    return std::nullopt;
  }
  if (before->covers(more)) {
    return false;
  }
  HyperLogLog all = *before;
  all.join(more);
  object.clear_for(ObjectType::hyperloglog, Object::Ttl::keep);
  return replica::join_hyperloglog(object, all);
}

void pfadd(Call& call) {
  Object object = call.object(call[1]);
  call.notify(object, EventClass::string, "pfadd");
  if (call.size() == 3 && object.is(ObjectType::hyperloglog)) {
    call.reply.integer(replica::add_to_hyperloglog(object, call[2]) ? 1 : 0);
    return;
  }
  HyperLogLog more;
  for (std::size_t i = 2; i < call.size(); ++i) {
    more.add(call[i]);
  }
  if (const auto raised = count_in(call, std::move(object), more)) {
    call.reply.integer(*raised ? 1 : 0);
  }
}

// The union of the HyperLogLogs under the keys from argument `first` on.
std::optional<HyperLogLog> read_union(const Call& call, std::size_t first) {
  HyperLogLog all;
  for (std::size_t i = first; i < call.size(); ++i) {
    const auto registers = registers_of(call, call.object(call[i]));
    if (!registers) {
      return std::nullopt;
    }
    all.join(*registers);
  }
  return all;
}

void pfcount(Call& call) {
  if (call.size() == 2) {
    if (const Object object = call.object(call[1]); object.is(ObjectType::hyperloglog)) {
      call.reply.integer(static_cast<std::int64_t>(replica::count_hyperloglog(object)));
      return;
    }
  }
  if (const auto all = read_union(call, 1)) {
    call.reply.integer(static_cast<std::int64_t>(all->count()));
  }
}

void pfmerge(Call& call) {
  const auto all = read_union(call, 1);
  if (!all) {
    return;
  }
  Object target = call.object(call[1]);
  call.notify(target, EventClass::string, "pfadd");
  if (count_in(call, std::move(target), *all)) {
    call.reply.ok();
  }
}

// PFDEBUG GETREG is the only subcommand that is supported.
void pfdebug(Call& call) {
  const Object object = call.object(call[2]);
  if (!object.exists()) {
    call.reply.error("ERR The specified key does not exist");
    return;
  }
  const auto registers = registers_of(call, object);
  if (!registers) {
    return;
  }
  if (is_word(call[1], "DECODE") || is_word(call[1], "ENCODING") || is_word(call[1], "TODENSE")) {
    call.reply.error("ERR PFDEBUG only knows GETREG: registers are not kept here as in Redis");
  } else if (!is_word(call[1], "GETREG")) {
    call.reply.error("ERR Unknown PFDEBUG subcommand '" + std::string(call[1].substr(0, 128)) +
                     "'");
  } else {
    call.reply.array(HyperLogLog::register_count);
    for (std::size_t i = 0; i < HyperLogLog::register_count; ++i) {
      call.reply.integer(registers->rank(i));
    }
  }
}

}  // namespace

CommandRows hyperloglog_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"pfadd", pfadd, -2, write | denyoom | fast | on_data, one_key("RW insert"),
     Group::hyperloglog, "2.8.9", ReplyShape::integer, "key [element [element ...]]",
     "Adds elements, and returns whether the estimate may have changed",
     "O(N) for the given elements, and for the bytes of a small HyperLogLog",
     "The elements of both sides count, each once."},
    {"pfcount", pfcount, -2, readonly | on_data | may_replicate, key_range(1, -1, 1, "RW access"),
     Group::hyperloglog, "2.8.9", ReplyShape::integer, "key [key ...]",
     "The estimated number of different elements in all these keys together",
     "O(1) for one key that has not changed; otherwise O(N) for the keys, with a large constant"},
    {"pfdebug", pfdebug, 3, write | denyoom | admin | on_data, key_range(2, 2, 1, "RW access"),
     Group::hyperloglog, "2.8.9", ReplyShape::array, "subcommand key",
     "GETREG shows the registers; the rest is refused here", "O(1), with a large constant"},
    {"pfmerge", pfmerge, -2, write | denyoom | on_data,
     key_range(1, -1, 1, "RW access insert", "RO access"),
     Group::hyperloglog, "2.8.9", ReplyShape::ok, "destkey [sourcekey [sourcekey ...]]",
     "Merges HyperLogLogs into the first one", "O(N) for the given keys, with a large constant",
     "The elements of both sides count, each once."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
