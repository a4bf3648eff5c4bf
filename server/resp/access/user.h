// A user: passwords and permissions.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/error.h"
#include "server/resp/access/password_keys.h"
#include "server/resp/access/selector.h"

namespace starling::resp {

// Gives the stored key of a password for a salt. An empty salt asks for a new one.
using KeyOfPassword = std::function<Password::Key(std::string_view digest, std::string_view salt)>;

struct User {
  enum class Sanitize : std::uint8_t { unset, skip, check };  // shown, without effect here

  // A new user: without passwords and permissions.
  explicit User(std::string name) : name(std::move(name)) {}

  std::string name;
  bool enabled = false;
  bool needs_no_password = false;
  Sanitize sanitize = Sanitize::unset;
  // Unix ms, if it took the name of a removed user; else 0. A node that lags may see no removal.
  std::int64_t recreated_ms = 0;
  std::vector<Password> passwords;
  std::vector<Selector> selectors{1};  // the first one has the rules outside of parentheses

  // The user `default` of a cluster where nobody has changed it.
  [[nodiscard]] static User usual_default();

  // Applies a rule of ACL SETUSER with its selector in one piece. `digest` is that of the password
  // in a rule that begins with > or <. The error has the words of Redis.
  [[nodiscard]] Expected<void> apply(std::string_view rule, const std::string& digest,
                                     const KeyOfPassword& key_of);

  [[nodiscard]] bool is_open() const { return enabled && needs_no_password; }  // to everybody
  [[nodiscard]] bool allows_everything() const;
  [[nodiscard]] bool replaces(const User& old) const { return recreated_ms > old.recreated_ms; }
  [[nodiscard]] Verdict check(const CommandInfo& info,
                              std::span<const std::string_view> args) const;
  // True if a selector that allows the command allows this use of all keys.
  [[nodiscard]] bool may_use_any_key(const CommandInfo& info, KeyUse use) const;
  [[nodiscard]] bool may_read_any_key(const CommandInfo& info) const {
    return may_use_any_key(info, {.reads = true});
  }
  // For a command that shows keys without naming them.
  [[nodiscard]] bool may_read_key(const CommandInfo& info, std::string_view key) const;
  // True for a user with a rule such as `+select|3`. It may use database 0 and the named ones.
  [[nodiscard]] bool is_limited_to_databases() const;
  [[nodiscard]] bool may_use_database(std::uint8_t db) const;
  // A user without any rule for SELECT has no such limit. So the last rule becomes `+select|none`
  // instead of going away.
  void keep_database_limit(const User& before);
  // For a command that shows keys of all databases.
  [[nodiscard]] bool may_read_all_databases(const CommandInfo& info) const {
    return may_read_any_key(info) && !is_limited_to_databases();
  }
  [[nodiscard]] bool allows_channel(std::string_view channel, bool is_pattern) const;

  [[nodiscard]] std::vector<std::string_view> flags() const;  // "on", "nopass"
  // Rules that make the same user: "on nopass ~* &* +@all".
  [[nodiscard]] std::string describe() const;
  // Reads them. Skips commands that only a later version knows.
  [[nodiscard]] static User parse(std::string_view name, std::string_view rules);

  // Has a password, command, key or channel only if both have it (decision 0049).
  [[nodiscard]] static User common_part(const User& a, const User& b);

 private:
  [[nodiscard]] Expected<void> change_passwords(std::string_view rule, const std::string& digest,
                                                const KeyOfPassword& key_of);
};

// Joins the words of a selector, such as "(+get", "~a)". The error is the word that opens a
// selector without an end.
[[nodiscard]] Expected<std::vector<std::string>> join_selectors(
    std::span<const std::string_view> words);

}  // namespace starling::resp
