// Cryptography and files for users and passwords.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "common/error.h"

namespace starling::resp {

// The shell implements it, because this folder has no library of cryptography, threads or files.
// Runs on: main thread.
class AccessTools {
 public:
  AccessTools() = default;
  AccessTools(const AccessTools&) = delete;
  AccessTools& operator=(const AccessTools&) = delete;
  virtual ~AccessTools() = default;

  // SHA-256 as 64 hexadecimal digits, the form in which Redis keeps passwords.
  [[nodiscard]] virtual std::string digest(std::string_view text) = 0;
  // Random hexadecimal digits that nobody can predict.
  [[nodiscard]] virtual std::string random_digits(std::size_t count) = 0;
  // Derives the key that is stored instead of a password: scrypt over its digest. That takes tens
  // of milliseconds and runs on another thread. Then calls `done` on the main thread with 64
  // digits.
  virtual void derive(std::string digest, std::string salt,
                      std::function<void(std::string key)> done) = 0;

  // Counts a refused login, and writes it to the log of the node.
  virtual void refused_login(std::string_view remote) = 0;
  // Writes to the log of the node that a user has done something, such as "ACL DELUSER app".
  virtual void audit(std::string_view action, std::string_view user, std::string_view remote) = 0;

  // The file of ACL LOAD and ACL SAVE; empty if there is none.
  [[nodiscard]] virtual std::string users_file() const = 0;
  [[nodiscard]] virtual Expected<std::string> read_users() = 0;
  [[nodiscard]] virtual Expected<void> write_users(std::string_view text) = 0;
};

}  // namespace starling::resp
