// Keeps a request from the keys of other shards (R11.4), and strong and ordinary keys apart
// (R10.2).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/cell_key.h"
#include "crdt/internal_db.h"
#include "server/raft/settings.h"
#include "wire/messages.h"
#include "wire/shard/slots.h"

namespace starling::replica {

// The slots of a node that does not serve all of them. Users, functions and scripts have no slot.
struct ServedSlots {
  shard::Slots slots{};
  bool has_plan = false;  // of a split whose halves still replicate

  [[nodiscard]] bool has(const ObjectKey& key) const {
    return slots.has_key(key.key.view()) || is_internal(key.db, key.key.view());
  }
  // The answer to a request for any other key.
  [[nodiscard]] wire::Error refusal(const ObjectKey& key) const;
};

// Watches the keys that one request uses. Its arguments would not tell: a script may use any key.
// The keys of `internal_db` are of neither kind.
// Runs on: main thread.
class KeyGuard {
 public:
  // The pointers are read at each call, and must outlive the guard.
  struct Rules {
    const ServedSlots* served = nullptr;       // null: all slots
    const strong::Settings* strong = nullptr;  // null: all keys are ordinary
    bool is_in_batch = false;
    bool has_lost_voters = false;  // they stay in the other half of a split
  };
  explicit KeyGuard(const Rules& rules) : rules_(rules) {}

  // False for the keys that scans skip.
  [[nodiscard]] bool serves(const ObjectKey& key) const;

  // After a false result the request must stop.
  [[nodiscard]] bool allows(const ObjectKey& key);
  // nullopt: all databases. A flush is strong if it may reach a strong key.
  [[nodiscard]] bool allows_flush(std::optional<std::uint8_t> db);
  // The request is a bulk load, and a batch may write its ordinary keys, too.
  void allow_both_kinds() { allows_both_ = true; }

  [[nodiscard]] bool has_objected() const { return has_objected_; }
  // The answer after an objection. nullopt: the request is valid, but must run elsewhere.
  [[nodiscard]] const std::optional<wire::Error>& error() const { return error_; }

 private:
  [[nodiscard]] bool allows(const ObjectKey& key, const strong::Rule* rule);
  [[nodiscard]] bool object(std::optional<wire::Error> error);

  Rules rules_;
  bool allows_both_ = false;
  bool has_objected_ = false;
  std::optional<ObjectKey> first_strong_;
  std::optional<ObjectKey> first_ordinary_;
  std::optional<wire::Error> error_;
};

// For messages: `'bull:id' of database 0`.
[[nodiscard]] std::string key_for_people(const ObjectKey& key);
// For a change that might reach only one half of a split (R11.5).
[[nodiscard]] wire::Error splitting_error(std::string_view change);

}  // namespace starling::replica
