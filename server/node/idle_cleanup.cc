#include "server/node/idle_cleanup.h"

#include <algorithm>
#include <utility>

namespace starling {

// A node without writes deletes the spare files of its log. On a full disk it keeps them, because
// the deletes that make room need a log.
void IdleCleanup::shrink_log() {
  constexpr int idle_seconds = 5;
  const std::uint64_t position = store_.bounds().last;
  seconds_without_writes_ = position == std::exchange(log_position_, position)
                                ? std::min(seconds_without_writes_ + 1, idle_seconds)
                                : 0;
  if (seconds_without_writes_ == idle_seconds && store_.has_spare_log_files() &&
      store_.has_room_to_grow(0)) {
    seconds_without_writes_ = 0;
    worker_.run([this] {
      if (auto deleted = store_.delete_spare_log_files(); !deleted) {
        log_.warning("the log could not be truncated", {{"error", deleted.error().message}});
      }
    });
  }
}

// Compactions wait during a load, and the next checkpoint ends that. An idle node writes none.
void IdleCleanup::shrink_state() {
  constexpr std::uint64_t idle_seconds = 60;  // so bursts of writes share one compaction
  const std::uint64_t position = store_.state_position();
  if (position != std::exchange(state_position_, position)) {
    seconds_without_checkpoints_ = 0;
  } else if (++seconds_without_checkpoints_ % idle_seconds == 0) {
    worker_.run([this] { store_.compact_after_load(); });
  }
}

}  // namespace starling
