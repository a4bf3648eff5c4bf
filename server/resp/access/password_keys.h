// The keys that are stored instead of passwords.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/resp/access/access_tools.h"

namespace starling::resp {

// A stored password: scrypt keys of its digest, one for each salt. Only two nodes that set the same
// password while they were apart leave two keys; a password is right if it gives them all.
// As text: "scrypt:SALT:KEY", or "scrypt:SALT:KEY+SALT:KEY". Salts have 32 digits, keys have 64.
struct Password {
  struct Key {
    std::string salt;
    std::string key;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  std::vector<Key> keys;  // sorted

  [[nodiscard]] static std::optional<Password> parse(std::string_view text);
  [[nodiscard]] std::string text() const;
  friend bool operator==(const Password&, const Password&) = default;
};

// True for 64 lower-case hexadecimal digits, a digest as in `ACL SETUSER name #digest`.
[[nodiscard]] bool is_digest(std::string_view text);

// Remembers the keys of passwords that were right, so that a client that connects again costs no
// slow derivation. The memory is named by a digest with a secret of this process.
// Runs on: main thread.
class PasswordKeys {
 public:
  // Without `tools` there are no passwords.
  explicit PasswordKeys(AccessTools* tools) : tools_(tools) {}

  [[nodiscard]] bool available() const { return tools_ != nullptr; }
  [[nodiscard]] AccessTools& tools() { return *tools_; }
  [[nodiscard]] std::string digest(std::string_view password) { return tools_->digest(password); }
  // The salt for the first password of a user. It stays the same while this process runs, so that
  // a command that had to wait for a key finds it when it runs again.
  [[nodiscard]] std::string new_salt(std::string_view user);

  // The key if it is remembered.
  [[nodiscard]] std::optional<std::string> find(std::string_view digest, std::string_view salt);
  void remember(std::string_view digest, std::string_view salt, std::string key);

  // Stands for a password in a context, and tells nothing outside of this process.
  [[nodiscard]] std::string fingerprint(std::string_view digest, std::string_view context);

 private:
  static constexpr std::size_t max_keys = 10'000;

  AccessTools* tools_;
  std::string secret_;
  std::unordered_map<std::string, std::string> keys_;
};

}  // namespace starling::resp
