#include "client/kvctl/migrate/follow/ttl_tracker.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "client/kvctl/migrate/follow/redis_batches.h"

namespace starling::cli {

void TtlTracker::load(const ResumeState& state) {
  first_old_expiry_ms_ = state.first_deadline;
  has_old_doubts_ = state.has_doubts;
}

void TtlTracker::save(ResumeState& state) const {
  state.first_deadline = std::min(first_old_expiry_ms_, expiries_.first_deadline());
  state.has_doubts =
      expiries_.has_doubtful() || (state.at.offset <= backlog_end_ && may_old_keys_have_expired());
}

void TtlTracker::clear() {
  expiries_ = {};
  backlog_end_ = 0;
  first_old_expiry_ms_ = INT64_MAX;
}

bool TtlTracker::may_old_keys_have_expired() const {
  return migration::is_due(first_old_expiry_ms_, unix_ms());
}

Result<void> TtlTracker::prefetch(std::span<const migration::Args> changes, const ResumePoint& at) {
  if (at.offset - 1 > backlog_end_ || first_old_expiry_ms_ == INT64_MAX) {
    return {};
  }
  std::vector<migration::KeyName> keys;
  std::vector<Command> queries;
  for (migration::KeyName& key : migration::keys_with_needed_values(changes, at.db)) {
    const auto target = context_.target_of(key.db, key.key);
    if (target && !imported_.contains(*target, key.key)) {
      queries.push_back(redis_args(CommandCode::redis_read, *target, {"PEXPIRETIME", key.key}));
      keys.push_back(std::move(key));
    }
  }
  const auto all = run_in_batches(context_.client, queries);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (all) {
      inherit(keys[i], (*all)[i].number().value_or(0));
      continue;
    }
    // The node may have refused a key that is too long, which it cannot have then.
    const auto one =
        is_about_data(all.error()) ? run_in_batches(context_.client, {queries[i]}) : all;
    if (one) {
      inherit(keys[i], one->front().number().value_or(0));
    } else if (!is_about_data(one.error())) {
      return std::unexpected(one.error());
    }
  }
  return {};
}

void TtlTracker::inherit(const migration::KeyName& key, std::int64_t pexpiretime) {
  constexpr std::int64_t no_such_key = migration::EarlyExpiries::no_such_key;
  constexpr std::int64_t no_ttl = -1;
  if (pexpiretime == no_ttl && has_old_doubts_) {
    expiries_.inherit(key, no_such_key);
  } else if (pexpiretime != no_such_key || may_old_keys_have_expired()) {  // else the key is new
    expiries_.inherit(key, pexpiretime);
  }
}

bool TtlTracker::revives(const migration::Args& args, const std::vector<migration::KeyUse>& uses,
                         std::uint64_t offset) const {
  return expiries_.revives(args, uses, unix_ms()) ||
         (offset <= backlog_end_ && may_old_keys_have_expired() &&
          expiries_.may_revive_inherited(args, uses, unix_ms()));
}

}  // namespace starling::cli
