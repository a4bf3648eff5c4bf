// The admin listener over HTTP: a page for people, /livez, /readyz, /health and /metrics.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>

#include "common/error.h"
#include "server/http/admin_query.h"
#include "server/http/http_tls.h"
#include "server/http/page_access.h"
#include "server/net/listen_socket.h"
#include "server/telemetry/metrics.h"
#include "server/telemetry/node_status.h"

namespace starling::http {

// The server has its own thread and answers from the last NodeStatus. So it answers even while the
// core recovers, is busy or is stuck. A request must be complete 10 s after its first byte or the
// previous answer, and the first byte must come within 10 s. With `connections` open connections,
// the server accepts no new ones until some are closed.
class AdminServer {
 public:
  struct Options {
    std::filesystem::path data;  // the data directory; its disk usage is shown
    std::uint64_t memory_limit_bytes = 0;
    std::chrono::milliseconds request_timeout{10'000};
    unsigned connections = 512;
    std::optional<HttpTls> tls{};  // empty: without TLS
  };

  [[nodiscard]] static Expected<std::unique_ptr<AdminServer>> open(net::ListenSocket socket,
                                                                   Options options,
                                                                   StatusBoard& board,
                                                                   Rejections& rejections);
  AdminServer(const AdminServer&) = delete;
  AdminServer& operator=(const AdminServer&) = delete;
  ~AdminServer();

  // New connections use these certificates, open ones keep theirs. May be called from any thread.
  void set_tls(HttpTls tls);
  [[nodiscard]] PageAccess& access();
  // May be called from any thread. Before the first call the pages that need the core are refused.
  void serve(AskCore ask);

 private:
  struct Impl;
  explicit AdminServer(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace starling::http
