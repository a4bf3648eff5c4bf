#include "server/replica/memtable/indexes/score_indexes.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"
#include "crdt/types/sorted_set.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

constexpr std::int64_t min_members = 4;  // with fewer, an index costs more than it saves
constexpr unsigned votes_for_index = 4;
constexpr std::size_t memory_per_slot = 64U << 10U;
constexpr std::size_t max_slots = 8192;

void set_score(ScoreIndex& index, std::string_view member, const CellValue& base,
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
      slot_count_(std::clamp<std::size_t>(memory_bytes / memory_per_slot, 1, max_slots)) {}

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
  if (members < min_members) {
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

// If the new score depends on the disk, the next reader looks it up.
void ScoreIndexes::note_change(const CellKey& key, const CellView& cell) {
  Cached* const cached = find(key.object);
  if (cached == nullptr || (cached->index.builder && mutant("backfill_misses_change"))) {
    return;
  }
  const CellView twin = twin_in_memory(key.object, key.cell);
  if (!cached->index.builder && !cell.state.is_partial && !twin.state.is_partial) {
    const bool is_base = !is_totals(cell.kind());
    set_score(cached->index.scores, key.cell.subkey(),
              decode_value(is_base ? cell : twin, cells_.origins()),
              decode_value(is_base ? twin : cell, cells_.origins()));
    weigh(*cached);
    return;
  }
  // The two halves of a member arrive one after the other.
  if (cached->pending.empty() || cached->pending.back() != key.cell.subkey()) {
    cached->pending.emplace_back(key.cell.subkey());
  }
  if (is_far_behind(*cached)) {
    drop(key.object);
  }
}

// Nearly no member has increments, and the counts tell that also of the cells on disk.
CellView ScoreIndexes::twin_in_memory(const ObjectKey& object, const CellName& name) const {
  const Cells cells = cells_.in_memory(object);
  const bool has_no_totals = name.kind() == CellKind::scored_member && cells.has_directory() &&
                             cells.directory().counts &&
                             cells.directory().counts->member_totals == 0;
  return has_no_totals ? CellView{CellName::first_at(CellKind::scored_totals).order()}
                       : cells.find(twin_of(name));
}

StoreResult<void> ScoreIndexes::look_up(const ObjectKey& object, ScoreIndexState& index,
                                        const std::string& member) {
  const auto read_base = TRY(cells_.read(object, {CellKind::scored_member, member}));
  const CellValue base = *read_base;
  const auto increments = TRY(cells_.read(object, {CellKind::scored_totals, member}));
  set_score(index.scores, member, base, *increments);
  return {};
}

}  // namespace starling::replica
