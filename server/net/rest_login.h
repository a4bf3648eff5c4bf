// Logs the session of an HTTP connection in as the user of each request.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/config/config.h"
#include "server/resp/session/session.h"
#include "server/rest/http_parser.h"
#include "server/telemetry/metrics.h"

namespace starling::net {

// A proxy sends the requests of many users over one connection. So a login holds only while the
// token, the address of the client and the user stay the same. Runs on: main thread.
class RestLogin {
 public:
  using Verdict = std::expected<void, rest::Refusal>;

  // `peer` is the address of the socket. `wake` is called when a password has been checked, which
  // may be after this object is destroyed.
  RestLogin(resp::Session& session, const RestConfig& config, Rejections& rejections,
            std::string peer, std::function<void()> wake);

  // Returns nullopt while the password is being checked. Call it again with the same request then.
  [[nodiscard]] std::optional<Verdict> admit(const rest::HttpRequest& request);
  // True while the queue of the client's address is full. Nobody calls `wake` then, so call `admit`
  // after each tick.
  [[nodiscard]] bool awaits_queue() const {
    return check_ && check_->result && check_->result->is_busy;
  }
  [[nodiscard]] bool has_ever_succeeded() const { return has_ever_succeeded_; }
  // False if the user of the last request has left --rest-users, is disabled, or has lost one of
  // the passwords that it had at the login.
  [[nodiscard]] bool is_still_valid() const;

 private:
  struct Check {
    std::optional<resp::Logins::Result> result;
    std::uint64_t asked_us = 0;
  };

  [[nodiscard]] std::string client_address(const rest::HttpRequest& request) const;
  [[nodiscard]] bool is_listed() const;  // in --rest-users
  [[nodiscard]] bool is_proxy(const std::string& ip) const;
  [[nodiscard]] std::string_view user_name() const;
  void begin_check();
  [[nodiscard]] bool retry_full_queue();
  [[nodiscard]] Verdict end_check(resp::Logins::Result result);
  [[nodiscard]] Verdict refuse(std::string_view cause);

  resp::Session& session_;
  const RestConfig& config_;
  Rejections& rejections_;
  const std::string peer_;
  const std::string peer_ip_;
  const std::function<void()> wake_;
  std::string token_;                       // of the last request
  std::shared_ptr<const resp::User> user_;  // as it was when the token was accepted; else null
  std::shared_ptr<Check> check_;            // null unless a password is being checked
  std::uint64_t began_us_ = 0;              // of the login
  bool has_ever_succeeded_ = false;
};

}  // namespace starling::net
