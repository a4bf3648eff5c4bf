// Strings and counters: an object with a register and the increments over it.
#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "common/text/hex.h"
#include "crdt/deadline.h"
#include "crdt/origin_stream.h"
#include "crdt/types/string.h"
#include "server/replica/objects/types/bitmap.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/counter.h"
#include "server/resp/commands/families.h"
#include "server/resp/protocol/text.h"
#include "server/resp/server.h"
#include "server/resp/values/expire_time.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::Counter;
using replica::Object;

void reply_text(const Call& call, const Object& object) {
  if (object.type() == ObjectType::hyperloglog || object.is_bitmap()) {  // it may hide a string
    call.reply.bulk(text_of(object));
    return;
  }
  if (const auto plain = CountedRegister::plain_text(object)) {
    call.reply.bulk(*plain);
    return;
  }
  const auto text = CountedRegister::string(object).text();
  text ? call.reply.bulk(*text) : call.reply.nil();
}

// The text without a copy, valid until the next read. `room` takes a text that has to be computed.
std::string_view view_of(const Object& object, std::string& room) {
  const auto plain =
      object.type() == ObjectType::string ? CountedRegister::plain_text(object) : std::nullopt;
  if (plain) {
    return *plain;
  }
  room = text_of(object);
  return room;
}

// The string under a key. If the key has another type, answers the error and returns nullopt.
std::optional<Object> string_at(Call& call, std::string_view key) {
  return call.object(key, ObjectType::string);
}

// Like string_at, but a HyperLogLog counts as a string. For commands that read or replace the whole
// value.
std::optional<Object> text_at(Call& call, std::string_view key) {
  Object object = call.object(key);
  if (!reads_as_string(object)) {
    call.wrong_type();
    return std::nullopt;
  }
  return object;
}

Object to_overwrite(const Call& call, std::size_t key, std::size_t text) {
  return {*call.tx, {call.db, call[key]}, Object::NewText{call[text].size()}};
}

void replace(const Call& call, Object& object, std::string_view value,
             Object::Ttl ttl = Object::Ttl::clear) {
  const auto write = [&] { CountedRegister::assign_string(object, value); };
  if (ttl == Object::Ttl::keep) {
    object.replace_keeping_ttl(ObjectType::string, std::cref(write));
  } else {
    object.clear_for(ObjectType::string, ttl);
    write();
  }
  call.notify(object, EventClass::string, "set");
}

// ---------------------------------------------------------------- reading

void get(Call& call) {
  if (const auto object = text_at(call, call[1])) {
    reply_text(call, *object);
  }
}

void mget(Call& call) {
  call.reply.array(call.size() - 1);
  for (std::size_t i = 1; i < call.size(); ++i) {
    const Object object = call.object(call[i]);
    if (object.exists() && reads_as_string(object)) {
      reply_text(call, object);
    } else {
      call.reply.nil();
    }
  }
}

void strlen_(Call& call) {
  if (const auto object = text_at(call, call[1])) {
    std::string room;
    call.reply.integer(static_cast<std::int64_t>(
        object->is_bitmap() ? replica::bitmap_size(*object) : view_of(*object, room).size()));
  }
}

void getrange(Call& call) {
  const auto start = call.integer(2);
  const auto stop = start ? call.integer(3) : std::nullopt;
  if (!stop) {
    return;
  }
  const auto object = text_at(call, call[1]);
  if (!object) {
    return;
  }
  std::string room;
  const bool is_bitmap = object->is_bitmap();
  const std::string_view text = is_bitmap ? std::string_view() : view_of(*object, room);
  const auto size =
      static_cast<std::int64_t>(is_bitmap ? replica::bitmap_size(*object) : text.size());
  std::int64_t from = *start;
  std::int64_t to = *stop;
  if (from < 0 && to < 0 && from > to) {
    call.reply.bulk("");
    return;
  }
  from = std::max<std::int64_t>(from < 0 ? size + from : from, 0);
  to = std::min(std::max<std::int64_t>(to < 0 ? size + to : to, 0), size - 1);
  if (from > to || size == 0) {
    call.reply.bulk("");
    return;
  }
  const auto first = static_cast<std::size_t>(from);
  const auto count = static_cast<std::size_t>(to - from + 1);
  is_bitmap ? call.reply.bulk(replica::read_bitmap(*object, first, count))
            : call.reply.bulk(text.substr(first, count));
}

// XXH3 with the seed 0, in 16 digits.
std::string digest_of_text(std::string_view text) { return to_hex(roll_hash(0, text)); }

void digest(Call& call) {
  if (const auto object = text_at(call, call[1])) {
    std::string room;
    object->exists() ? call.reply.bulk(digest_of_text(view_of(*object, room))) : call.reply.nil();
  }
}

// A condition of SET and DELEX on the present value of a key.
struct ValueTest {
  bool wants_equal = true;
  bool is_of_digest = false;
};

// IFEQ, IFNE, IFDEQ or IFDNE; nullopt for any other word.
std::optional<ValueTest> value_test(std::string_view word) {
  if (is_word(word, "IFEQ") || is_word(word, "IFNE")) {
    return ValueTest{.wants_equal = is_word(word, "IFEQ")};
  }
  if (is_word(word, "IFDEQ") || is_word(word, "IFDNE")) {
    return ValueTest{.wants_equal = is_word(word, "IFDEQ"), .is_of_digest = true};
  }
  return std::nullopt;
}

// Compares a string that exists with `operand`. nullopt after an error, which is answered.
std::optional<bool> passes_test(const Call& call, const Object& object, ValueTest test,
                                std::string_view operand) {
  constexpr std::size_t digest_size = 16;
  if (test.is_of_digest && operand.size() != digest_size) {
    call.reply.error("ERR must be exactly 16 hexadecimal characters");
    return std::nullopt;
  }
  std::string room;
  const std::string_view text = view_of(object, room);
  return test.wants_equal ==
         (test.is_of_digest ? digest_of_text(text) == lower(operand) : text == operand);
}

// ---------------------------------------------------------------- writing

// Of SET, or of MSETEX, which has no GET and no test.
struct SetOptions {
  bool if_absent = false;
  bool if_present = false;
  bool get = false;
  bool keep_deadline = false;
  std::optional<ExpireUnit> unit;
  std::optional<ValueTest> test;
  std::size_t time = 0;     // argument
  std::size_t operand = 0;  // argument
};

std::optional<SetOptions> set_options(const Call& call, std::size_t first, bool is_single) {
  SetOptions options;
  for (std::size_t i = first; i < call.size(); ++i) {
    const std::string_view word = call[i];
    if (is_word(word, "NX") && !options.if_present && !options.test) {
      options.if_absent = true;
    } else if (is_word(word, "XX") && !options.if_absent && !options.test) {
      options.if_present = true;
    } else if (is_word(word, "GET") && is_single) {
      options.get = true;
    } else if (is_word(word, "KEEPTTL") && !options.unit) {
      options.keep_deadline = true;
    } else if (const auto unit = expire_option(word);
               unit && !options.unit && !options.keep_deadline && i + 1 < call.size()) {
      options.unit = unit;
      options.time = ++i;
    } else if (const auto test = value_test(word); test && is_single && !options.test &&
                                                   !options.if_absent && !options.if_present &&
                                                   i + 1 < call.size()) {
      options.test = test;
      options.operand = ++i;
    } else {
      call.syntax_error();
      return std::nullopt;
    }
  }
  return options;
}

// nullopt after an error, which is answered.
std::optional<bool> may_set(const Call& call, const Object& object, const SetOptions& options) {
  if (!options.test) {
    return !(options.if_absent && object.exists()) && !(options.if_present && !object.exists());
  }
  return object.exists() ? passes_test(call, object, *options.test, call[options.operand])
                         : !options.test->wants_equal;
}

void store(const Call& call, Object& object, std::size_t key, const SetOptions& options,
           std::optional<std::int64_t> deadline) {
  if (deadline && *deadline <= call.tx->now_ms()) {
    Object old = call.object(call[key]);
    call.erase(old);  // it has expired already
    return;
  }
  const Object::Ttl without_deadline =
      options.keep_deadline ? Object::Ttl::keep : Object::Ttl::clear;
  replace(call, object, call[key + 1], deadline ? Object::Ttl::replace : without_deadline);
  if (deadline) {
    object.expire_at(*deadline);
    call.notify(object, EventClass::generic, "expire");
  }
}

std::string_view set_key_flags(Args args) {
  const auto options = args.subspan(std::min<std::size_t>(args.size(), 3));
  const auto reads = [](std::string_view word) {
    return is_word(word, "GET") || value_test(word).has_value();
  };
  return std::ranges::any_of(options, reads) ? "RW access update" : "OW update";
}

void set(Call& call) {
  const auto options = set_options(call, 3, true);
  if (!options) {
    return;
  }
  const bool reads_value = options->get || options->test;
  const bool reads = reads_value || options->if_absent || options->if_present;
  Object object = reads ? call.object(call[1]) : to_overwrite(call, 1, 2);
  if (options->get) {
    call.notify_if_missing(object);
  }
  // Only now, because a long command may have paused for longer than the time to live.
  std::optional<std::int64_t> deadline;
  if (options->unit) {
    deadline = expire_time(call, options->time, *options->unit, true);
    if (!deadline) {
      return;
    }
  }
  if (reads_value && !reads_as_string(object)) {
    call.wrong_type();
    return;
  }
  const auto sets = reads ? may_set(call, object, *options) : true;
  if (!sets) {
    return;
  }
  if (options->get) {
    reply_text(call, object);
  } else {
    *sets ? call.reply.ok() : call.reply.nil();
  }
  if (*sets) {
    store(call, object, 1, *options, deadline);
  }
}

void msetex(Call& call) {
  const auto count = parse_integer(call[1]).value_or(0);
  if (count < 1 || count > std::numeric_limits<std::int32_t>::max()) {
    call.reply.error("ERR invalid numkeys value");
    return;
  }
  const std::size_t end = 2 + 2 * static_cast<std::size_t>(count);
  if (end > call.size()) {
    call.reply.error("ERR wrong number of key-value pairs");
    return;
  }
  const auto options = set_options(call, end, false);
  const auto deadline = options && options->unit
                            ? expire_time(call, options->time, *options->unit, true)
                            : std::nullopt;
  if (!options || (options->unit && !deadline)) {
    return;
  }
  for (std::size_t i = 2; i < end && (options->if_absent || options->if_present); i += 2) {
    if (call.object(call[i]).exists() == options->if_absent) {
      call.reply.integer(0);
      return;
    }
  }
  for (std::size_t i = 2; i < end; i += 2) {
    Object object = to_overwrite(call, i, i + 1);
    store(call, object, i, *options, deadline);
  }
  call.reply.integer(1);
}

void erase_and_reply(const Call& call, Object& object, std::optional<bool> erases) {
  if (erases) {
    if (*erases) {
      call.erase(object);
    }
    call.reply.integer(*erases ? 1 : 0);
  }
}

std::string_view delex_key_flags(Args args) {
  return args.size() > 2 ? "RW access delete" : "RM delete";
}

void delex(Call& call) {
  if (call.size() != 2 && call.size() != 4) {
    call.wrong_arity();
    return;
  }
  Object object = call.object(call[1]);
  if (call.size() == 2 || !object.exists()) {
    erase_and_reply(call, object, object.exists());
  } else if (!reads_as_string(object)) {
    call.reply.error("ERR Key should be of string type if conditions are specified");
  } else if (const auto test = value_test(call[2])) {
    erase_and_reply(call, object, passes_test(call, object, *test, call[3]));
  } else {
    call.reply.error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  }
}

void delifeq(Call& call) {
  if (auto object = text_at(call, call[1])) {
    erase_and_reply(call, *object,
                    object->exists() ? passes_test(call, *object, {}, call[2]) : false);
  }
}

void setnx(Call& call) {
  Object object = call.object(call[1]);
  if (object.exists()) {
    call.reply.integer(0);
    return;
  }
  replace(call, object, call[2]);
  call.reply.integer(1);
}

void set_with_time(Call& call, ExpireUnit unit) {
  Object object = to_overwrite(call, 1, 3);
  const auto deadline = expire_time(call, 2, unit, true);
  if (!deadline) {
    return;
  }
  replace(call, object, call[3], Object::Ttl::replace);
  object.expire_at(*deadline);
  call.notify(object, EventClass::generic, "expire");
  call.reply.ok();
}

void setex(Call& call) { set_with_time(call, {.seconds = true}); }
void psetex(Call& call) { set_with_time(call, {.seconds = false}); }

void getset(Call& call) {
  if (auto object = text_at(call, call[1])) {
    call.notify_if_missing(*object);
    reply_text(call, *object);
    replace(call, *object, call[2]);
  }
}

void getdel(Call& call) {
  if (auto object = text_at(call, call[1])) {
    call.notify_if_missing(*object);
    reply_text(call, *object);
    call.erase(*object);
  }
}

void getex(Call& call) {
  std::optional<ExpireUnit> unit;
  bool persist = false;
  for (std::size_t i = 2; i < call.size(); ++i) {
    const auto option = expire_option(call[i]);
    if (option && !unit && !persist && i + 1 < call.size()) {
      unit = option;
      ++i;
    } else if (is_word(call[i], "PERSIST") && !unit && !persist) {
      persist = true;
    } else {
      call.syntax_error();
      return;
    }
  }
  auto object = text_at(call, call[1]);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.notify_if_missing(*object);
    call.reply.nil();
    return;
  }
  std::optional<std::int64_t> deadline;
  if (unit) {
    deadline = expire_time(call, 3, *unit, true);
    if (!deadline) {
      return;
    }
  }
  reply_text(call, *object);
  if (deadline && *deadline <= call.tx->now_ms()) {
    call.erase(*object);
  } else if (deadline) {
    object->expire_at(*deadline);
    call.notify(*object, EventClass::generic, "expire");
  } else if (persist && object->deadline()) {
    object->expire_at(never_expires);
    call.notify(*object, EventClass::generic, "persist");
  }
}

void mset(Call& call) {
  if (call.size() % 2 == 0) {
    call.wrong_arity();
    return;
  }
  for (std::size_t i = 1; i < call.size(); i += 2) {
    Object object = to_overwrite(call, i, i + 1);
    replace(call, object, call[i + 1]);
  }
  call.reply.ok();
}

void msetnx(Call& call) {
  if (call.size() % 2 == 0) {
    call.wrong_arity();
    return;
  }
  for (std::size_t i = 1; i < call.size(); i += 2) {
    if (call.object(call[i]).exists()) {
      call.reply.integer(0);
      return;
    }
  }
  for (std::size_t i = 1; i < call.size(); i += 2) {
    Object object = call.object(call[i]);
    replace(call, object, call[i + 1]);
  }
  call.reply.integer(1);
}

// Writes `patch` over the text of the string from `offset` on, and answers the new size. The
// deadline stays.
void write_patch(Call& call, Object& object, std::string_view text, std::size_t offset,
                 std::string_view patch, bool becomes_raw) {
  if (!call.value_fits(offset + patch.size())) {
    return;
  }
  Payload value = Payload::with_padding(text, offset + patch.size());
  patch.copy(value.data() + offset, patch.size());
  const auto size = static_cast<std::int64_t>(value.size());
  if (becomes_raw) {
    call.server.raw_strings().changed(object.key(), value);
  }
  CountedRegister::rewrite_string(object, std::move(value));
  call.reply.integer(size);
}

void append(Call& call) {
  auto object = string_at(call, call[1]);
  if (!object) {
    return;
  }
  std::string room;
  const std::string_view text = view_of(*object, room);
  write_patch(call, *object, text, text.size(), call[2], /*becomes_raw=*/object->exists());
  call.notify(*object, EventClass::string, "append");
}

void setrange(Call& call) {
  const auto offset = call.integer(2);
  if (!offset) {
    return;
  }
  if (*offset < 0) {
    call.reply.error("ERR offset is out of range");
    return;
  }
  auto object = string_at(call, call[1]);
  if (!object) {
    return;
  }
  std::string room;
  const std::string_view text = view_of(*object, room);
  const std::string_view patch = call[3];
  if (patch.empty()) {
    call.reply.integer(static_cast<std::int64_t>(text.size()));
    return;
  }
  write_patch(call, *object, text, static_cast<std::size_t>(*offset), patch, /*becomes_raw=*/true);
  call.notify(*object, EventClass::string, "setrange");
}

// ---------------------------------------------------------------- counting

void add(Call& call, std::int64_t delta) {
  auto object = string_at(call, call[1]);
  if (!object) {
    return;
  }
  Counter counter(*object);
  const auto before = counter.integer();
  if (!before) {
    call.not_an_integer();
    return;
  }
  const Int128 sum = static_cast<Int128>(*before) + delta;
  if (sum != saturate(sum)) {
    call.reply.error("ERR increment or decrement would overflow");
    return;
  }
  object->create(ObjectType::string);
  counter.add(Total::of(delta));
  call.notify(*object, EventClass::string, "incrby");
  call.reply.integer(counter.integer_after(delta));
}

void incr(Call& call) { add(call, 1); }
void decr(Call& call) { add(call, -1); }

void incrby(Call& call) {
  if (const auto delta = call.integer(2)) {
    add(call, *delta);
  }
}

void decrby(Call& call) {
  const auto delta = call.integer(2);
  if (!delta) {
    return;
  }
  if (*delta == std::numeric_limits<std::int64_t>::min()) {
    call.reply.error("ERR decrement would overflow");
    return;
  }
  add(call, -*delta);
}

void incrbyfloat(Call& call) {
  auto object = string_at(call, call[1]);
  if (!object) {
    return;
  }
  CountedRegister value = CountedRegister::string(*object);
  const auto before = parse_long(value.text().value_or("0"));
  const auto delta = before ? parse_long(call[2]) : std::nullopt;
  if (!delta || value.view().hides_increments()) {
    call.not_a_float();
    return;
  }
  const auto exact = parse_decimal(call[2]);  // nullopt if a double cannot hold it
  if (!exact || !std::isfinite(static_cast<double>(*before + *delta))) {
    call.reply.error("ERR increment would produce NaN or Infinity");
    return;
  }
  object->create(ObjectType::string);
  value.add(Total::of_real(*exact));
  call.notify(*object, EventClass::string, "incrbyfloat");
  call.reply.bulk(text_of(*object));
}

}  // namespace

CommandRows string_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"get", get, 2, readonly | fast | on_data, one_key("RO access"),
     Group::string, "1.0.0", ReplyShape::bulk_or_nil, "key",
     "The value of a key", "O(1)"},
    {"set", set, -3, write | denyoom | on_data,
     one_key("RW access update variable_flags", set_key_flags),
     Group::string, "1.0.0", ReplyShape::mixed,
     "key value [NX|XX|IFEQ value|IFNE value|IFDEQ digest|IFDNE digest] [GET] [EX seconds|PX "
     "milliseconds|EXAT unix-seconds|PXAT unix-milliseconds|KEEPTTL]",
     "Sets the value of a key, of whatever type it was", "O(1)",
     "The later of two concurrent values is read. Both are kept until a write that has seen them."},
    {"setnx", setnx, 3, write | denyoom | fast | on_data, one_key("OW insert"),
     Group::string, "1.0.0", ReplyShape::integer, "key value",
     "Sets the value of a key that does not exist", "O(1)",
     "Both sides may report that the key did not exist; the later value is read. A lock needs a "
     "strong key."},
    {"setex", setex, 4, write | denyoom | on_data, one_key("OW update"),
     Group::string, "2.0.0", ReplyShape::ok, "key seconds value",
     "Sets a value that expires after some seconds", "O(1)",
     "The later of two concurrent values is read. Both are kept until a write that has seen them."},
    {"psetex", psetex, 4, write | denyoom | on_data, one_key("OW update"),
     Group::string, "2.6.0", ReplyShape::ok, "key milliseconds value",
     "Sets a value that expires after some milliseconds", "O(1)",
     "The later of two concurrent values is read. Both are kept until a write that has seen them."},
    {"getset", getset, 3, write | denyoom | fast | on_data, one_key("RW access update"),
     Group::string, "1.0.0", ReplyShape::bulk_or_nil, "key value",
     "Sets a value and returns the old one", "O(1)",
     "The later of two concurrent values is read. Both are kept until a write that has seen them."},
    {"getdel", getdel, 2, write | fast | on_data, one_key("RW access delete"),
     Group::string, "6.2.0", ReplyShape::bulk_or_nil, "key",
     "Returns the value of a key and deletes the key", "O(1)",
     "Both sides may return the value. It is gone afterwards, unless a write had not seen the "
     "delete."},
    {"getex", getex, -2, write | fast | on_data, one_key("RW access update"),
     Group::string, "6.2.0", ReplyShape::bulk_or_nil,
     "key [EX seconds|PX milliseconds|EXAT unix-seconds|PXAT unix-milliseconds|PERSIST]",
     "Returns the value of a key and changes its TTL", "O(1)", "The later expiry holds."},
    {"mget", mget, -2, readonly | fast | on_data, key_range(1, -1, 1, "RO access"),
     Group::string, "1.0.0", ReplyShape::array, "key [key ...]",
     "The values of several keys", "O(N) for the given keys"},
    {"mset", mset, -3, write | denyoom | on_data | one_entry, key_range(1, -1, 2, "OW update"),
     Group::string, "1.0.1", ReplyShape::ok, "key value [key value ...]",
     "Sets several keys at once", "O(N) for the given keys",
     "The later of two concurrent values is read. Both are kept until a write that has seen them."},
    {"msetnx", msetnx, -3, write | denyoom | on_data | one_entry, key_range(1, -1, 2, "OW insert"),
     Group::string, "1.0.1", ReplyShape::integer, "key value [key value ...]",
     "Sets several keys at once, or none if one of them exists", "O(N) for the given keys",
     "Both sides may report that the key did not exist; the later value is read. A lock needs a "
     "strong key."},
    {"msetex", msetex, -4, write | denyoom | movablekeys | on_data | one_entry,
     found_keys(KeySearch::counted_pairs, 1, "OW update"),
     Group::string, "8.4.0", ReplyShape::integer,
     "numkeys key value [key value ...] [NX|XX] [EX seconds|PX milliseconds|EXAT "
     "unix-seconds|PXAT unix-milliseconds|KEEPTTL]",
     "Sets several keys at once, with one TTL", "O(N) for the given keys",
     "The later of two concurrent values is read. NX and XX see only this node's writes."},
    {"delex", delex, -2, write | fast | on_data,
     one_key("RW delete variable_flags", delex_key_flags),
     Group::string, "8.4.0", ReplyShape::integer,
     "key [IFEQ value|IFNE value|IFDEQ digest|IFDNE digest]",
     "Deletes a key if its value meets a condition",
     "O(1); with a condition O(N) for the bytes of the value",
     "Compares with the value that this node has seen. A lock needs a strong key."},
    {"delifeq", delifeq, 3, write | fast | on_data, one_key("RW access delete"),
     Group::string, "9.0.0", ReplyShape::integer, "key value",
     "Deletes a key if it has this value", "O(N) for the bytes of the value",
     "Compares with the value that this node has seen. A lock needs a strong key."},
    {"digest", digest, 2, readonly | fast | on_data, one_key("RO access"),
     Group::string, "8.4.0", ReplyShape::bulk_or_nil, "key",
     "The XXH3 hash of a value, for IFDEQ and IFDNE", "O(N) for the bytes of the value"},
    {"append", append, 3, write | denyoom | fast | on_data, one_key("RW insert"),
     Group::string, "2.0.0", ReplyShape::integer, "key value",
     "Appends bytes to a value", "O(N) for the bytes of the value",
     "Writes the whole value: of two concurrent ones the later is read, and their bytes do not "
     "merge."},
    {"strlen", strlen_, 2, readonly | fast | on_data, one_key("RO"),
     Group::string, "2.2.0", ReplyShape::integer, "key",
     "The number of bytes in a value", "O(N) for the bytes of the value"},
    {"getrange", getrange, 4, readonly | on_data, one_key("RO access"),
     Group::string, "2.4.0", ReplyShape::bulk, "key start end",
     "A range of bytes of a value", "O(N) for the bytes of the value"},
    {"setrange", setrange, 4, write | denyoom | on_data, one_key("RW update"),
     Group::string, "2.2.0", ReplyShape::integer, "key offset value",
     "Overwrites bytes of a value from an offset", "O(N) for the bytes of the value",
     "Writes the whole value: of two concurrent ones the later is read, and their bytes do not "
     "merge."},
    {"substr", getrange, 4, readonly | on_data, one_key("RO access"),
     Group::string, "1.0.0", ReplyShape::bulk, "key start end",
     "The old name of GETRANGE", "O(N) for the bytes of the value"},
    {"incr", incr, 2, write | denyoom | fast | on_data, one_key("RW access update"),
     Group::string, "1.0.0", ReplyShape::integer, "key",
     "Adds 1 to a number", "O(1)",
     "Increments of both sides add up. The reply is the sum that this node has seen, so two "
     "nodes may return the same number."},
    {"decr", decr, 2, write | denyoom | fast | on_data, one_key("RW access update"),
     Group::string, "1.0.0", ReplyShape::integer, "key",
     "Subtracts 1 from a number", "O(1)",
     "Increments of both sides add up. The reply is the sum that this node has seen, so two "
     "nodes may return the same number."},
    {"incrby", incrby, 3, write | denyoom | fast | on_data, one_key("RW access update"),
     Group::string, "1.0.0", ReplyShape::integer, "key increment",
     "Adds an integer to a number", "O(1)",
     "Increments of both sides add up. The reply is the sum that this node has seen, so two "
     "nodes may return the same number."},
    {"decrby", decrby, 3, write | denyoom | fast | on_data, one_key("RW access update"),
     Group::string, "1.0.0", ReplyShape::integer, "key decrement",
     "Subtracts an integer from a number", "O(1)",
     "Increments of both sides add up. The reply is the sum that this node has seen, so two "
     "nodes may return the same number."},
    {"incrbyfloat", incrbyfloat, 3, write | denyoom | fast | on_data, one_key("RW access update"),
     Group::string, "2.6.0", ReplyShape::number, "key increment",
     "Adds a decimal number to a number", "O(1)",
     "Increments of both sides add up. The reply is the sum that this node has seen, so two "
     "nodes may return the same number."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
