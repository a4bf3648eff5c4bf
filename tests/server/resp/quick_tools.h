// Passwords and a file of users for tests: the keys are quick to derive.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/error.h"
#include "common/tls/password.h"
#include "server/resp/access/access_tools.h"

namespace starling::test {

class QuickTools final : public resp::AccessTools {
 public:
  [[nodiscard]] std::string digest(std::string_view text) override {
    return tls::sha256_digits(text);
  }
  [[nodiscard]] std::string random_digits(std::size_t count) override {
    return tls::random_digits(count);
  }
  void derive(std::string digest, std::string salt,
              std::function<void(std::string key)> done) override {
    ++derived;
    std::string key = tls::sha256_digits(salt + digest);
    if (delays) {
      delayed.push_back([done = std::move(done), key] { done(key); });
    } else {
      done(std::move(key));
    }
  }
  void refused_login(std::string_view) override { ++refused_logins; }
  void audit(std::string_view action, std::string_view user, std::string_view) override {
    audited.push_back(std::string(user).append(": ").append(action));
  }
  [[nodiscard]] std::string users_file() const override { return file_name; }
  [[nodiscard]] Expected<std::string> read_users() override { return file; }
  [[nodiscard]] Expected<void> write_users(std::string_view text) override {
    file = text;
    return {};
  }

  bool delays = false;  // keys are ready when the test calls the functions in `delayed`
  std::vector<std::function<void()>> delayed;
  std::vector<std::string> audited;
  int derived = 0;
  int refused_logins = 0;
  std::string file_name;
  std::string file;
};

}  // namespace starling::test
