// A copy of the log behind a backup, in a temporary file. The node may truncate its log while the
// replay, which is slower, reads the copy.
#pragma once

#include <cstdint>
#include <cstdio>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/backup/backup_file.h"
#include "client/kvctl/backup/node_log.h"
#include "client/kvctl/base/output.h"

namespace starling::backup {

// The first write to leave out. Exactly one is set.
struct Cut {
  std::optional<Dot> before;
  std::optional<std::int64_t> until_ms;
};

// Invariant: the runs lead from the version vector of the backup to V of the node without a gap.
class LogSpool {
 public:
  // Fails with the code "log_gap" if the log of this node lacks an entry.
  [[nodiscard]] static std::expected<LogSpool, cli::Failure> read(cli::Session& session,
                                                                  const VersionVector& base,
                                                                  const LogExtent& log,
                                                                  const Cut& cut);

  // The timestamp of the entry that Cut::before names; nullopt if there is no such entry.
  [[nodiscard]] std::optional<std::int64_t> named_ms() const { return named_ms_; }
  // True if the backup itself has a part of a command that the cut leaves out.
  [[nodiscard]] bool cuts_into(const VersionVector& base) const;
  // A command whose writes are several entries.
  struct LongCommand {
    Dot first;
    std::uint64_t last = 0;  // the number of its last op
    std::string key;         // of its first op
  };
  // Those of which `applied` has only a part.
  [[nodiscard]] std::vector<LongCommand> partial_commands(const VersionVector& applied) const;

  // Passes the encoded runs before the cut, until `use` returns false.
  [[nodiscard]] FileResult<void> send(const std::function<bool(std::string_view)>& use) const;
  // The number of entries with a timestamp before `unix_ms` that `applied` lacks.
  [[nodiscard]] FileResult<std::uint64_t> count_omitted(const VersionVector& applied,
                                                        std::int64_t unix_ms) const;

 private:
  struct Close {
    void operator()(std::FILE* file) const { (void)std::fclose(file); }
  };

  bool add(const Run& run, const Cut& cut, VersionVector& position);
  void stop_at(const Dot& dot);
  [[nodiscard]] FileResult<void> for_each_run(const std::function<bool(Run&)>& use) const;

  std::unique_ptr<std::FILE, Close> file_;
  std::uint64_t bytes_ = 0;
  std::map<Origin, std::uint64_t> stops_;     // the first op of each origin to leave out
  std::map<Dot, LongCommand> long_commands_;  // by their first op
  std::optional<std::int64_t> named_ms_;
};

}  // namespace starling::backup
