#include "server/replica/log_truncation.h"

#include <algorithm>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

// The entries that are on the disk of another member. For a sole member, those on its own.
VersionVector durable_elsewhere(Replicator& replicator) {
  VersionVector durable = replicator.progress().durable_everywhere();
  for (const Link* link : replicator.links()) {
    durable.join(link->durable);
  }
  return durable;
}

}  // namespace

LogTruncation::LogTruncation(const Store& store, const Group& group, Replicator& replicator,
                             const Config& config, CheckpointScheduler& checkpoints, Now now)
    : store_(store),
      group_(group),
      replicator_(replicator),
      config_(config),
      checkpoints_(checkpoints) {
  points_.add(store.state_position(), group.durable(), now.monotonic_us);
}

void LogTruncation::add_point(Now now) {
  points_.add(group_.log_position(), group_.applied(), now.monotonic_us);
}

bool LogTruncation::is_due(Now now) {
  constexpr std::uint64_t pause_us = 1'000'000;
  if (now.monotonic_us < not_before_us_ || !replicator_.connections().refused_for_good().empty()) {
    return false;
  }
  not_before_us_ = now.monotonic_us + pause_us;
  return true;
}

void LogTruncation::run(std::uint64_t needed, Effects& effects, Now now) {
  std::uint64_t end = std::min(store_.state_position(), needed);
  // No member copies a corrupt state, so the log must keep what only this node has (R7.5).
  if (store_.known_damage().any() && !mutant("corrupt_node_cuts_log")) {
    const TruncationPoints::Mark* copied = points_.covered(end, durable_elsewhere(replicator_));
    end = copied != nullptr ? copied->position : 0;
  }
  // Writes to a few keys fill the log and hardly any memory.
  const std::uint64_t replay_bytes = store_.log_bytes(store_.state_position());
  if (replay_bytes > max_bytes() ||
      (replay_bytes > config_.replay_bytes && !group_.checkpointing())) {
    checkpoints_.request();
  }
  const bool has_readers =
      now.monotonic_us < reader_until_us_ || group_.observers().feed_waits().any();
  const std::uint64_t retention_us =
      std::max(static_cast<std::uint64_t>(config_.feed_retention.count()) * second_us,
               has_readers ? reader_retention_us : 0);
  const TruncationPoints::Mark* mark =
      points_.covered(std::min(end, points_.older_than(retention_us, now.monotonic_us)),
                      replicator_.progress().durable_everywhere());
  const auto bytes_behind = [this](std::uint64_t position) { return store_.log_bytes(position); };
  if (bytes_behind(mark != nullptr ? mark->position : 0) > config_.log_budget_bytes) {
    mark = points_.within(end, config_.log_budget_bytes, bytes_behind);
  }
  if (mark != nullptr && mark->position >= store_.bounds().first) {
    effects.truncate_below = mark->position + 1;
    replicator_.progress().raise_floor(mark->applied);
    points_.forget_below(mark->position);
  }
}

std::uint64_t LogTruncation::max_bytes() const {
  return std::max(config_.log_budget_bytes, config_.checkpoint_bytes);
}

std::uint64_t LogTruncation::bytes_kept_for(const VersionVector& durable) const {
  const TruncationPoints::Mark* mark = points_.covered(store_.state_position(), durable);
  return store_.log_bytes(mark != nullptr ? mark->position : 0);
}

}  // namespace starling::replica
