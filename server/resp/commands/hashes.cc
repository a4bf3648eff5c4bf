// Hashes. Each field is a register and its increments, and merges separately.
#include <cmath>
#include <optional>
#include <string>
#include <utility>

#include "crdt/types/string.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/resp/commands/families.h"
#include "server/resp/values/element_scan.h"
#include "server/resp/values/elements.h"
#include "server/resp/values/random_elements.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::Object;

std::optional<Object> hash_at(Call& call, std::string_view key) {
  return call.object(key, ObjectType::hash);
}

void reply_field(const Call& call, const Object& object, std::string_view name) {
  if (const auto plain = CountedRegister::plain_field(object, name)) {
    call.reply.bulk(*plain);
    return;
  }
  const auto text = CountedRegister::field(object, name).text();
  text ? call.reply.bulk(*text) : call.reply.nil();
}

std::int64_t size_of(const Object& object) { return object.size(ObjectType::hash); }

// ---------------------------------------------------------------- reading

void hget(Call& call) {
  if (const auto object = call.named_fields(call[1])) {
    reply_field(call, *object, call[2]);
  }
}

void hmget(Call& call) {
  const auto object = call.named_fields(call[1]);
  if (!object) {
    return;
  }
  call.reply.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    reply_field(call, *object, call[i]);
  }
}

void hexists(Call& call) {
  if (const auto object = call.named_fields(call[1])) {
    call.reply.integer(CountedRegister::field(*object, call[2]).exists() ? 1 : 0);
  }
}

void hlen(Call& call) {
  if (const auto object = hash_at(call, call[1])) {
    call.reply.integer(size_of(*object));
  }
}

void hstrlen(Call& call) {
  if (const auto object = call.named_fields(call[1])) {
    const auto text = CountedRegister::field(*object, call[2]).text();
    call.reply.integer(static_cast<std::int64_t>(text.value_or("").size()));
  }
}

void hgetall(Call& call) {
  if (const auto object = hash_at(call, call[1])) {
    const auto size = static_cast<std::size_t>(size_of(*object));
    call.reply.map(size);
    RedisOrder order(call.reply, ObjectType::hash, size);
    for_each_element(*object, ObjectType::hash, [&](const Element& field) {
      order.add(field);
      call.reply.bulk(field.name);
      field.reply_text(call.reply);
    });
    order.finish();
  }
}

void hkeys(Call& call) {
  if (const auto object = hash_at(call, call[1])) {
    const auto size = static_cast<std::size_t>(size_of(*object));
    call.reply.array(size);
    RedisOrder order(call.reply, ObjectType::hash, size);
    for_each_element(*object, ObjectType::hash, [&](const Element& field) {
      order.add(field);
      call.reply.bulk(field.name);
    });
    order.finish();
  }
}

void hvals(Call& call) {
  if (const auto object = hash_at(call, call[1])) {
    const auto size = static_cast<std::size_t>(size_of(*object));
    call.reply.array(size);
    RedisOrder order(call.reply, ObjectType::hash, size);
    for_each_element(*object, ObjectType::hash, [&](const Element& field) {
      order.add(field);
      field.reply_text(call.reply);
    });
    order.finish();
  }
}

void hscan(Call& call) {
  scan_elements(call, ObjectType::hash, 2, [&](const Element& field) {
    call.reply.bulk(field.name);
    field.reply_text(call.reply);
  });
}

void hrandfield(Call& call) {
  random_pairs(
      call, ObjectType::hash, "WITHVALUES",
      [&](const Object& object, std::string_view name) { reply_field(call, object, name); });
}

// ---------------------------------------------------------------- writing

// Sets all pairs of field and value, and returns the number of new fields. If an argument is
// invalid, answers the error and returns nullopt.
std::optional<std::int64_t> set_fields(Call& call) {
  if (call.size() % 2 != 0) {
    call.wrong_arity();
    return std::nullopt;
  }
  auto object = call.named_fields(call[1]);
  if (!object || !call.elements_fit(2, 2)) {
    return std::nullopt;
  }
  object->create(ObjectType::hash);
  std::int64_t added = 0;
  for (std::size_t i = 2; i < call.size(); i += 2) {
    added += CountedRegister::assign_field(*object, call[i], call[i + 1]) ? 0 : 1;
  }
  call.notify(*object, EventClass::hash, "hset");
  return added;
}

void hset(Call& call) {
  if (const auto added = set_fields(call)) {
    call.reply.integer(*added);
  }
}

void hmset(Call& call) {
  if (set_fields(call)) {
    call.reply.ok();
  }
}

void hsetnx(Call& call) {
  auto object = call.named_fields(call[1]);
  if (!object) {
    return;
  }
  CountedRegister field = CountedRegister::field(*object, call[2]);
  if (field.exists()) {
    call.reply.integer(0);
    return;
  }
  if (!call.elements_fit(2, 2)) {
    return;
  }
  object->create(ObjectType::hash);
  field.assign(call[3]);
  call.notify(*object, EventClass::hash, "hset");
  call.reply.integer(1);
}

void hdel(Call& call) {
  auto object = call.named_fields(call[1]);
  if (!object) {
    return;
  }
  std::int64_t removed = 0;
  for (std::size_t i = 2; i < call.size(); ++i) {
    removed += object->erase_field(call[i]) ? 1 : 0;
  }
  object->settle_fields();
  call.notify(*object, EventClass::hash, "hdel");
  call.reply.integer(removed);
}

// ---------------------------------------------------------------- counting

void hincrby(Call& call) {
  const auto delta = call.integer(3);
  if (!delta) {
    return;
  }
  auto object = call.named_fields(call[1]);
  if (!object) {
    return;
  }
  CountedRegister field = CountedRegister::field(*object, call[2]);
  const auto before = field.integer();
  if (!before) {
    call.reply.error("ERR hash value is not an integer");
    return;
  }
  const Int128 sum = static_cast<Int128>(*before) + *delta;
  if (sum != saturate(sum)) {
    call.reply.error("ERR increment or decrement would overflow");
    return;
  }
  if (!call.elements_fit(2, 2)) {
    return;
  }
  object->create(ObjectType::hash);
  field.add(Total::of(*delta));
  call.notify(*object, EventClass::hash, "hincrby");
  call.reply.integer(field.integer_after(*delta));
}

void hincrbyfloat(Call& call) {
  const auto delta = parse_decimal(call[3]);
  if (!delta) {
    const auto infinite = parse_score(call[3]);
    infinite ? call.reply.error("ERR value is NaN or Infinity") : call.not_a_float();
    return;
  }
  auto object = call.named_fields(call[1]);
  if (!object) {
    return;
  }
  const CountedRegister field = CountedRegister::field(*object, call[2]);
  const auto before = parse_long(field.text().value_or("0"));
  if (!before || field.view().hides_increments()) {
    call.reply.error("ERR hash value is not a float");
    return;
  }
  if (!std::isfinite(static_cast<double>(*before + delta->hi))) {
    call.reply.error("ERR increment would produce NaN or Infinity");
    return;
  }
  if (!call.elements_fit(2, 2)) {
    return;
  }
  object->create(ObjectType::hash);
  CountedRegister::field(*object, call[2]).add(Total::of_real(*delta));
  call.notify(*object, EventClass::hash, "hincrbyfloat");
  reply_field(call, *object, call[2]);
}

}  // namespace

CommandRows hash_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"hdel", hdel, -3, write | fast | on_data, one_key("RW delete"),
     Group::hash, "2.0.0", ReplyShape::integer, "key field [field ...]",
     "Deletes fields, and the key with its last field", "O(N) for the given fields",
     "Deletes the values that this node has seen; a concurrent write survives."},
    {"hexists", hexists, 3, readonly | fast | on_data, one_key("RO"),
     Group::hash, "2.0.0", ReplyShape::integer, "key field",
     "Whether a hash has a field", "O(1)"},
    {"hget", hget, 3, readonly | fast | on_data, one_key("RO access"),
     Group::hash, "2.0.0", ReplyShape::bulk_or_nil, "key field",
     "The value of one field", "O(1)"},
    {"hgetall", hgetall, 2, readonly | on_data, one_key("RO access"),
     Group::hash, "2.0.0", ReplyShape::map, "key",
     "All fields with their values", "O(N) for the elements of the value"},
    {"hincrby", hincrby, 4, write | denyoom | fast | on_data, one_key("RW access update"),
     Group::hash, "2.0.0", ReplyShape::integer, "key field increment",
     "Adds an integer to a field", "O(1)",
     "Increments of both sides add up. If the field is deleted meanwhile, the increments that "
     "the delete had not seen survive."},
    {"hincrbyfloat", hincrbyfloat, 4, write | denyoom | fast | on_data, one_key("RW access update"),
     Group::hash, "2.6.0", ReplyShape::number, "key field increment",
     "Adds a decimal number to a field", "O(1)",
     "Increments of both sides add up. If the field is deleted meanwhile, the increments that "
     "the delete had not seen survive."},
    {"hkeys", hkeys, 2, readonly | on_data, one_key("RO access"),
     Group::hash, "2.0.0", ReplyShape::set, "key",
     "The names of all fields", "O(N) for the elements of the value"},
    {"hlen", hlen, 2, readonly | fast | on_data, one_key("RO"),
     Group::hash, "2.0.0", ReplyShape::integer, "key",
     "The number of fields of a hash", "O(1)", "Counts the writes that this node has seen."},
    {"hmget", hmget, -3, readonly | fast | on_data, one_key("RO access"),
     Group::hash, "2.0.0", ReplyShape::array, "key field [field ...]",
     "The values of several fields", "O(N) for the given fields"},
    {"hmset", hmset, -4, write | denyoom | fast | on_data, one_key("RW update"),
     Group::hash, "2.0.0", ReplyShape::ok, "key field value [field value ...]",
     "Sets fields; HSET also returns the number of new ones", "O(N) for the given fields",
     "Fields of both sides are kept; of one field the later value is read."},
    {"hrandfield", hrandfield, -2, readonly | on_data, one_key("RO access"),
     Group::hash, "6.2.0", ReplyShape::random, "key [count [WITHVALUES]]",
     "Random fields of a hash", "O(C) for the returned fields"},
    {"hscan", hscan, -3, readonly | on_data, one_key("RO access"),
     Group::hash, "2.8.0", ReplyShape::scan, "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
     "The fields of a hash with their values, in portions", "O(COUNT)"},
    {"hset", hset, -4, write | denyoom | fast | on_data, one_key("RW update"),
     Group::hash, "2.0.0", ReplyShape::integer, "key field value [field value ...]",
     "Sets fields and returns the number of new ones", "O(N) for the given fields",
     "Fields of both sides are kept; of one field the later value is read."},
    {"hsetnx", hsetnx, 4, write | denyoom | fast | on_data, one_key("RW insert"),
     Group::hash, "2.0.0", ReplyShape::integer, "key field value",
     "Sets a field that does not exist", "O(1)",
     "Both sides may report that the field did not exist; the later value is read."},
    {"hstrlen", hstrlen, 3, readonly | fast | on_data, one_key("RO"),
     Group::hash, "3.2.0", ReplyShape::integer, "key field",
     "The number of bytes in the value of a field", "O(1)"},
    {"hvals", hvals, 2, readonly | on_data, one_key("RO access"),
     Group::hash, "2.0.0", ReplyShape::set, "key",
     "The values of all fields", "O(N) for the elements of the value"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
