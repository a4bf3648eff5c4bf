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

// Compares the overview of one node of each shard before and after the writes.
class LoadCheck {
 public:
  // The texts are literals.
  struct Options {
    std::string_view command;  // "restore" or "import"
    std::string_view retry;    // how to load everything again
    bool may_resume = false;   // the load keeps what an interrupted run has written
    bool ignores_evictions = false;
  };

  explicit LoadCheck(const Options& options) : options_(options) {}

  // Call it before the first write to the shard of this direct session. Refuses a corrupt node.
  // An interrupted run makes no check, so a load that may resume warns of a recent repair
  // at any member: that run may have used another node.
  [[nodiscard]] std::optional<Failure> watch(const Session& shard);

  // Call it after the last write. It waits for the check that a node makes once after each start,
  // and warns of what it cannot rule out.
  [[nodiscard]] std::optional<Failure> finish() const;

 private:
  struct Watched {
    Globals globals;
    Result<StatusView> before;
  };

  void warn(const Globals& globals, std::string_view doubt) const;

  Options options_;
  std::vector<Watched> shards_;
};

}  // namespace starling::cli
