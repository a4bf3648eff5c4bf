#include "client/kvctl/migrate/follow/follow_report.h"

#include <utility>

#include <fmt/format.h>

#include "client/kvctl/migrate/load/import_messages.h"

namespace starling::cli {

void FollowReport::print(const std::string& news) {
  progress_.clear();
  print_import_note(news);
}

FollowState FollowReport::total() const {
  FollowState all{.is_caught_up = true};
  for (const FollowState& state : states_) {
    all.keys += state.keys;
    all.changes += state.changes;
    all.bytes_behind += state.bytes_behind;
    all.is_connected = all.is_connected && state.is_connected;
    all.is_caught_up = all.is_caught_up && state.is_caught_up;
    all.misses_keys = all.misses_keys || state.misses_keys;
    all.left_out.add(state.left_out);
  }
  return all;
}

void FollowReport::notify(std::size_t shard, const std::string& news) {
  const std::lock_guard lock(mutex_);
  print(states_.size() == 1
            ? news
            : fmt::format("shard {}: {}", (*options_.shards)[shard].route.claim.name, news));
}

void FollowReport::show_copy(std::size_t shard, std::uint64_t keys) {
  const std::lock_guard lock(mutex_);
  states_[shard].keys = keys;
  std::uint64_t all = 0;
  for (const FollowState& state : states_) {
    all += state.keys;
  }
  progress_.show(all, all, "full copy");
}

// The operator has to know of a loss before the switch. The summary has the numbers.
void FollowReport::show_changes(std::size_t shard, FollowState state) {
  const std::lock_guard lock(mutex_);
  states_[shard] = std::move(state);
  const FollowState all = total();
  for (const auto& [what, kind] : all.left_out.kinds()) {
    if (reported_kinds_.insert(what).second) {
      print("warning: leaving out: " + what +
            (kind.examples.empty() ? "" : ": \"" + kind.examples.front() + '"'));
    }
  }
  if (all.is_caught_up && !failure_ && !std::exchange(has_caught_up_, true)) {
    print(fmt::format(
        "caught up{}; stop the writers of the old server, and then this command with Ctrl-C",
        all.left_out.empty() ? "" : ", except for the data listed above"));
  }
  progress_.show(all.changes, all.changes,
                 !all.is_connected       ? "changes; no connection"
                 : all.bytes_behind == 0 ? "changes; up to date"
                                         : "changes; " + human_bytes(all.bytes_behind) + " behind");
}

void FollowReport::end(std::size_t shard, FollowState state, std::optional<Failure> failure) {
  const std::lock_guard lock(mutex_);
  states_[shard] = std::move(state);
  if (!failure_) {
    failure_ = std::move(failure);
  }
}

int FollowReport::finish() {
  const std::lock_guard lock(mutex_);
  progress_.clear();
  const FollowState all = total();
  if (const auto failure = failure_ ? failure_ : strict_failure(options_, all.left_out)) {
    return fail(globals_, *failure);
  }
  if (!globals_.json) {
    fmt::print(stderr, "followed {} changes; {}\n", all.changes,
               all.misses_keys ? "but some keys of the source are not here"
               : all.left_out.empty()
                   ? "all that the source had is here"
                   : "all that the source had is here, except for the data listed below");
  }
  return report(globals_, options_, {.keys = all.keys, .left_out = all.left_out});
}

}  // namespace starling::cli
