#include "server/replica/snapshots/snapshot_sender.h"

#include <algorithm>
#include <string>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/checkpoint/transfer/state_comparison.h"

namespace starling::replica {
namespace {

constexpr std::uint32_t max_symbols_asked = 1u << 24;
constexpr std::uint64_t idle_lent_us = 300'000'000;  // for a snapshot that nobody reads
constexpr std::size_t max_slice_bytes = 78u << 20;   // of the 80 MiB of a frame

// Each slice costs a round trip, so a distant peer gets larger ones.
std::uint64_t slice_bytes(const Link* link, const Config& config) {
  constexpr std::uint64_t distant_us = 5000;
  constexpr std::uint64_t near_bytes = 1u << 20;
  const bool is_distant = link != nullptr && link->timing.round_trip.min_us() > distant_us;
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
SnapshotSender::SnapshotSender(const Group& group, const Store& store, const Config& config,
                               const SealedOrigins& ends, Replicator& replicator,
                               SnapshotQueue& jobs, PendingEffects& pending)
    : group_(group),
      store_(store),
      config_(config),
      ends_(ends),
      replicator_(replicator),
      jobs_(jobs),
      pending_(pending),
      last_id_(group.self().start()) {}

void SnapshotSender::release_files(LentSnapshot& lent) {
  if (lent.files != nullptr) {
    old_files_.push_back(std::exchange(lent.files, nullptr));
  }
}

// No message ends a transfer, but the heartbeats of the peer show its result. A peer that replaces
// a corrupt state may have all entries before it begins.
bool SnapshotSender::has_entries_of(std::uint64_t node, const LentSnapshot& lent) const {
  return lent.applied.leq(replicator_.progress().durable_at(node)) &&
         !mutant("log_kept_after_copy");
}

// A snapshot keeps old rows, and links keep the files that a compaction has replaced. So they end
// soon after the last slice, which may have been lost. Links end at once if the disk is short of
// room.
void SnapshotSender::release_idle(Now now) {
  for (auto next = lent_.begin(); next != lent_.end();) {
    auto& [node, lent] = *next;
    const bool is_sent = lent.has_sent_all && lent.used_us + longest_pause_us < now.monotonic_us;
    const bool ends =
        (is_sent && has_entries_of(node, lent)) || lent.used_us + idle_lent_us < now.monotonic_us;
    if (is_sent || ends || !store_.has_room_to_grow(0)) {
      release_files(lent);
    }
    next = ends ? lent_.erase(next) : std::next(next);
  }
}

void SnapshotSender::end_all() {
  for (auto& [node, lent] : std::exchange(lent_, {})) {
    release_files(lent);
  }
}

void SnapshotSender::received(const Link& from, wire::StatePull pull) {
  std::erase_if(questions_, [&](const Question& one) { return one.from == from.connection; });
  questions_.push_back({from.connection, from.node, std::move(pull)});
}

void SnapshotSender::send_rows(ConnectionId to, wire::StateRows rows) {
  rows.has_format_2 = group_.has_format_2();
  replicator_.send(to, std::move(rows));
}

void SnapshotSender::run(LazyFree& garbage, Now now) {
  release_idle(now);
  if (!old_files_.empty()) {
    garbage.add(std::exchange(old_files_, {}), LazyFree::many);
  }
  for (auto& question : std::exchange(questions_, {})) {
    answer(std::move(question), now);
  }
}

void SnapshotSender::answer(Question question, Now now) {
  if (store_.known_damage().any() && !mutant("damage_spreads")) {
    refuse(question);
    return;
  }
  if (const auto running = in_jobs_.find(question.node); running != in_jobs_.end()) {
    // A job that reads the whole state may outlast a connection. Only a salt names the transfer.
    if (question.pull == running->second.pull && question.pull.salt != 0 &&
        !mutant("reconnect_discards_rows")) {
      running->second.from = question.from;
    }
    return;
  }
  if (jobs_.full()) {
    return;  // the peer will ask again
  }
  auto only = RowNumbers::decode(question.pull.salt, question.pull.only);
  if (!only || question.pull.symbols > max_symbols_asked) {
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
    if (lent == lent_.end() || lent->second.id != question.pull.cut ||
        (!lent->second.snapshot && !lent->second.files)) {
      refuse(question);
      return;
    }
    lent->second.used_us = now.monotonic_us;
    job.snapshot = lent->second.snapshot;
    job.files = lent->second.files;
    if (question.pull.after.empty()) {
      lent->second.only = job.only;
    }
    job.only = lent->second.only;
  } else if (question.pull.accepts_files && store_.has_room_to_grow(0)) {
    job.file_copy_bytes = config_.file_copy_bytes;
    const Link* const link = replicator_.link_to(question.node);
    job.peer_has_key_rows = link != nullptr && has_key_rows(link->features.key_rows);
  }
  const std::uint64_t node = question.node;
  in_jobs_.emplace(node, std::move(question));
  auto rows = job.only;
  jobs_.add(std::move(job), [this, node, rows = std::move(rows)](SnapshotJobDone done, Now then) {
    send(node, rows, std::move(done), then);
  });
  pending_.want_tick();  // the present tick has started its jobs already
}

void SnapshotSender::refuse(const Question& question) {
  wire::StateRows gone;
  gone.after = question.pull.after;
  gone.salt = question.pull.salt;
  send_rows(question.from, std::move(gone));
}

void SnapshotSender::send(std::uint64_t node, std::shared_ptr<const RowNumbers> only,
                          SnapshotJobDone done, Now now) {
  const Question question = std::move(in_jobs_.extract(node).mapped());
  if (done.error || done.rows.size() > max_slice_bytes) {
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
    release_files(lent_[question.node]);
    lent_[question.node] = {.snapshot = done.files ? nullptr : done.snapshot,
                            .files = done.files,
                            .position = done.snapshot->position(),
                            .applied = std::move(done.applied),
                            .id = id,
                            .used_us = now.monotonic_us,
                            .only = std::move(only)};
    ends = ends_.encode();
  }
  if (const auto lent = lent_.find(question.node); lent != lent_.end()) {
    lent->second.has_sent_all = done.next_cursor.empty();
  }
  bytes_sent_ += done.rows.size() + done.symbols.size();
  replicator_.heartbeats().send_new_clocks(question.from, now);
  send_rows(question.from, {.cut = id,
                            .after = question.pull.after,
                            .about = std::move(done.about),
                            .symbols = std::move(done.symbols),
                            .rows = std::move(done.rows),
                            .complete = done.next_cursor.empty(),
                            .ends = std::move(ends),
                            .salt = question.pull.salt,
                            .has_files = done.files != nullptr});
}

std::uint64_t SnapshotSender::needed_position(std::uint64_t max_log_bytes) {
  std::uint64_t oldest = UINT64_MAX;
  for (auto& [node, lent] : lent_) {
    if (lent.outlived_log || has_entries_of(node, lent)) {
      continue;
    }
    if (store_.log_bytes(lent.position) <= max_log_bytes) {
      oldest = std::min(oldest, lent.position);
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
