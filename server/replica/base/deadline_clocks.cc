#include "server/replica/base/deadline_clocks.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <limits>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/entry.h"
#include "crdt/hybrid_clock.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/replica/base/epoch_time.h"

namespace starling::replica {
namespace {

constexpr std::uint8_t format_version = 1;

std::map<Origin, std::int64_t> decode(std::string_view bytes) {
  ByteReader in(bytes);
  std::map<Origin, std::int64_t> own;
  if (in.u8() == format_version) {
    for (std::uint64_t i = in.count(); i > 0 && in.ok(); --i) {
      const Origin process = read_origin(in);
      own[process] = static_cast<std::int64_t>(in.be<std::uint64_t>());
    }
  }
  return in.complete() ? own : std::map<Origin, std::int64_t>();
}

// The shell gives the wall clock in whole milliseconds. The clock for deadlines shows the end of
// that millisecond, so that no key is visible after its deadline.
std::uint64_t wall_us(Now now) { return now.unix_ms * 1000 + 999; }

bool agrees(std::int64_t ahead_ms) { return std::abs(ahead_ms) < DeadlineClocks::agree_ms; }

std::int64_t rounded(std::int64_t ahead_ms) { return agrees(ahead_ms) ? 0 : ahead_ms; }

}  // namespace

// ---------------------------------------------------------------- offsets

std::int64_t moved(std::int64_t deadline_ms, std::int64_t by_ms) {
  if (deadline_ms == never_expires) {
    return deadline_ms;
  }
  const Int128 sum = static_cast<Int128>(deadline_ms) + by_ms;
  constexpr Int128 first = std::numeric_limits<std::int64_t>::min();
  return static_cast<std::int64_t>(std::clamp<Int128>(sum, first, never_expires - 1));
}

std::int64_t DeadlineOffsets::local(const Origin& process, std::int64_t deadline_ms) const {
  return moved(deadline_ms, -ahead_ms(process));
}

bool DeadlineOffsets::has_advanced(const DeadlineOffsets& before, std::int64_t by_ms) const {
  const auto is_further = [&](const auto& one) {
    return ahead_ms(one.first) - before.ahead_ms(one.first) >= by_ms;
  };
  return other_ms_ - before.other_ms_ >= by_ms || std::ranges::any_of(by_process_, is_further) ||
         std::ranges::any_of(before.by_process_, is_further);
}

std::optional<std::int64_t> deadline_of(const DottedCell& cell, const DeadlineOffsets* offsets) {
  if (offsets == nullptr || mutant("deadline_of_any_clock")) {
    return starling::deadline_of(cell);
  }
  std::optional<std::int64_t> latest;
  for (const Sibling& sibling : cell.siblings()) {
    const std::int64_t at = offsets->local(sibling.dot.origin, decode_deadline(sibling.bytes));
    latest = std::max(latest.value_or(at), at);
  }
  return latest == never_expires ? std::nullopt : latest;
}

std::int64_t to_wall(std::int64_t deadline_ms, const DeadlineOffsets* offsets) {
  return offsets == nullptr ? deadline_ms : moved(deadline_ms, offsets->wall_ms());
}

std::int64_t from_wall(std::int64_t unix_ms, const DeadlineOffsets* offsets) {
  return offsets == nullptr ? unix_ms : moved(unix_ms, -offsets->wall_ms());
}

// A timestamp may be a second ahead of the cluster's time (R6.2), and clocks that agree still
// differ. A timestamp that is further in the future comes from a wrong clock and proves nothing.
// A node knows its own deadlines, whatever its timestamps say after its clock was set.
bool outlives(Hlc written, std::uint64_t writer, const DottedCell& deadline, std::int64_t now_ms,
              const DeadlineOffsets* offsets) {
  constexpr std::int64_t doubt_ms = 2000;
  const auto at = deadline_of(deadline, offsets);
  const auto may_apply = [&](const Sibling& one) {
    return one.hlc >= written || one.dot.origin.node == writer;
  };
  if (!at || std::ranges::any_of(deadline.siblings(), may_apply) ||
      mutant("deadline_ends_later_value")) {
    return false;
  }
  const std::int64_t written_ms =
      from_wall(static_cast<std::int64_t>(hlc_unix_ms(written)), offsets);
  return written_ms > moved(*at, doubt_ms) && written_ms <= moved(now_ms, doubt_ms);
}

// ---------------------------------------------------------------- clock of this process

void DeadlineClocks::recover(std::string_view bytes, Now now, std::string_view slow_bytes) {
  anchor_unix_us_ = wall_us(now);
  anchor_monotonic_us_ = now.monotonic_us;
  slow_.recover(slow_bytes);
  stored_ = decode(bytes);
  for (const auto& [process, ahead_ms] : stored_) {
    known_[process] = {ahead_ms, Source::remembered};
  }
  publish();
}

void DeadlineClocks::begin(const Origin& self) {
  self_ = self;
  stored_[self] = 0;
  stored_changed_ = true;
  publish();
}

void DeadlineClocks::follow(Now now, bool must_be_steady) {
  constexpr std::int64_t slowest = 2000;  // 1 ms in two seconds
  const std::uint64_t passed_us = now.monotonic_us - anchor_monotonic_us_;
  if (passed_us < second_us) {
    return;
  }
  const std::uint64_t steady_us = anchor_unix_us_ + passed_us;
  const auto behind_us = static_cast<std::int64_t>(wall_us(now) - steady_us);
  const std::int64_t max_us = must_be_steady ? 0 : static_cast<std::int64_t>(passed_us) / slowest;
  const std::int64_t step_us =
      mutant("deadlines_follow_wall_clock") ? behind_us : std::clamp(behind_us, -max_us, max_us);
  anchor_unix_us_ = steady_us + static_cast<std::uint64_t>(step_us);
  anchor_monotonic_us_ = now.monotonic_us;
  note_slow_clocks();
  note_stored(now);
}

std::uint64_t DeadlineClocks::stamp_ms(Now now) const {
  const std::int64_t agreed_ms = now_ms(now) + wall_ahead_ms_;
  const std::int64_t off_ms = static_cast<std::int64_t>(now.unix_ms) - agreed_ms;
  return std::abs(off_ms) <= max_clock_adoption.count() || mutant("stamps_by_own_clock")
             ? now.unix_ms
             : static_cast<std::uint64_t>(std::max<std::int64_t>(agreed_ms, 0));
}

// ---------------------------------------------------------------- clocks of other processes

// A message takes time, so the clock of its sender is at least as far ahead as the message shows.
// The greatest difference is therefore the most exact one. Later messages with a smaller difference
// reduce it slowly.
void DeadlineClocks::heard(const Origin& process, std::uint64_t clock_ms, Now now) {
  constexpr std::int64_t far_ms = 1000;
  const std::int64_t ahead_ms = this->ahead_ms(std::min(clock_ms, latest_ms), now);
  Known& known = known_[process];
  revision_ += known.source != Source::heard && !all_agree() ? 1 : 0;  // one more to tell
  if (known.source != Source::heard || ahead_ms >= known.ahead_ms) {
    known = {ahead_ms, Source::heard};
  } else {
    const std::int64_t less_ms = known.ahead_ms - ahead_ms;
    known.ahead_ms -= less_ms > far_ms ? less_ms / 16 : 1;
  }
  publish();
}

void DeadlineClocks::merge_reported(const std::vector<wire::ProcessClock>& clocks, Now now) {
  for (const wire::ProcessClock& clock : clocks) {
    const auto known = known_.find(clock.process);
    const bool news = known == known_.end() ? known_.size() < max_known
                                            : known->second.source == Source::remembered;
    if (news && clock.process != self_) {
      known_[clock.process] = {ahead_ms(std::min(clock.clock_ms, latest_ms), now), Source::told};
    }
  }
  publish();
}

void DeadlineClocks::merge_slow(const std::vector<wire::SlowClock>& clocks) {
  for (const wire::SlowClock& clock : clocks) {
    if (!has_learned(clock.process) && !mutant("slow_clock_not_passed_on") &&
        slow_.note_reported(clock)) {
      note_slow_change();
    }
  }
  if (!clocks.empty()) {
    publish();
  }
}

// True if the offset was measured while this process ran, here or at a peer.
bool DeadlineClocks::has_learned(const Origin& process) const {
  const auto known = known_.find(process);
  return process == self_ || (known != known_.end() && known->second.source != Source::remembered);
}

// Of two wall clocks that differ, the later one may be right. Then the other is slow, although the
// cluster uses it.
// If this process turns out to be slow, the earlier ones of this node may have had the same error.
// Those that have started at a later time than this clock shows did not.
void DeadlineClocks::note_slow_clocks() {
  const std::int64_t wall_ms = wall_ahead_ms_ + (mutant("slow_clock_of_two") ? 0 : doubt_ms_);
  bool has_changed = slow_.note_measured(self_, wall_ms);
  for (const auto& [process, known] : known_) {
    const std::int64_t shared_error_ms = wall_ahead_ms_ - std::max<std::int64_t>(known.ahead_ms, 0);
    if (has_learned(process)) {
      has_changed |= slow_.note_measured(process, wall_ms - known.ahead_ms);
    } else if (process.node == self_.node && shared_error_ms > 0 &&
               epoch_start_ms(process.epoch) <= anchor_unix_us_ / 1000 &&
               !mutant("slow_only_since_start")) {
      has_changed |= slow_.note_reported({process, static_cast<std::uint64_t>(shared_error_ms)});
    }
  }
  if (has_changed) {
    note_slow_change();
  }
}

void DeadlineClocks::note_slow_change() {
  ++revision_;
  stored_changed_ = true;
}

std::vector<wire::ProcessClock> DeadlineClocks::to_send(Now now) const {
  std::vector<wire::ProcessClock> clocks;
  if (all_agree()) {
    return clocks;
  }
  const std::int64_t now_ms = this->now_ms(now);
  const std::int64_t own_wall_ms = ahead_ms(now.unix_ms, now);
  const auto add = [&](bool those_that_follow) {
    for (const auto& [process, known] : known_) {
      const bool follows_wall =
          agrees(known.ahead_ms - wall_ahead_ms_) && agrees(known.ahead_ms - own_wall_ms);
      if (known.source == Source::heard && follows_wall == those_that_follow &&
          clocks.size() < wire::max_process_clocks) {
        clocks.push_back({process, static_cast<std::uint64_t>(now_ms + known.ahead_ms)});
      }
    }
  };
  add(false);  // first, because the message may not have room for all
  // A peer assumes that an unknown clock follows the wall clock of the cluster. It may see other
  // members, and so take another clock for that (scenario two_wall_clocks).
  if (!mutant("usual_clocks_not_told")) {
    add(true);
  }
  return clocks;
}

void DeadlineClocks::agree(std::int64_t ahead_ms, std::int64_t spread_ms, std::int64_t doubt_ms) {
  constexpr std::int64_t far_ms = 1000;
  const bool did_agree = all_agree();
  wall_clocks_differ_ = spread_ms >= far_ms;
  revision_ += did_agree && wall_clocks_differ_ ? 1 : 0;
  wall_ahead_ms_ = ahead_ms;
  doubt_ms_ = doubt_ms;
  publish();
}

void DeadlineClocks::set_strong_clock(std::int64_t ahead_ms) {
  strong_ahead_ms_ = ahead_ms;
  publish();
}

// A remembered offset may be outdated: the wall clock was set while this node was down, or the
// directory was copied to another machine. So the smallest of the possible offsets counts, which
// gives the latest deadline. Besides the remembered one, these are that of a slow clock, and that
// of the wall clock of the cluster. A node that is alone has only its own wall clock, which may
// have been set back since the start.
template <typename Use>
void DeadlineClocks::for_each_offset(const Use& use) const {
  const bool alone = std::ranges::none_of(
      known_, [](const auto& one) { return one.second.source == Source::heard; });
  const auto& slow = slow_.behind_ms();
  for (const auto& [process, known] : known_) {
    std::int64_t ahead_ms = known.ahead_ms;
    if (known.source == Source::remembered) {
      ahead_ms = std::min(ahead_ms, wall_ahead_ms_ + (alone ? ahead_ms : 0));
      if (const auto behind = slow.find(process); behind != slow.end()) {
        ahead_ms = std::min(ahead_ms, wall_ahead_ms_ - behind->second);
      }
    }
    use(process, rounded(ahead_ms));
  }
  for (const auto& [process, behind_ms] : slow) {
    if (process != self_ && !known_.contains(process)) {
      use(process, rounded(wall_ahead_ms_ - behind_ms));
    }
  }
}

// Replaces the offsets that readers use, but only if one of them has changed by more than noise.
void DeadlineClocks::publish() {
  constexpr std::int64_t noise_ms = 10;
  const std::int64_t other_ms = rounded(wall_ahead_ms_);
  bool has_no_offset = other_ms == 0;
  bool as_before = offsets_ != nullptr && std::abs(offsets_->wall_ms() - other_ms) <= noise_ms;
  for_each_offset([&](const Origin& process, std::int64_t ahead_ms) {
    has_no_offset = has_no_offset && ahead_ms == 0;
    as_before = as_before && std::abs(offsets_->ahead_ms(process) - ahead_ms) <= noise_ms;
  });
  if (strong_ahead_ms_) {
    has_no_offset = has_no_offset && *strong_ahead_ms_ == 0;
    as_before = as_before && offsets_->ahead_ms(strong_clock) == *strong_ahead_ms_;
  }
  if (has_no_offset) {
    revision_ += offsets_ == nullptr ? 0 : 1;
    offsets_ = nullptr;
  } else if (!as_before) {
    std::map<Origin, std::int64_t> by_process{{self_, 0}};
    for_each_offset([&](const Origin& process, std::int64_t ms) { by_process[process] = ms; });
    if (strong_ahead_ms_) {
      by_process[strong_clock] = *strong_ahead_ms_;
    }
    ++revision_;
    offsets_ = std::make_shared<const DeadlineOffsets>(other_ms, std::move(by_process));
  }
}

// ---------------------------------------------------------------- over restarts

void DeadlineClocks::note_stored(Now now) {
  constexpr std::int64_t much_ms = 1000;
  const std::int64_t ours_ms = now_ms(now) - static_cast<std::int64_t>(now.unix_ms);
  const auto note = [&](const Origin& process, std::int64_t ahead_ms) {
    const auto stored = stored_.find(process);
    if (stored == stored_.end() ? !agrees(ahead_ms)
                                : std::abs(stored->second - ahead_ms) >= much_ms) {
      stored_[process] = ahead_ms;
      stored_changed_ = true;
    }
  };
  note(self_, ours_ms);
  for (const auto& [process, known] : known_) {
    // If the wall clock is set, it may have been wrong since before or only since this start. So a
    // remembered offset changes only towards later deadlines, and such steps do not add up.
    const bool is_uncertain =
        known.source == Source::remembered && !mutant("fast_boot_is_remembered");
    note(process, is_uncertain ? std::min(known.ahead_ms,
                                          std::max<std::int64_t>(known.ahead_ms, 0) + ours_ms)
                               : known.ahead_ms + ours_ms);
  }
  while (stored_.size() > max_remembered) {
    const auto first = stored_.begin();
    stored_.erase(first->first == self_ ? std::next(first) : first);
  }
}

std::string DeadlineClocks::encode() const {
  std::string out;
  put_u8(out, format_version);
  put_varint(out, stored_.size());
  for (const auto& [process, ahead_ms] : stored_) {
    put_origin(out, process);
    put_be(out, static_cast<std::uint64_t>(ahead_ms));
  }
  return out;
}

}  // namespace starling::replica
