#include "server/replica/memtable/score_indexes.h"

#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "crdt/sorted_set.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

constexpr std::int64_t least_members = 4;  // with fewer, an index costs more than it saves
constexpr unsigned votes_for_index = 4;
constexpr std::size_t memory_per_slot = 64U << 10U;
constexpr std::size_t most_slots = 8192;

void set_score(ScoreIndex& index, const std::string& member, const CellValue& base,
               const CellValue& increments) {
  const ScoreView view(std::get<DottedCell>(base), std::get<OriginTotals>(increments));
  if (view.exists() || !mutant("score_kept")) {
    index.put(member, view.score());
  }
}

}  // namespace

ScoreIndexes::ScoreIndexes(MemTable& cells, LazyFree& garbage, std::uint64_t& uses,
                           std::size_t memory_bytes)
    : CellIndexes(cells, cells.backfills(), Backfill::Kind::scores, garbage, uses),
      slot_count_(std::clamp<std::size_t>(memory_bytes / memory_per_slot, 1, most_slots)) {}

// A set may have one of a few slots in a row. With a single one, a ninth of 1,000 sets would share
// theirs with another set, and get no index. Returns the slot that it holds, or else the weakest.
ScoreIndexes::Slot& ScoreIndexes::slot_of(const ObjectKey& object) {
  constexpr std::size_t choices = 4;
  slots_.resize(slot_count_);
  const std::size_t first = ObjectKeyHash()(object) % slot_count_;
  Slot* weakest = &slots_[first];
  for (std::size_t i = 0; i < choices; ++i) {
    Slot& slot = slots_[(first + i) % slot_count_];
    if (slot.holder == object) {
      return slot;
    }
    weakest = slot.votes < weakest->votes ? &slot : weakest;
  }
  return *weakest;
}

bool ScoreIndexes::admit(const ObjectKey& object, std::int64_t members) {
  if (members >= few_members) {
    return true;
  }
  if (members < least_members) {
    return false;
  }
  Slot& slot = slot_of(object);
  if (slot.holder == object) {
    slot.votes = std::min(slot.votes + 1, votes_for_index);
    return slot.votes == votes_for_index;
  }
  if (slot.votes > 0) {
    --slot.votes;
    return false;
  }
  const Cached* const old = find(slot.holder);
  if (old != nullptr && old->pins == 0 && std::cmp_less(old->index.size(), few_members)) {
    drop(slot.holder);
  }
  slot = {object, 1};
  return false;
}

StoreResult<ScoreIndex*> ScoreIndexes::get(const ObjectKey& object, Yielder* turns) {
  Cached* cached = find(object);
  if (cached == nullptr) {
    cached = &add(object, {{}, std::make_unique<ScoreIndexBuilder>()});
    cached->unread = {CellKind::scored_totals};
  }
  if (cached->index.builder || !cached->pending.empty()) {
    const auto updated = update(
        *cached, turns, [this](Cached& one, BackfillStep& step) { return build(one, step); });
    if (!updated) {
      if (updated.error().code == StoreError::Code::too_large) {
        drop_unless_pinned(object);
      }
      return std::unexpected(updated.error());
    }
  }
  use(*cached, turns != nullptr);
  if (std::cmp_less(cached->index.size(), few_members)) {
    if (Slot& slot = slot_of(object); slot.holder == object) {
      slot.votes = votes_for_index;
    }
  }
  return &cached->index.scores;
}

// The builder may get an old score of a member that changes meanwhile. That member is pending.
StoreResult<bool> ScoreIndexes::build(Cached& cached, BackfillStep& step) {
  auto& builder = cached.index.builder;
  // Once this is true, the builder misses members, and stays as it is.
  const auto is_too_large = [&] { return builder->bytes() > cells_.limits().max_index_bytes(); };
  while (cached.unread && !is_too_large()) {
    const bool reads_totals = cached.unread->kind == CellKind::scored_totals;
    auto has_all =
        cells_.for_next(step, cached.unread, [&](const CellName& name, const CellValue& value) {
          if (!is_too_large()) {
            reads_totals ? builder->increments(name, value) : builder->member(name, value);
          }
        });
    if (!has_all.value_or(false)) {
      return has_all;
    }
    if (reads_totals) {
      cached.unread = {CellKind::scored_member};
    }
  }
  if (builder && is_too_large()) {
    return std::unexpected(
        StoreError{StoreError::Code::too_large,
                   "the index of this sorted set needs more than " +
                       std::to_string(cells_.limits().max_index_bytes() >> 20) +
                       " MiB of memory; nothing was written. Raise --command-memory or --memory, "
                       "or remove members with ZSCAN and ZREM"});
  }
  if (builder && builder->fill(cached.index.scores, step.cells)) {
    builder.reset();
  }
  return builder == nullptr;
}

// A changed cell may be partial, and its other half may be on disk. So its new score is looked up
// later.
void ScoreIndexes::note_change(const CellKey& key) {
  Cached* const cached = find(key.object);
  if (cached == nullptr || (cached->index.builder && mutant("backfill_misses_change"))) {
    return;
  }
  // The two halves of a member arrive one after the other.
  if (cached->pending.empty() || cached->pending.back() != key.cell.subkey()) {
    cached->pending.emplace_back(key.cell.subkey());
  }
  // The index is updated after so many changes, so that the next reader has little to do.
  // A small set waits for fewer, because the pending names do not count as memory.
  const std::size_t most_pending = std::clamp<std::size_t>(cached->index.size(), 16, 256);
  if (cached->pending.size() < cached->pending_on_disk + most_pending || has_backfill(*cached)) {
    return;
  }
  if (!cached->index.builder) {
    catch_up_in_memory(key.object, *cached);
  }
  if (is_far_behind(*cached)) {
    drop(key.object);
  }
}

bool ScoreIndexes::set_if_known(const ObjectKey& object, ScoreIndex& index,
                                const std::string& member) {
  const CellValue* base = cells_.known_value(object, {CellKind::scored_member, member});
  const CellValue* increments = cells_.known_value(object, {CellKind::scored_totals, member});
  if (base == nullptr || increments == nullptr) {
    return false;
  }
  set_score(index, member, *base, *increments);
  return true;
}

// Updates the index for the latest pending members, as far as memory has their cells.
void ScoreIndexes::catch_up_in_memory(const ObjectKey& object, Cached& cached) {
  auto& pending = cached.pending;
  const auto latest = pending.begin() + static_cast<std::ptrdiff_t>(cached.pending_on_disk);
  const auto is_set = [&](const std::string& member) {
    return set_if_known(object, cached.index.scores, member);
  };
  pending.erase(std::remove_if(latest, pending.end(), is_set), pending.end());
  cached.pending_on_disk = pending.size();
  weigh(cached);
}

StoreResult<void> ScoreIndexes::look_up(const ObjectKey& object, ScoreIndexState& index,
                                        const std::string& member) {
  if (set_if_known(object, index.scores, member)) {
    return {};
  }
  const auto read_base = cells_.read(object, {CellKind::scored_member, member});
  if (!read_base) {
    return std::unexpected(read_base.error());
  }
  const CellValue base = **read_base;
  const auto increments = cells_.read(object, {CellKind::scored_totals, member});
  if (!increments) {
    return std::unexpected(increments.error());
  }
  set_score(index.scores, member, base, **increments);
  return {};
}

}  // namespace starling::replica
