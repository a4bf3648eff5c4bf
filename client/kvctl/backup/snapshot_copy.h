// Copies a snapshot of a node into a backup file.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/kvctl/backup/backup_file.h"
#include "client/kvctl/backup/node_queries.h"
#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"

namespace starling::backup {

// The blocks of an earlier backup, which a new one need not store again.
class KnownBlocks {
 public:
  // Without an earlier backup nothing is known. `from`: the key hash at which the node begins.
  explicit KnownBlocks(const BackupFile* earlier, std::uint64_t from = 0);

  // The hashes of the blocks that probably come next.
  [[nodiscard]] std::string next() const;
  // Tells where the node is. Returns the earlier entry of this block, or null.
  const IndexEntry* see(const BlockHead& head);

 private:
  const std::vector<IndexEntry>* blocks_ = nullptr;
  std::unordered_map<std::string_view, std::size_t> by_hash_;
  std::size_t next_ = 0;
};

// The queries of a backup wait long, because the first page waits for a checkpoint.
[[nodiscard]] CallOptions backup_call_options(const cli::Session& session);
[[nodiscard]] NodeQueries backup_queries(cli::Session& session);

struct CopyOptions {
  NodeFacts node;
  std::uint64_t mib_per_second = 0;  // of records or files; 0: as fast as it goes
};
// Reads all pages of one snapshot, and writes their blocks and the index. `earlier` is null for a
// full backup. The session has a single node, because no other node has the snapshot.
[[nodiscard]] std::expected<Index, cli::Failure> copy_snapshot(cli::Session& session,
                                                               BackupWriter& writer,
                                                               const BackupFile* earlier,
                                                               const CopyOptions& options);

// Completes the index and the file. Fails if the node has found corrupt data since `before`, so
// that such a backup never displaces a good one.
[[nodiscard]] std::expected<Index, cli::Failure> finish_backup(cli::Session& session,
                                                               const NodeFacts& before,
                                                               BackupWriter& writer, Index index);

// Also for restores: an old node does not know the commands of backups. `is_greeted`: a node has
// let in another client than that of the session.
[[nodiscard]] cli::Failure failure_of(const Error& error, std::string_view command,
                                      const cli::Session& session, bool is_greeted = false);
[[nodiscard]] cli::Failure failure_of(const FileProblem& problem, std::string_view command);
// True if the error of a later request means that the backup must begin again.
[[nodiscard]] bool has_lost_snapshot(const Error& error);
[[nodiscard]] cli::Failure lost_snapshot(const Error& error, const cli::Session& session);
[[nodiscard]] cli::Failure corrupt_node(const cli::Session& session, std::string_view command);

}  // namespace starling::backup
