// DUMP and RESTORE.
#include "server/resp/values/dump.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/types/mv_register.h"
#include "crdt/types/sorted_set.h"
#include "server/replica/objects/types/consumer_group.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/json.h"
#include "server/replica/objects/types/json_copy.h"
#include "server/replica/objects/types/list.h"
#include "server/replica/objects/types/mv_register.h"
#include "server/replica/objects/types/remove_wins.h"
#include "server/replica/objects/types/stream.h"
#include "server/resp/commands/families.h"
#include "server/resp/protocol/text.h"
#include "server/resp/server.h"
#include "server/resp/values/elements.h"
#include "server/resp/values/redis_dump.h"

namespace starling::resp {

using replica::CountedRegister;
using replica::List;
using replica::Object;
using replica::Presence;

namespace {

// A copy of a group has delivered everything before the first entry that the group has not.
void dump_groups(Object& stream, const CopiedIds& ids, DumpWriter& dump) {
  replica::Transaction& tx = stream.transaction();
  for (const std::string& name : replica::ConsumerGroup::names(stream)) {
    const replica::ConsumerGroup group(stream, name);
    if (!tx.charge(name.size())) {
      return;
    }
    dump.add_group(name, ids.position(group.delivered_upto()),
                   group.entries_read().value_or(StreamGroup::unknown));
    for (const auto& consumer : group.consumers()) {
      if (tx.charge(consumer.name.size())) {
        dump.add_consumer(consumer.name, ConsumerTimes{consumer.seen_ms, consumer.active_ms});
      }
    }
    group.for_each_pending({}, last_stream_id, [&](const StreamId& id, const PendingEntry& entry) {
      return std::ranges::all_of(ids.pending(id), [&](const StreamId& copied) {
        dump.add_pending(copied, entry);
        return tx.charge(entry.consumer.size());
      });
    });
  }
}

}  // namespace

std::string dump_of(Object object) {
  const ObjectType type = object.type();
  std::map<std::string, std::int64_t, std::less<>> deadlines;  // of fields
  for (const auto& [field, at] : object.field_deadlines()) {
    deadlines.emplace(field, replica::to_wall(at, object.transaction().memtable().offsets()));
  }
  DumpWriter dump(type == ObjectType::hyperloglog ? ObjectType::string : type, !deadlines.empty());
  const auto add = [&](std::string_view part) {
    const bool fits = object.transaction().charge(part.size());
    if (fits) {
      dump.add(part);
    }
    return fits;
  };
  switch (type) {
    case ObjectType::string:
    case ObjectType::bitmap:
    case ObjectType::hyperloglog:
      add(text_of(object));
      break;
    case ObjectType::json:
      add(replica::document_text(object));
      break;
    case ObjectType::list: {
      const List list(object);
      list.for_each(0, list.size(),
                    [&](std::string_view, std::string_view value) { return add(value); });
      break;
    }
    case ObjectType::stream: {
      const replica::Stream stream(object);
      add({});
      add(encode_stream_state(stream.state()));
      const CopiedIds ids = replica::for_each_apart(
          stream, {}, last_stream_id, [&](const StreamId& id, const StreamEntry& entry) {
            add(stream_subkey(id));
            add(encode_stream_entry(entry));
          });
      dump_groups(object, ids, dump);
      break;
    }
    case ObjectType::mv_register:
      std::ranges::for_each(
          mv_values(object.transaction().dotted(object.cell(CellKind::mv_register))), add);
      break;
    case ObjectType::rw_set:
    case ObjectType::dw_flag:
      std::ranges::for_each(replica::RemoveWins(object, type).members(), add);
      break;
    case ObjectType::flag:
    case ObjectType::none:
      add({});
      break;
    case ObjectType::set:
    case ObjectType::hash:
    case ObjectType::sorted_set:
      // In the order of their hashes: members of an older version take no other.
      for_each_element(object, type, [&](const Element& element) {
        add(element.name);
        if (type == ObjectType::hash) {
          add(element.text());
          if (!deadlines.empty()) {
            const auto at = deadlines.find(element.name);
            add(dumped_deadline(at == deadlines.end() ? 0 : at->second));
          }
        } else if (type == ObjectType::sorted_set) {
          add(dumped_score(element.score()));
        }
      });
      break;
  }
  return object.transaction().error() ? std::string() : dump.finish();
}

namespace {

void dump(Call& call) {
  const Object object = call.object(call[1]);
  object.exists() ? call.reply.bulk(dump_of(object)) : call.reply.nil();
}

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
};

// IDLETIME and FREQ must be valid but have no effect: the restored key counts as just used.
std::optional<RestoreOptions> restore_options(const Call& call) {
  RestoreOptions options;
  bool idle = false;
  bool used = false;
  for (std::size_t i = 4; i < call.size(); ++i) {
    const bool more = i + 1 < call.size();
    const bool is_idle = is_word(call[i], "IDLETIME") && more && !used;
    const bool is_used = is_word(call[i], "FREQ") && more && !idle;
    if (is_word(call[i], "REPLACE")) {
      options.replace = true;
    } else if (is_word(call[i], "ABSTTL")) {
      options.absolute = true;
    } else if (is_idle || is_used) {
      const auto number = call.integer(++i);
      if (!number) {
        return std::nullopt;
      }
      if (*number < 0 || (is_used && *number > 255)) {
        call.reply.error(is_idle ? "ERR Invalid IDLETIME value, must be >= 0"
                                 : "ERR Invalid FREQ value, must be >= 0 and <= 255");
        return std::nullopt;
      }
      idle = idle || is_idle;
      used = used || is_used;
    } else {
      call.syntax_error();
      return std::nullopt;
    }
  }
  return options;
}

// Call it when the entries of the stream are written.
void write_groups(Object& target, const Dumped& dumped) {
  std::optional<replica::ConsumerGroup> group;  // `read_dump` has checked that one comes first
  for (std::size_t i = dumped.groups_begin + 2; i < dumped.parts.size(); i += 2) {
    const char kind = dumped.parts[i].front();
    const std::string_view name = dumped.parts[i].substr(1);
    const std::string_view payload = dumped.parts[i + 1];
    if (kind == dumped_group) {
      const DumpedGroup position = *group_of_dump(payload);
      group.emplace(target, std::string(name)).create(position.last, position.entries_read);
    } else if (kind == dumped_pending) {
      group->keep(stream_id(name), decode_pending_entry(payload));
    } else if (payload.empty()) {
      group->see_consumer(name, true);
    } else {
      group->put_consumer(name, decode_consumer(payload));
    }
  }
}

void write_dumped(Object& target, const Dumped& dumped) {
  if (dumped.parts.empty()) {
    target.erase();  // every element was masked
    return;
  }
  if (dumped.type == ObjectType::mv_register) {
    replica::replace_by_register(target, dumped.parts);
    return;
  }
  target.clear_for(dumped.type);
  replica::Transaction& tx = target.transaction();
  const auto write = [&](CellKind kind, std::string_view name, Payload bytes) {
    tx.assign(target.cell(kind, name), std::move(bytes),
              {.base = Presence::absent, .totals = Presence::absent});
  };
  const auto& parts = dumped.parts;
  switch (dumped.type) {
    case ObjectType::string:
      CountedRegister::assign_string(target, parts.front());
      break;
    case ObjectType::list:
      List(target).push(ListEnd::right, parts);
      break;
    case ObjectType::set:
      for (const std::string_view element : parts) {
        write(CellKind::set_element, element, {});
      }
      break;
    case ObjectType::hash:
      for (std::size_t i = 0; i < parts.size(); i += dumped.has_deadlines ? 3 : 2) {
        const std::int64_t at = dumped.has_deadlines ? deadline_of_dump(parts[i + 2]) : 0;
        const std::int64_t here = replica::from_wall(at, tx.memtable().offsets());
        if (at > 0 && here <= tx.now_ms()) {
          continue;
        }
        write(CellKind::hash_field, parts[i], parts[i + 1]);
        if (at > 0) {
          target.expire_field_at(parts[i], here);
        }
      }
      target.settle(ObjectType::hash);
      break;
    case ObjectType::sorted_set:
      for (std::size_t i = 0; i < parts.size(); i += 2) {
        write(CellKind::scored_member, parts[i], encode_score({score_of_dump(parts[i + 1])}));
      }
      break;
    case ObjectType::stream: {
      replica::Stream stream(target);
      stream.set_state(*decode_stream_state(parts[1]));  // `read_dump` has checked it
      for (std::size_t i = 2; i < dumped.groups_begin; i += 2) {
        stream.put(stream_id(parts[i]), decode_stream_entry(parts[i + 1]),
                   {.base = Presence::absent});
      }
      write_groups(target, dumped);
      break;
    }
    case ObjectType::rw_set:
    case ObjectType::dw_flag:
      for (const std::string_view element : parts) {
        replica::RemoveWins(target, dumped.type).add(element);
      }
      break;
    case ObjectType::flag:
      tx.assign(target.cell(CellKind::flag), {});
      break;
    case ObjectType::mv_register:
    case ObjectType::json:  // `restore` writes it, because its text may be invalid
    case ObjectType::bitmap:
    case ObjectType::hyperloglog:
    case ObjectType::none:
      break;
  }
}

// A payload may be compressed, so its own size says little.
bool part_fits(const Call& call, const Dumped& dumped, std::size_t i) {
  const std::string_view part = dumped.parts[i];
  switch (dumped.type) {
    case ObjectType::set:
    case ObjectType::rw_set:
    case ObjectType::sorted_set:
      return call.element_fits(part);
    case ObjectType::hash:
      return i % (dumped.has_deadlines ? 3 : 2) == 0 ? call.element_fits(part)
                                                     : call.value_fits(part.size());
    case ObjectType::json:  // edits may have made it larger than a value
      return true;
    case ObjectType::stream:
      if (i >= dumped.groups_begin + 2) {
        return i % 2 == 0 ? call.element_fits(part.substr(1))
                          : !dumped.parts[i - 1].starts_with(dumped_pending) ||
                                call.element_fits(decode_pending_entry(part).consumer);
      }
      return i < 2 || i % 2 == 0 || call.value_fits(stream_value_bytes(part));
    default:
      return call.value_fits(part.size());
  }
}

// Has the limits of the commands that write such a value, and answers their errors.
bool fits(const Call& call, const Dumped& dumped) {
  for (std::size_t i = 0; i < dumped.parts.size(); ++i) {
    if (!part_fits(call, dumped, i)) {
      return false;
    }
  }
  return true;
}

void refuse_dump(const Call& call) {
  const std::string kind = foreign_kind_of_redis_dump(call[3]);
  call.reply.error(kind.empty() ? "ERR Bad data format"
                                : "ERR Bad data format: the payload holds a " + kind +
                                      ", which Starling does not have; leave this key out");
}

void restore(Call& call) {
  const auto options = restore_options(call);
  if (!options) {
    return;
  }
  Object target = call.object(call[1]);
  if (target.exists() && !options->replace) {
    call.reply.error("BUSYKEY Target key name already exists.");
    return;
  }
  const auto ttl = call.integer(2);
  if (!ttl) {
    return;
  }
  const std::int64_t now = options->absolute ? 0 : call.tx->now_ms();
  if (*ttl < 0 || *ttl > std::numeric_limits<std::int64_t>::max() - now) {
    call.reply.error("ERR Invalid TTL value, must be >= 0");
    return;
  }
  const auto dumped = read_dump(call[3]);
  if (!dumped) {
    refuse_dump(call);
    return;
  }
  if (!fits(call, *dumped)) {
    return;
  }
  const std::int64_t deadline =
      options->absolute ? replica::from_wall(*ttl, call.tx->memtable().offsets()) : *ttl + now;
  if (*ttl > 0 && deadline <= call.tx->now_ms()) {
    call.erase(target);  // it has expired already
  } else {
    if (dumped->type != ObjectType::json) {
      write_dumped(target, *dumped);
    } else if (const auto set = restore_document(target, dumped->parts.front()); !set) {
      call.reply.error("ERR Bad data format: " + set.error().message);
      return;
    }
    if (*ttl > 0 && target.exists()) {
      target.expire_at(deadline);
    }
    call.notify(target, EventClass::generic, target.exists() ? "restore" : "del");
  }
  call.reply.ok();
}

}  // namespace

CommandRows dump_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"dump", dump, 2, readonly | on_data, one_key("RO access"),
     Group::generic, "2.6.0", ReplyShape::bulk_or_nil, "key",
     "The value of a key as bytes for RESTORE", "O(N) for the elements of the value"},
    {"restore", restore, -4, write | denyoom | on_data | acl_dangerous, one_key("OW update"),
     Group::generic, "2.6.0", ReplyShape::ok,
     "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
     "Creates a key from the reply of DUMP", "O(N) for the elements of the value",
     "Writes each element; concurrent writes to the key merge with them."},
    {"restore-asking", restore, -4, write | denyoom | asking | on_data | acl_dangerous |
     acl_keyspace, one_key("OW update"),
     Group::server, "3.0.0", ReplyShape::ok,
     "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
     "RESTORE, as MIGRATE of a Redis Cluster calls it", "O(N) for the elements of the value",
     "As `RESTORE`."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
