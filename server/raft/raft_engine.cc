#include "server/raft/raft_engine.h"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <tuple>

extern "C" {
#include <raft.h>
}

#include "common/check.h"
#include "crdt/mutants.h"

namespace starling::strong {
namespace {

// With this version of a message, the library tells votes from pre-votes.
constexpr unsigned char message_version = 2;
// Keeps sums of terms and indexes far from an overflow.
constexpr std::uint64_t max_number = std::uint64_t{1} << 62;

// Such a call fails only without memory, or by a bug of ours.
void require(bool has_succeeded) { STARLING_CHECK(has_succeeded); }

raft_event event_of(raft_event_type type) {
  raft_event event{};
  event.type = type;
  return event;
}

// The library frees `batch`, unless it returns the entry in an update.
raft_entry stand_in(const RaftEntry& entry) {
  return {.term = entry.term, .type = RAFT_COMMAND, .buf = {}, .batch = raft_malloc(1)};
}

bool names_entry(const LogPoint& point, std::uint64_t term) {
  return point.index > 0 && point.index < max_number && point.term > 0 && point.term <= term;
}

// Fills a message of the library from the body of one of ours.
struct ToLibrary {
  void operator()(const VoteRequest& request) {
    out.type = RAFT_REQUEST_VOTE;
    out.request_vote = {message_version,    term,
                        out.server_id,      request.last.index,
                        request.last.term,  request.is_handover,
                        request.is_pre_vote};
  }
  void operator()(const VoteReply& reply) {
    out.type = RAFT_REQUEST_VOTE_RESULT;
    out.request_vote_result = {message_version, term, reply.granted, reply.is_pre_vote, 0, 0};
  }
  void operator()(const Append& append) {
    out.type = RAFT_APPEND_ENTRIES;
    entry = append.entry ? stand_in(*append.entry) : raft_entry{};
    out.append_entries = {message_version,     term,   append.previous.index, append.previous.term,
                          append.commit_index, &entry, append.entry ? 1U : 0U};
  }
  void operator()(const AppendReply& reply) {
    out.type = RAFT_APPEND_ENTRIES_RESULT;
    out.append_entries_result = {message_version, term, reply.rejected, reply.last_index, 0, 0};
  }
  void operator()(const RaftSnapshot& snapshot) {
    out.type = RAFT_INSTALL_SNAPSHOT;
    out.install_snapshot = {
        message_version, term, snapshot.end.index, snapshot.end.term, {}, 1, {}};
  }
  void operator()(const Handover& handover) {
    out.type = RAFT_TIMEOUT_NOW;
    out.timeout_now = {message_version, term, handover.last.index, handover.last.term};
  }

  std::uint64_t term = 0;
  raft_message out{};
  raft_entry entry{};
};

}  // namespace

const bool has_raft = true;

RaftEngine::RaftEngine(RaftOptions options, RaftState state, std::uint64_t now_ms)
    : options_(std::move(options)),
      state_(std::move(state)),
      raft_(std::make_unique<raft>()),
      now_ms_(now_ms) {
  require(raft_init(raft_.get(), nullptr, nullptr, options_.self, "") == 0);
  raft_seed(raft_.get(), options_.seed);
  raft_set_pre_vote(raft_.get(), true);
  raft_set_election_timeout(raft_.get(), options_.election_timeout_ms);
  raft_set_heartbeat_timeout(raft_.get(), options_.heartbeat_ms);
  raft_set_install_snapshot_timeout(raft_.get(), options_.election_timeout_ms);

  const std::uint64_t first = state_.snapshot().end.index + 1;
  std::vector<raft_entry> entries;
  for (std::uint64_t index = first; index <= state_.last_index(); ++index) {
    entries.push_back({state_.at(index).term, RAFT_COMMAND, {}, nullptr});
  }
  raft_snapshot_metadata metadata = metadata_of(state_.snapshot().end);
  raft_event start = event_of(RAFT_START);
  start.start = {state_.term(), state_.voted_for(), &metadata,
                 first,         entries.data(),     static_cast<unsigned>(entries.size())};
  require(step(start, {}));
  // A process that was killed may have left this state unsynced.
  if (!mutant("raft_trusts_old_log")) {
    note_change(state_.last_index() + 1);
  }
}

RaftEngine::~RaftEngine() { raft_close(raft_.get(), nullptr); }

std::uint64_t RaftEngine::commit_index() const { return raft_commit_index(raft_.get()); }

std::uint64_t RaftEngine::leader() const {
  raft_id id = 0;
  const char* address = nullptr;
  raft_leader(raft_.get(), &id, &address);
  return raft_state(raft_.get()) == RAFT_LEADER ? options_.self : id;
}

bool RaftEngine::is_handing_over() const { return leads() && raft_transferee(raft_.get()) != 0; }

std::uint64_t RaftEngine::due_ms() const {
  return leads() ? next_heartbeat_ms_ : raft_timeout(raft_.get());
}

std::uint64_t RaftEngine::match_index(std::uint64_t voter) const {
  raft_index index = 0;
  return raft_match_index(raft_.get(), voter, &index) == 0 ? index : 0;
}

// The library takes over the list of voters in the result.
raft_snapshot_metadata RaftEngine::metadata_of(const LogPoint& end) const {
  raft_snapshot_metadata metadata{end.index, end.term, {}, 1};
  for (const std::uint64_t voter : options_.voters) {
    require(raft_configuration_add(&metadata.configuration, voter, std::to_string(voter).c_str(),
                                   RAFT_VOTER) == 0);
  }
  return metadata;
}

// ---------------------------------------------------------------- inputs

// The library asserts all this.
bool RaftEngine::is_valid(std::uint64_t from, const RaftMessage& message) const {
  const std::uint64_t term = message.term;
  if (from == options_.self || std::ranges::count(options_.voters, from) == 0 || term == 0 ||
      term >= max_number) {
    return false;
  }
  const bool may_lead = !leads() || term != state_.term();
  if (const auto* append = std::get_if<Append>(&message.body)) {
    return may_lead && (append->previous.index == 0 || names_entry(append->previous, term)) &&
           (!append->entry ||
            (append->entry->term >= std::max<std::uint64_t>(append->previous.term, 1) &&
             append->entry->term <= term));
  }
  if (const auto* snapshot = std::get_if<RaftSnapshot>(&message.body)) {
    return may_lead && names_entry(snapshot->end, term);
  }
  const auto* vote = std::get_if<VoteReply>(&message.body);
  return vote == nullptr || !vote->granted || term <= state_.term() + 1;
}

bool RaftEngine::is_obsolete(std::uint64_t from, const RaftMessage& message) const {
  // For a vote, the library reads the state of a candidate in any role. In a follower these bytes
  // are part of a pointer.
  if (std::holds_alternative<VoteReply>(message.body)) {
    return raft_state(raft_.get()) != RAFT_CANDIDATE && !mutant("raft_follower_counts");
  }
  // A late rejection would make the leader probe below the entries that the follower has.
  const auto* reply = std::get_if<AppendReply>(&message.body);
  return reply != nullptr && reply->rejected > 0 && message.term == state_.term() &&
         std::min(reply->last_index, reply->rejected - 1) < match_index(from);
}

void RaftEngine::fit_to_log(Append& append) const {
  // The library would reject an append from before the snapshot for ever. The snapshot is
  // committed, so every leader has its entries.
  const LogPoint& snapshot = state_.snapshot().end;
  if (append.previous.index < snapshot.index && !mutant("raft_rejects_old_append")) {
    append.previous = snapshot;
    append.entry.reset();
  }
  // The library would lower the commit index to the end of a late message.
  if (!mutant("raft_commit_unclamped")) {
    append.commit_index =
        std::min(append.commit_index, append.previous.index + (append.entry ? 1 : 0));
  }
}

bool RaftEngine::receive(std::uint64_t from, RaftMessage message, std::uint64_t now_ms) {
  now_ms_ = std::max(now_ms_, now_ms);
  if (!is_valid(from, message)) {
    return false;
  }
  if (is_obsolete(from, message)) {
    return true;
  }
  Offer offer{.snapshot = std::get_if<RaftSnapshot>(&message.body)};
  if (auto* append = std::get_if<Append>(&message.body)) {
    fit_to_log(*append);
    offer.entry = append->entry ? &*append->entry : nullptr;
  }
  ToLibrary converted{.term = message.term};
  converted.out.server_id = from;
  converted.out.server_address = "";
  std::visit(converted, message.body);
  if (offer.snapshot != nullptr) {
    converted.out.install_snapshot.conf = metadata_of(offer.snapshot->end).configuration;
  }
  raft_event event = event_of(RAFT_RECEIVE);
  event.receive.message = &converted.out;
  return step(event, offer);  // fails if the message contradicts a committed entry
}

void RaftEngine::advance(std::uint64_t now_ms) {
  now_ms_ = std::max(now_ms_, now_ms);
  if (now_ms_ >= due_ms()) {
    next_heartbeat_ms_ = now_ms_ + options_.heartbeat_ms;
    require(step_for_all_followers(event_of(RAFT_TIMEOUT), {}));
  }
}

bool RaftEngine::submit(std::shared_ptr<const Batch> batch, std::uint64_t now_ms) {
  now_ms_ = std::max(now_ms_, now_ms);
  if (!leads() || is_handing_over()) {
    return false;
  }
  const RaftEntry entry{state_.term(), std::move(batch)};
  raft_entry submitted = stand_in(entry);
  raft_event event = event_of(RAFT_SUBMIT);
  event.submit = {&submitted, 1};
  require(step_for_all_followers(event, {.entry = &entry}));
  return true;
}

bool RaftEngine::hand_over(std::uint64_t now_ms, std::span<const std::uint64_t> preferred) {
  now_ms_ = std::max(now_ms_, now_ms);
  raft_event event = event_of(RAFT_TRANSFER);
  event.transfer.server_id = *std::ranges::max_element(options_.voters, {}, [&](auto voter) {
    return std::tuple(voter != options_.self, std::ranges::count(preferred, voter),
                      match_index(voter));
  });
  return step(event, {});
}

void RaftEngine::trim(std::uint64_t index) {
  const RaftSnapshot snapshot{{index, state_.at(index).term}, state_.last_dot(index)};
  state_.set_snapshot(snapshot);
  raft_event event = event_of(RAFT_SNAPSHOT);
  event.snapshot = {metadata_of(snapshot.end), /*trailing=*/0};
  require(step(event, {}));
}

// ---------------------------------------------------------------- outputs

// The library probes a follower that has missed one heartbeat, and sends it nothing before the
// next one. An idle follower stays in that state, so a batch would wait for a heartbeat.
bool RaftEngine::step_for_all_followers(const raft_event& event, Offer offer) {
  if (!mutant("raft_batch_waits")) {
    raft_set_heartbeat_timeout(raft_.get(), 0);
  }
  const bool has_succeeded = step(event, offer);
  raft_set_heartbeat_timeout(raft_.get(), options_.heartbeat_ms);
  return has_succeeded;
}

bool RaftEngine::step(raft_event event, Offer offer) {
  event.time = now_ms_;
  raft_update update{};
  const bool has_succeeded = raft_step(raft_.get(), &event, &update) == 0;

  const std::uint64_t term = raft_current_term(raft_.get());
  const std::uint64_t voted_for = raft_voted_for(raft_.get());
  if (term != state_.term() || voted_for != state_.voted_for()) {
    state_.set_vote(term, voted_for);
    note_change(state_.last_index() + 1);
  }
  const bool has_entry = (update.flags & (RAFT_UPDATE_ENTRIES)) != 0;
  if (has_entry) {
    store_entry(update, offer.entry);
  }
  for (const raft_message& message : std::span(update.messages.batch, update.messages.n)) {
    // A follower that lacks older entries gets them with each heartbeat, not with each batch.
    const bool is_repeated = event.type == RAFT_SUBMIT && message.type == RAFT_APPEND_ENTRIES &&
                             message.append_entries.prev_log_index + 1 < state_.last_index();
    if (!is_repeated) {
      send(message);
    }
  }
  if (has_entry) {
    raft_event persisted = event_of(RAFT_PERSISTED_ENTRIES);
    persisted.persisted_entries.index = state_.last_index();
    require(step(persisted, {}));
  } else if (offer.snapshot != nullptr && (update.flags & (RAFT_UPDATE_SNAPSHOT)) != 0) {
    store_snapshot(update, *offer.snapshot);
  }
  return has_succeeded;
}

void RaftEngine::store_entry(const raft_update& update, const RaftEntry* offered) {
  raft_free(update.entries.batch->batch);
  state_.drop_from(update.entries.index);
  state_.append(offered != nullptr ? *offered : RaftEntry{state_.term(), nullptr});
  note_change(update.entries.index);
}

void RaftEngine::store_snapshot(const raft_update& update, const RaftSnapshot& snapshot) {
  state_.drop_from(0);
  state_.set_snapshot(snapshot);
  note_change(0);
  raft_event persisted = event_of(RAFT_PERSISTED_SNAPSHOT);
  persisted.persisted_snapshot = {update.snapshot.metadata, 0, true};
  require(step(persisted, {}));
}

void RaftEngine::note_change(std::uint64_t first_index) {
  unwritten_ = std::min(unwritten_.value_or(first_index), first_index);
}

std::optional<RaftWrite> RaftEngine::take_write() {
  const auto first_index = std::exchange(unwritten_, std::nullopt);
  return first_index ? std::optional(state_.write_from(*first_index)) : std::nullopt;
}

void RaftEngine::send(const raft_message& message) {
  const auto send_body = [&](std::uint64_t term, auto body) {
    messages_.push_back({message.server_id, {state_.instance(), term, std::move(body)}});
  };
  switch (message.type) {
    case RAFT_REQUEST_VOTE: {
      const raft_request_vote& request = message.request_vote;
      send_body(request.term, VoteRequest{{request.last_log_index, request.last_log_term},
                                          request.pre_vote,
                                          request.disrupt_leader});
      break;
    }
    case RAFT_REQUEST_VOTE_RESULT: {
      // The library answers a pre-vote with the term of the request. A candidate with the longer
      // log and the older term would never learn the newer one, and nobody could win.
      const raft_request_vote_result& reply = message.request_vote_result;
      const bool keeps_term = reply.vote_granted || mutant("raft_hides_term");
      send_body(std::max<std::uint64_t>(reply.term, keeps_term ? 0 : state_.term()),
                VoteReply{reply.vote_granted, reply.pre_vote});
      break;
    }
    case RAFT_APPEND_ENTRIES: {
      const raft_append_entries& append = message.append_entries;
      LogPoint previous{append.prev_log_index, append.prev_log_term};
      if (append.n_entries == 0) {
        send_body(append.term, Append{previous, append.leader_commit});
      }
      for (unsigned sent = 0; sent < append.n_entries; ++sent) {
        const RaftEntry& entry = state_.at(previous.index + 1);
        send_body(append.term, Append{previous, append.leader_commit, entry});
        previous = {previous.index + 1, entry.term};
      }
      break;
    }
    case RAFT_APPEND_ENTRIES_RESULT: {
      const raft_append_entries_result& reply = message.append_entries_result;
      send_body(reply.term, AppendReply{reply.rejected, reply.last_log_index});
      break;
    }
    case RAFT_INSTALL_SNAPSHOT:
      send_body(message.install_snapshot.term, state_.snapshot());
      break;
    case RAFT_TIMEOUT_NOW: {
      const raft_timeout_now& request = message.timeout_now;
      send_body(request.term, Handover{{request.last_log_index, request.last_log_term}});
      break;
    }
  }
}

}  // namespace starling::strong
