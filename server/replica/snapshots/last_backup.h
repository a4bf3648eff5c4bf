// The time of the latest backup of any member (docs/internals/client-protocol.md, "Backups").
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "server/replica/base/clock.h"
#include "server/replica/effects.h"
#include "storage/store.h"

namespace starling::replica {

// Only the client knows whether a backup has reached its disk, so the client reports it.
// Runs on: main thread.
class LastBackup {
 public:
  // The key of a `backup` command that is such a report.
  static constexpr std::string_view key = "done";

  explicit LastBackup(const Store& store);

  [[nodiscard]] wire::Result note(const wire::Command& command, Now now);
  // Stores a new time as a fact, once the disk has room.
  void collect(Effects& effects);
  // The age of its snapshot; nullopt if no backup was reported.
  [[nodiscard]] std::optional<std::uint64_t> age_ms(Now now) const;

 private:
  const Store& store_;
  std::optional<std::uint64_t> unix_ms_;
  bool is_stored_ = true;
};

}  // namespace starling::replica
