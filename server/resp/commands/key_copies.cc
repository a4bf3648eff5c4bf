// Commands that put a value under another key: RENAME, COPY, MOVE.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/types/mv_register.h"
#include "server/replica/objects/types/consumer_group.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/hyperloglog.h"
#include "server/replica/objects/types/json.h"
#include "server/replica/objects/types/json_copy.h"
#include "server/replica/objects/types/list.h"
#include "server/replica/objects/types/mv_register.h"
#include "server/replica/objects/types/remove_wins.h"
#include "server/replica/objects/types/stream.h"
#include "server/resp/commands/families.h"
#include "server/resp/events/key_events.h"
#include "server/resp/server.h"
#include "server/resp/values/elements.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::Object;

// Reads all elements before it writes the first. Other commands may run during the long read, but
// not between the writes. A small hash keeps the order of its fields.
template <typename PayloadOf>
void write_elements(const Object& from, Object& to, CellKind kind, const PayloadOf& payload) {
  std::vector<std::pair<std::string, Payload>> elements;
  for_each_in_order(from, from.type(), [&](const Element& element) {
    elements.emplace_back(element.name, payload(element));
    from.transaction().charge(element.bytes());
  });
  to.clear_for(from.type());
  for (auto& [name, bytes] : elements) {
    from.transaction().assign(
        to.cell(kind, name), std::move(bytes),
        {.base = replica::Presence::absent, .totals = replica::Presence::absent});
  }
  from.transaction().discard(std::move(elements), elements.size());
}

// Gives the elements new positions. It also reads all of them first.
void copy_list(Object from, Object& to) {
  const replica::List source(from);
  auto elements = source.elements(0, source.size());
  std::vector<std::string_view> values;
  values.reserve(elements.size());
  for (const auto& element : elements) {
    values.push_back(element.value);
  }
  to.clear_for(ObjectType::list);
  replica::List(to).push(ListEnd::right, values);
  from.transaction().discard(std::move(elements), values.size());
}

void copy_remove_wins(Object from, Object& to) {
  std::vector<std::string> members = replica::RemoveWins(from, from.type()).members();
  to.erase();
  replica::RemoveWins target(to, from.type());
  for (const std::string& member : members) {
    target.add(member);
  }
  from.transaction().discard(std::move(members), members.size());
}

// The copy of a group holds its pending entries in memory. By then a long command has written a
// part, and can no longer be refused.
void charge_pending_entries(Object& stream, const CopiedIds& ids) {
  for (const std::string& name : replica::ConsumerGroup::names(stream)) {
    replica::ConsumerGroup(stream, name)
        .for_each_pending({}, last_stream_id, [&](const StreamId& id, const PendingEntry& entry) {
          return stream.transaction().charge(ids.pending(id).size() * entry.consumer.size());
        });
  }
}

// It also reads all entries first.
void copy_stream(Object from, Object& to) {
  const replica::Stream source(from);
  const StreamState state = source.state();
  std::vector<std::pair<StreamId, std::string>> entries;
  const CopiedIds ids = replica::for_each_apart(
      source, {}, last_stream_id, [&](const StreamId& id, const StreamEntry& entry) {
        entries.emplace_back(id, encode_stream_entry(entry));
        from.transaction().charge(entries.back().second.size());
      });
  charge_pending_entries(from, ids);
  to.clear_for(ObjectType::stream);
  replica::Stream target(to);
  target.set_state(state);
  for (const auto& [id, entry] : entries) {
    target.put(id, decode_stream_entry(entry), {.base = replica::Presence::absent});
  }
  from.transaction().discard(std::move(entries), entries.size());
  replica::ConsumerGroup::copy(from, to, ids);
}

// Writes the visible value and its deadline under another key. It copies what this node sees: a
// concurrent write to the source stays at the source (merge-rules.md).
void write_copy(const Object& from, Object& to) {
  replica::Transaction& tx = from.transaction();
  const auto deadline = from.deadline();
  switch (from.type()) {
    case ObjectType::bitmap:
    case ObjectType::string: {
      const std::string text = CountedRegister::string(from).text().value_or("");
      to.clear_for(ObjectType::string);
      CountedRegister::string(to).assign(text);
      break;
    }
    case ObjectType::hash:
      write_elements(from, to, CellKind::hash_field,
                     [](const Element& field) { return field.text(); });
      for (const auto& [field, at] : from.field_deadlines()) {
        to.expire_field_at(field, at);
      }
      break;
    case ObjectType::set:
      write_elements(from, to, CellKind::set_element, [](const Element&) { return std::string(); });
      break;
    case ObjectType::rw_set:
    case ObjectType::dw_flag:
      copy_remove_wins(from, to);
      break;
    case ObjectType::sorted_set:
      write_elements(from, to, CellKind::scored_member,
                     [](const Element& member) { return encode_score({member.score()}); });
      break;
    case ObjectType::list:
      copy_list(from, to);
      break;
    case ObjectType::stream:
      copy_stream(from, to);
      break;
    case ObjectType::json:
      if (const auto set = restore_document(to, replica::document_text(from)); !set) {
        tx.fail({StoreError::Code::refused, set.error().message});
      }
      break;
    case ObjectType::hyperloglog: {
      const HyperLogLog registers = replica::read_hyperloglog(from);
      to.clear_for(ObjectType::hyperloglog);
      replica::join_hyperloglog(to, registers);
      break;
    }
    case ObjectType::flag:
      to.clear_for(ObjectType::flag);
      tx.assign(to.cell(CellKind::flag), {});
      break;
    case ObjectType::mv_register: {
      const auto values = mv_values(tx.dotted(from.cell(CellKind::mv_register)));
      const std::vector<std::string_view> views(values.begin(), values.end());
      replica::replace_by_register(to, views);
      break;
    }
    case ObjectType::none:
      break;
  }
  if (deadline && to.exists()) {  // a set of masked elements leaves no copy
    to.expire_at(*deadline);
  }
}

void rename_to(Call& call, bool only_if_free) {
  Object from = call.object(call[1]);
  if (!from.exists()) {
    call.reply.error("ERR no such key");
    return;
  }
  const auto answer = [&](bool renamed) {
    only_if_free ? call.reply.integer(renamed ? 1 : 0) : call.reply.ok();
  };
  if (call[1] == call[2]) {
    answer(false);
    return;
  }
  Object to = call.object(call[2]);
  if (only_if_free && to.exists()) {
    answer(false);
    return;
  }
  write_copy(from, to);
  from.erase();
  call.notify(to, EventClass::new_key, "new");  // also if it replaces a key
  call.notify(from, EventClass::generic, "rename_from");
  call.notify(to, EventClass::generic, "rename_to");
  answer(true);
}

void rename_(Call& call) { rename_to(call, false); }
void renamenx(Call& call) { rename_to(call, true); }

// Reads a database number. If it is invalid, answers the error and returns nullopt.
std::optional<std::uint8_t> database(const Call& call, std::size_t argument) {
  const auto number = call.integer(argument);
  if (!number) {
    return std::nullopt;
  }
  if (*number < 0 || *number >= static_cast<std::int64_t>(call.server.options().databases)) {
    call.reply.error("ERR DB index is out of range");
    return std::nullopt;
  }
  return static_cast<std::uint8_t>(*number);
}

constexpr std::string_view same_objects = "ERR source and destination objects are the same";

Object target_in(const Call& call, std::uint8_t db, std::string_view key) {
  if (call.events != nullptr) {
    call.events->note_state({db, key});
  }
  return {*call.tx, {db, key}};
}

void copy(Call& call) {
  std::uint8_t db = call.db;
  bool replace = false;
  for (std::size_t i = 3; i < call.size(); ++i) {
    if (is_word(call[i], "REPLACE")) {
      replace = true;
    } else if (is_word(call[i], "DB") && i + 1 < call.size()) {
      const auto number = database(call, ++i);
      if (!number) {
        return;
      }
      db = *number;
    } else {
      call.syntax_error();
      return;
    }
  }
  if (db == call.db && call[1] == call[2]) {
    call.reply.error(same_objects);
    return;
  }
  const Object from = call.object(call[1]);
  if (!from.exists()) {
    call.reply.integer(0);
    return;
  }
  Object to = target_in(call, db, call[2]);
  if (to.exists() && !replace) {
    call.reply.integer(0);
    return;
  }
  write_copy(from, to);
  call.notify(to, EventClass::new_key, "new");  // also if it replaces a key
  call.notify(to, EventClass::generic, "copy_to");
  call.reply.integer(1);
}

void move(Call& call) {
  const auto db = database(call, 2);
  if (!db) {
    return;
  }
  if (*db == call.db) {
    call.reply.error(same_objects);
    return;
  }
  Object from = call.object(call[1]);
  Object to = target_in(call, *db, call[1]);
  if (!from.exists() || to.exists()) {
    call.reply.integer(0);
    return;
  }
  write_copy(from, to);
  from.erase();
  call.notify(to, EventClass::new_key, "new");
  call.notify(from, EventClass::generic, "move_from");
  call.notify(to, EventClass::generic, "move_to");
  call.reply.integer(1);
}

}  // namespace

CommandRows key_copy_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"rename", rename_, 3, write | on_data | rewrites_value,
     key_range(1, 2, 1, "RW access delete", "OW update"),
     Group::generic, "1.0.0", ReplyShape::ok, "key newkey",
     "Renames a key and overwrites the new name", "O(N) for the elements of the value",
     "Takes the values that this node has seen; concurrent writes to the source stay there."},
    {"renamenx", renamenx, 3, write | fast | on_data | rewrites_value,
     key_range(1, 2, 1, "RW access delete", "OW insert"),
     Group::generic, "1.0.0", ReplyShape::integer, "key newkey",
     "Renames a key if the new name does not exist", "O(N) for the elements of the value",
     "Takes the values that this node has seen; concurrent writes to the source stay there."},
    {"copy", copy, -3, write | denyoom | on_data | other_db,
     key_range(1, 2, 1, "RO access", "OW update"),
     Group::generic, "6.2.0", ReplyShape::integer, "source destination [DB database] [REPLACE]",
     "Copies a value to another key", "O(N) for the elements of the value",
     "Takes the values that this node has seen; concurrent writes to the source stay there."},
    {"move", move, 3, write | fast | on_data | rewrites_value | other_db,
     one_key("RW access update"),
     Group::generic, "1.0.0", ReplyShape::integer, "key database",
     "Moves a key to another database", "O(N) for the elements of the value",
     "Takes the values that this node has seen; concurrent writes to the source stay there."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
