#include "tests/sim/world/voters.h"

#include <algorithm>
#include <utility>

namespace starling::sim {

Voters::Voters(std::uint64_t seed, Nodes voters) : random_(seed) {
  voters_[0] = std::move(voters);
  for (Node node = 1; node <= members; ++node) {
    members_[node];
  }
}

// ---------------------------------------------------------------- processes

void Voters::replay(const Record& record, Disk& disk) {
  disk.applied = record.applied;
  if (record.write) {
    if (!disk.raft || disk.raft->instance() != record.instance) {
      disk.raft.emplace(record.instance);
    }
    disk.raft->apply(*record.write);
  }
}

void Voters::start(Node node) {
  Member& member = members_.at(node);
  if (std::exchange(member.is_up, true)) {
    return;
  }
  Disk disk = member.synced;
  for (const Record& record : member.unsynced) {
    replay(record, disk);
  }
  member.applied = disk.applied;
  follow_instance(node, disk.raft);
  later(node, 0, [=, this] { heartbeat(node); });
}

void Voters::start_all() {
  for (Node node = 1; node <= members; ++node) {
    start(node);
  }
}

void Voters::start_with(Node node, const strong::RaftState& stored) {
  members_.at(node).synced.raft = stored;
  start(node);
}

void Voters::kill(Node node) {
  Member& member = members_.at(node);
  member.is_up = member.needs_sync = member.is_syncing = false;
  member.paused_until_us = member.wake_us = 0;
  member.voter.reset();
  ++member.starts;
}

void Voters::cut_power(Node node) {
  kill(node);
  members_.at(node).unsynced.clear();
}

void Voters::pause(Node node, std::uint64_t us) {
  members_.at(node).paused_until_us = now_us() + us;
}

void Voters::hold_syncs(Node node, bool holds) { members_.at(node).holds_syncs = holds; }

void Voters::later(Node node, std::uint64_t delay_us, const std::function<void()>& input) {
  timeline_.after(delay_us, [=, this, starts = members_.at(node).starts] {
    const Member& member = members_.at(node);
    if (!member.is_up || member.starts != starts) {
      return;
    }
    if (member.paused_until_us > now_us()) {
      later(node, member.paused_until_us - now_us(), input);
      return;
    }
    input();
    tick(node);
  });
}

// ---------------------------------------------------------------- links and disks

void Voters::isolate(Node node) {
  for (Node other = 1; other <= members; ++other) {
    cut(node, other);
    cut(other, node);
  }
}

void Voters::send(Node from, Node to, const std::function<void()>& arrival) {
  if (cuts_.contains({from, to}) || (conditions.is_rough && random_.chance(0.04))) {
    return;
  }
  if (!conditions.is_rough) {
    later(to, ms, arrival);
    return;
  }
  for (int copies = random_.chance(0.03) ? 2 : 1; copies > 0; --copies) {
    later(to, random_.between(ms, random_.chance(0.02) ? 3 * second : 6 * ms), arrival);
  }
}

void Voters::replicate(Node node) {
  for (Node other = 1; other <= members && conditions.replicates; ++other) {
    if (other != node) {
      send(node, other, [=, this, applied = members_.at(node).applied] {
        members_.at(other).applied.join(applied);
      });
    }
  }
}

void Voters::heartbeat(Node node) {
  replicate(node);
  members_.at(node).needs_sync |= random_.chance(0.1);  // as with --sync everysec
  later(node, 100 * ms, [=, this] { heartbeat(node); });
}

void Voters::sync(Node node) {
  Member& member = members_.at(node);
  if (!member.needs_sync || member.is_syncing || member.holds_syncs) {
    return;
  }
  member.needs_sync = false;
  member.is_syncing = true;
  const std::uint64_t longest_us = random_.chance(0.03) ? 400 * ms : 8 * ms;
  const std::uint64_t delay_us = conditions.is_rough ? random_.between(ms, longest_us) : ms;
  later(node, delay_us, [&member, position = member.position] {
    for (; !member.unsynced.empty() && member.unsynced.front().position <= position;
         member.unsynced.pop_front()) {
      replay(member.unsynced.front(), member.synced);
    }
    member.is_syncing = false;
    if (member.voter) {
      member.voter->synced(position);
    }
  });
}

// ---------------------------------------------------------------- a tick

void Voters::tick(Node node) {
  Member& member = members_.at(node);
  apply_committed(node);
  follow_instance(node, std::nullopt);
  Record record{++member.position, member.applied};
  if (member.voter) {
    member.voter->advance(member.applied, now_ms());
    member.voter->trim(member.synced.applied, conditions.kept_bytes);
    record.instance = member.voter->state().instance();
    record.write = member.voter->end_tick(record.position);
    member.needs_sync |= record.write.has_value();
  }
  member.unsynced.push_back(std::move(record));
  sync(node);
  if (!member.voter) {
    return;
  }
  send_raft(node);
  const auto batches = member.voter->committed(member.applied);
  const bool can_apply = !batches.empty() && batches.front()->base == applied(node) &&
                         batches.front()->dependencies.leq(member.applied);
  const std::uint64_t wake_us = std::max(can_apply ? 0 : member.voter->due_ms() * ms, now_us());
  if (member.wake_us <= now_us() || wake_us < member.wake_us) {
    member.wake_us = wake_us;
    later(node, wake_us - now_us(), [] {});
  }
}

void Voters::follow_instance(Node node, const std::optional<strong::RaftState>& stored) {
  Member& member = members_.at(node);
  const auto& [dot, voters] = *std::prev(voters_.upper_bound(applied(node)));
  const Dot instance{strong_origin, dot};
  if (std::ranges::count(voters, node) == 0) {
    member.voter.reset();
  } else if (!member.voter || member.voter->state().instance() != instance) {
    member.voter = std::make_unique<strong::Voter>(
        strong::RaftOptions{node, voters, static_cast<std::uint32_t>(random_.next())},
        stored && stored->instance() == instance ? *stored : strong::RaftState(instance), now_ms());
  }
}

void Voters::apply_committed(Node node) {
  Member& member = members_.at(node);
  if (!member.voter) {
    return;
  }
  const std::uint64_t before = applied(node);
  for (const auto& batch : member.voter->committed({})) {
    check_sequence(*batch);
  }
  for (const auto& batch : member.voter->committed(member.applied)) {
    if (batch->base == applied(node) && batch->dependencies.leq(member.applied)) {
      member.applied.advance({strong_origin, batch->last});
    }
  }
  if (applied(node) > before && member.voter->leader() == node) {
    replicate(node);
  }
}

void Voters::check_sequence(const strong::Batch& batch) {
  const auto [known, is_new] = committed_.emplace(batch.base, batch.entry);
  if (violation_.empty() && known->second != batch.entry) {
    violation_ = "S forks behind dot " + std::to_string(batch.base);
  }
  if (is_new) {
    last_committed_ = std::max(last_committed_, batch.last);
    if (const auto next = proposed_voters_.find(batch.entry); next != proposed_voters_.end()) {
      voters_[batch.last] = next->second;
    }
  }
}

void Voters::send_raft(Node node) {
  strong::Voter& voter = *members_.at(node).voter;
  if (violation_.empty() && voter.invalid_messages() > 0) {
    violation_ = "node " + std::to_string(node) + " got a message that contradicts its log";
  }
  for (const auto& [to, message] : voter.take_messages()) {
    trace_hash_ = trace_hash_ * 1'000'003 + now_us() * 31 + message.term * 7 + message.body.index();
    snapshots_sent_ += std::holds_alternative<strong::RaftSnapshot>(message.body) ? 1U : 0U;
    const auto* append = std::get_if<strong::Append>(&message.body);
    members_.at(to).entries_sent_to += append != nullptr && append->entry ? 1U : 0U;
    send(node, to, [=, this, &receiver = members_.at(to)] {
      if (receiver.voter) {
        receiver.voter->receive(node, message, receiver.applied, now_ms());
      }
    });
  }
}

// ---------------------------------------------------------------- action and queries

void Voters::write(Node node) {
  Member& member = members_.at(node);
  if (member.is_up && member.paused_until_us <= now_us()) {
    const Origin origin{node, member.starts + 1};
    member.applied.advance({origin, member.applied.at(origin) + 1});
    tick(node);
  }
}

bool Voters::propose(Node node, const Nodes& next_voters) {
  if (node == 0 || !members_.at(node).voter || members_.at(node).paused_until_us > now_us()) {
    return false;
  }
  Member& member = members_.at(node);
  strong::Batch batch{.base = applied(node),
                      .last = applied(node) + random_.between(1, 3),
                      .dependencies = {},
                      .entry = std::to_string(++proposals_)};
  for (const auto& [origin, n] : member.applied.components()) {
    if (origin != strong_origin) {
      batch.dependencies.advance({origin, n});
    }
  }
  if (!next_voters.empty()) {
    proposed_voters_[batch.entry] = next_voters;
  }
  const bool is_appended = member.voter->propose(std::move(batch), now_ms());
  tick(node);
  return is_appended;
}

bool Voters::hand_over(Node node) {
  if (node == 0 || members_.at(node).paused_until_us > now_us()) {
    return false;
  }
  const bool has_begun = members_.at(node).voter->hand_over(now_ms());
  tick(node);
  return has_begun;
}

void Voters::run(std::uint64_t us) {
  timeline_.run_until(now_us() + us, [this] { return !violation_.empty(); });
}

bool Voters::run_until(const std::function<bool()>& holds, std::uint64_t us) {
  for (const std::uint64_t end_us = now_us() + us; !holds(); run(ms)) {
    if (now_us() >= end_us) {
      return false;
    }
  }
  return true;
}

Voters::Node Voters::leader() const {
  std::pair<Dot, std::uint64_t> latest;
  Node leader = 0;
  for (const auto& [node, member] : members_) {
    if (member.voter && member.voter->leader() == node) {
      const std::pair term(member.voter->state().instance(), member.voter->state().term());
      leader = term > latest ? node : leader;
      latest = std::max(latest, term);
    }
  }
  return leader;
}

std::uint64_t Voters::applied(Node node) const {
  return members_.at(node).applied.at(strong_origin);
}

}  // namespace starling::sim
