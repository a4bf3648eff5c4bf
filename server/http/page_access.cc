#include "server/http/page_access.h"

namespace starling::http {

void PageAccess::serve(Ask ask) {
  const std::lock_guard lock(mutex_);
  ask_ = std::move(ask);
}

void PageAccess::set_anonymous(PageUser user) {
  const std::lock_guard lock(mutex_);
  anonymous_ = std::move(user);
}

PageUser PageAccess::anonymous() {
  const std::lock_guard lock(mutex_);
  return anonymous_;
}

std::optional<PageUser> PageAccess::user_for(MHD_Connection* connection, const std::string& remote,
                                             PagePermission wanted) {
  const auto [ask, anonymous] = [&] {
    const std::lock_guard lock(mutex_);
    return std::pair(ask_, anonymous_);
  }();
  // The status is the same for all users, and must come even if the core is stuck.
  if (wanted == &PageUser::status && anonymous.status) {
    return anonymous;
  }
  if (const PageUser* user = users_.find(connection)) {
    return user->*wanted ? *user : anonymous;
  }
  char* password = nullptr;
  char* user = MHD_basic_auth_get_username_password(connection, &password);
  const std::string given_user = user == nullptr ? "" : user;
  const std::string given_password = password == nullptr ? "" : password;
  MHD_free(user);
  MHD_free(password);
  if (given_user.empty() || !ask) {
    return anonymous;
  }
  ask(remote, given_user, given_password, users_.suspend(connection));
  return std::nullopt;
}

}  // namespace starling::http
