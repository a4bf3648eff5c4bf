#include "server/replica/snapshots/digest_rounds.h"

#include <algorithm>
#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t digest_timeout_us = 5'000'000;  // if a client sends no deadline
// The longest time for which a peer waits. Older versions send no time; for them this one is used.
constexpr std::uint64_t peer_timeout_ms = 600'000;
constexpr std::uint64_t idle_walk_us = 30'000'000;  // how long a walk without waiters is kept
constexpr std::size_t max_digest_waiters = 1024;

}  // namespace

void DigestRounds::begin(const ClientRequest& request, Now now) {
  if (rounds_.size() >= max_digest_waiters) {
    pending_.refuse(request,
                    {wire::ErrorCode::busy, "too many clients wait for digests; retry later"});
    return;
  }
  DigestRound& round = rounds_[++last_round_];
  round.client = request.id;
  round.client_request = request.request.id;
  // Nine tenths of the client's deadline, so that the answer arrives in time.
  const std::uint64_t deadline_ms = request.request.deadline_ms;
  const std::uint64_t timeout_us =
      deadline_ms == 0 ? digest_timeout_us : deadline_ms * 1000 / 10 * 9;
  round.until_us = now.monotonic_us + timeout_us;
  for (const Link* link : replicator_.links()) {
    ask(*link, last_round_, round, now);
  }
  wait(last_round_, round.until_us);
}

void DigestRounds::ask(const Link& link, std::uint64_t number, DigestRound& round, Now now) {
  round.asked[link.node].insert(link.connection);
  replicator_.send(link.connection,
                   wire::DigestRequest{number, (round.until_us - now.monotonic_us) / 1000});
}

// A question ends with its connection. Two nodes that have dialled each other close one of their
// connections, so this happens without any fault.
void DigestRounds::ask_again(Now now) {
  for (auto& [number, round] : rounds_) {
    for (const Link* link : replicator_.links()) {
      if (round.awaits(link->node) && !round.asked.at(link->node).contains(link->connection) &&
          now.monotonic_us < round.until_us) {
        ask(*link, number, round, now);
      }
    }
  }
}

void DigestRounds::forget(const std::set<RequestId>& clients) {
  std::erase_if(rounds_, [&](const auto& round) { return clients.contains(round.second.client); });
}

void DigestRounds::received(const Link& from, const wire::DigestRequest& request) {
  constexpr std::size_t max_questions = 1024;
  if (questions_.size() < max_questions) {
    questions_.push_back({from.connection, request.id, request.wait_ms});
  }
}

void DigestRounds::received(const Link& from, wire::DigestReply reply) {
  answers_.push_back({from.node, std::move(reply)});
}

void DigestRounds::run(Now now) {
  take_messages(now);
  ask_again(now);
  walk(now);
}

void DigestRounds::take_messages(Now now) {
  for (const auto& question : std::exchange(questions_, {})) {
    if (waiters_.size() < 2 * max_digest_waiters) {  // a peer without an answer asks again
      const std::uint64_t wait_ms = question.wait_ms == 0 ? peer_timeout_ms : question.wait_ms;
      wait(question, now.monotonic_us + std::min(wait_ms, peer_timeout_ms) * 1000);
    }
  }
  for (auto& answer : std::exchange(answers_, {})) {
    if (const auto round = rounds_.find(answer.reply.id); round != rounds_.end()) {
      round->second.answers[answer.node] = std::move(answer.reply);
    }
  }
}

void DigestRounds::wait(std::variant<Question, std::uint64_t> who, std::uint64_t until_us) {
  waiters_.push_back({who, until_us, walks_, group_.applied()});
}

bool DigestRounds::still_waits(const Waiter& waiter, Now now) const {
  if (now.monotonic_us >= waiter.until_us) {
    return false;
  }
  if (const auto* round = std::get_if<std::uint64_t>(&waiter.who)) {
    return rounds_.contains(*round);
  }
  const ConnectionId from = std::get<Question>(waiter.who).from;
  return std::ranges::any_of(replicator_.links(),
                             [&](const Link* link) { return link->connection == from; });
}

// Begins the next slice. Begins a new walk if the snapshot of this one is too old for all waiters.
void DigestRounds::walk(Now now) {
  if (walk_ && walk_->has_job) {
    return;
  }
  std::erase_if(waiters_, [&](const Waiter& waiter) { return !still_waits(waiter, now); });
  if (waiters_.empty()) {
    if (walk_ && now.monotonic_us >= walk_->used_us + idle_walk_us) {
      walk_.reset();
    }
    return;
  }
  if (!walk_ || std::ranges::none_of(
                    waiters_, [&](const Waiter& waiter) { return serves(*walk_, waiter); })) {
    walk_.emplace();
    ++walks_;
  }
  SnapshotJob::Params slice;
  slice.kind = SnapshotJobKind::digest;
  slice.snapshot = walk_->snapshot;
  slice.cursor = walk_->cursor;
  slice.limit = config_.digest_rows;
  slice.keys = walk_->keys;
  walk_->has_job = true;
  jobs_.add(std::move(slice),
            [this](SnapshotJobDone done, Now then) { take_slice(std::move(done), then); });
}

void DigestRounds::release_snapshot() {
  if (walk_ && !walk_->has_job) {
    walk_.reset();
  }
}

void DigestRounds::take_slice(SnapshotJobDone done, Now now) {
  if (done.error) {
    fail(done.error->message);
    return;
  }
  DigestWalk& walk = *walk_;
  walk.has_job = false;
  walk.used_us = now.monotonic_us;
  if (walk.snapshot == nullptr) {
    walk.snapshot = std::move(done.snapshot);
    walk.applied = std::move(done.applied);
  }
  walk.digest += done.digest;
  walk.cells += done.cells;
  walk.tombstone_bytes += done.tombstone_bytes;
  walk.keys = std::move(done.keys);
  walk.cursor = std::move(done.next_cursor);
  if (!walk.cursor.empty()) {
    return;
  }
  tombstone_bytes_ = walk.tombstone_bytes;
  std::erase_if(waiters_, [&](const Waiter& waiter) {
    if (!serves(walk, waiter)) {
      return false;
    }
    if (const auto* question = std::get_if<Question>(&waiter.who)) {
      const VersionVector& v = mutant("digest_of_older_cut") ? group_.applied() : walk.applied;
      replicator_.send(question->from, wire::DigestReply{question->id, v, walk.digest, walk.cells});
    } else if (const auto round = rounds_.find(std::get<std::uint64_t>(waiter.who));
               round != rounds_.end()) {
      round->second.answers[node_] = {round->first, walk.applied, walk.digest, walk.cells};
    }
    return true;
  });
  walk_.reset();
}

// Ends the walk after an error. Rounds of this node end with `why`. Peers will ask again.
void DigestRounds::fail(const std::string& why) {
  pending_.report(Severity::error, why);
  for (const Waiter& waiter : waiters_) {
    const auto* number = std::get_if<std::uint64_t>(&waiter.who);
    if (const auto round = number == nullptr ? rounds_.end() : rounds_.find(*number);
        round != rounds_.end()) {
      round->second.failure = why;
    }
  }
  waiters_.clear();
  walk_.reset();
}

std::vector<DigestRound> DigestRounds::take_finished(Now now) {
  std::vector<DigestRound> finished;
  if (rounds_.empty()) {
    return finished;
  }
  const std::vector<const Link*> links = replicator_.links();
  for (auto it = rounds_.begin(); it != rounds_.end();) {
    const DigestRound& round = it->second;
    const bool awaited =
        !round.answers.contains(node_) ||
        std::ranges::any_of(links, [&](const Link* link) { return round.awaits(link->node); });
    if (awaited && round.failure.empty() && now.monotonic_us < round.until_us) {
      pending_.wake_at(round.until_us);
      ++it;
      continue;
    }
    finished.push_back(std::move(it->second));
    it = rounds_.erase(it);
  }
  return finished;
}

}  // namespace starling::replica
