// Tells whether a restore or an import has met corruption or evictions at its target.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"

namespace starling::cli {

// The refusal of a restore or an import at a node that has found corrupt data.
[[nodiscard]] Failure corrupt_target(std::string_view command, std::string_view node);

// Compares the overview of one node of each shard before and after the writes. A node that does not
// answer both times counts as having found no corruption and evicted nothing.
class LoadCheck {
 public:
  // `command` is a literal: "restore" or "import".
  explicit LoadCheck(std::string_view command) : command_(command) {}

  // Call it before the first write to the shard of this direct session. Refuses a corrupt node.
  [[nodiscard]] std::optional<Failure> watch(const Session& shard);

  // `retry`: how to run the command again.
  [[nodiscard]] std::optional<Failure> corruption(std::string_view retry) const;
  [[nodiscard]] std::optional<Failure> eviction(std::string_view retry) const;

 private:
  struct Watched {
    Globals globals;
    StatusView before;
  };

  std::string_view command_;
  std::vector<Watched> shards_;
};

}  // namespace starling::cli
