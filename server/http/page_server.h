// Answers requests with pages, for those who may read them.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <mutex>
#include <optional>
#include <utility>

#include "server/http/admin_query.h"
#include "server/http/deadlines.h"
#include "server/http/http_tls.h"
#include "server/http/page_access.h"
#include "server/http/pages.h"
#include "server/http/request.h"
#include "server/http/routes.h"
#include "server/http/waiting_connections.h"

namespace starling::http {

// Runs on: the HTTP thread, unless a function says otherwise.
class PageServer {
 public:
  struct Parts {
    StatusBoard& board;
    Rejections& rejections;
    Deadlines& deadlines;
    const std::optional<HttpTls>& tls;  // the rules for clients
    std::filesystem::path data;         // the data directory; its disk usage is shown
    std::uint64_t memory_limit_bytes;
    std::function<void()> wake;  // ends the wait of the HTTP thread, which then calls `resume`
  };

  explicit PageServer(Parts parts)
      : parts_(std::move(parts)), access_(parts_.wake), queries_(parts_.wake) {}

  [[nodiscard]] PageAccess& access() { return access_; }
  // May be called from any thread. Before the first call the pages that need the core are refused.
  void serve(AskCore ask);

  // Sends the answer, or suspends the connection until the core has spoken. Then the library brings
  // the request again.
  [[nodiscard]] MHD_Result answer(const Request& request);
  // At the end of each request and connection.
  void forget(MHD_Connection* connection);
  void resume();
  // Before the library stops.
  void resume_all();

 private:
  [[nodiscard]] std::optional<Page> refusal(const Request& request, const Route* route,
                                            const PageUser& user);
  [[nodiscard]] Page page(const Request& request, const PageUser& user);
  // Asks the core for the page. False if it is busy with such queries.
  [[nodiscard]] bool ask_core(const Request& request, AdminQuery::Kind kind, const PageUser& user);
  [[nodiscard]] Facts facts() const;

  Parts parts_;
  std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  double start_unix_seconds_ =
      std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
  PageAccess access_;
  WaitingConnections<CoreAnswer> queries_;
  std::mutex mutex_;  // guards the next member
  AskCore core_;
};

}  // namespace starling::http
