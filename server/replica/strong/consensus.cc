#include "server/replica/strong/consensus.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "crdt/mutants.h"
#include "server/replica/base/splitmix.h"
#include "server/replica/pending_effects.h"
#include "server/replica/replication/replicator.h"

namespace starling::replica {
namespace {

// A follower that lacks older batches gets them by replication.
constexpr std::size_t kept_raft_bytes = 256u << 10;
constexpr std::size_t large_batch_bytes = 64u << 10;

std::uint64_t raft_ms(Now now) { return now.monotonic_us / 1000; }

std::size_t batch_bytes(const strong::Append* append) {
  return append != nullptr && append->entry && append->entry->batch
             ? append->entry->batch->entry.size()
             : 0;
}

// libraft keeps the term of a sole voter, but a new process needs a new leadership. And after
// `kvd --accept-loss` the state may be ahead of the log.
void continue_alone(strong::RaftState& state, std::uint64_t applied_dot) {
  if (applied_dot > state.last_dot(state.last_index())) {
    state.set_snapshot({{state.last_index() + 1, state.term()}, applied_dot});
  }
  state.set_vote(state.term() + 1, 0);
}

}  // namespace

Consensus::Consensus(const Store& store, Group& group, const Replicator& replicator,
                     StrongLinks& links, PendingEffects& pending, std::uint64_t seed)
    : store_(store),
      group_(group),
      replicator_(replicator),
      links_(links),
      pending_(pending),
      seed_(seed),
      may_have_voted_(group.strong().settings() != nullptr) {}

void Consensus::follow_settings(Now now) {
  const strong::Settings& settings = *group_.strong().settings();
  if (settings.instance == instance_) {
    return;
  }
  instance_ = settings.instance;
  voter_.reset();
  log_ = {};
  abstention_.clear();
  const bool may_have_voted = std::exchange(may_have_voted_, false);
  succession_ = {};
  if (may_have_voted) {
    start_ = {{instance_}};
  }
  if (!settings.is_voter(group_.self().node)) {
    return;
  }
  auto state = may_have_voted && !mutant("voter_forgets") ? log_.recover(store_, instance_)
                                                          : strong::RaftState(instance_);
  if (may_have_voted) {
    start_ =
        state
            ? std::optional(strong::VoterPosition{{instance_, state->term()}, state->last_index()})
            : std::nullopt;
  }
  if (state) {
    begin(std::move(*state), now);
  } else if (settings.voters.size() == 1 || mutant("amnesiac_votes")) {
    begin(strong::RaftState(instance_), now);
  } else {
    abstention_ = state.error().message;
    pending_.report(Severity::error,
                    "this voter abstains until the leader begins anew: " + abstention_);
  }
}

void Consensus::begin(strong::RaftState state, Now now) {
  const strong::Settings& settings = *group_.strong().settings();
  if (settings.voters.size() == 1) {
    continue_alone(state, group_.applied().at(instance_.origin));
  }
  seed_ = splitmix64(seed_);
  voter_.emplace(
      strong::RaftOptions{group_.self().node, settings.voters, static_cast<std::uint32_t>(seed_)},
      std::move(state), raft_ms(now));
}

strong::VoterPosition Consensus::receive(std::uint64_t from, strong::RaftMessage message, Now now) {
  const strong::Leadership term{message.instance, message.term};
  const bool is_reply = std::holds_alternative<strong::AppendReply>(message.body);
  auto* append = std::get_if<strong::Append>(&message.body);
  if (batch_bytes(append) > 0 && !group_.has_room_to_delete(batch_bytes(append))) {
    append->entry.reset();
  }
  const auto of_leader = append != nullptr ? strong::VoterPosition{term, append->commit_index}
                                           : strong::VoterPosition{};
  if (voter_ && succession_.may_receive(message)) {
    voter_->receive(from, std::move(message), group_.applied(), raft_ms(now));
  }
  return is_reply && leadership() == term ? strong::VoterPosition{term, voter_->match_index(from)}
                                          : of_leader;
}

void Consensus::advance(Now now) {
  if (voter_) {
    voter_->advance(group_.applied(), raft_ms(now));
    apply_committed(now);
    voter_->trim(group_.durable(), kept_raft_bytes);
  }
  follow_settings(now);
}

void Consensus::apply_committed(Now now) {
  const Origin& origin = instance_.origin;
  for (const auto& batch : voter_->committed(group_.applied())) {
    if (group_.applied().at(origin) != batch->base ||
        group_.admission().held().holds(origin, batch->base + 1)) {
      return;
    }
    const OriginStream& stream = group_.stream_of(origin);
    Run run{origin, batch->base + 1, batch->last, stream.hash, stream.deps, {}};
    put_bytes(run.entries, batch->entry);
    (void)group_.admit(std::move(run), group_.stamp_ms(now));
  }
}

bool Consensus::propose(strong::Batch batch, Now now) {
  return voter_ && voter_->propose(std::move(batch), raft_ms(now));
}

void Consensus::check_progress(bool is_stalled, Now now) {
  if (!voter_) {
    return;
  }
  const std::vector<std::uint64_t>& voters = group_.strong().settings()->voters;
  std::vector<std::uint64_t> connected = voters;
  std::erase_if(connected,
                [&](std::uint64_t node) { return replicator_.link_to(node) == nullptr; });
  const strong::RaftState& state = voter_->state();
  const std::uint64_t applied = group_.applied().at(instance_.origin);
  succession_.update({.is_stalled = is_stalled || !voter_->committed(group_.applied()).empty(),
                      .awaited_sync = voter_->awaited_sync(),
                      .awaited_dot = applied < state.last_dot(state.last_index()) ? applied + 1 : 0,
                      .knows_leader = voter_->leader() != 0},
                     std::move(connected), voters.size(), now);
  if (!succession_.is_eligible() && !succession_.successors().empty()) {
    hand_over(now);
  }
}

bool Consensus::end_tick(Now now) {
  if (!voter_) {
    return false;
  }
  const std::uint64_t position = group_.log_position() + 1;
  auto change = voter_->end_tick(position);
  std::string bytes = log_.write(voter_->state(), std::move(change), position,
                                 group_.checkpoint_progress().number());
  const bool has_written = !bytes.empty();
  group_.record_raft(std::move(bytes));
  for (strong::RaftSend& one : voter_->take_messages()) {
    send(std::move(one), now);
  }
  if (const auto committed = voter_->committed(group_.applied());
      !committed.empty() &&
      std::exchange(noticed_commit_, committed.back()->last) != committed.back()->last) {
    pending_.want_tick();
  }
  pending_.wake_at(std::max(voter_->due_ms(), raft_ms(now) + 1) * 1000);
  return has_written;
}

// Raft repeats an entry with each heartbeat, and the copies of a large one would fill a slow link.
void Consensus::send(strong::RaftSend send, Now now) {
  const Link* const link = replicator_.link_to(send.to);
  if (link == nullptr || !succession_.may_send(send.message)) {
    return;
  }
  if (auto* append = std::get_if<strong::Append>(&send.message.body);
      batch_bytes(append) > large_batch_bytes) {
    LargeAppend& last = large_appends_[send.to];
    if (last.connection == link->connection && last.index >= append->previous.index &&
        link->timing.round_trip.is_under_way(last.sent_us)) {
      append->entry.reset();
    } else {
      last = {link->connection, append->previous.index, now.monotonic_us};
    }
  }
  links_.send(link->connection, std::move(send.message));
}

void Consensus::synced(std::uint64_t position) {
  log_.synced(position);
  if (voter_) {
    voter_->synced(position);
  }
}

void Consensus::hand_over(Now now) {
  if (leadership() && !voter_->is_handing_over() && group_.strong().settings()->voters.size() > 1) {
    (void)voter_->hand_over(raft_ms(now), succession_.successors());
  }
}

// Requests wait during an attempt, which ends after an election timeout.
void Consensus::plan_handover(std::uint64_t successor, Now now) {
  successor_ = successor;
  successor_until_us_ = now.monotonic_us + 2 * second_us;
}

// Raft lets the successor campaign only when it has the whole log.
void Consensus::hand_over_as_planned(Now now) {
  if (!leadership() || now.monotonic_us >= successor_until_us_) {
    successor_ = 0;
  } else if (!voter_->is_handing_over() &&
             std::ranges::count(succession_.successors(), successor_) > 0) {
    (void)voter_->hand_over(raft_ms(now), {&successor_, 1});
  }
}

std::optional<strong::Leadership> Consensus::leadership() const {
  if (!voter_ || voter_->leader() != group_.self().node ||
      instance_ != group_.strong().settings()->instance) {
    return std::nullopt;
  }
  return strong::Leadership{instance_, voter_->state().term()};
}

// The vote of a rolled-back voter can elect a leader whose log lacks commits. If replication has
// brought them, it goes on behind them, once it has all that the connected members have.
bool Consensus::may_propose() const {
  if (!leadership() || voter_->is_handing_over()) {
    return false;
  }
  const std::uint64_t applied = group_.applied().at(instance_.origin);
  const std::uint64_t logged = voter_->state().last_dot(voter_->state().last_index());
  const auto has_more = [&](const Link* link) {
    return link->applied.at(instance_.origin) > applied;
  };
  return applied == logged ||
         (applied > logged && std::ranges::none_of(replicator_.links(), has_more) &&
          !mutant("leader_awaits_lost_log"));
}

// An abstention lasts over a restart because its corrupt record stays.
std::uint64_t Consensus::needed_position() const {
  if (may_have_voted_ || !abstention_.empty()) {
    return 0;
  }
  return mutant("votes_truncated") ? UINT64_MAX : log_.needed_position();
}

}  // namespace starling::replica
