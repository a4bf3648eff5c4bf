// Makes one backup of one node.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/kvctl/backup/directory.h"
#include "client/kvctl/backup/node_queries.h"
#include "client/kvctl/backup/point_in_time.h"
#include "client/kvctl/base/output.h"

namespace starling::backup {

struct BackupOrder {
  std::string target;
  bool to_directory = false;
  bool is_full = false;
  Content content = Content::records;
  std::uint64_t mib_per_second = 0;
  std::size_t keep = 0;                // 0: all
  std::optional<PointInTime> point{};  // --from
  bool is_announced = true;            // the members count it for the age of the last backup
  bool has_manifest = false;           // it is one of the backups of all shards
};

struct SourceNode {
  cli::Session session;          // direct, with one address
  std::optional<Error> refusal;  // why the node serves no clients
  NodeFacts facts;
};
// Takes the first node of the session that can serve. The backup stays there, with its snapshot.
[[nodiscard]] std::expected<SourceNode, cli::Failure> choose_node(
    const cli::Session& session, const BackupOrder& order, std::string_view command = "backup");

class BackupRun {
 public:
  BackupRun(SourceNode node, BackupOrder order)
      : node_(std::move(node)), order_(std::move(order)), path_(order_.target) {}

  [[nodiscard]] std::optional<cli::Failure> save();
  // The next three require that `save` has succeeded.
  [[nodiscard]] std::optional<cli::Failure> prune();
  void report() const;
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  void note(std::string_view sentence) const;
  std::optional<cli::Failure> begin_in_directory();
  std::optional<cli::Failure> begin_single_file();
  std::optional<cli::Failure> create_writer();
  [[nodiscard]] std::optional<BackupFile> last_backup() const;
  std::optional<cli::Failure> copy();
  std::optional<cli::Failure> replay();
  void tell_members();
  void warn_of_short_log();
  void warn_of_slow_clock(std::chrono::system_clock::time_point began) const;
  void warn_of_missing_writes() const;
  [[nodiscard]] std::optional<ListedBackup> previous_backup() const;

  SourceNode node_;
  BackupOrder order_;
  std::string path_;  // of the new file
  std::optional<DirectoryLock> lock_;
  std::unique_ptr<BackupWriter> writer_;
  Index index_;
  std::size_t deleted_ = 0;
};

}  // namespace starling::backup
