#include "server/replica/memtable/key_counts.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/try.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable.h"
#include "server/replica/memtable/object_walk.h"
#include "server/replica/memtable/stored/merged_cells.h"
#include "server/replica/memtable/visibility.h"

namespace starling::replica {
namespace {

// So that their rows are read forward.
std::vector<ObjectChanges*> in_place_order(std::vector<ObjectChanges*> objects) {
  std::ranges::sort(objects, {},
                    [](const ObjectChanges* object) { return std::uint64_t{object->key_hash}; });
  return objects;
}

}  // namespace

// ---------------------------------------------------------------- around changes

Presence KeyCounts::existed(const ObjectEntry& entry) const {
  if (const Presence exists = entry.cells.existence(); exists != Presence::unknown) {
    return exists;
  }
  const auto keys = live_.keys.find(entry.db());
  if (keys != live_.keys.end() && keys->second.emptied) {
    return Presence::absent;
  }
  if (tombstones_.any_wide_over(entry.db())) {
    return Presence::unknown;
  }
  if (entry.cells.has_directory() && !entry.cells.directory().counts.value_or(Counts()).zero()) {
    return Presence::present;
  }
  const ObjectChanges* const older = generations_.frozen_changes(entry);
  return older != nullptr ? older->exists : Presence::unknown;
}

void KeyCounts::note_flush(const RangeTombstone& tombstone) {
  for (unsigned db = 0; db < 256; ++db) {
    const ObjectKey any{static_cast<std::uint8_t>(db), {}};
    if (!tombstone.covers(any)) {
      continue;
    }
    bool& emptied = live_.keys[any.db].emptied;
    emptied = emptied || tombstone.everything;
    if (emptied) {
      keys_below_[any.db] = 0;
    } else {
      keys_below_.erase(any.db);
    }
  }
  for (ObjectChanges& dirty : live_.objects) {
    if (dirty.entry != nullptr && tombstone.covers({dirty.entry->db(), {}})) {
      forget_existence(dirty);
    }
  }
}

// The object may or may not have existed before the live generation.
void KeyCounts::forget_existence(ObjectChanges& dirty) {
  dirty.is_blind = false;
  const bool emptied = live_.keys[dirty.entry->db()].emptied;
  live_.note_existence(dirty, emptied ? Presence::absent : Presence::unknown,
                       dirty.entry->cells.existence());
}

// ---------------------------------------------------------------- checkpoints

void KeyCounts::freeze() {
  for (auto below = keys_below_.begin(); below != keys_below_.end();) {
    const Generation::KeyChange& keys = live_.keys[below->first];
    below->second += keys.sum;
    const bool known = std::ranges::none_of(
        keys.open, [](const ObjectChanges* object) { return object->existence_is_open(); });
    below = known ? std::next(below) : keys_below_.erase(below);
  }
}

// The checkpoint failed: the frozen generation and its range tombstones are part of the live
// generation again.
void KeyCounts::unfreeze(const Generation& frozen) {
  keys_below_.clear();
  for (const auto& [db, keys] : frozen.keys) {
    live_.keys[db].emptied |= keys.emptied;
  }
  for (const auto& [db, keys] : live_.keys) {
    if (keys.emptied) {
      keys_below_[db] = 0;
    }
  }
  for (ObjectChanges& dirty : live_.objects) {
    if (dirty.entry != nullptr && keys_below_.contains(dirty.entry->db())) {
      forget_existence(dirty);
    }
  }
  for (const ObjectChanges& dirty : frozen.objects) {
    if (dirty.entry != nullptr) {
      forget_existence(dirty.entry->changes());
    }
  }
}

// ---------------------------------------------------------------- asking

StoreResult<std::int64_t> KeyCounts::exact(std::uint8_t db) {
  if (needs_released_cells(db)) {
    keys_below_.erase(db);
  }
  if (!keys_below_.contains(db)) {
    TRY(know_keys_below(db));
  }
  TRY(settle_existence(db));
  return keys_below_.at(db) + live_.keys[db].sum;
}

// After a flush that some keys have survived, only its frozen cells tell whether an object existed
// before the live generation. Without them, a walk counts the keys again.
bool KeyCounts::needs_released_cells(std::uint8_t db) const {
  return tombstones_.any_wide_over(db) &&
         std::ranges::any_of(live_.keys[db].open, [&](const ObjectChanges* dirty) {
           const ObjectChanges* const frozen = generations_.frozen_changes(*dirty->entry);
           return dirty->existed == Presence::unknown && frozen != nullptr &&
                  generations_.is_released(*frozen);
         });
}

StoreResult<KeyCounts::Estimate> KeyCounts::estimate(std::uint8_t db) {
  constexpr std::size_t sample = 256;
  const Generation::KeyChange& keys = live_.keys[db];
  if (const auto below = keys_below_.find(db); below != keys_below_.end()) {
    return Estimate{below->second + keys.sum, keys.open.size()};
  }
  const auto below = TRY(count_keys_below(db, false));
  if (!below) {
    return walk_keys(db, sample);
  }
  FrozenMemTable* const frozen = generations_.frozen();
  const std::size_t older = frozen != nullptr ? frozen->changes.keys[db].open.size() : 0;
  return Estimate{*below + keys.sum, keys.open.size() + older};
}

StoreResult<std::int64_t> KeyCounts::stored(std::uint8_t db) const {
  const auto row = TRY(table_.store().get(key_count_key(db)));
  return StoreResult<std::int64_t>(decode_key_count(row));
}

StoreResult<void> KeyCounts::know_keys_below(std::uint8_t db) {
  const auto below = TRY(count_keys_below(db, true));
  if (below) {
    keys_below_[db] = *below;
    return {};
  }
  TRY(settle_existence(db));
  const auto all = TRY(walk_keys(db, SIZE_MAX));
  keys_below_[db] = all.keys - live_.keys[db].sum;
  return {};
}

// The keys before the live generation: the stored count, and the change by the frozen generation.
// `looks`: finds out which frozen objects have come or gone. Otherwise they count as before.
// nullopt: only a walk can tell.
StoreResult<std::optional<std::int64_t>> KeyCounts::count_keys_below(std::uint8_t db, bool looks) {
  const auto snapshot = table_.store().snapshot();
  const auto stored = TRY(keys_on_disk(*snapshot, db));
  // The checkpoint may be ingested before the main thread is told. Then the row already includes
  // the frozen generation.
  FrozenMemTable* const frozen = generations_.frozen();
  const bool is_frozen = frozen != nullptr && snapshot->position() != frozen->position;
  const bool emptied = is_frozen && frozen->changes.keys[db].emptied;
  const bool lost_some_keys = tombstones_.any_wide_over(db) ||
                              (is_frozen && !emptied && frozen->tombstones.any_wide_over(db));
  if (lost_some_keys || (!emptied && !stored)) {
    return std::nullopt;
  }
  std::int64_t count = emptied ? 0 : *stored;
  if (!is_frozen) {
    return count;
  }
  const Generation::KeyChange& keys = frozen->changes.keys[db];
  count += keys.sum;
  if (!looks) {
    return count;
  }
  // Nothing is noted in the frozen generation, because the checkpoint job reads it, too.
  const auto rows = snapshot->scan(encode_key_hash(only_group, 0), meta_prefix);
  for (const ObjectChanges* open : in_place_order(keys.open)) {
    if (!open->existence_is_open()) {
      continue;
    }
    const auto looked = TRY(existence_below(*open, *snapshot, *rows));
    const bool existed = open->existed == Presence::unknown ? looked.on_disk && !emptied
                                                            : open->existed == Presence::present;
    const bool exists =
        open->exists == Presence::unknown ? looked.now : open->exists == Presence::present;
    count += (exists ? 1 : 0) - (existed ? 1 : 0);
  }
  return count;
}

// Counts the keys among the first `max_count` objects. These come in the order of their hashes, so
// the hash of the next one tells which share of all objects they are.
StoreResult<KeyCounts::Estimate> KeyCounts::walk_keys(std::uint8_t db, std::size_t max_count) {
  Estimate found;
  ObjectWalk walk(table_, 0);
  for (; walk.valid() && found.reads < max_count; walk.next()) {
    ++found.reads;
    if (walk.object().db != db) {
      continue;
    }
    ExistsFinder finder;
    TRY(walk.cells(
        [&](const CellName& name, const CellValue& value) { return finder.see(name, value); }));
    found.keys += finder.exists() ? 1 : 0;
  }
  if (!walk.status()) {
    return std::unexpected(walk.status().error());
  }
  if (!walk.valid()) {
    return found;
  }
  const double times = static_cast<double>(std::uint64_t{1} << key_hash_bits) /
                       static_cast<double>(walk.place() + 1);
  return Estimate{static_cast<std::int64_t>(static_cast<double>(found.keys) * times),
                  static_cast<std::size_t>(static_cast<double>(found.reads) * times)};
}

// For each dirty key whose existence is unknown, reads whether it existed and exists.
StoreResult<void> KeyCounts::settle_existence(std::uint8_t db) {
  Generation::KeyChange& keys = live_.keys[db];
  if (keys.open.empty()) {
    return {};
  }
  const auto below = keys_below_.find(db);
  const bool is_known = below != keys_below_.end();
  // A walk is about to count all keys as they are now. The next checkpoint does so, too.
  const bool is_counted_now = !is_known && tombstones_.any_wide_over(db);
  const auto snapshot = table_.store().snapshot();
  const auto rows = snapshot->scan(encode_key_hash(only_group, 0), meta_prefix);
  for (ObjectChanges* dirty : in_place_order(keys.open)) {
    Presence existed = dirty->existed;
    Presence exists = dirty->exists;
    if (exists == Presence::unknown) {
      const auto looked = TRY(table_.exists(dirty->entry->object()));
      exists = presence(looked);
    }
    if (existed == Presence::unknown && is_counted_now) {
      existed = exists;
    } else if (existed == Presence::unknown && is_known && below->second == 0) {
      existed = Presence::absent;
    } else if (existed == Presence::unknown) {
      const auto looked = TRY(existence_below(*dirty, *snapshot, *rows));
      existed = presence(looked.now);
    }
    live_.note_existence(*dirty, existed, exists);
  }
  for (ObjectChanges* dirty : keys.open) {
    dirty->is_listed = false;
  }
  keys.open.clear();
  return {};
}

// Whether the object exists on disk, and whether it existed before the live generation. Kills of a
// whole database that came since are applied, too, because they leave no dirty cell.
StoreResult<Existence> KeyCounts::existence_below(const ObjectChanges& dirty,
                                                  const Snapshot& snapshot,
                                                  RowIterator& rows) const {
  const ObjectEntry& entry = *dirty.entry;
  const ObjectKey object = entry.object();
  if (dirty.is_blind && dirty.exists != Presence::unknown) {
    const auto has_text = TRY(has_stored_text(snapshot, object));
    return StoreResult<Existence>({has_text, has_text});
  }
  const auto join = [&](const MergedCell& cell) -> StoreResult<std::optional<CellValue>> {
    const CellKind kind = cell.name->kind();
    CellDelta joined = cell.change ? decode_delta(*cell.change, table_.origins()) : CellDelta(kind);
    if (!joined.is_whole()) {
      auto base =
          TRY(cell.stored ? table_.loader().decode(object, kind, *cell.stored) : empty_cell(kind));
      joined.join_onto(CellDelta::whole(std::move(base)));
    }
    const auto kill = [&](const VersionVector& killed) { joined.kill(killed); };
    if (const FrozenMemTable* const frozen = generations_.frozen()) {
      frozen->tombstones.for_each_over(object, kill);
    }
    tombstones_.for_each_wide_over(object, kill);
    return joined.value();
  };
  const ObjectChanges* frozen = generations_.frozen_changes(entry);
  // Callers need only `on_disk` of a released object.
  const bool has_cells = frozen != nullptr && !generations_.is_released(*frozen);
  return existence(encode_object_prefix(only_group, object),
                   has_cells ? DirtyCells(frozen->cells) : DirtyCells(), rows, table_.origins(),
                   join);
}

}  // namespace starling::replica
