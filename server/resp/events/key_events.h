// Keyspace notifications (CONFIG SET notify-keyspace-events). A node tells its own subscribers
// about every change of a key, no matter which node made the change.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "crdt/cell_key.h"
#include "server/replica/base/object_key_hash.h"
#include "server/resp/call.h"
#include "server/resp/events/pubsub.h"

namespace starling::resp {

struct KeyEvent {
  ObjectKey key;
  std::string_view name;  // "set", "del", …
  char kind = 'g';        // its class, as a letter of notify-keyspace-events
};

// The keys of a command as they were before it ran.
struct KeysBefore {
  struct Key {
    ObjectKey key{};
    bool existed = false;
    bool expired = false;
    std::int64_t elements = 0;  // of a set: adding an element that it has is no event
    bool has_ended_fields = false;
  };
  std::vector<Key> keys;
  std::unordered_map<ObjectKey, std::size_t, replica::ObjectKeyHash> places;  // indexes into `keys`
  std::size_t ops = 0;  // the number of ops that the transaction had already

  [[nodiscard]] Key of(const ObjectKey& key) const {
    const auto found = places.find(key);
    return found == places.end() ? Key{.key = key} : keys[found->second];
  }
};

// Publishes on this node only. Every other node publishes its own message when the change arrives
// there.
// Runs on: main thread.
class KeyEvents {
 public:
  KeyEvents(Backend& backend, PubSub& pubsub) : backend_(backend), pubsub_(pubsub) {}

  // Sets the event classes from letters such as "KEA", like Redis. False if a letter is unknown.
  [[nodiscard]] bool ask_for(std::string_view letters);
  [[nodiscard]] std::string asked_for() const;
  static constexpr std::string_view not_a_letter =
      "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";

  [[nodiscard]] bool wanted() const { return !letters_.empty(); }
  [[nodiscard]] bool wants(char kind) const { return letters_.find(kind) != std::string::npos; }

  // Called before and after a command that writes, within its transaction. `note` adds the
  // command's events to `events`, and `tell` publishes them after the transaction has succeeded.
  [[nodiscard]] KeysBefore look(const Call& call) const;
  void note(const Call& call, const KeysBefore& before, std::vector<KeyEvent>& events) const;
  void notify(const std::vector<KeyEvent>& events);
  // Publishes changes that peers, native clients and expiry have made since the last call.
  void notify_changes();

 private:
  Backend& backend_;
  PubSub& pubsub_;
  std::string letters_;  // without A, which stands for several letters
};

}  // namespace starling::resp
