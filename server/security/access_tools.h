// Passwords on a thread of their own, and the file of users.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "common/error.h"
#include "server/resp/access/access_tools.h"
#include "server/runtime/loop.h"
#include "server/runtime/worker.h"
#include "server/telemetry/log.h"
#include "server/telemetry/metrics.h"

namespace starling {

// The text of the file of --acl-file. The error is a sentence without the path.
[[nodiscard]] Expected<std::string> read_users_file(const std::string& path);

// Runs on: main thread.
class AccessTools final : public resp::AccessTools {
 public:
  // `users_file` is that of --acl-file, or empty.
  AccessTools(Loop& loop, Log& log, Rejections& rejections, std::string users_file)
      : loop_(loop), log_(log), rejections_(rejections), users_file_(std::move(users_file)) {}

  [[nodiscard]] std::string digest(std::string_view text) override;
  [[nodiscard]] std::string random_digits(std::size_t count) override;
  void derive(std::string digest, std::string salt,
              std::function<void(std::string key)> done) override;
  void refused_login(std::string_view remote) override;
  void audit(std::string_view action, std::string_view user, std::string_view remote) override;
  [[nodiscard]] std::string users_file() const override { return users_file_; }
  [[nodiscard]] Expected<std::string> read_users() override;
  [[nodiscard]] Expected<void> write_users(std::string_view text) override;
  // Drops the keys that are not derived yet.
  void stop() { worker_.stop(); }

 private:
  Loop& loop_;
  Log& log_;
  Rejections& rejections_;
  std::string users_file_;
  Worker worker_{"passwords"};  // at full priority: logins must not wait on a busy machine
};

}  // namespace starling
