// Tells whether a restore or an import has met corruption or evictions at its target.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"

namespace starling::cli {

// The refusal of a restore or an import at a node that has found corrupt data.
[[nodiscard]] Failure corrupt_target(std::string_view command, std::string_view node);

// Compares the overview of one node of each shard before and after the writes.
class LoadCheck {
 public:
  enum class Evictions : std::uint8_t { fail, ignore };

  // `command` is a literal: "restore" or "import".
  LoadCheck(std::string_view command, Evictions evictions)
      : command_(command), evictions_(evictions) {}

  // Call it before the first write to the shard of this direct session. Refuses a corrupt node.
  [[nodiscard]] std::optional<Failure> watch(const Session& shard);

  // Call it after the last write. It prints a warning for a node that has restarted or does not
  // answer, because only a running process has the counts. `retry`: how to run the command again.
  [[nodiscard]] std::optional<Failure> finish(std::string_view retry) const;

 private:
  struct Watched {
    Globals globals;
    Result<StatusView> before;
  };

  std::string_view command_;
  Evictions evictions_;
  std::vector<Watched> shards_;
};

}  // namespace starling::cli
