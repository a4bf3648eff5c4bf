// Reads the lines of an export from a node, page by page.
#pragma once

#include <cstdint>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "client/kvctl/base/command.h"

namespace starling::cli {

// A node releases its snapshot if nobody asks for a page for 30 s. The reader of an export may take
// longer for one page, so a thread asks for a line now and then, and drops the answer.
class ExportPages {
 public:
  explicit ExportPages(Session& session);

  // Returns the next lines of NDJSON, about 1 MiB. The notes of imports are left out. Times to
  // live count from `since_ms` (Unix time); without it from the moment at which the node reads.
  [[nodiscard]] Result<std::vector<std::string>> next(std::int64_t since_ms = 0);
  // True after a page that is not the last one.
  [[nodiscard]] bool has_more() const { return !cursor_.empty(); }

 private:
  void keep_snapshot(const std::stop_token& stop);

  Client& client_;
  CallOptions options_;
  std::mutex mutex_;  // for changes of `cursor_`, which the thread reads
  std::string cursor_;
  std::jthread keeper_;
};

}  // namespace starling::cli
