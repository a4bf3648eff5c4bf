// Keeps strong keys and ordinary keys apart (R10.2).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "crdt/cell_key.h"
#include "server/strong/settings.h"
#include "wire/messages.h"

namespace starling::replica {

// Watches the keys that one request uses. Its arguments would not tell: a script may use any key.
// The keys of `internal_db` are of neither kind.
// Runs on: main thread.
class KeyGuard {
 public:
  // `settings` is read at each call, and must outlive the guard.
  KeyGuard(const strong::Settings& settings, bool is_in_batch)
      : settings_(settings), is_in_batch_(is_in_batch) {}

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

  const strong::Settings& settings_;
  bool is_in_batch_;
  bool allows_both_ = false;
  bool has_objected_ = false;
  std::optional<ObjectKey> first_strong_;
  std::optional<ObjectKey> first_ordinary_;
  std::optional<wire::Error> error_;
};

// For messages: `'bull:id' of database 0`.
[[nodiscard]] std::string key_for_people(const ObjectKey& key);

}  // namespace starling::replica
