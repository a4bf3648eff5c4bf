// Replicated texts: scripts by SHA-1, libraries of functions and users by name.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/internal_db.h"
#include "server/replica/objects/object.h"

namespace starling::resp {

// The texts of one kind are the fields of a hash in database 255, which no Redis client can select.
// So they are replicated, stored and merged like all data. Example: the hash "scripts" has the
// field "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" with the value "return 1". Use at most one
// object per key at a time.
class InternalTexts {
 public:
  static constexpr std::string_view scripts = scripts_key;
  static constexpr std::string_view functions = functions_key;
  static constexpr std::string_view users = users_key;  // see UserStore

  InternalTexts(replica::Transaction& transaction, std::string_view key);

  [[nodiscard]] std::size_t count() const;
  [[nodiscard]] std::optional<std::string> get(std::string_view name) const;
  [[nodiscard]] bool contains(std::string_view name) const;
  void set(std::string_view name, std::string_view text);
  bool remove(std::string_view name);  // false if there was none
  void clear();
  // Returns names and texts, sorted by name.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> all() const;

 private:
  replica::Object object_;
};

// FLUSHALL: deletes everything but the texts. A single kill does it if there are none.
void flush_users_keys(replica::Transaction& transaction);

}  // namespace starling::resp
