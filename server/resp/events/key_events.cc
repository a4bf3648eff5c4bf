#include "server/resp/events/key_events.h"

#include <algorithm>
#include <array>
#include <unordered_map>
#include <unordered_set>

#include "crdt/stream_group.h"
#include "server/replica/objects/object.h"
#include "server/replica/state_machine/keyspace_events.h"
#include "server/resp/settings.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

using replica::Object;

constexpr std::string_view all_letters = "g$lshzxetdKEmn";  // in Redis's order
constexpr std::string_view letters_of_a = "g$lshzxetd";

// The events of a command that leaves its key empty.
enum class Gone : std::uint8_t {
  then_del,  // its own event, then "del"
  only_del,
  is_meant,  // its own event, which already means a deletion
};

struct EventRule {
  std::string_view command;
  std::string_view event;
  char kind;
  Gone gone = Gone::then_del;
  std::string_view of_second{};  // the event of its second key, if that has another one
  char kind_of_second = 'g';
};

constexpr std::string_view new_consumer = "xgroup-createconsumer";

constexpr std::array<EventRule, 89> event_names{{
    {"append", "append", '$'},
    {"bitfield", "setbit", '$'},
    {"bitop", "set", '$', Gone::only_del},
    {"blpop", "lpop", 'l'},
    {"brpop", "rpop", 'l'},
    {"bzpopmax", "zpopmax", 'z'},
    {"bzpopmin", "zpopmin", 'z'},
    {"copy", "copy_to", 'g', Gone::only_del, "copy_to"},
    {"crdt.dwdisable", "dwdisable", '$'},
    {"crdt.dwenable", "dwenable", '$'},
    {"crdt.rwadd", "rwadd", 's'},
    {"crdt.rwrem", "rwrem", 's'},
    {"decr", "incrby", '$'},
    {"decrby", "incrby", '$'},
    {"del", "del", 'g', Gone::is_meant},
    {"delex", "del", 'g', Gone::is_meant},
    {"delifeq", "del", 'g', Gone::is_meant},
    {"expire", "expire", 'g', Gone::only_del},
    {"expireat", "expire", 'g', Gone::only_del},
    {"geoadd", "zadd", 'z'},
    {"georadius", "georadiusstore", 'z', Gone::only_del},
    {"georadiusbymember", "georadiusstore", 'z', Gone::only_del},
    {"geosearchstore", "geosearchstore", 'z', Gone::only_del},
    {"getdel", "del", 'g', Gone::is_meant},
    {"getset", "set", '$'},
    {"hdel", "hdel", 'h'},
    {"hincrby", "hincrby", 'h'},
    {"hincrbyfloat", "hincrbyfloat", 'h'},
    {"hmset", "hset", 'h'},
    {"hset", "hset", 'h'},
    {"hsetnx", "hset", 'h'},
    {"incr", "incrby", '$'},
    {"incrby", "incrby", '$'},
    {"incrbyfloat", "incrbyfloat", '$'},
    {"linsert", "linsert", 'l'},
    {"lpop", "lpop", 'l'},
    {"lpush", "lpush", 'l'},
    {"lpushx", "lpush", 'l'},
    {"lrem", "lrem", 'l'},
    {"lset", "lset", 'l'},
    {"ltrim", "ltrim", 'l'},
    {"move", "move_from", 'g', Gone::is_meant, "move_to"},
    {"mset", "set", '$'},
    {"msetex", "set", '$', Gone::only_del},
    {"msetnx", "set", '$'},
    {"persist", "persist", 'g'},
    {"pexpire", "expire", 'g', Gone::only_del},
    {"pexpireat", "expire", 'g', Gone::only_del},
    {"pfadd", "pfadd", '$'},
    {"pfmerge", "pfadd", '$'},
    {"psetex", "set", '$'},
    {"rename", "rename_from", 'g', Gone::is_meant, "rename_to"},
    {"renamenx", "rename_from", 'g', Gone::is_meant, "rename_to"},
    {"restore", "restore", 'g', Gone::only_del},
    {"restore-asking", "restore", 'g', Gone::only_del},
    {"rpop", "rpop", 'l'},
    {"rpush", "rpush", 'l'},
    {"rpushx", "rpush", 'l'},
    {"sadd", "sadd", 's'},
    {"sdiffstore", "sdiffstore", 's', Gone::only_del},
    {"set", "set", '$', Gone::only_del},
    {"setbit", "setbit", '$'},
    {"setex", "set", '$'},
    {"setnx", "set", '$'},
    {"setrange", "setrange", '$'},
    {"sinterstore", "sinterstore", 's', Gone::only_del},
    {"smove", "srem", 's', Gone::then_del, "sadd", 's'},
    {"sort", "sortstore", 'l', Gone::only_del},
    {"spop", "spop", 's'},
    {"srem", "srem", 's'},
    {"sunionstore", "sunionstore", 's', Gone::only_del},
    {"unlink", "del", 'g', Gone::is_meant},
    {"xackdel", "xdel", 't'},
    {"xadd", "xadd", 't'},
    {"xautoclaim", new_consumer, 't'},
    {"xclaim", new_consumer, 't'},
    {"xdel", "xdel", 't'},
    {"xdelex", "xdel", 't'},
    {"xgroup|create", "xgroup-create", 't'},
    {"xgroup|createconsumer", new_consumer, 't'},
    {"xgroup|delconsumer", "xgroup-delconsumer", 't'},
    {"xgroup|destroy", "xgroup-destroy", 't'},
    {"xgroup|setid", "xgroup-setid", 't'},
    {"xreadgroup", new_consumer, 't'},
    {"xsetid", "xsetid", 't'},
    {"xtrim", "xtrim", 't'},
    {"zincrby", "zincr", 'z'},
    {"zpopmax", "zpopmax", 'z'},
    {"zpopmin", "zpopmin", 'z'},
}};
static_assert(std::ranges::is_sorted(event_names, {}, &EventRule::command));
// Sorted set commands with an event of the same name.
constexpr std::string_view sorted_set_commands_like_their_event =
    " zrem zremrangebyscore zremrangebyrank zremrangebylex zdiffstore zinterstore zunionstore "
    "zrangestore ";

bool says(const Call& call, std::string_view word, std::size_t first = 1) {
  return std::ranges::any_of(call.args.subspan(std::min(first, call.args.size())),
                             [&](std::string_view arg) { return is_word(arg, word); });
}

// Commands whose event depends on their options.
std::optional<EventRule> find_rule_by_options(const Call& call) {
  const std::string_view name = call.info.name;
  if (name == "getex") {
    return EventRule{name, says(call, "PERSIST") ? "persist" : "expire", 'g', Gone::only_del};
  }
  if (name == "hsetex" || name == "hgetdel") {
    return EventRule{name, name == "hsetex" ? "hset" : "hdel", 'h'};
  }
  if (name == "hpersist" || (name == "hgetex" && is_word(call[2], "PERSIST"))) {
    return EventRule{name, "hpersist", 'h'};
  }
  if (name == "hgetex" || (name.starts_with('h') && name.contains("expire"))) {
    return EventRule{name, "hexpire", 'h'};
  }
  if (call.info.group == Group::json) {
    return EventRule{name, name == "json.forget" ? "json.del" : name, 'd', Gone::is_meant};
  }
  if (name == "crdt.promote") {
    return EventRule{name, "promote", 'g'};
  }
  if (name == "zadd") {
    return EventRule{name, says(call, "INCR") ? "zincr" : "zadd", 'z'};
  }
  if (name == "lmpop" || name == "blmpop") {
    return EventRule{name, says(call, "LEFT") ? "lpop" : "rpop", 'l'};
  }
  if (name == "zmpop" || name == "bzmpop") {
    return EventRule{name, says(call, "MIN") ? "zpopmin" : "zpopmax", 'z'};
  }
  if (name == "rpoplpush" || name == "brpoplpush") {
    return EventRule{name, "rpop", 'l', Gone::then_del, "lpush", 'l'};
  }
  if (name == "lmove" || name == "blmove") {
    return EventRule{name,           is_word(call[3], "LEFT") ? "lpop" : "rpop",   'l',
                     Gone::then_del, is_word(call[4], "LEFT") ? "lpush" : "rpush", 'l'};
  }
  return std::nullopt;
}

std::optional<EventRule> find_rule(const Call& call) {
  if (auto by_options = find_rule_by_options(call)) {
    return by_options;
  }
  const std::string_view name = call.info.name;
  const auto* const found = std::ranges::lower_bound(event_names, name, {}, &EventRule::command);
  if (found != event_names.end() && found->command == name) {
    return *found;
  }
  const std::size_t at = sorted_set_commands_like_their_event.find(" " + std::string(name) + " ");
  if (at != std::string_view::npos) {
    return EventRule{name, name, 'z', name.ends_with("store") ? Gone::only_del : Gone::then_del};
  }
  return std::nullopt;
}

// Adds "keymiss" events for a writing command that also reads keys.
void add_misses(const Call& call, const KeysBefore& before, std::vector<KeyEvent>& events) {
  const std::string_view name = call.info.name;
  const bool reads_its_key = name == "getdel" || name == "getex" || name == "getset" ||
                             (name == "set" && says(call, "GET", 3));
  if (!reads_its_key && name != "bitop" && !name.ends_with("store")) {
    return;
  }
  for (std::size_t i = reads_its_key ? 0 : 1; i < before.keys.size(); ++i) {
    if (!before.keys[i].existed) {
      events.push_back({before.keys[i].key, "keymiss", 'm'});
    }
  }
}

void note_one(const Call& call, const EventRule& name, const KeysBefore::Key& before,
              std::vector<KeyEvent>& events) {
  const ObjectKey& key = before.key;
  const Object now(*call.tx, key, Object::Fields::named);
  if (before.expired) {
    events.push_back({key, "expired", 'x'});
  }
  if (!before.existed && now.exists()) {
    events.push_back({key, "new", 'n'});
  }
  const bool adds_nothing = name.event == "sadd" && now.size(ObjectType::set) == before.elements;
  if ((now.exists() || (before.existed && name.gone != Gone::only_del)) && !adds_nothing) {
    events.push_back({key, name.event, name.kind});
  }
  const std::string_view command = call.info.name;
  if (name.event == "set" && now.deadline() && !says(call, "KEEPTTL") && command != "mset" &&
      command != "msetnx") {
    events.push_back({key, "expire", 'g'});
  }
  // A hash goes with its last stored field, so expiry reports it if ended fields are left.
  const bool is_gone = !now.exists() && !call.tx->has_hidden(key);
  if (is_gone && (before.existed ? name.gone != Gone::is_meant : before.has_ended_fields)) {
    events.push_back({key, "del", 'g'});
  }
}

// Of a group, only a new consumer is an event: not what it reads.
bool has_new_consumer(const Call& call, const KeysBefore& before, const ObjectKey& key) {
  const auto ops = call.tx->ops();
  return std::ranges::any_of(ops.subspan(std::min(before.ops, ops.size())), [&](const Op& op) {
    const auto* const assign = std::get_if<Assign>(&op.change);
    return assign != nullptr && op.key.object == key &&
           op.key.cell.kind() == CellKind::stream_state &&
           is_new_consumer(op.key.cell.subkey(), assign->bytes);
  });
}

// HSETEX and HEXPIRE may give fields a deadline, or delete them because it is over.
bool gives_deadline(const Call& call, const KeysBefore& before) {
  const auto ops = call.tx->ops();
  return std::ranges::any_of(ops.subspan(std::min(before.ops, ops.size())), [](const Op& op) {
    return op.key.cell.kind() == CellKind::field_deadline &&
           std::holds_alternative<Assign>(op.change);
  });
}

// XADD that removes old entries has two events, and XACKDEL that removes none has no event.
bool removes_entries(const Call& call, const KeysBefore& before) {
  const auto ops = call.tx->ops();
  return std::ranges::any_of(ops.subspan(std::min(before.ops, ops.size())), [](const Op& op) {
    return std::holds_alternative<Remove>(op.change) &&
           op.key.cell.kind() == CellKind::stream_entry;
  });
}

// Events of a command that moves data from one key to another. For lists the push is reported
// before the pop. For RENAME, MOVE and COPY the event "new" of the target comes first.
void note_two(const Call& call, const EventRule& name, const KeysBefore& before,
              const std::vector<ObjectKey>& written, std::vector<KeyEvent>& events) {
  const KeysBefore::Key& from = before.keys.front();
  const auto other =
      std::ranges::find_if(written, [&](const ObjectKey& key) { return key != from.key; });
  const ObjectKey to = other == written.end() ? from.key : *other;
  const EventRule second{name.command, name.of_second, name.kind_of_second};
  if (name.kind == 'l') {
    note_one(call, second, before.of(to), events);
    KeysBefore::Key source = from;
    source.existed = true;
    note_one(call, name, source, events);
  } else if (name.kind == 's') {
    note_one(call, name, from, events);
    if (to != from.key) {
      note_one(call, second, before.of(to), events);
    }
  } else if (to != from.key) {
    if (before.of(to).expired) {
      events.push_back({to, "expired", 'x'});
    }
    events.push_back({to, "new", 'n'});
    if (name.event != name.of_second) {  // COPY does not change the source
      events.push_back({from.key, name.event, name.kind});
    }
    events.push_back({to, name.of_second, name.kind_of_second});
  }
}

// The event for a change by a peer, a native client or expiry, derived from the changed cell.
std::optional<KeyEvent> event_of(const replica::KeyspaceEvents::Changed& changed) {
  const auto event = [&](std::string_view added, std::string_view removed, char kind) {
    return KeyEvent{changed.key, changed.added ? added : removed, kind};
  };
  if (changed.what == replica::KeyspaceEvents::What::expired) {
    return KeyEvent{changed.key, "expired", 'x'};
  }
  if (changed.what == replica::KeyspaceEvents::What::evicted) {
    return KeyEvent{changed.key, "evicted", 'e'};
  }
  if (changed.what == replica::KeyspaceEvents::What::field_expired) {
    return KeyEvent{changed.key, "hexpired", 'h'};
  }
  switch (changed.kind) {
    case CellKind::deadline:
      return event("expire", "persist", 'g');
    case CellKind::string_register:
      return event("set", "set", '$');
    case CellKind::string_totals:
      return event("incrby", "set", '$');
    case CellKind::bitmap_root:
      return event("setbit", "setbit", '$');
    case CellKind::hyperloglog_root:
      return event("pfadd", "pfadd", '$');
    case CellKind::set_element:
      return event("sadd", "srem", 's');
    case CellKind::rw_element:
      return event("rwadd", "rwrem", 's');
    case CellKind::dw_flag:
      return event("dwenable", "dwdisable", '$');
    case CellKind::field_deadline:
      return event("hexpire", "hpersist", 'h');
    case CellKind::hash_field:
      return event("hset", "hdel", 'h');
    case CellKind::hash_totals:
      return event("hincrby", "hdel", 'h');
    case CellKind::scored_member:
      return event("zadd", "zrem", 'z');
    case CellKind::scored_totals:
      return event("zincr", "zrem", 'z');
    case CellKind::list_element:
      return event("rpush", "lrem", 'l');
    case CellKind::stream_entry:
      return event("xadd", "xdel", 't');
    case CellKind::json_root:
    case CellKind::json_node:
      return event("json.set", "json.del", 'd');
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

bool KeyEvents::ask_for(std::string_view letters) {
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

std::string KeyEvents::asked_for() const {
  if (!letters_.starts_with(letters_of_a)) {
    return letters_;
  }
  return "A" + letters_.substr(letters_of_a.size());
}

// ---------------------------------------------------------------- commands of RESP clients

KeysBefore KeyEvents::look(const Call& call) const {
  KeysBefore before;
  before.ops = call.tx->op_count();
  for (const std::size_t place : key_positions(call.info, call.args)) {
    const Object object(*call.tx, {call.db, call[place]}, Object::Fields::named);
    if (before.places.try_emplace(object.key(), before.keys.size()).second) {
      before.keys.push_back({object.key(), object.exists(),
                             object.expired() && !object.transaction().is_evicted(object.key()),
                             object.size(ObjectType::set), call.tx->has_hidden(object.key())});
    }
  }
  return before;
}

void KeyEvents::note(const Call& call, const KeysBefore& before,
                     std::vector<KeyEvent>& events) const {
  auto name = find_rule(call);
  if (!name || call.tx->error() || call.tx->must_retry()) {
    return;
  }
  if (name->event == "hexpire" && !gives_deadline(call, before)) {
    name->event = "hdel";
  }
  // The keys in the order in which they were written. A long command has written some of them
  // already.
  std::vector<ObjectKey> written;
  std::unordered_set<ObjectKey, replica::ObjectKeyHash> known;
  const auto add = [&](const ObjectKey& key) {
    if (known.insert(key).second) {
      written.push_back(key);
    }
  };
  std::ranges::for_each(call.tx->written_in_parts(), add);
  const auto ops = call.tx->ops();
  for (std::size_t i = std::min(before.ops, ops.size()); i < ops.size(); ++i) {
    if (written.empty() || written.back() != ops[i].key.object) {
      add(ops[i].key.object);
    }
  }
  add_misses(call, before, events);
  if (name->of_second.empty()) {
    for (const ObjectKey& key : written) {
      if ((name->event == new_consumer && !has_new_consumer(call, before, key)) ||
          (name->event == "xdel" && !removes_entries(call, before))) {
        continue;
      }
      note_one(call, *name, before.of(key), events);
      if (name->command == "hsetex" && gives_deadline(call, before)) {
        events.push_back({key, "hexpire", 'h'});
      }
      if (name->command == "xadd" && removes_entries(call, before)) {
        events.push_back({key, "xtrim", 't'});
      }
    }
  } else if (!written.empty()) {
    note_two(call, *name, before, written, events);
  }
}

void KeyEvents::notify(const std::vector<KeyEvent>& events) {
  for (const KeyEvent& event : events) {
    if (!wants(event.kind)) {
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
  if (changes.size() == Changes::most) {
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
      events.push_back({change.key, "del", 'g'});
    }
    killed = change.is_kill ? &change.key : nullptr;
  }
  notify(events);
}

}  // namespace starling::resp
