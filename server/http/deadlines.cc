#include "server/http/deadlines.h"

#include <sys/socket.h>

#include "server/http/request.h"

namespace starling::http {

void Deadlines::renew(MHD_Connection* connection) {
  if (deadlines_.contains(connection)) {
    set(connection, usual_);
  }
}

void Deadlines::close_slow() {
  const auto now = Clock::now();
  for (auto& [connection, deadline] : deadlines_) {
    if (now < deadline) {
      continue;
    }
    rejections_.note(Port::http, Rejection::slow_sender, remote_of(connection));
    deadline = Clock::time_point::max();  // removed when the library notices the shutdown
    const auto* info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    if (info != nullptr) {
      ::shutdown(info->connect_fd, SHUT_RDWR);
    }
  }
}

}  // namespace starling::http
