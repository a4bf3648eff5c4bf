#include "server/replica/snapshots/state_transfer.h"

#include <algorithm>
#include <string_view>

#include "common/try.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/replica/base/facts.h"
#include "server/replica/base/splitmix.h"
#include "server/replica/checkpoint/transfer/file_piece.h"
#include "server/replica/checkpoint/transfer/state_comparison.h"
#include "server/replica/checkpoint/transfer/state_copy.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t ask_rows_again_us = 5'000'000;
constexpr std::uint64_t source_lost_us = 60'000'000;  // then a peer that is away is given up
constexpr std::uint64_t sync_rest_us = 1'000'000;     // after a failure; it doubles up to …
constexpr std::uint64_t longest_sync_rest_us = 30'000'000;

// Keys lie in hash order, so the hash of the last key shows how much of the state was read.
unsigned permille_of(std::string_view stored_key) {
  if (stored_key >= meta_prefix) {
    return 1000;
  }
  ByteReader in(stored_key);
  (void)in.be<std::uint16_t>();  // group
  return static_cast<unsigned>(std::uint64_t{in.be<std::uint32_t>()} * 1000 >> 32);
}

unsigned permille_of_files(std::string_view piece_key) {
  const auto piece = FilePieceKey::decode(piece_key);
  return piece ? static_cast<unsigned>(UInt128{piece->end} * 1000 / piece->total) : 0;
}

ConflictRows all_conflict_rows(const ConflictJournal& journal) {
  ConflictJournal all(journal.limits());
  journal.for_each([&](const Conflict& line) {
    all.note(line);
    return true;
  });
  all.note_dropped(journal.dropped(), journal.dropped_up_to());
  return all.take_rows();
}

}  // namespace

struct StateTransfer::Transfer {
  enum class Kind : std::uint8_t { join, first_copy, replacement };
  enum class Step : std::uint8_t {
    asking,      // requests the rows behind `after` from the peer
    settling,    // rows have arrived; a join begins after a checkpoint up to `position`
    comparing,   // a job compares or copies the rows; the next ones are on their way
    closing,     // all rows are here; a join waits for one more checkpoint, to shorten the replay
    resolving,   // a job writes the file that joins both states
    installing,  // the file waits for the end of long commands
  };
  Kind kind = Kind::join;
  bool has_files = false;  // the peer sends files instead of rows
  std::uint64_t node = 0;
  std::string name;
  Step step = Step::asking;
  std::uint64_t snapshot = 0;  // its id at the peer
  std::string after;           // the key behind which the latest request begins
  std::uint64_t salt = 0;
  std::uint32_t symbols = 0;   // number of coded symbols to request; they tell which rows differ
  std::string only;            // the rows that differ; the peer sends no others
  wire::StateRows rows;        // the latest slice
  std::uint64_t position = 0;  // in the log: a checkpoint must reach it first
  std::shared_ptr<StateComparison> comparison;  // null while a job has it
  std::shared_ptr<const CopyPlace> place;       // where a copy meets our log; null for a join
  std::shared_ptr<StateCopy> copy;              // instead of the comparison
  std::shared_ptr<CheckpointWriter> file;
  std::uint64_t begun_us = 0;
  std::uint64_t asked_us = 0;  // 0: not yet
  std::uint64_t heard_us = 0;
  std::uint64_t bytes = 0;
  std::uint64_t different = 0;
};

StateTransfer::StateTransfer(Store& store, const Config& config, Group& group,
                             Replicator& replicator, SealedOrigins& ends, SealCheck& seal_check,
                             const Readiness& readiness, const StateDamage& damage,
                             CheckpointScheduler& checkpoints, PendingEffects& pending)
    : store_(store),
      config_(config),
      group_(group),
      replicator_(replicator),
      ends_(ends),
      seal_check_(seal_check),
      readiness_(readiness),
      damage_(damage),
      checkpoints_(checkpoints),
      pending_(pending) {
  const std::string fact = store.get_fact(fact_repair_source).value_or(std::nullopt).value_or("");
  const auto source = ByteReader(fact).be<std::uint64_t>();
  repair_source_ = damage.is_noted() ? source : 0;
  source_changed_ = repair_source_ != source;  // a kill came between the two facts
}

StateTransfer::~StateTransfer() = default;

// ---------------------------------------------------------------- the state of a transfer

bool StateTransfer::installs() const {
  return transfer_ != nullptr && transfer_->step == Transfer::Step::installing;
}

bool StateTransfer::installs_replacement() const { return installs() && exchanges_state(); }

bool StateTransfer::blocks_checkpoints() const {
  if (transfer_ == nullptr) {
    return false;
  }
  // A replacement waits for long commands, and these for room in memory. Its file does not depend
  // on our state (scenario replaced_beside_long_write).
  if (replaces() && group_.full() && !mutant("replacement_holds_writes")) {
    return false;
  }
  return transfer_->step >= Transfer::Step::resolving ||
         transfer_->kind == Transfer::Kind::first_copy;
}

bool StateTransfer::replaces() const { return transfer_->kind == Transfer::Kind::replacement; }

bool StateTransfer::copies() const { return transfer_->kind != Transfer::Kind::join; }

bool StateTransfer::exchanges_state() const { return replaces() || transfer_->has_files; }

// After a failure the node asks for rows, which work between any two versions and file systems.
bool StateTransfer::accepts_files() const {
  return transfer_->kind == Transfer::Kind::first_copy &&
         (failures_ == 0 || mutant("files_for_ever"));
}

bool StateTransfer::has_nothing() const {
  return (group_.applied().empty() || mutant("copy_over_own_state")) && !group_.dirty() &&
         !group_.checkpointing();
}

std::uint64_t StateTransfer::needed_position() const {
  return copy_place_ != nullptr ? copy_place_->position : UINT64_MAX;
}

std::optional<View::StateSync> StateTransfer::progress() const {
  if (transfer_ == nullptr) {
    return std::nullopt;
  }
  const Transfer& now = *transfer_;
  const unsigned permille = now.step >= Transfer::Step::closing ? 1000
                            : now.has_files                     ? permille_of_files(now.after)
                                                                : permille_of(now.after);
  return View::StateSync{now.node, now.name, permille, now.bytes, now.different};
}

// ---------------------------------------------------------------- the steps

void StateTransfer::run(bool in_turns, Effects& effects, Now now) {
  using Step = Transfer::Step;
  if (std::exchange(source_changed_, false)) {
    effects.facts.push_back({std::string(fact_repair_source), encode_node_ids({repair_source_})});
  }
  if (transfer_ != nullptr && replaces() && transfer_->step != Step::comparing && awaits_repair() &&
      repair_source_ != transfer_->node) {
    end();
  }
  if (!replicator_.connections().refused_for_good().empty()) {
    if (transfer_ != nullptr) {
      end();  // the state stays as it is, for salvage
    }
    return;
  }
  if (transfer_ != nullptr && transfer_->kind == Transfer::Kind::first_copy &&
      transfer_->step != Step::comparing && !has_nothing()) {
    // The write needs checkpoints, and the copy holds the only checkpoint writer.
    pending_.report(Severity::info, "a client has written, so the copy of the state of " +
                                        transfer_->name + " ends, and both states are joined");
    end();
  }
  if (transfer_ == nullptr) {
    damage_.is_noted() ? begin_replacement(effects, now) : begin(now);
  }
  if (transfer_ != nullptr && transfer_->step == Step::asking) {
    take_rows(now);
  }
  if (transfer_ == nullptr) {
    return;
  }
  Transfer& transfer = *transfer_;
  switch (transfer.step) {
    case Step::asking:
      ask_for_rows(now);
      break;
    case Step::settling:
      if (copies() || transfer.comparison != nullptr || settled(effects)) {
        start_job(effects);
      }
      break;
    case Step::closing:
      if (copies()) {
        transfer.file = transfer.copy->take_file();
        transfer.step = Step::installing;
        pending_.want_tick();
      } else if (settled(effects)) {
        transfer.step = Step::resolving;
        guard_strong_keys();
        effects.state_job =
            std::make_unique<StateJob>(std::move(transfer.comparison), config_.sort_bytes());
      }
      break;
    case Step::installing:
      if (exchanges_state()) {
        if (effects.checkpoint != nullptr || group_.checkpointing()) {
          break;  // the checkpoint still reads the old state; its end brings a tick
        }
        if (now.monotonic_us < transfer.asked_us) {
          pending_.wake_at(transfer.asked_us);
          break;
        }
      }
      if (!in_turns && !group_.locks().any()) {
        effects.install_state = true;
      } else if (group_.full() && !copies()) {
        // The long commands wait for a checkpoint, which waits for this file. To end this deadlock,
        // drop the file and write it again after the checkpoint.
        transfer.file.reset();
        transfer.position = group_.log_position();
        transfer.step = Step::closing;
      }
      break;
    case Step::comparing:
    case Step::resolving:
      break;  // a job is at work
  }
}

void StateTransfer::start_job(Effects& effects) {
  Transfer& transfer = *transfer_;
  transfer.step = Transfer::Step::comparing;
  if (!copies()) {
    effects.state_job = std::make_unique<StateJob>(std::move(transfer.comparison),
                                                   std::move(transfer.rows), transfer.salt);
    return;
  }
  auto journal = transfer.copy ? ConflictRows() : all_conflict_rows(group_.conflicts().journal());
  effects.state_job =
      std::make_unique<StateJob>(std::move(transfer.copy), std::move(transfer.rows), transfer.place,
                                 std::move(journal), config_.sort_bytes());
}

void StateTransfer::begin(Now now) {
  const auto& sources = replicator_.puller().state_sources();
  if (sources.empty() || readiness_.stopping() || !store_.has_room(0)) {
    return;
  }
  if (now.monotonic_us < not_before_us_) {
    pending_.wake_at(not_before_us_);
    return;
  }
  transfer_ = std::make_unique<Transfer>();
  Transfer& transfer = *transfer_;
  transfer.node = sources[failures_ % sources.size()];
  const wire::Member* member = replicator_.members().find(transfer.node);
  transfer.name = member != nullptr ? member->name : std::to_string(transfer.node);
  transfer.begun_us = transfer.heard_us = now.monotonic_us;
  transfer.salt = splitmix64(config_.random_seed ^ now.monotonic_us);
  if (has_nothing()) {
    transfer.kind = Transfer::Kind::first_copy;
    transfer.place = std::make_shared<const CopyPlace>(CopyPlace{store_.state_position(), {}});
  } else if (!began_empty_ && !group_.applied().empty()) {
    transfer.symbols = first_symbols;  // not if a write has just ended a copy: all rows differ then
  }
  began_empty_ = transfer.kind == Transfer::Kind::first_copy;
  group_.admission().set_paused(true);
  pending_.report(
      Severity::warning,
      "no log reaches back to what this node lacks: it takes over the state of " + transfer.name);
}

// The check of the log (Group::admit), for rows. The job runs on another thread, and gets copies.
void StateTransfer::guard_strong_keys() {
  const strong::Settings* const rules = group_.strong().rules();
  if (rules == nullptr || mutant("rows_admit_strong_keys")) {
    return;
  }
  const ShardSettings* const shard = group_.shard().settings();
  transfer_->comparison->guard(
      [rules = *rules,
       slots = shard != nullptr ? shard->claim.slots : shard::Slots::all()](const ObjectKey& key) {
        const strong::Rule* const rule = rules.rule_of(key);
        return rule != nullptr && !rule->is_pending && slots.has_key(key.key.view());
      });
}

// False for 0, and for a node that is forgotten or has gone to the other half of a split.
bool StateTransfer::may_be_source(std::uint64_t node) const {
  return node != 0 && !replicator_.members().has_left(node) &&
         (!group_.shard().has_departed(node) || mutant("repair_awaits_other_half"));
}

std::vector<const Link*> StateTransfer::replacements(std::uint64_t source) const {
  const bool takes_any = !may_be_source(source) || mutant("repair_takes_any_source");
  std::vector<const Link*> links = replicator_.links();
  std::erase_if(links, [&](const Link* link) {
    return !link->ready || (!takes_any && link->node != source);
  });
  return links;
}

bool StateTransfer::repair(std::uint64_t source) {
  if (replacements(source).empty()) {
    return false;
  }
  source_changed_ = std::exchange(repair_source_, source) != source || source_changed_;
  store_.known_damage().note({}, "`kvctl repair` was asked for");
  pending_.want_tick();
  return true;
}

bool StateTransfer::awaits_repair() const { return may_be_source(repair_source_); }

void StateTransfer::announce_repair(Effects& effects, Now now) {
  const bool is_repaired = !store_.known_damage().any() && !(is_under_way() && replaces());
  if (is_repaired && readiness_.joined() && replicator_.connections().refused_for_good().empty()) {
    announcement_.write_if_due(effects, now);
  }
}

void StateTransfer::begin_replacement(Effects& effects, Now now) {
  const std::vector<const Link*> sources = replacements(repair_source_);
  if (sources.empty() || readiness_.stopping() || !readiness_.joined() || !store_.has_room(0)) {
    return;
  }
  if (now.monotonic_us < not_before_us_) {
    pending_.wake_at(not_before_us_);
    return;
  }
  // The peer must have all entries that our state has at this place. A peer that lacks some may get
  // them later, so the place stays the same for some tries.
  constexpr std::size_t tries = 8;
  if (copy_place_ == nullptr || failures_ % tries == 0) {
    copy_place_ = std::make_shared<const CopyPlace>(
        CopyPlace{store_.state_position(), group_.applied(), true});
  }
  const Link& source = *sources[failures_ % sources.size()];
  transfer_ = std::make_unique<Transfer>();
  Transfer& transfer = *transfer_;
  transfer.kind = Transfer::Kind::replacement;
  transfer.node = source.node;
  transfer.name = source.name;
  transfer.begun_us = transfer.heard_us = now.monotonic_us;
  transfer.salt = splitmix64(config_.random_seed ^ now.monotonic_us);
  transfer.place = copy_place_;
  announcement_.require(effects);
  pending_.report(Severity::warning, "the corrupt state is replaced by that of " + transfer.name);
}

void StateTransfer::ask_for_rows(Now now) {
  Transfer& transfer = *transfer_;
  const Link* source = replicator_.link_to(transfer.node);
  if (source == nullptr) {
    if (now.monotonic_us >= transfer.heard_us + source_lost_us) {
      give_up(transfer.name + " is unreachable", now);
    }
    return;
  }
  transfer.heard_us = now.monotonic_us;  // a connected peer counts, because its read may take long
  // The time that the request and the rows spend on the link does not count: a slice may take
  // minutes there (scenario state_over_narrow_link). Heartbeats bring the ticks.
  const std::uint64_t again_us = transfer.asked_us + ask_rows_again_us;
  const bool is_overdue =
      now.monotonic_us >= again_us &&
      (!source->timing.round_trip.is_under_way(again_us) || mutant("rows_asked_early"));
  if (transfer.asked_us == 0 || is_overdue) {
    transfer.asked_us = now.monotonic_us;
    replicator_.send(
        source->connection,
        wire::StatePull{transfer.snapshot, transfer.after, transfer.symbols, transfer.salt,
                        transfer.after.empty() ? transfer.only : "", accepts_files()});
  }
}

void StateTransfer::take_rows(Now now) {
  Transfer& transfer = *transfer_;
  auto came = std::exchange(received_, std::nullopt);
  if (!came || came->node != transfer.node || came->slice.after != transfer.after) {
    return;
  }
  // This may be a late answer to an earlier transfer from the same peer (seed 50823). Its rows are
  // those of an older snapshot, so newer data would seem to be removed.
  wire::StateRows& rows = came->slice;
  if (rows.salt != 0 && rows.salt != transfer.salt) {
    return;
  }
  if (rows.cut != 0 &&
      (rows.symbols.empty() ? 0 : ByteReader(rows.symbols).varint()) != transfer.symbols) {
    return;  // a second answer to an earlier request
  }
  if (rows.cut == 0 || (transfer.snapshot != 0 && rows.cut != transfer.snapshot)) {
    give_up(transfer.name + " cannot give the cut that was being read", now);
    return;
  }
  if (transfer.snapshot == 0) {
    transfer.has_files = rows.has_files && accepts_files();
  }
  if (rows.has_files != transfer.has_files) {
    give_up(transfer.name + " sends its state in a form that was not requested", now);
    return;
  }
  if (const auto ends = SealedOrigins::decode(rows.ends)) {
    if (!seal_check_.accepts(*ends)) {
      give_up("this node has more of a process that has ended than the others agreed on", now);
      return;
    }
    // This node gets no log entry about these ends, but must send them with its own state later.
    ends_changed_ = ends_.join(*ends) || ends_changed_;
  }
  if (rows.has_format_2) {
    group_.note_format_2();  // the directory gets the format before it gets the rows
  }
  transfer.heard_us = now.monotonic_us;
  transfer.bytes += rows.rows.size() + rows.symbols.size();
  // If the peer's snapshot has seen an entry that this node has, our snapshot must have it, too
  // (StateComparison).
  if (transfer.snapshot == 0) {
    transfer.position = group_.log_position();
  }
  transfer.snapshot = rows.cut;
  transfer.rows = std::move(rows);
  transfer.step = Transfer::Step::settling;
  transfer.asked_us = 0;
  // The peer reads the next slice while a job works on this one.
  if (transfer.symbols == 0 && !transfer.rows.complete) {
    transfer.after = last_key_of(transfer.rows.rows);
    ask_for_rows(now);
  }
}

bool StateTransfer::settled(const Effects& effects) {
  if (store_.state_position() >= transfer_->position || !group_.dirty()) {
    return effects.checkpoint == nullptr && !group_.memtable().checkpoints().freezing();
  }
  if (!group_.checkpointing() && !checkpoints_.is_requested()) {
    checkpoints_.request();
    pending_.want_tick();  // the next tick begins the checkpoint
  }
  return false;
}

void StateTransfer::job_done(StateJobDone done, Now now) {
  if (transfer_ == nullptr) {
    return;
  }
  using Step = Transfer::Step;
  Transfer& transfer = *transfer_;
  if (done.error) {
    if (done.comparison != nullptr && done.comparison->broken_key()) {
      replicator_.admission().expel(transfer.node, wrote_strong_key(*done.comparison->broken_key()),
                                    now);
    }
    give_up(done.error->message, now);
    return;
  }
  transfer.heard_us = now.monotonic_us;
  if (done.copy != nullptr) {
    transfer.copy = std::move(done.copy);
    transfer.different = transfer.copy->rows();
    transfer.step = transfer.copy->complete() ? Step::closing : Step::asking;
    return;
  }
  transfer.comparison = std::move(done.comparison);
  transfer.different = transfer.comparison->different();
  if (done.file) {
    transfer.file = std::move(done.file);
    transfer.step = Step::installing;
    return;
  }
  if (transfer.symbols > 0) {
    transfer.symbols = done.symbols;
    transfer.only = std::move(done.wanted);
  }
  transfer.step = Step::asking;
  if (transfer.comparison->complete()) {
    transfer.position = group_.log_position();
    transfer.step = Step::closing;
  }
}

// ---------------------------------------------------------------- the end

void StateTransfer::give_up(const std::string& why, Now now) {
  pending_.report(Severity::warning, "taking over the state of " + transfer_->name +
                                         " did not succeed and begins anew: " + why);
  failure_ = transfer_->name + ": " + why;
  ++failures_;
  not_before_us_ = now.monotonic_us + std::min(longest_sync_rest_us,
                                               sync_rest_us << std::min<std::size_t>(failures_, 5));
  end();
}

void StateTransfer::end() {
  if (transfer_->has_files) {  // they take long to delete
    group_.memtable().garbage().add(std::exchange(transfer_, nullptr), LazyFree::many);
  }
  transfer_.reset();
  group_.admission().set_paused(false);
  finished_ = true;
  pending_.want_tick();
}

StoreResult<bool> StateTransfer::install(Now now) {
  pending_.want_tick();
  if (!installs() || group_.has_record()) {
    return false;
  }
  const auto ingested = transfer_->file->ingest();
  if (!ingested && ingested.error().code == StoreError::Code::would_block) {
    constexpr std::uint64_t again_us = 10'000;
    transfer_->asked_us = now.monotonic_us + again_us;
    return false;
  }
  if (!ingested && exchanges_state() && ingested.error().code == StoreError::Code::corruption) {
    return std::unexpected(ingested.error());  // neither state can be opened any more
  }
  if (!ingested) {
    give_up(ingested.error().message, now);
    return false;
  }
  if (replaces()) {
    store_.known_damage().clear();
    copy_place_.reset();
    source_changed_ = std::exchange(repair_source_, 0) != 0;
  }
  const std::unique_ptr<Transfer> transfer = std::move(transfer_);
  const VersionVector before = group_.applied();
  TRY(group_.reload(group_.stamp_ms(now)));
  failure_.clear();
  began_empty_ = false;
  VersionVector leapt;  // entries that came with the state and not through our log
  if (transfer->copy != nullptr) {
    leapt = transfer->copy->seen();  // the new state has no index of our log
  } else {
    group_.conflicts().compare_cells(transfer->comparison->met());
    for (const auto& c : group_.applied().components()) {
      if (!before.covers({c.origin, c.n})) {
        leapt.advance({c.origin, c.n});
      }
    }
  }
  replicator_.progress().raise_floor(leapt);
  group_.admission().set_paused(false);
  finished_ = true;
  checkpoints_.request_now();  // it shortens the replay of the next start
  failures_ = 0;
  ++completed_;
  const std::string rows = std::to_string(transfer->different) + " rows";
  pending_.report(Severity::info,
                  "took over the state of " + transfer->name + ": " +
                      (transfer->has_files ? "its files" : rows) +
                      (transfer->copy != nullptr ? " were copied, " : " were different, ") +
                      std::to_string(transfer->bytes) + " bytes came in " +
                      std::to_string((now.monotonic_us - transfer->begun_us) / 1000) + " ms");
  if (transfer->kind == Transfer::Kind::replacement) {
    // The old state has many files to delete.
    group_.memtable().garbage().add(std::move(transfer->file), LazyFree::many);
  }
  return true;
}

}  // namespace starling::replica
