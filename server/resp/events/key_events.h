// Keyspace notifications (CONFIG SET notify-keyspace-events). A node tells its own subscribers
// about every change of a key, no matter which node made the change.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "server/replica/base/object_key_hash.h"
#include "server/resp/call.h"
#include "server/resp/events/pubsub.h"

namespace starling::resp {

struct KeyEvent {
  ObjectKey key;
  std::string_view name;  // "set", "del", …
  EventClass kind = EventClass::generic;
};

// Collects the events that the handler of a writing command emits (Call::notify), and adds those
// that follow from the state of a key before and after: `expired`, `new` and `del`. It exists only
// while keyspace events are switched on.
class CommandEvents {
 public:
  explicit CommandEvents(const Call& call);  // before the handler runs

  // For a key in another database, before the handler writes it.
  void note_state(const ObjectKey& key);
  void add(KeyEvent event) { emitted_.push_back(std::move(event)); }
  // After the handler has run. Appends its events to `out`, each at most once.
  void finish(std::vector<KeyEvent>& out) const;

 private:
  struct KeyBefore {
    bool existed = false;
    bool expired = false;
    bool has_expired_fields = false;
  };

  replica::Transaction& tx_;
  std::size_t first_op_;  // the earlier ops of the transaction belong to other commands
  std::unordered_map<ObjectKey, KeyBefore, replica::ObjectKeyHash> before_;
  std::vector<KeyEvent> emitted_;
};

// Publishes on this node only. Every other node publishes its own message when the change arrives
// there.
// Runs on: main thread.
class KeyEvents {
 public:
  KeyEvents(Backend& backend, PubSub& pubsub) : backend_(backend), pubsub_(pubsub) {}

  // Sets the event classes from letters such as "KEA", like Redis. False if a letter is unknown.
  [[nodiscard]] bool set_classes(std::string_view letters);
  [[nodiscard]] std::string classes() const;
  static constexpr std::string_view not_a_letter =
      "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";

  [[nodiscard]] bool wanted() const { return !letters_.empty(); }
  [[nodiscard]] bool wants(char kind) const { return letters_.find(kind) != std::string::npos; }

  // Call this after the transaction of the events has succeeded.
  void notify(const std::vector<KeyEvent>& events);
  // Publishes changes that peers, native clients and expiry have made since the last call.
  void notify_changes();

 private:
  Backend& backend_;
  PubSub& pubsub_;
  std::string letters_;  // without A, which stands for several letters
};

}  // namespace starling::resp
