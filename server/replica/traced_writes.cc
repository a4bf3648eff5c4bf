#include "server/replica/traced_writes.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace starling::replica {
namespace {

constexpr std::size_t max_followed = 4096;  // in each queue

}  // namespace

void TracedWrites::take_new(Now now) {
  for (Group::TracedEntry& entry : group_.take_traced()) {
    if (entry.last.origin == group_.self()) {
      fresh_.push_back({entry.last.n, std::make_shared<const std::string>(std::move(entry.trace))});
      continue;
    }
    const wire::Member* writer = replicator_.members().find(entry.last.origin.node);
    ended_.push_back({.kind = TracedStep::Kind::apply,
                      .end = TracedStep::End::done,
                      .trace = std::move(entry.trace),
                      .member = writer == nullptr ? std::string() : writer->name,
                      .begin_us = now.monotonic_us,
                      .end_us = 0});  // at the end of the tick
  }
}

void TracedWrites::synced(std::uint64_t position, Now now) {
  end(syncs_, TracedStep::Kind::sync, position, TracedStep::End::done, now);
  if (const std::uint64_t held_since_us = std::exchange(held_since_us_, 0)) {
    for (auto& [connection, sends] : sends_) {
      for (auto it = sends.rbegin(); it != sends.rend() && it->begin_us == held_since_us; ++it) {
        it->begin_us = now.monotonic_us;
      }
    }
  }
}

void TracedWrites::end_tick(Effects& effects, Now now) {
  look(now);
  if (!sends_.empty()) {
    note_arrivals(now);
  }
  if (!fresh_.empty() && effects.record) {
    note_record(effects, now);
  }
  if (!recent_.empty()) {
    note_sends(effects, now);
  }
  for (TracedStep& step : ended_) {
    step.end_us = step.end_us == 0 ? now.monotonic_us : step.end_us;
  }
  effects.traced = std::exchange(ended_, {});
}

void TracedWrites::note_record(const Effects& effects, Now now) {
  for (Write& write : std::exchange(fresh_, {})) {
    begin(syncs_, TracedStep::Kind::sync,
          {effects.record->position, write.trace, {}, now.monotonic_us}, now);
    recent_.push_back(std::move(write));
    if (recent_.size() > max_followed) {
      recent_.pop_front();  // a member that gets it later was away
    }
  }
}

void TracedWrites::note_sends(const Effects& effects, Now now) {
  for (const Send& send : effects.sends) {
    const auto* push = std::get_if<wire::Push>(&send.message);
    if (push == nullptr || push->run.origin != group_.self()) {
      continue;
    }
    auto write = std::ranges::lower_bound(recent_, push->run.first, {}, &Write::n);
    for (; write != recent_.end() && write->n <= push->run.last; ++write) {
      begin(sends_[send.connection], TracedStep::Kind::send,
            {write->n, write->trace, replicator_.name_of(send.connection), now.monotonic_us}, now);
    }
  }
  held_since_us_ = effects.sync_first ? now.monotonic_us : 0;
}

void TracedWrites::note_arrivals(Now now) {
  const std::vector<const Link*> links = replicator_.links();
  for (auto it = sends_.begin(); it != sends_.end();) {
    auto& [connection, sends] = *it;
    const auto link = std::ranges::find(links, connection, &Link::connection);
    if (link == links.end()) {
      end(sends, TracedStep::Kind::send, UINT64_MAX, TracedStep::End::connection_lost, now);
    } else {
      end(sends, TracedStep::Kind::send, (*link)->applied.at(group_.self()), TracedStep::End::done,
          now);
    }
    it = sends.empty() ? sends_.erase(it) : std::next(it);
  }
}

void TracedWrites::begin(Steps& steps, TracedStep::Kind kind, Step step, Now now) {
  if (steps.size() == max_followed) {
    end_first(steps, kind, TracedStep::End::out_of_sight, now);
  }
  steps.push_back(std::move(step));
}

void TracedWrites::end(Steps& steps, TracedStep::Kind kind, std::uint64_t reached,
                       TracedStep::End how, Now now) {
  while (!steps.empty() && steps.front().goal <= reached) {
    end_first(steps, kind, how, now);
  }
}

void TracedWrites::end_first(Steps& steps, TracedStep::Kind kind, TracedStep::End how, Now now) {
  Step& step = steps.front();
  ended_.push_back({.kind = kind,
                    .end = how,
                    .trace = *step.trace,
                    .member = std::move(step.member),
                    .begin_us = step.begin_us,
                    .end_us = now.monotonic_us});
  steps.pop_front();
}

}  // namespace starling::replica
