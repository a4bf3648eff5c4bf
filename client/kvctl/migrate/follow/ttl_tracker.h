// Tracks the TTLs that this run and earlier runs have written to the node.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "client/kvctl/migrate/follow/apply_context.h"
#include "client/kvctl/migrate/follow/key_ledger.h"
#include "client/kvctl/migrate/follow/resume_point.h"
#include "client/kvctl/redis/replication/early_expiries.h"

namespace starling::cli {

// A key may expire at the node before the change arrives that extends its TTL. A resumed run has
// not seen the TTLs of earlier runs, so it queries them while it works through the backlog.
class TtlTracker {
 public:
  TtlTracker(ApplyContext& context, const ImportedKeys& imported)
      : context_(context), imported_(imported) {}

  migration::EarlyExpiries& expiries() { return expiries_; }
  void load(const ResumeState& state);
  void save(ResumeState& state) const;
  void clear();
  void set_backlog_end(std::uint64_t offset) { backlog_end_ = offset; }

  // Queries the node for the TTLs on which these changes depend. They begin at `at`.
  [[nodiscard]] Result<void> prefetch(std::span<const migration::Args> changes,
                                      const ResumePoint& at);
  // True if the change that ends at `offset` keeps a value alive that may have expired at the node.
  [[nodiscard]] bool revives(const migration::Args& args,
                             const std::vector<migration::KeyUse>& uses,
                             std::uint64_t offset) const;

 private:
  [[nodiscard]] bool may_old_keys_have_expired() const;
  void inherit(const migration::KeyName& key, std::int64_t pexpiretime);

  ApplyContext& context_;
  const ImportedKeys& imported_;
  migration::EarlyExpiries expiries_;
  std::uint64_t backlog_end_ = 0;                 // 0: the run began with a full copy
  std::int64_t first_old_expiry_ms_ = INT64_MAX;  // of earlier runs, in Unix time
  bool has_old_doubts_ = false;                   // the last run may have recreated expired keys
};

}  // namespace starling::cli
