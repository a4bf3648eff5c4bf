#include "server/replica/strong/forwarder.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "crdt/mutants.h"
#include "server/replica/pending_effects.h"
#include "server/replica/strong/batches.h"

namespace starling::replica {
namespace {

// Five announcements. From then on new calls wait here, where their outcome is certain.
constexpr std::uint64_t silence_us = 500'000;
// A script may run for a minute.
constexpr std::uint64_t max_answer_us = 60 * second_us + strong_timeout_us;
// A node with a full disk or in a state transfer applies no entries. Its client then gets an
// element without the writes before it, because the element would otherwise be lost.
constexpr std::uint64_t max_element_delay_us = 500'000;
// Above this a call does not fit into a frame.
constexpr std::size_t max_call_bytes = 72u << 20;

std::size_t call_bytes(const strong::Call& call) {
  std::size_t bytes = sizeof call;
  const auto add = [&](const strong::Words& words) {
    for (const std::string& word : words) {
      bytes += word.size() + 4;
    }
  };
  if (const auto* redis = std::get_if<strong::RedisRequest>(&call.body)) {
    std::ranges::for_each(redis->commands, add);
  } else if (const auto* native = std::get_if<wire::Request>(&call.body)) {
    for (const wire::Command& command : native->commands) {
      bytes += command.key.size() + 16;
      add(command.args);
    }
  }
  return bytes;
}

}  // namespace

wire::Error no_quorum_error() {
  return {wire::ErrorCode::not_ready,
          "strong keys need a majority of the voters, and no leader has run this request in time; "
          "nothing was done. See `kvctl strong status`",
          wire::ErrorReason::no_quorum};
}

std::uint64_t Forwarder::forward(strong::Call call, Done done, Now now) {
  const std::uint64_t id = ++last_number_;
  const std::size_t bytes = call_bytes(call);
  if (!mutant("call_without_context")) {
    call.seen = group_.applied();
  }
  bytes_ += bytes;
  unsent_.emplace(id, Forwarded{id, std::move(call), std::move(done), bytes, now.monotonic_us});
  pending_.want_tick();
  return id;
}

void Forwarder::abandon(std::uint64_t id) {
  if (const auto number = numbers_.find(id); number != numbers_.end()) {
    sent_.at(number->second).is_abandoned = true;
  } else if (const auto unsent = unsent_.find(id); unsent != unsent_.end()) {
    unsent->second.is_abandoned = true;
  }
}

bool Forwarder::withdraw(std::uint64_t id) {
  const auto unsent = unsent_.extract(mutant("closed_client_tries") ? 0 : id);
  bytes_ -= unsent ? unsent.mapped().bytes : 0;
  return !unsent.empty();
}

bool Forwarder::awaits_element() const {
  return std::ranges::any_of(sent_,
                             [](const auto& one) { return one.second.may_take_element(); }) ||
         std::ranges::any_of(answered_, &Forwarded::may_take_element, &Answered::forwarded);
}

// ---------------------------------------------------------------- the leader

void Forwarder::receive(ConnectionId from, std::uint64_t node,
                        const strong::Announcement& announcement, Now now) {
  // A node that takes in no entries would never see its receipts.
  if ((announcement.leadership < latest_ && leader_) ||
      (from != own_connection && (group_.admission().is_paused() || !group_.has_room(0)))) {
    return;
  }
  if (announcement.leadership != latest_ || !leader_ || leader_->connection != from) {
    next_check_us_ = 0;
  }
  leader_ = {node, from, announcement};
  latest_ = announcement.leadership;
  heard_us_ = now.monotonic_us;
}

void Forwarder::lose_leader() {
  leader_.reset();
  next_check_us_ = 0;
}

// ---------------------------------------------------------------- calls

bool Forwarder::send(Now now) {
  heard_us_ = heard_us_.value_or(now.monotonic_us);
  if (leader_ &&
      (!links_.is_open(leader_->connection) || now.monotonic_us > *heard_us_ + silence_us)) {
    lose_leader();
  }
  take_receipts();
  if (now.monotonic_us >= next_check_us_) {
    check_sent(now);
  }
  bool has_sent = false;
  while (!unsent_.empty()) {
    const bool is_late = now.monotonic_us >= unsent_.begin()->second.since_us + strong_timeout_us ||
                         without_leader_us(now) >= strong_timeout_us;
    if (!is_late && (!leader_ || sent_bytes_ >= window_bytes_)) {
      break;
    }
    Forwarded forwarded = std::move(unsent_.extract(unsent_.begin()).mapped());
    if (is_late) {
      give_up(std::move(forwarded), false);
    } else if (forwarded.bytes > max_call_bytes) {
      finish(std::move(forwarded),
             std::unexpected(wire::Error{wire::ErrorCode::too_large,
                                         "a request for strong keys may have 72 MiB; split it"}));
    } else {
      forwarded.call.number = ++last_number_;
      forwarded.call.leadership = latest_;
      forwarded.connection = leader_->connection;
      links_.send(leader_->connection, forwarded.call);
      has_sent = has_sent || leader_->connection != own_connection;
      sent_bytes_ += forwarded.bytes;
      numbers_[forwarded.id] = last_number_;
      sent_.emplace(last_number_, std::move(forwarded));
    }
  }
  return has_sent;
}

Forwarder::Forwarded Forwarder::take_sent(Calls::iterator sent) {
  Forwarded forwarded = std::move(sent_.extract(sent).mapped());
  numbers_.erase(forwarded.id);
  sent_bytes_ -= forwarded.bytes;
  return forwarded;
}

void Forwarder::send_again(Forwarded forwarded) {
  if (forwarded.is_abandoned) {
    finish(std::move(forwarded), std::unexpected(no_quorum_error()));
    return;
  }
  forwarded.orphaned_us.reset();
  forwarded.may_have_run = false;
  const std::uint64_t id = forwarded.id;
  unsent_.emplace(id, std::move(forwarded));
  pending_.want_tick();
}

void Forwarder::receive(ConnectionId from, strong::CallAnswer answer, Now now) {
  using enum strong::Answer::Outcome;
  const auto sent = sent_.find(answer.number);
  // A leader of version 0.3.0 blocks a try for a millisecond, and then answers again.
  if (sent == sent_.end() || answer.answer.outcome == blocked ||
      (sent->second.connection != from && sent->second.connection != 0)) {
    return;
  }
  Forwarded& forwarded = sent->second;
  if (answer.answer.outcome == done) {
    forwarded.since_us = now.monotonic_us;
    answered_.push_back({take_sent(sent), std::move(answer)});
  } else if (answer.answer.outcome == not_run || mutant("unknown_runs_again")) {
    if (leader_ && forwarded.call.leadership == latest_) {
      lose_leader();  // until its next announcement, so that the call does not bounce
    }
    send_again(take_sent(sent));
  } else if (awaits_receipt(forwarded)) {
    forwarded.is_dropped_by_leader = true;
  } else {
    give_up(take_sent(sent), true);
  }
}

// A slow batch may still be committed, and then only its receipt has the element of a try.
bool Forwarder::awaits_receipt(const Forwarded& forwarded) {
  return forwarded.may_take_element() && !forwarded.may_have_run && !mutant("slow_try_given_up");
}

void Forwarder::take_receipts() {
  StrongState& state = group_.strong();
  for (strong::Receipt& receipt : state.take_receipts()) {
    const auto sent = sent_.find(receipt.number);
    if (sent != sent_.end() && receipt.answer) {
      finish(take_sent(sent), std::move(*receipt.answer));
    } else if (sent != sent_.end() && sent->second.is_dropped_by_leader) {
      give_up(take_sent(sent), true);
    } else if (sent != sent_.end()) {
      sent->second.may_have_run = true;
    }
  }
  if (std::exchange(gaps_, state.gaps()) != state.gaps() && !mutant("gap_ignored")) {
    // The receipt may be among the marks that were passed over, and no other answer comes then.
    for (auto& [number, forwarded] : sent_) {
      forwarded.may_have_run = true;
      forwarded.connection = 0;
    }
    next_check_us_ = 0;
  }
}

// An orphan is a call whose leader is no longer heard. That leader cannot commit anything behind
// the first batch of a later one. So a call without a receipt up to there has not run, and never
// will. A mark of another origin S proves nothing: this node may lack the end of the earlier one.
void Forwarder::check_sent(Now now) {
  next_check_us_ = now.monotonic_us + second_us;
  const strong::Leadership& applied = group_.strong().mark().leadership;
  for (auto next = sent_.begin(); next != sent_.end();) {
    const auto sent = next++;
    Forwarded& forwarded = sent->second;
    if (leader_ && forwarded.call.leadership == latest_ &&
        forwarded.connection == leader_->connection) {
      forwarded.orphaned_us.reset();
      if (now.monotonic_us >= forwarded.since_us + max_answer_us) {
        give_up(take_sent(sent), true);
      }
      continue;
    }
    forwarded.orphaned_us = forwarded.orphaned_us.value_or(now.monotonic_us);
    const strong::Leadership& asked = forwarded.call.leadership;
    // If the same leader is heard on a new connection, the try has probably not reached it.
    if (awaits_receipt(forwarded) && !(leader_ && asked == latest_) &&
        now.monotonic_us < forwarded.since_us + max_answer_us - strong_timeout_us) {
      forwarded.orphaned_us = now.monotonic_us;
    }
    const bool has_not_run =
        asked < applied && !forwarded.may_have_run &&
        (asked.instance.origin == applied.instance.origin || mutant("any_mark_proves_not_run"));
    if (has_not_run || (leader_ && (!forwarded.call.may_write || mutant("unknown_runs_again")))) {
      send_again(take_sent(sent));
    } else if (now.monotonic_us >= *forwarded.orphaned_us + strong_timeout_us) {
      give_up(take_sent(sent), true);
    } else {
      constexpr std::uint64_t soon_us = 10'000;
      next_check_us_ = now.monotonic_us + soon_us;
      pending_.wake_at(next_check_us_);
    }
  }
}

void Forwarder::deliver(Now now) {
  take_receipts();
  for (Answered& one : std::exchange(answered_, {})) {
    const bool is_urgent = one.forwarded.may_take_element() && !mutant("element_awaits_entries") &&
                           now.monotonic_us >= one.forwarded.since_us + max_element_delay_us;
    if (one.answer.after.n == 0 || group_.applied().covers(one.answer.after) || is_urgent ||
        mutant("answer_before_context")) {
      finish(std::move(one.forwarded), std::move(one.answer.answer));
    } else if (now.monotonic_us >= one.forwarded.since_us + strong_timeout_us) {
      give_up(std::move(one.forwarded), true);
    } else {
      answered_.push_back(std::move(one));
    }
  }
}

void Forwarder::finish(Forwarded forwarded, Result result) {
  bytes_ -= forwarded.bytes;
  if (const Done done = std::move(forwarded.done)) {
    figures_.answered += result ? 1 : 0;
    done(std::move(result));
  }
}

void Forwarder::give_up(Forwarded forwarded, bool may_have_run) {
  const bool is_unknown = may_have_run && forwarded.call.may_write;
  (is_unknown ? figures_.unknown : figures_.refused) += forwarded.done ? 1 : 0;
  const wire::Error unknown{wire::ErrorCode::timeout,
                            "the leader of strong keys has not answered, and may have applied this "
                            "request; see `kvctl strong status`",
                            wire::ErrorReason::outcome_unknown};
  finish(std::move(forwarded), std::unexpected(is_unknown ? unknown : no_quorum_error()));
}

}  // namespace starling::replica
