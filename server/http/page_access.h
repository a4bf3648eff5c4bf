// Lets users read the pages for which they have a permission.
#pragma once

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "server/http/waiting_connections.h"

namespace starling::http {

// A user, and the pages that it may read. `AdminClient` derives them from its ACL rules.
struct PageUser {
  std::string name{};
  bool has_password = false;
  bool is_admitted = false;  // false: the login is wrong or missing
  bool status = false;
  bool conflicts = false;
  bool why = false;  // of some keys
  bool keys = false;
  bool slow_log = false;
};
using PagePermission = bool PageUser::*;

// While the user `default` needs no password, everybody has its permissions. For others a request
// needs the name and the password of a user (HTTP Basic). The core checks it, and the connection
// waits meanwhile, without holding up others. Runs on: the HTTP thread, unless a function says
// otherwise.
class PageAccess {
 public:
  // Asks the core to check a login. It calls `done` on any thread.
  using Ask = std::function<void(std::string remote, std::string user, std::string password,
                                 std::function<void(PageUser)> done)>;

  explicit PageAccess(std::function<void()> wake) : users_(std::move(wake)) {}

  // May be called from any thread. Before the first call everybody may read.
  void serve(Ask ask);
  void set_anonymous(PageUser user);
  [[nodiscard]] PageUser anonymous();

  // The user of the login if it has the permission; otherwise the anonymous one, who may lack it,
  // too. nullopt: the connection is suspended, and the library will ask again.
  [[nodiscard]] std::optional<PageUser> user_for(MHD_Connection* connection,
                                                 const std::string& remote, PagePermission wanted);
  void forget(MHD_Connection* connection) { users_.forget(connection); }
  void resume() { users_.resume(); }
  void resume_all() { users_.resume_all(); }

 private:
  WaitingConnections<PageUser> users_;
  std::mutex mutex_;  // guards the next members
  Ask ask_;
  PageUser anonymous_{.name = "default",
                      .is_admitted = true,
                      .status = true,
                      .conflicts = true,
                      .why = true,
                      .keys = true,
                      .slow_log = true};
};

}  // namespace starling::http
