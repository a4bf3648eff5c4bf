// The user of a session, and its login.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "server/resp/server.h"

namespace starling::resp {

// Before its login, a client has the user `default`, and may send only small requests.
class AuthState {
 public:
  AuthState(Server& server, Session& session) : server_(server), session_(session) {}

  [[nodiscard]] const std::shared_ptr<const User>& user() const { return user_; }
  [[nodiscard]] bool needs_login() const { return !is_logged_in_ && !server_.users().is_open(); }
  // True if no command needs a permission check.
  [[nodiscard]] bool is_unrestricted() const { return is_unrestricted_; }
  [[nodiscard]] bool is_provisional() const { return is_provisional_; }  // Users::is_provisional

  // Blocks the running command and returns nullopt until the hash of the password is computed.
  [[nodiscard]] std::optional<Logins::Result> check_password(std::string_view user,
                                                             std::string_view password);
  void log_in(std::shared_ptr<const User> user);
  void log_out();
  void trust();  // a session of the node itself has all permissions for ever
  [[nodiscard]] bool is_trusted() const { return is_trusted_; }
  // Closes the session if its user was removed, has changed since a provisional login, or has lost
  // the permission for one of its subscriptions.
  void users_changed();

 private:
  void set_user(std::shared_ptr<const User> user);
  void password_checked(Logins::Result result);

  Server& server_;
  Session& session_;
  std::shared_ptr<const User> user_;
  bool is_unrestricted_ = false;
  bool is_logged_in_ = false;
  bool is_provisional_ = false;
  bool is_trusted_ = false;
  bool is_checking_password_ = false;
  std::optional<Logins::Result> password_result_;
};

}  // namespace starling::resp
