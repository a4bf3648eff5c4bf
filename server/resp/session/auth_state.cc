#include "server/resp/session/auth_state.h"

#include <utility>

#include "server/resp/session/session.h"

namespace starling::resp {

std::optional<Logins::Result> AuthState::check_password(std::string_view user,
                                                        std::string_view password) {
  if (!std::exchange(is_checking_password_, true)) {
    const auto done = [&server = server_, id = session_.id()](Logins::Result result) {
      if (const auto found = server.sessions().find(id); found != server.sessions().end()) {
        found->second->auth().password_checked(std::move(result));
      }
    };
    server_.users().logins().ask(session_.remote(), user, password, done);  // may call it at once
  }
  if (!password_result_) {
    session_.block(BlockReason::password_hash);
    return std::nullopt;
  }
  is_checking_password_ = false;
  return std::exchange(password_result_, std::nullopt);
}

void AuthState::password_checked(Logins::Result result) {
  if (!is_checking_password_) {
    return;
  }
  password_result_ = std::move(result);
  if (session_.blocked().reason() == BlockReason::password_hash) {
    server_.wake(session_.id());
  }
}

void AuthState::log_in(std::shared_ptr<const User> user) {
  is_logged_in_ = true;
  set_user(std::move(user));
}

void AuthState::log_out() {
  is_checking_password_ = false;
  password_result_.reset();
  auto user = server_.users().default_user();
  is_logged_in_ = server_.users().is_open();
  set_user(std::move(user));
}

void AuthState::trust() {
  is_trusted_ = true;
  set_user(user_);
}

void AuthState::users_changed() {
  if (is_trusted_) {
    return;
  }
  auto user = server_.users().find(user_->name);
  if (!user || user->replaces(*user_) ||
      (is_provisional_ && is_logged_in_ && user->describe() != user_->describe()) ||
      !session_.subscriptions().are_allowed_for(*user)) {
    user_ = server_.users().default_user();
    is_logged_in_ = is_unrestricted_ = false;
    session_.close();
    session_.schedule_flush();
    return;
  }
  set_user(std::move(user));
}

void AuthState::set_user(std::shared_ptr<const User> user) {
  user_ = std::move(user);
  is_provisional_ = server_.users().is_provisional(user_);
  const bool is_admitted = is_trusted_ || !needs_login();
  is_unrestricted_ = is_trusted_ || (is_admitted && !is_provisional_ && user_->allows_everything());
  session_.input().set_limits(is_admitted ? server_.parser_limits()
                                          : RequestParser::Limits::unauthenticated());
}

}  // namespace starling::resp
