// Lets users read the pages for which they have a permission.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "server/http/waiting_connections.h"

namespace starling::http {

// `status` needs the permission to CRDT.STATUS. `data` needs that to CRDT.CONFLICTS with all keys,
// because conflicts show values.
enum class PagePermission : std::uint8_t { none, status, data };

// While the user `default` needs no password, everybody has its permissions. For others a request
// needs the name and the password of a user (HTTP Basic). The core checks it, and the connection
// waits meanwhile, without holding up others. Runs on: the HTTP thread, unless a function says
// otherwise.
class PageAccess {
 public:
  // Asks the core for the greatest permission of a user. It calls `done` on any thread.
  using Ask = std::function<void(std::string remote, std::string user, std::string password,
                                 std::function<void(PagePermission)> done)>;

  explicit PageAccess(std::function<void()> wake) : users_(std::move(wake)) {}

  // May be called from any thread. Before the first call everybody may read.
  void serve(Ask ask);
  void set_open(PagePermission permission) { everybody_ = permission; }

  enum class Answer : std::uint8_t { yes, no, later };
  // `later`: the connection is suspended, and the library will ask again.
  [[nodiscard]] Answer look(MHD_Connection* connection, const std::string& remote,
                            PagePermission wanted);
  void forget(MHD_Connection* connection) { users_.forget(connection); }
  void resume() { users_.resume(); }
  void resume_all() { users_.resume_all(); }

 private:
  std::atomic<PagePermission> everybody_ = PagePermission::data;
  WaitingConnections<PagePermission> users_;
  std::mutex mutex_;  // guards the next member
  Ask ask_;
};

}  // namespace starling::http
