// The facts besides its files that turn a state into the records of a backup
// (docs/internals/backup-format.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/replica/base/deadline_clocks.h"

namespace starling::replica {

struct BackupContext {
  std::uint64_t format = 1;  // of the data directory
  std::int64_t now_ms = 0;   // keys that had expired by this time are left out
  SharedOffsets clocks;      // how far the clocks of other processes were ahead

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<BackupContext> decode(std::string_view bytes);
};

}  // namespace starling::replica
