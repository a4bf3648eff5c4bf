#include "server/http/page_access.h"

namespace starling::http {

void PageAccess::serve(Ask ask) {
  const std::lock_guard lock(mutex_);
  ask_ = std::move(ask);
}

PageAccess::Answer PageAccess::look(MHD_Connection* connection, const std::string& remote,
                                    PagePermission wanted) {
  if (wanted <= everybody_) {
    return Answer::yes;
  }
  if (const PagePermission* permission = users_.find(connection)) {
    return wanted <= *permission ? Answer::yes : Answer::no;
  }
  char* password = nullptr;
  char* user = MHD_basic_auth_get_username_password(connection, &password);
  const std::string given_user = user == nullptr ? "" : user;
  const std::string given_password = password == nullptr ? "" : password;
  MHD_free(user);
  MHD_free(password);
  const Ask ask = [&] {
    const std::lock_guard lock(mutex_);
    return ask_;
  }();
  if (given_user.empty() || !ask) {
    return Answer::no;
  }
  ask(remote, given_user, given_password, users_.suspend(connection));
  return Answer::later;
}

}  // namespace starling::http
