#include "server/resp/access/password_keys.h"

#include <algorithm>

#include "common/text/hex.h"

namespace starling::resp {
namespace {

constexpr std::string_view password_scheme = "scrypt:";
constexpr std::size_t salt_digits = 32;
constexpr std::size_t key_digits = 64;

}  // namespace

std::optional<Password> Password::parse(std::string_view text) {
  if (!text.starts_with(password_scheme)) {
    return std::nullopt;
  }
  text.remove_prefix(password_scheme.size());
  constexpr std::size_t size = salt_digits + 1 + key_digits;
  Password password;
  for (;;) {
    const std::string_view salt = text.substr(0, salt_digits);
    if (text.size() < size || text[salt_digits] != ':' || !is_lower_hex(salt) ||
        !is_lower_hex(text.substr(salt_digits + 1, key_digits))) {
      return std::nullopt;
    }
    password.keys.push_back(
        {std::string(salt), std::string(text.substr(salt_digits + 1, key_digits))});
    text.remove_prefix(size);
    if (text.empty()) {
      std::ranges::sort(password.keys);
      return password;
    }
    if (!text.starts_with('+')) {
      return std::nullopt;
    }
    text.remove_prefix(1);
  }
}

std::string Password::text() const {
  std::string text(password_scheme);
  for (const auto& [salt, key] : keys) {
    text.append(&salt == &keys.front().salt ? "" : "+").append(salt).append(":").append(key);
  }
  return text;
}

bool is_digest(std::string_view text) { return text.size() == 64 && is_lower_hex(text); }

std::string PasswordKeys::fingerprint(std::string_view digest, std::string_view context) {
  if (secret_.empty()) {
    secret_ = tools_->random_digits(64);
  }
  return tools_->digest(secret_ + ":" + std::string(context) + ":" + std::string(digest));
}

std::string PasswordKeys::new_salt(std::string_view user) {
  return fingerprint(user, "salt").substr(0, salt_digits);
}

std::optional<std::string> PasswordKeys::find(std::string_view digest, std::string_view salt) {
  const auto found = keys_.find(fingerprint(digest, salt));
  return found == keys_.end() ? std::nullopt : std::optional(found->second);
}

void PasswordKeys::remember(std::string_view digest, std::string_view salt, std::string key) {
  if (keys_.size() >= max_keys) {
    keys_.clear();  // clients that connect again cost a derivation each
  }
  keys_.insert_or_assign(fingerprint(digest, salt), std::move(key));
}

}  // namespace starling::resp
