#include "server/replica/replication/pusher.h"

#include <algorithm>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

// The maximum that one tick sends to a peer. With less than a tick may write, the peer would fall
// behind.
constexpr std::size_t push_bytes = 1u << 20;
constexpr std::size_t recent_own_capacity = 8u << 20;
// Small runs share a message.
constexpr std::size_t joined_bytes = 64u << 10;

// Appends the run that follows `run`. Returns false if both are too large for one message.
bool join_run(Run& run, const Run& next) {
  if (next.first != run.last + 1 || run.entries.size() + next.entries.size() > joined_bytes) {
    return false;
  }
  run.entries += next.entries;
  run.last = next.last;
  return true;
}

std::vector<Run> join_runs(std::vector<Run> runs) {
  constexpr std::size_t small = 4096;  // a larger run is not worth the copy
  std::vector<Run> messages;
  for (Run& run : runs) {
    if (messages.empty() || messages.back().entries.size() > small ||
        !join_run(messages.back(), run)) {
      messages.push_back(std::move(run));
    }
  }
  return messages;
}

// A late Ack must not keep credit from the next pushes.
bool has_spare_credit(const Link& link) {
  return link.in_flight() < std::min<std::uint64_t>(link.outflow.credit / 4, joined_bytes);
}

// The run of a small command takes several times the memory of its entry.
std::size_t bytes_of(const Run& run) { return sizeof(Run) + 64 + run.entries.capacity(); }

}  // namespace

Pusher::Pusher(const Group& group, const Config& config, const OwnStatus& own, LinkTable& links,
               PeerOutbox& outbox, Heartbeats& heartbeats)
    : group_(group),
      config_(config),
      own_(own),
      links_(links),
      outbox_(outbox),
      heartbeats_(heartbeats) {}

void Pusher::wrote(Run own) {
  const std::size_t capacity = std::min(recent_own_capacity, config_.memory_bytes / 16);
  recent_own_bytes_ += bytes_of(own);
  recent_own_.push_back(std::move(own));
  while (recent_own_bytes_ > capacity && recent_own_.size() > 1) {
    drop_recent_own(recent_own_.front().last);
  }
}

void Pusher::push_all(bool publishes, Now now) {
  const std::uint64_t end = group_.applied().at(group_.self());
  const bool must_flush = std::exchange(must_flush_, false);
  if (must_flush) {
    prompt_acks_until_us_ = now.monotonic_us + 10 * second_us;
  }
  std::uint64_t confirmed_by_all = end;
  for (auto& [connection, link] : links_) {
    if (!link.greeted) {
      continue;
    }
    if (link.is_compressed) {
      link.outflow.pace.set_round_trip(link.timing.round_trip.min_us().value_or(0));
    }
    const bool is_urgent =
        must_flush || (publishes && link.is_compressed && !mutant("message_overtakes_writes"));
    if (!is_urgent && end > link.outflow.cursor &&
        link.outflow.pace.gathers(end - link.outflow.cursor, now.monotonic_us)) {
      outbox_.wake_at(link.outflow.pace.latest_push_us());
    } else {
      push(link, end, now);
    }
    confirmed_by_all = std::min(confirmed_by_all, link.outflow.confirmed);
  }
  drop_recent_own(confirmed_by_all);
}

void Pusher::flush(Now now) {
  for (auto& [connection, link] : links_) {
    if (link.greeted && !recent_own_.empty()) {
      push(link, recent_own_.back().last, now);
    }
  }
}

void Pusher::push_strong(const Run& run) {
  for (auto& [connection, link] : links_) {
    if (link.greeted && link.in_flight() < std::min(link.outflow.credit, own_.window)) {
      link.outflow.sent_bytes += run.entries.size();
      outbox_.send(
          connection,
          wire::Push{.run = run, .ack_may_wait = has_spare_credit(link), .has_format_2 = true});
    }
  }
}

void Pusher::on_pull(Link& link, const wire::Pull& message, Now now) {
  const bool has_all = group_.applied().covers({message.origin, message.upto});  // also if sealed
  const std::uint64_t upto = has_all ? message.upto : group_.applied().at(message.origin);
  if (message.after >= upto) {
    return;
  }
  // Ignore a pull while more than the window is in flight to the peer. The peer repeats the pull
  // later.
  if (link.in_flight() > own_.window && !mutant("pull_flood")) {
    note_blocked(link, now);
    return;
  }
  auto found = group_.log().read(message.origin, message.after, upto, config_.pull_answer());
  if (!found) {
    // The state has these entries, too. The peer asks other peers first (scenario damaged_log).
    outbox_.report(Severity::error,
                   "cannot read the log for " + link.name +
                       ", which gets these writes from another member or with the state "
                       "of this node: " +
                       found.error().message);
    if (mutant("damaged_log_is_silent")) {
      return;
    }
  }
  if (!found || found->below_floor) {
    outbox_.send(link.connection, wire::PullNack{message.origin, upto});
    return;
  }
  heartbeats_.send_new_clocks(link.connection, now);
  std::vector<Run> runs = join_runs(std::move(found->runs));
  for (Run& run : runs) {
    link.outflow.sent_bytes += run.entries.size();
    // Only the last run is marked as an answer, because the mark makes the peer pull more.
    const bool is_last = &run == &runs.back();
    outbox_.send(link.connection, wire::Push{.run = std::move(run),
                                             .answers_pull = is_last,
                                             .has_format_2 = group_.has_format_2()});
  }
}

void Pusher::drop_recent_own(std::uint64_t upto) {
  while (!recent_own_.empty() && recent_own_.front().last <= upto) {
    recent_own_bytes_ -= bytes_of(recent_own_.front());
    recent_own_.pop_front();
  }
}

void Pusher::push(Link& link, std::uint64_t end, Now now) {
  // Entries that the peer has received must appear in its V. If they do not, the peer had no room
  // and has dropped them: push again from its V. Do not do this while bytes are in flight, because
  // the link may be slow.
  const std::uint64_t ack_timeout_us = std::max(second_us, 10 * heartbeat_us(config_));
  const std::uint64_t has = link.applied.at(group_.self());
  if (has > link.outflow.confirmed || has >= link.outflow.cursor) {
    link.outflow.confirmed = has;
    if (has > link.outflow.cursor) {
      link.outflow.cursor = has;
      link.outflow.next_bytes = 0;
    }
    link.outflow.cursor_moved_us = now.monotonic_us;
  } else if (link.in_flight() == 0 &&
             now.monotonic_us > link.outflow.cursor_moved_us + ack_timeout_us) {
    link.outflow.cursor = has;
    link.outflow.next_bytes = 0;
    link.outflow.cursor_moved_us = now.monotonic_us;
  }
  if (link.outflow.cursor < end && lacks_earlier_origin(link)) {
    return;  // the peer has to pull the earlier entries first
  }
  const std::uint64_t sent_before = link.outflow.sent_bytes;
  bool has_read_log = false;
  while (link.outflow.cursor < end && link.outflow.below_floor != link.outflow.cursor &&
         has_room(link, link.outflow.next_bytes, now)) {
    if (link.outflow.sent_bytes - sent_before >= push_bytes || has_read_log) {
      has_more_to_push_ = true;
      return;  // clients have their turn first
    }
    has_read_log = recent_own_.empty() || recent_own_.front().first > link.outflow.cursor + 1;
    std::vector<Run> runs = runs_behind(link);
    if (runs.empty()) {
      link.outflow.below_floor = link.outflow.cursor;
      return;
    }
    for (Run& run : runs) {
      const std::uint64_t bytes = run.entries.size();
      if (!has_room(link, bytes, now)) {
        link.outflow.next_bytes = bytes;
        return;  // the next Ack continues here
      }
      link.outflow.next_bytes = 0;
      link.outflow.sent_bytes += bytes;
      link.outflow.cursor = run.last;
      link.outflow.pace.pushed(run.last - run.first + 1, now.monotonic_us);
      const bool ack_may_wait = link.outflow.pace.is_steady() && has_spare_credit(link) &&
                                now.monotonic_us >= prompt_acks_until_us_;
      outbox_.send(link.connection, wire::Push{.run = std::move(run),
                                               .ack_may_wait = ack_may_wait,
                                               .has_format_2 = group_.has_format_2()});
    }
  }
}

// True if the credit of the peer allows `bytes` more in flight (R6.1). A run that is larger than
// the credit is sent alone.
bool Pusher::has_room(Link& link, std::uint64_t bytes, Now now) const {
  const std::uint64_t allowed = std::min(link.outflow.credit, own_.window);
  if (mutant("credit_ignored")) {
    return true;
  }
  if (link.in_flight() == 0) {
    return allowed > 0;
  }
  if (allowed > 0 && link.in_flight() + bytes <= allowed) {
    return true;
  }
  note_blocked(link, now);
  return false;
}

void Pusher::note_blocked(Link& link, Now now) {
  if (link.outflow.blocked_since_us == 0) {
    link.outflow.blocked_since_us = now.monotonic_us;
  }
}

// The own entries behind the cursor: at least one run, or none if the log no longer has them or
// cannot be read. The peer then pulls them, and gets a PullNack.
std::vector<Run> Pusher::runs_behind(const Link& link) const {
  const auto recent = std::ranges::upper_bound(recent_own_, link.outflow.cursor, {}, &Run::last);
  if (recent != recent_own_.end() && recent->first <= link.outflow.cursor + 1) {
    std::vector<Run> joined(1, *recent);  // braces would copy the run twice
    for (auto next = recent + 1; next != recent_own_.end() && join_run(joined.front(), *next);) {
      ++next;
    }
    return joined;
  }
  // Runs beyond the credit would be read again.
  const std::uint64_t allowed = std::min(link.outflow.credit, own_.window);
  const std::uint64_t room = allowed - std::min(allowed, link.in_flight());
  auto found =
      group_.log().read(group_.self(), link.outflow.cursor, group_.applied().at(group_.self()),
                        std::clamp<std::size_t>(room, 1, push_bytes));
  return found ? join_runs(std::move(found->runs)) : std::vector<Run>{};
}

// True if the peer lacks entries of an earlier origin of this node. All entries of the current
// origin depend on them.
bool Pusher::lacks_earlier_origin(const Link& link) const {
  return std::ranges::any_of(group_.applied().components(), [&](const auto& c) {
    return c.origin.node == own_.node && c.origin != group_.self() &&
           !link.applied.covers({c.origin, c.n});
  });
}

}  // namespace starling::replica
