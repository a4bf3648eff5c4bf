#include "server/replica/state_lender.h"

#include <algorithm>
#include <string>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/checkpoint/state_comparison.h"

namespace starling::replica {
namespace {

constexpr std::uint32_t most_symbols_asked = 1u << 24;
constexpr std::uint64_t idle_lent_us = 300'000'000;   // for a snapshot that nobody reads
constexpr std::size_t most_answer_bytes = 78u << 20;  // of the 80 MiB of a frame

// Each slice costs a round trip, so a distant peer gets larger ones.
std::uint64_t slice_bytes(const Link* link, const Config& config) {
  constexpr std::uint64_t distant_us = 5000;
  constexpr std::uint64_t near_bytes = 1u << 20;
  const bool is_distant = link != nullptr && link->round_trip.least_us() > distant_us;
  return is_distant ? config.pull_answer() : std::min(near_bytes, config.pull_answer());
}

std::string too_large(std::string_view row_key) {
  const auto cell = decode_cell_key(row_key);
  return "the concurrent values of " +
         (cell ? "\"" + std::string(cell->object.key) + "\"" : "a key") +
         " do not fit into one message; write that key again, or delete it";
}

}  // namespace

// The ids of snapshots begin with the start of this process. So a peer cannot continue a snapshot
// of another process with the same node id, which runs on a copy of the data directory.
StateLender::StateLender(std::uint64_t process, const Store& store, const Config& config,
                         const SealedOrigins& ends, Replicator& replicator, SnapshotQueue& jobs,
                         PendingEffects& pending)
    : store_(store),
      config_(config),
      ends_(ends),
      replicator_(replicator),
      jobs_(jobs),
      pending_(pending),
      last_id_(process) {}

void StateLender::run(Now now) {
  std::erase_if(lent_, [&](const auto& lent) {
    return lent.second.used_us + idle_lent_us < now.monotonic_us;
  });
  for (auto& question : replicator_.take_state_questions()) {
    answer(std::move(question), now);
  }
}

void StateLender::answer(Replicator::StateQuestion question, Now now) {
  if (store_.known_damage().any() && !mutant("damage_spreads")) {
    refuse(question);
    return;
  }
  if (jobs_.full() || nodes_with_job_.contains(question.node)) {
    return;  // the peer will ask again, or this is a repeated request
  }
  auto only = RowNumbers::decode(question.pull.salt, question.pull.only);
  if (!only || question.pull.symbols > most_symbols_asked) {
    return;  // no version of Starling sends such a request
  }
  SnapshotJob::Params job;
  job.kind = SnapshotJobKind::rows;
  job.symbols = question.pull.symbols;
  job.only = std::make_shared<const RowNumbers>(std::move(*only));
  job.limit = slice_bytes(replicator_.link_to(question.node), config_);
  job.cursor = question.pull.after;
  if (question.pull.cut != 0) {
    const auto lent = lent_.find(question.node);
    if (lent == lent_.end() || lent->second.id != question.pull.cut) {
      refuse(question);
      return;
    }
    lent->second.used_us = now.monotonic_us;
    job.snapshot = lent->second.snapshot;
    if (question.pull.after.empty()) {
      lent->second.only = job.only;
    }
    job.only = lent->second.only;
  }
  nodes_with_job_.insert(question.node);
  auto rows = job.only;
  jobs_.add(std::move(job),
            [this, question = std::move(question), rows = std::move(rows)](
                SnapshotJobDone done, Now then) { send(question, rows, std::move(done), then); });
  pending_.want_tick();  // the present tick has started its jobs already
}

void StateLender::refuse(const Replicator::StateQuestion& question) {
  wire::StateRows gone;
  gone.after = question.pull.after;
  gone.salt = question.pull.salt;
  replicator_.answer_state(question.from, std::move(gone));
}

void StateLender::send(const Replicator::StateQuestion& question,
                       std::shared_ptr<const RowNumbers> only, SnapshotJobDone done, Now now) {
  nodes_with_job_.erase(question.node);
  if (done.error || done.rows.size() > most_answer_bytes) {
    pending_.report(Severity::error,
                    "cannot give another node the state that it needs: " +
                        (done.error ? done.error->message : too_large(last_key_of(done.rows))));
    refuse(question);
    return;
  }
  std::uint64_t id = question.pull.cut;
  std::string ends;
  if (id == 0) {
    id = ++last_id_;
    lent_[question.node] = {std::move(done.snapshot), id, now.monotonic_us, std::move(only)};
    ends = ends_.encode();
  }
  bytes_sent_ += done.rows.size() + done.symbols.size();
  replicator_.answer_state(
      question.from,
      {id, question.pull.after, std::move(done.about), std::move(done.symbols),
       std::move(done.rows), done.next_cursor.empty(), std::move(ends), question.pull.salt});
}

std::uint64_t StateLender::needed_position(std::uint64_t most_log_bytes) {
  std::uint64_t oldest = UINT64_MAX;
  for (auto& [node, lent] : lent_) {
    if (lent.outlived_log) {
      continue;
    }
    const std::uint64_t position = lent.snapshot->position();
    if (store_.log_bytes(position) <= most_log_bytes) {
      oldest = std::min(oldest, position);
      continue;
    }
    lent.outlived_log = true;
    const wire::Member* member = replicator_.members().find(node);
    pending_.report(Severity::warning,
                    "more was written than --log-budget keeps while " +
                        (member != nullptr ? member->name : std::to_string(node)) +
                        " copies the state of this node: it will have to copy what is new, too. "
                        "If that repeats, raise --log-budget");
  }
  return oldest;
}

}  // namespace starling::replica
