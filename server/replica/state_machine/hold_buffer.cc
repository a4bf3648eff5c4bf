#include "server/replica/state_machine/hold_buffer.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

std::size_t size_of(const Run& run) { return run.entries.size() + 256; }

}  // namespace

bool HoldBuffer::hold(Run run) {
  const std::size_t charge = size_of(run);
  return insert(std::move(run), charge);
}

bool HoldBuffer::hold_ready(Run run, std::uint64_t next) {
  if (holds(run.origin, next) || mutant("large_run_starves")) {
    return hold(std::move(run));
  }
  const std::size_t charge = std::min(size_of(run), capacity_ / 64 + 1);
  return insert(std::move(run), charge);
}

bool HoldBuffer::insert(Run&& run, std::size_t charge) {
  const Origin origin = run.origin;
  const std::uint64_t first = run.first;
  const auto known = queues_.find(origin);
  const bool replaces = known != queues_.end() && known->second.runs.contains(first);
  if (replaces && known->second.runs.at(first).run.last >= run.last) {
    return true;
  }
  if (charge + (mutant("hold_first_come") ? bytes_ : 0) > capacity_) {
    note_drop(run);
    return false;
  }
  if (replaces) {
    remove(known, first);
  }
  Queue& queue = queues_[origin];
  queue.bytes += charge;
  bytes_ += charge;
  queue.runs.emplace(first, Slot{std::move(run), charge});
  bool is_held = true;
  while (bytes_ > capacity_ && !mutant("hold_unbounded")) {
    const auto longest =
        std::ranges::max_element(queues_, {}, [](const auto& one) { return one.second.bytes; });
    const Run latest = remove(longest, longest->second.runs.rbegin()->first);
    is_held = is_held && !(latest.origin == origin && latest.first == first);
    note_drop(latest);
  }
  return is_held;
}

std::optional<Run> HoldBuffer::take(const Origin& origin, std::uint64_t next) {
  if (!holds(origin, next)) {
    return std::nullopt;
  }
  const auto queue = queues_.find(origin);
  return remove(queue, queue->second.runs.begin()->first);
}

bool HoldBuffer::holds(const Origin& origin, std::uint64_t next) const {
  const auto queue = queues_.find(origin);
  return queue != queues_.end() && queue->second.runs.begin()->first <= next;
}

bool HoldBuffer::has_dropped(const Origin& origin, std::uint64_t next) const {
  const auto last = last_dropped_.find(origin);
  return last != last_dropped_.end() && last->second >= next;
}

// An origin may have as many bytes here as are free. So one origin takes at most half of the
// buffer, two take two thirds, and an origin that comes later finds room. Pushes behind a dropped
// run would only wait for the pull of that run.
std::optional<std::size_t> HoldBuffer::room_for(const Origin& origin, std::uint64_t next) const {
  if (has_dropped(origin, next)) {
    return 0;
  }
  const auto queue = queues_.find(origin);
  if (queue == queues_.end()) {
    return std::nullopt;
  }
  const std::size_t taken = bytes_ + queue->second.bytes;
  return (capacity_ - std::min(capacity_, taken)) / queues_.size();
}

void HoldBuffer::drop(std::uint64_t node, std::uint32_t epoch) {
  const auto has_ended = [&](const auto& one) {
    return one.first.node == node && one.first.epoch <= epoch;
  };
  for (const auto& queue : queues_ | std::views::filter(has_ended)) {
    bytes_ -= queue.second.bytes;
  }
  std::erase_if(queues_, has_ended);
  std::erase_if(last_dropped_, has_ended);
}

std::vector<Origin> HoldBuffer::origins() const {
  const auto keys = std::views::keys(queues_);
  return {keys.begin(), keys.end()};
}

Run HoldBuffer::remove(Queues::iterator queue, std::uint64_t first) {
  Slot slot = std::move(queue->second.runs.extract(first).mapped());
  queue->second.bytes -= slot.charge;
  bytes_ -= slot.charge;
  if (queue->second.runs.empty()) {
    queues_.erase(queue);
  }
  return std::move(slot.run);
}

void HoldBuffer::note_drop(const Run& run) {
  std::uint64_t& last = last_dropped_[run.origin];
  last = std::max(last, run.last);
  ++runs_dropped_;
}

}  // namespace starling::replica
