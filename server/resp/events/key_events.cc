#include "server/resp/events/key_events.h"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>

#include "server/replica/objects/object.h"
#include "server/replica/state_machine/observers/keyspace_events.h"
#include "server/resp/settings.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

using replica::Object;

constexpr std::string_view all_letters = "g$lshzxetdKEmn";  // in Redis's order
constexpr std::string_view letters_of_a = "g$lshzxetd";

// The keys that the transaction has written from this op on. A long command has written some of
// them in earlier entries.
std::unordered_set<ObjectKey, replica::ObjectKeyHash> written_keys(const replica::Transaction& tx,
                                                                   std::size_t first_op) {
  std::unordered_set<ObjectKey, replica::ObjectKeyHash> keys(tx.written_in_parts().begin(),
                                                             tx.written_in_parts().end());
  const auto ops = tx.ops();
  for (std::size_t i = first_op; i < ops.size(); ++i) {
    if (i == first_op || ops[i].key.object != ops[i - 1].key.object) {
      keys.insert(ops[i].key.object);
    }
  }
  return keys;
}

// `del` follows the event that removes the last element of a key. Events such as `rename_from` and
// `json.del` stand alone.
bool is_followed_by_del(EventClass kind) {
  return kind != EventClass::generic && kind != EventClass::module;
}

// The event for a change by a peer, a native client or expiry, derived from the changed cell.
std::optional<KeyEvent> event_of(const replica::KeyspaceEvents::Changed& changed) {
  const auto event = [&](std::string_view added, std::string_view removed, EventClass kind) {
    return KeyEvent{changed.key, changed.added ? added : removed, kind};
  };
  if (changed.what == replica::KeyspaceEvents::What::expired) {
    return KeyEvent{changed.key, "expired", EventClass::expired};
  }
  if (changed.what == replica::KeyspaceEvents::What::evicted) {
    return KeyEvent{changed.key, "evicted", EventClass::evicted};
  }
  if (changed.what == replica::KeyspaceEvents::What::field_expired) {
    return KeyEvent{changed.key, "hexpired", EventClass::hash};
  }
  switch (changed.kind) {
    case CellKind::deadline:
      return event("expire", "persist", EventClass::generic);
    case CellKind::string_register:
      return event("set", "set", EventClass::string);
    case CellKind::string_totals:
      return event("incrby", "set", EventClass::string);
    case CellKind::bitmap_root:
      return event("setbit", "setbit", EventClass::string);
    case CellKind::hyperloglog_root:
      return event("pfadd", "pfadd", EventClass::string);
    case CellKind::set_element:
      return event("sadd", "srem", EventClass::set);
    case CellKind::rw_element:
      return event("rwadd", "rwrem", EventClass::set);
    case CellKind::dw_flag:
      return event("dwenable", "dwdisable", EventClass::string);
    case CellKind::field_deadline:
      return event("hexpire", "hpersist", EventClass::hash);
    case CellKind::hash_field:
      return event("hset", "hdel", EventClass::hash);
    case CellKind::hash_totals:
      return event("hincrby", "hdel", EventClass::hash);
    case CellKind::scored_member:
      return event("zadd", "zrem", EventClass::sorted_set);
    case CellKind::scored_totals:
      return event("zincr", "zrem", EventClass::sorted_set);
    case CellKind::list_element:
      return event("rpush", "lrem", EventClass::list);
    case CellKind::stream_entry:
      return event("xadd", "xdel", EventClass::stream);
    case CellKind::json_root:
    case CellKind::json_node:
      return event("json.set", "json.del", EventClass::module);
    default:
      return std::nullopt;
  }
}

bool adds_value(const replica::KeyspaceEvents::Changed& change) {
  return change.what == replica::KeyspaceEvents::What::written && change.added &&
         !is_deadline(change.kind);
}

// The type of a key; `none` if it has no data. An expired key that is not deleted yet counts as a
// string: it must give no `del`, because `expired` follows.
ObjectType stored_type(Backend& backend, const ObjectKey& key) {
  ObjectType type = ObjectType::string;
  (void)backend.replica().run(
      [&](replica::Transaction& tx) {
        const Object object(tx, key, Object::Fields::named_reads);
        type = object.expired() ? ObjectType::string : object.type();
      },
      {}, backend.now());
  return type;
}

// The event for a delete that leaves values of other nodes.
KeyEvent partial_delete(const ObjectKey& key, ObjectType type) {
  const CellKind kind = kind_of_elements(type).value_or(
      type == ObjectType::json ? CellKind::json_node : CellKind::string_register);
  return *event_of({.key = key, .kind = kind, .added = false});
}

}  // namespace

// ---------------------------------------------------------------- subscribed classes

bool KeyEvents::set_classes(std::string_view letters) {
  if (!are_event_letters(letters)) {
    return false;
  }
  const bool all = letters.find('A') != std::string_view::npos;
  letters_.clear();
  for (const char letter : all_letters) {
    if (letters.find(letter) != std::string_view::npos ||
        (all && letters_of_a.find(letter) != std::string_view::npos)) {
      letters_ += letter;
    }
  }
  const bool somewhere = wants('K') || wants('E');
  backend_.replica().keyspace_events().watch(somewhere);
  return true;
}

std::string KeyEvents::classes() const {
  if (!letters_.starts_with(letters_of_a)) {
    return letters_;
  }
  return "A" + letters_.substr(letters_of_a.size());
}

// ---------------------------------------------------------------- commands of RESP clients

CommandEvents::CommandEvents(const Call& call) : tx_(*call.tx), first_op_(tx_.op_count()) {
  for (const std::size_t place : key_positions(call.info, call.args)) {
    note_state({call.db, call[place]});
  }
}

void CommandEvents::note_state(const ObjectKey& key) {
  const Object object(tx_, key, Object::Fields::named);
  before_.try_emplace(key, KeyBefore{object.exists(), object.expired() && !tx_.is_evicted(key),
                                     tx_.has_hidden(key)});
}

void CommandEvents::finish(std::vector<KeyEvent>& out) const {
  if (tx_.error() || tx_.must_retry()) {
    return;
  }
  const auto written = written_keys(tx_, first_op_);
  std::unordered_map<ObjectKey, std::vector<std::string_view>, replica::ObjectKeyHash> added;
  for (const auto& [key, name, kind] : emitted_) {
    const auto add_if = [&, &names = added[key]](bool holds, const KeyEvent& event) {
      if (holds && std::ranges::count(names, event.name) == 0) {
        names.push_back(event.name);
        out.push_back(event);
      }
    };
    add_if(kind == EventClass::key_miss, {key, name, kind});
    if (kind == EventClass::key_miss || !written.contains(key)) {
      continue;
    }
    const auto found = before_.find(key);
    const KeyBefore before = found == before_.end() ? KeyBefore{} : found->second;
    const bool exists = Object(tx_, key, Object::Fields::named).exists();
    // A hash is deleted with its last stored field. If expired fields are left, expiry reports it.
    const bool is_deleted = !exists && !tx_.has_hidden(key) &&
                            (before.existed ? is_followed_by_del(kind) : before.has_expired_fields);
    add_if(before.expired, {key, "expired", EventClass::expired});
    add_if(exists && !before.existed, {key, "new", EventClass::new_key});
    add_if(exists || before.existed, {key, name, kind});
    add_if(is_deleted, {key, "del", EventClass::generic});
  }
}

void KeyEvents::notify(const std::vector<KeyEvent>& events) {
  for (const KeyEvent& event : events) {
    if (!wants(std::to_underlying(event.kind))) {
      continue;
    }
    const std::string at = "@" + std::to_string(event.key.db) + "__:";
    if (wants('K')) {
      (void)pubsub_.notify(Space::channel, "__keyspace" + at + std::string(event.key.key),
                           event.name);
    }
    if (wants('E')) {
      (void)pubsub_.notify(Space::channel, "__keyevent" + at + std::string(event.name),
                           event.key.key);
    }
  }
}

// ---------------------------------------------------------------- peers, native clients, expiry

void KeyEvents::notify_changes() {
  if (!backend_.replica().keyspace_events().watched()) {
    return;
  }
  using Changes = replica::KeyspaceEvents;
  const std::vector<Changes::Changed> changes = backend_.replica().keyspace_events().take();
  if (changes.size() == Changes::max_count) {
    backend_.log_line(true,
                      "keyspace notifications were lost, because more than two million changes "
                      "came at once; their subscribers should compare the data");
  }
  struct OfKey {
    const Changes::Changed* last = nullptr;
    const Changes::Changed* last_addition = nullptr;
    bool is_deleted = false;  // by the events so far
  };
  std::unordered_map<ObjectKey, OfKey, replica::ObjectKeyHash> keys;
  for (const Changes::Changed& change : changes) {
    OfKey& key = keys[change.key];
    key.last = &change;
    key.last_addition = adds_value(change) ? &change : key.last_addition;
  }
  std::vector<KeyEvent> events;
  const ObjectKey* killed = nullptr;  // by the changes just before
  for (const Changes::Changed& change : changes) {
    OfKey& key = keys[change.key];
    const bool follows_kill = killed != nullptr && *killed == change.key;
    if ((key.is_deleted && !adds_value(change)) || (follows_kill && !change.added)) {
      continue;  // for example, a delete resets each counter of the key
    }
    if (const auto event = event_of(change)) {
      events.push_back(*event);
    }
    // The writer removes the header with the last element that it knows, or kills the key. Values
    // of other nodes may be left, and then the key is still there.
    const bool is_emptied = change.kind == CellKind::header && !change.added;
    const bool is_made_anew = key.last_addition != nullptr && key.last_addition > &change;
    key.is_deleted = is_emptied && is_made_anew;
    if (!key.is_deleted && !change.added && change.kind != CellKind::json_node &&
        (is_emptied || key.last == &change)) {
      const ObjectType type = stored_type(backend_, change.key);
      key.is_deleted = type == ObjectType::none;
      if (change.is_kill && !key.is_deleted) {
        events.push_back(partial_delete(change.key, type));
      }
    }
    // JSON.SET replaces a whole document with a kill.
    if (key.is_deleted && !(is_made_anew && is_json(key.last_addition->kind))) {
      events.push_back({change.key, "del", EventClass::generic});
    }
    killed = change.is_kill ? &change.key : nullptr;
  }
  notify(events);
}

}  // namespace starling::resp
