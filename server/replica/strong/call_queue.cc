#include "server/replica/strong/call_queue.h"

#include <variant>

#include "crdt/mutants.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

void CallQueue::receive(ConnectionId from, const Origin& sender, strong::Call call, Now now) {
  std::uint64_t& last_number = last_numbers_[from];
  if (call.number <= last_number) {
    return;  // a duplicate
  }
  last_number = call.number;
  const Caller caller{from, OriginHash()(sender), call.number, call.may_write, call.options.is_try};
  early_.push_back({caller, sender.node, std::move(call), now.monotonic_us + strong_timeout_us});
}

// The halves of a split may part before such a caller has the outcome. It redirects its client
// instead, since it applies the plan before it passes the answer on.
bool CallQueue::is_from_other_half(const Queued& queued) const {
  const SplitPlan* const plan = group_.shard().plan();
  return plan != nullptr && plan->moves.has(queued.node) &&
         std::holds_alternative<strong::RedisRequest>(queued.call.body) &&
         !mutant("leader_serves_other_half");
}

void CallQueue::update(const std::optional<strong::Leadership>& own, Now now) {
  std::erase_if(last_numbers_, [&](const auto& one) {
    const bool is_closed = !links_.is_open(one.first);
    if (is_closed) {
      closed_.push_back(one.first);
    }
    return is_closed;
  });
  const auto is_returned = [&](const Queued& queued) {
    const bool may_run = queued.call.leadership == own;
    if (may_run && is_from_other_half(queued)) {
      batches_.answer(queued.caller, {});
      return true;
    }
    if (may_run && now.monotonic_us < queued.until_us &&
        last_numbers_.contains(queued.caller.connection)) {
      return false;
    }
    batches_.answer(queued.caller, {strong::Answer::Outcome::not_run});
    return true;
  };
  std::erase_if(redis_, is_returned);
  std::erase_if(native_, is_returned);
  for (Queued& queued : std::exchange(early_, {})) {
    if (!is_returned(queued)) {
      const bool is_native = std::holds_alternative<wire::Request>(queued.call.body);
      (!queued.call.seen.leq(group_.applied()) ? early_
       : is_native                             ? native_
                                               : redis_)
          .push_back(std::move(queued));
    }
  }
}

}  // namespace starling::replica
