// Converts deadlines between the clocks of processes. A deadline is a time on the clock of the
// process that wrote it (R4.4).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/dotted_cell.h"
#include "crdt/origin.h"
#include "server/replica/base/clock.h"
#include "server/replica/base/slow_clocks.h"
#include "wire/messages.h"

namespace starling::replica {

// Stands for every origin S. Each continues the clock of the one before (R10.5).
inline constexpr Origin strong_clock{strong_node};

// The differences between the clocks of other processes and the clock of this process. Immutable.
// Example: the clock of b is a minute behind that of a. `SET s v EX 30` at a, at 12:00:00, stores
// the deadline 12:00:30. b knows that a is 60,000 ms ahead, and converts the deadline to 11:59:30
// on its own clock, which shows 11:59:00 at that moment.
class DeadlineOffsets {
 public:
  DeadlineOffsets(std::int64_t other_ms, std::map<Origin, std::int64_t> by_process)
      : other_ms_(other_ms), by_process_(std::move(by_process)) {}

  [[nodiscard]] std::int64_t ahead_ms(const Origin& process) const {
    const auto found = by_process_.find(is_strong(process) ? strong_clock : process);
    return found == by_process_.end() ? other_ms_ : found->second;
  }
  // Converts a deadline that `process` wrote to the clock of this process.
  [[nodiscard]] std::int64_t local(const Origin& process, std::int64_t deadline_ms) const;
  [[nodiscard]] std::int64_t wall_ms() const { return other_ms_; }  // offset of the wall clock
  [[nodiscard]] const std::map<Origin, std::int64_t>& by_process() const { return by_process_; }
  template <typename Use>
  void for_each(const Use& use) const {
    use(other_ms_);
    for (const auto& [process, ahead_ms] : by_process_) {
      use(ahead_ms);
    }
  }
  // True if some clock is at least `by_ms` further ahead than it was `before`.
  [[nodiscard]] bool has_advanced(const DeadlineOffsets& before, std::int64_t by_ms) const;

 private:
  std::int64_t other_ms_;  // for unknown processes: assume that they follow the wall clock
  std::map<Origin, std::int64_t> by_process_;
};
// Null: all clocks agree, which is the normal case.
using SharedOffsets = std::shared_ptr<const DeadlineOffsets>;

// Adds `by_ms` to a deadline. `never_expires` stays the same.
[[nodiscard]] std::int64_t moved(std::int64_t deadline_ms, std::int64_t by_ms);
// The latest of the live deadlines, which is the one that holds. nullopt if the key never expires.
[[nodiscard]] std::optional<std::int64_t> deadline_of(const DottedCell& cell,
                                                      const DeadlineOffsets* offsets);
// Convert between the clock for deadlines and the wall clock that users see.
[[nodiscard]] std::int64_t to_wall(std::int64_t deadline_ms, const DeadlineOffsets* offsets);
[[nodiscard]] std::int64_t from_wall(std::int64_t unix_ms, const DeadlineOffsets* offsets);

// True if a value was written so long after the deadline that it starts a new life (R4.4). Its
// writer cannot have known the deadline: it would have deleted the expired value first. `written`
// and `writer` are the timestamp and the node of the value. `now_ms` is on the clock for deadlines.
[[nodiscard]] bool outlives(Hlc written, std::uint64_t writer, const DottedCell& deadline,
                            std::int64_t now_ms, const DeadlineOffsets* offsets);

// The clock for the deadlines that this process writes, and the known clocks of other processes.
// The clock begins with the wall clock and follows the monotonic clock. It approaches the wall
// clock by at most 0.5 ms a second, so no key expires because somebody sets the wall clock.
// Runs on: main thread.
class DeadlineClocks {
 public:
  // The results of `encode` and `slow().encode` in an earlier process of this node, or empty. Call
  // `begin` next, with the origin under which this process writes.
  void recover(std::string_view bytes, Now now, std::string_view slow_bytes = {});
  void begin(const Origin& self);
  // Approaches the wall clock, unless the clock `must_be_steady`. Call it once a tick.
  void follow(Now now, bool must_be_steady = false);
  [[nodiscard]] std::int64_t now_ms(Now now) const {
    return static_cast<std::int64_t>((anchor_unix_us_ + (now.monotonic_us - anchor_monotonic_us_)) /
                                     1000);
  }

  // The time for the timestamps of entries: the wall clock of this node, or the wall clock of the
  // cluster if the two are far apart (R6.2).
  [[nodiscard]] std::uint64_t stamp_ms(Now now) const;

  // Records the clock that a connected process has reported for itself.
  void heard(const Origin& process, std::uint64_t clock_ms, Now now);
  // Records clocks of processes that another member has reported. They only add unknown clocks and
  // replace remembered ones.
  void merge_reported(const std::vector<wire::ProcessClock>& clocks, Now now);
  // The same for slow clocks. They count only for processes whose clock this one has not learned.
  void merge_slow(const std::vector<wire::SlowClock>& clocks);
  [[nodiscard]] const SlowClocks& slow() const { return slow_; }
  // The clocks that peers need to read the deadlines in our data; none while all clocks agree. Only
  // clocks that the process itself has reported are included, because remembered ones may be
  // outdated.
  [[nodiscard]] std::vector<wire::ProcessClock> to_send(Now now) const;
  // Sets the wall clock of the cluster, as its difference to `now_ms`. `spread_ms`: the greatest
  // difference between two wall clocks that this node sees. `doubt_ms`: how far the right time may
  // be ahead of that of the cluster.
  void agree(std::int64_t ahead_ms, std::int64_t spread_ms = 0, std::int64_t doubt_ms = 0);
  [[nodiscard]] std::int64_t wall_ahead_ms() const { return wall_ahead_ms_; }
  // How far the clock of S is ahead of `now_ms`. Unlike the other differences, it is not rounded.
  void set_strong_clock(std::int64_t ahead_ms);
  [[nodiscard]] std::optional<std::int64_t> strong_ahead_ms() const { return strong_ahead_ms_; }
  // How far a wall clock that shows `unix_ms` is ahead of `now_ms`.
  [[nodiscard]] std::int64_t ahead_ms(std::uint64_t unix_ms, Now now) const {
    return static_cast<std::int64_t>(unix_ms) - now_ms(now);
  }

  [[nodiscard]] const DeadlineOffsets* offsets() const { return offsets_.get(); }
  [[nodiscard]] const SharedOffsets& shared_offsets() const { return offsets_; }
  // Changes whenever the offsets do, and when there are more clocks to tell.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

  // The known clocks are stored over restarts, because deadlines are. If `changed` returns true,
  // persist the results of `encode` and `slow().encode`.
  [[nodiscard]] bool changed() {  // since the last call
    return std::exchange(stored_changed_, false);
  }
  [[nodiscard]] std::string encode() const;

  // Clocks that differ by less count as equal, because a heartbeat does not show smaller
  // differences reliably.
  static constexpr std::int64_t agree_ms = 100;
  // The latest time that is accepted from a message. Later times count as this one.
  static constexpr std::uint64_t latest_ms = std::uint64_t{1} << 48;
  static constexpr std::size_t max_remembered = 1024;
  static constexpr std::size_t max_known = 4096;

 private:
  enum class Source : std::uint8_t { remembered, told, heard };
  struct Known {
    std::int64_t ahead_ms = 0;
    Source source = Source::remembered;
  };
  [[nodiscard]] bool all_agree() const { return offsets_ == nullptr && !wall_clocks_differ_; }
  [[nodiscard]] bool has_learned(const Origin& process) const;
  template <typename Use>
  void for_each_offset(const Use& use) const;
  void publish();
  void note_slow_clocks();
  void note_slow_change();
  void note_stored(Now now);

  Origin self_;
  std::uint64_t anchor_unix_us_ = 0;
  std::uint64_t anchor_monotonic_us_ = 0;
  std::int64_t wall_ahead_ms_ = 0;
  std::int64_t doubt_ms_ = 0;
  bool wall_clocks_differ_ = false;
  std::optional<std::int64_t> strong_ahead_ms_;
  std::map<Origin, Known> known_;
  SlowClocks slow_;
  SharedOffsets offsets_;
  std::uint64_t revision_ = 0;
  std::map<Origin, std::int64_t> stored_;  // how far each clock is ahead of our wall clock
  bool stored_changed_ = false;
};

}  // namespace starling::replica
