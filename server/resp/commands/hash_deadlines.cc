// Deadlines of the fields of a hash: HEXPIRE and its relatives, HGETEX, HSETEX, HGETDEL. Replies
// and errors are those of Redis 7.4 and 8.0.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/deadline.h"
#include "crdt/types/string.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"
#include "server/resp/values/expire_time.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::Object;

constexpr std::int64_t latest_ms = std::int64_t{0xFFFF'FFFF'FFFF} >> 2;  // that Redis accepts

// Replies for one field.
constexpr std::int64_t no_field = -2;
constexpr std::int64_t no_deadline = -1;
constexpr std::int64_t condition_not_met = 0;
constexpr std::int64_t was_set = 1;
constexpr std::int64_t was_deleted = 2;

using Fields = std::span<const std::string_view>;

// Reads "FIELDS count field …" at the end of the request. If it is wrong, answers the error and
// returns nullopt.
std::optional<Fields> fields_at(const Call& call, std::size_t place, std::string_view bad_count) {
  if (place + 1 >= call.size() || !is_word(call[place], "FIELDS")) {
    call.reply.error("ERR Mandatory argument FIELDS is missing or not at the right position");
    return std::nullopt;
  }
  const auto count = parse_integer(call[place + 1]);
  if (!count || *count < 1) {
    call.reply.error("ERR " + std::string(bad_count));
    return std::nullopt;
  }
  if (static_cast<std::uint64_t>(*count) != call.size() - place - 2) {
    call.reply.error("ERR The `numfields` parameter must match the number of arguments");
    return std::nullopt;
  }
  return call.args.subspan(place + 2);
}

constexpr std::string_view not_positive = "Number of fields must be a positive integer";

// Returns the argument in Unix milliseconds on the clock of this process.
std::optional<std::int64_t> field_time(const Call& call, std::size_t place, ExpireUnit unit) {
  const auto number = call.integer(place);
  if (!number) {
    return std::nullopt;
  }
  if (*number < 0) {
    call.reply.error("ERR invalid expire time, must be >= 0");
    return std::nullopt;
  }
  const std::int64_t base = unit.from_now ? call.tx->now_ms() : 0;
  const std::int64_t factor = unit.seconds ? 1000 : 1;
  if (*number > latest_ms / factor || *number * factor > latest_ms - base) {
    call.invalid_expire();
    return std::nullopt;
  }
  const std::int64_t time = *number * factor + base;
  return unit.from_now ? time : replica::from_wall(time, call.tx->memtable().offsets());
}

// Sets the deadline of a field that exists. A deadline that is over deletes the field.
std::int64_t expire_field(const Call& call, Object& object, std::string_view field,
                          std::int64_t at) {
  if (at <= call.tx->now_ms()) {
    CountedRegister::field(object, field).erase();
    return was_deleted;
  }
  object.expire_field_at(field, at);
  return was_set;
}

// ---------------------------------------------------------------- HEXPIRE

enum class FieldCondition : std::uint8_t { always, none, some, later, earlier };

std::optional<FieldCondition> condition_named(std::string_view word) {
  return is_word(word, "NX")   ? std::optional(FieldCondition::none)
         : is_word(word, "XX") ? std::optional(FieldCondition::some)
         : is_word(word, "GT") ? std::optional(FieldCondition::later)
         : is_word(word, "LT") ? std::optional(FieldCondition::earlier)
                               : std::nullopt;
}

// A field without a deadline counts as one that ends last.
bool is_met(FieldCondition condition, std::optional<std::int64_t> now, std::int64_t wanted) {
  switch (condition) {
    case FieldCondition::none:
      return !now;
    case FieldCondition::some:
      return now.has_value();
    case FieldCondition::later:
      return now && wanted > *now;
    case FieldCondition::earlier:
      return !now || wanted < *now;
    case FieldCondition::always:
      break;
  }
  return true;
}

void expire_fields(Call& call, ExpireUnit unit) {
  auto object = call.named_fields(call[1]);
  const auto at = object ? field_time(call, 2, unit) : std::nullopt;
  if (!at) {
    return;
  }
  const auto condition = condition_named(call[3]);
  const auto fields =
      fields_at(call, condition ? 4 : 3, "Parameter `numFields` should be greater than 0");
  if (!fields) {
    return;
  }
  call.reply.array(fields->size());
  bool deleted = false;
  for (const std::string_view field : *fields) {
    if (!CountedRegister::field(*object, field).exists()) {
      call.reply.integer(no_field);
    } else if (!is_met(condition.value_or(FieldCondition::always), object->field_deadline(field),
                       *at)) {
      call.reply.integer(condition_not_met);
    } else {
      const std::int64_t done = expire_field(call, *object, field, *at);
      deleted = deleted || done == was_deleted;
      call.reply.integer(done);
    }
  }
  if (deleted) {
    object->settle(ObjectType::hash);
  }
  call.notify(*object, EventClass::hash, deleted ? "hdel" : "hexpire");
}

void hexpire(Call& call) { expire_fields(call, {.seconds = true, .from_now = true}); }
void hpexpire(Call& call) { expire_fields(call, {.seconds = false, .from_now = true}); }
void hexpireat(Call& call) { expire_fields(call, {.seconds = true, .from_now = false}); }
void hpexpireat(Call& call) { expire_fields(call, {.seconds = false, .from_now = false}); }

// ---------------------------------------------------------------- HTTL

void reply_field_ttls(Call& call, ExpireUnit unit) {
  const auto object = call.named_fields(call[1]);
  const auto fields = object ? fields_at(call, 2, not_positive) : std::nullopt;
  if (!fields) {
    return;
  }
  call.reply.array(fields->size());
  for (const std::string_view field : *fields) {
    if (!CountedRegister::field(*object, field).exists()) {
      call.reply.integer(no_field);
      continue;
    }
    const auto at = object->field_deadline(field);
    if (!at) {
      call.reply.integer(no_deadline);
      continue;
    }
    const std::int64_t time = unit.from_now ? *at - call.tx->now_ms()
                                            : replica::to_wall(*at, call.tx->memtable().offsets());
    call.reply.integer(unit.seconds ? (time + 999) / 1000 : time);
  }
}

void httl(Call& call) { reply_field_ttls(call, {.seconds = true, .from_now = true}); }
void hpttl(Call& call) { reply_field_ttls(call, {.seconds = false, .from_now = true}); }
void hexpiretime(Call& call) { reply_field_ttls(call, {.seconds = true, .from_now = false}); }
void hpexpiretime(Call& call) { reply_field_ttls(call, {.seconds = false, .from_now = false}); }

// Writes "no deadline" as a deadline, so that it wins over a concurrent HEXPIRE.
void hpersist(Call& call) {
  auto object = call.named_fields(call[1]);
  const auto fields = object ? fields_at(call, 2, not_positive) : std::nullopt;
  if (!fields) {
    return;
  }
  call.reply.array(fields->size());
  for (const std::string_view field : *fields) {
    if (!CountedRegister::field(*object, field).exists()) {
      call.reply.integer(no_field);
    } else if (!object->field_deadline(field)) {
      call.reply.integer(no_deadline);
    } else {
      object->expire_field_at(field, never_expires);
      call.reply.integer(was_set);
    }
  }
  call.notify(*object, EventClass::hash, "hpersist");
}

// ---------------------------------------------------------------- with values

void reply_field_text(const Call& call, const Object& object, std::string_view field) {
  const auto text = CountedRegister::field(object, field).text();
  text ? call.reply.bulk(*text) : call.reply.nil();
}

void hgetdel(Call& call) {
  auto object = call.named_fields(call[1]);
  const auto fields = object ? fields_at(call, 2, not_positive) : std::nullopt;
  if (!fields) {
    return;
  }
  call.reply.array(fields->size());
  for (const std::string_view name : *fields) {
    reply_field_text(call, *object, name);
    (void)object->erase_field(name);
  }
  object->settle_fields();
  call.notify(*object, EventClass::hash, "hdel");
}

void hgetex(Call& call) {
  auto object = call.named_fields(call[1]);
  if (!object) {
    return;
  }
  const auto unit = expire_option(call[2]);
  const bool persists = is_word(call[2], "PERSIST");
  const auto at = unit ? field_time(call, 3, *unit) : std::optional<std::int64_t>(never_expires);
  const auto fields = at ? fields_at(call,
                                     unit       ? 4
                                     : persists ? 3
                                                : 2,
                                     not_positive)
                         : std::nullopt;
  if (!fields) {
    return;
  }
  call.reply.array(fields->size());
  bool deleted = false;
  for (const std::string_view field : *fields) {
    reply_field_text(call, *object, field);
    if (!CountedRegister::field(*object, field).exists()) {
      continue;
    }
    if (unit) {
      deleted = expire_field(call, *object, field, *at) == was_deleted || deleted;
    } else if (persists && object->field_deadline(field)) {
      object->expire_field_at(field, never_expires);
    }
  }
  if (deleted) {
    object->settle(ObjectType::hash);
  }
  call.notify(*object, EventClass::hash, persists ? "hpersist" : deleted ? "hdel" : "hexpire");
}

struct HsetexOptions {
  std::optional<bool> exist;  // FXX: all fields must exist; FNX: none may
  std::optional<std::int64_t> at;
  bool keeps = false;
  std::size_t first = 0;  // of the fields and values
};

// If the request is wrong, answers the error and returns nullopt.
std::optional<HsetexOptions> hsetex_options(const Call& call) {
  HsetexOptions options;
  const auto refuse = [&](std::string_view why) {
    call.reply.error("ERR " + std::string(why));
    return std::nullopt;
  };
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (is_word(call[i], "FIELDS")) {
      if (i + 3 >= call.size()) {
        break;
      }
      const auto count = parse_integer(call[i + 1]);
      if (!count || *count < 1 || *count > std::numeric_limits<std::int32_t>::max()) {
        return refuse("invalid number of fields");
      }
      options.first = i + 2;
      if (call.size() - options.first != 2 * static_cast<std::uint64_t>(*count)) {
        break;
      }
      return options;
    }
    const bool keeps = is_word(call[i], "KEEPTTL");
    if (const auto unit = expire_option(call[i]); unit || keeps) {
      if (options.at || options.keeps) {
        return refuse("Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified");
      }
      options.keeps = keeps;
      if (unit && i + 1 == call.size()) {
        return refuse("missing expire time");
      }
      options.at = unit ? field_time(call, ++i, *unit) : std::nullopt;
      if (unit && !options.at) {
        return std::nullopt;
      }
    } else if (is_word(call[i], "FXX") || is_word(call[i], "FNX")) {
      if (options.exist) {
        return refuse("Only one of FXX or FNX arguments can be specified");
      }
      options.exist = is_word(call[i], "FXX");
    } else {
      return call.refuses_option(i)
                 ? std::nullopt
                 : refuse("unknown argument: " + std::string(call[i].substr(0, 128)));
    }
  }
  call.wrong_arity();
  return std::nullopt;
}

void hsetex(Call& call) {
  const auto options = hsetex_options(call);
  auto object = options ? call.named_fields(call[1]) : std::nullopt;
  if (!object || !call.elements_fit(options->first, 2)) {
    return;
  }
  for (std::size_t i = options->first; options->exist && i < call.size(); i += 2) {
    if (CountedRegister::field(*object, call[i]).exists() != *options->exist) {
      call.reply.integer(0);
      return;
    }
  }
  object->create(ObjectType::hash);
  bool deleted = false;
  for (std::size_t i = options->first; i < call.size(); i += 2) {
    // A deleted field may have left its deadline behind.
    if (options->keeps && CountedRegister::field(*object, call[i]).exists()) {
      CountedRegister::field(*object, call[i]).assign_keeping_ttl(call[i + 1]);
    } else {
      (void)CountedRegister::assign_field(*object, call[i], call[i + 1]);
    }
    if (options->at) {
      deleted = expire_field(call, *object, call[i], *options->at) == was_deleted || deleted;
    }
  }
  call.notify(*object, EventClass::hash, "hset");
  if (deleted) {
    object->settle(ObjectType::hash);
  }
  if (options->at) {
    call.notify(*object, EventClass::hash, deleted ? "hdel" : "hexpire");
  }
  call.reply.integer(1);
}

}  // namespace

CommandRows hash_deadline_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"hexpire", hexpire, -6, write | denyoom | fast | on_data, one_key("RW update"),
     Group::hash, "7.4.0", ReplyShape::array,
     "key seconds [NX|XX|GT|LT] FIELDS numfields field [field ...]",
     "Sets the seconds that fields have left", "O(N) for the given fields",
     "The later expiry holds."},
    {"hpexpire", hpexpire, -6, write | denyoom | fast | on_data, one_key("RW update"),
     Group::hash, "7.4.0", ReplyShape::array,
     "key milliseconds [NX|XX|GT|LT] FIELDS numfields field [field ...]",
     "Sets the milliseconds that fields have left", "O(N) for the given fields",
     "The later expiry holds."},
    {"hexpireat", hexpireat, -6, write | denyoom | fast | on_data, one_key("RW update"),
     Group::hash, "7.4.0", ReplyShape::array,
     "key unix-time-seconds [NX|XX|GT|LT] FIELDS numfields field [field ...]",
     "Sets the time at which fields end, in Unix seconds", "O(N) for the given fields",
     "The later expiry holds."},
    {"hpexpireat", hpexpireat, -6, write | denyoom | fast | on_data, one_key("RW update"),
     Group::hash, "7.4.0", ReplyShape::array,
     "key unix-time-milliseconds [NX|XX|GT|LT] FIELDS numfields field [field ...]",
     "Sets the time at which fields end, in Unix milliseconds", "O(N) for the given fields",
     "The later expiry holds."},
    {"httl", httl, -5, readonly | fast | on_data, one_key("RO access"),
     Group::hash, "7.4.0", ReplyShape::array, "key FIELDS numfields field [field ...]",
     "The seconds that fields have left", "O(N) for the given fields"},
    {"hpttl", hpttl, -5, readonly | fast | on_data, one_key("RO access"),
     Group::hash, "7.4.0", ReplyShape::array, "key FIELDS numfields field [field ...]",
     "The milliseconds that fields have left", "O(N) for the given fields"},
    {"hexpiretime", hexpiretime, -5, readonly | fast | on_data, one_key("RO access"),
     Group::hash, "7.4.0", ReplyShape::array, "key FIELDS numfields field [field ...]",
     "The time at which fields end, in Unix seconds", "O(N) for the given fields"},
    {"hpexpiretime", hpexpiretime, -5, readonly | fast | on_data, one_key("RO access"),
     Group::hash, "7.4.0", ReplyShape::array, "key FIELDS numfields field [field ...]",
     "The time at which fields end, in Unix milliseconds", "O(N) for the given fields"},
    {"hpersist", hpersist, -5, write | fast | on_data, one_key("RW update"),
     Group::hash, "7.4.0", ReplyShape::array, "key FIELDS numfields field [field ...]",
     "Lets fields stay for ever", "O(N) for the given fields", "Wins over a concurrent HEXPIRE."},
    {"hgetdel", hgetdel, -5, write | fast | on_data | replies_late, one_key("RW access delete"),
     Group::hash, "8.0.0", ReplyShape::array, "key FIELDS numfields field [field ...]",
     "Returns fields and deletes them", "O(N) for the given fields",
     "Both sides may return the values. They are gone afterwards, unless a write had not seen "
     "the delete."},
    {"hgetex", hgetex, -5, write | fast | on_data | replies_late, one_key("RW access update"),
     Group::hash, "8.0.0", ReplyShape::array,
     "key [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT "
     "unix-time-milliseconds|PERSIST] FIELDS numfields field [field ...]",
     "Returns fields and sets when they end", "O(N) for the given fields",
     "The later expiry holds."},
    {"hsetex", hsetex, -6, write | denyoom | fast | on_data, one_key("RW update"),
     Group::hash, "8.0.0", ReplyShape::integer,
     "key [FNX|FXX] [EX seconds|PX milliseconds|EXAT unix-time-seconds|PXAT "
     "unix-time-milliseconds|KEEPTTL] FIELDS numfields field value [field value ...]",
     "Sets fields together with the time when they end", "O(N) for the given fields",
     "Fields of both sides are kept; of one field the later value is read."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
