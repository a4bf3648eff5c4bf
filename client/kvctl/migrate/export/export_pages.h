// Reads the lines of an export from one node of each shard, page by page.
#pragma once

#include <cstdint>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "client/kvctl/base/shards.h"

namespace starling::cli {

// Prints a warning for each shard whose node cannot reach all members.
void warn_of_missing_data(Shards& shards);

// A node releases its snapshot if nobody asks for a page for 30 s. The reader of an export may take
// longer for one page, so a thread asks for a line now and then, and drops the answer.
class ExportPages {
 public:
  explicit ExportPages(Shards& shards);

  // Returns the next lines of NDJSON, about 1 MiB. The notes of imports are left out. Times to
  // live count from `since_ms` (Unix time); without it from the moment at which the node reads.
  [[nodiscard]] Result<std::vector<std::string>> next(std::int64_t since_ms = 0);
  // After a page: true unless it was the last one.
  [[nodiscard]] bool has_more() const { return !cursor_.empty() || shard_ + 1 < shards_.size(); }
  // The node of the last page.
  [[nodiscard]] Session& session() { return shards_[shard_].session; }

 private:
  Result<void> check_for_corruption();
  void keep_snapshot(const std::stop_token& stop);

  Shards& shards_;
  CallOptions options_;
  std::mutex mutex_;  // for changes of `shard_` and `cursor_`, which the thread reads
  std::size_t shard_ = 0;
  bool has_begun_ = false;
  std::string cursor_;
  // With these lines, a mirror deletes at its hub what the export lacks. So they come last, and
  // only if no node had corrupt data.
  std::vector<std::string> upload_states_;
  bool has_met_corruption_ = false;
  std::jthread keeper_;
};

}  // namespace starling::cli
