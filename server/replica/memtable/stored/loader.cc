#include "server/replica/memtable/stored/loader.h"

#include <algorithm>
#include <bit>

#include "common/try.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable.h"
#include "server/replica/memtable/stored/row_merge.h"

namespace starling::replica {
namespace {

CellName object_start() { return CellName::first_at(CellKind{0}); }

// The first name of a counter cell behind this kind.
CellName next_totals(CellKind kind) {
  for (const CellKind totals :
       {CellKind::string_totals, CellKind::hash_totals, CellKind::scored_totals}) {
    if (kind < totals) {
      return CellName::first_at(totals);
    }
  }
  return CellName::first_at(CellKind{0xFF});
}

// Returns true if no row is left. `only_totals`: passes over all registers.
StoreResult<bool> merge_rows(RowIterator& rows, bool only_totals, RowMerge& merge) {
  constexpr std::size_t max_bytes = 256u << 10;
  for (std::size_t bytes = 0; rows.valid();) {
    const auto key = decode_cell_key(rows.key());
    if (!key) {
      return std::unexpected(damaged_row());
    }
    if (only_totals && !is_totals(key->cell.kind())) {
      rows.seek(encode_cell_key(only_group, {key->object, next_totals(key->cell.kind())}));
      continue;
    }
    const auto added = TRY(merge.add(key->cell, rows.value()));
    bytes += rows.key().size() + rows.value().size();
    if (added == Presence::unknown || bytes > max_bytes) {
      return false;
    }
    rows.next();
  }
  TRY(rows.status());
  return StoreResult<bool>(true);
}

}  // namespace

StoreError damaged_row() {
  return {StoreError::Code::corruption,
          "a row of the state database has a corrupt key; the disk is likely corrupt"};
}

StoreResult<CellValue> Loader::decode(const ObjectKey& object, CellKind kind,
                                      std::string_view stored) const {
  auto value = decode_stored(kind, stored, table_.origins());
  if (!value) {
    StoreError damaged{StoreError::Code::corruption,
                       "a stored cell of key \"" + std::string(object.key) +
                           "\" does not decode (" + value.error().message +
                           "); the disk is likely corrupt"};
    store_.known_damage().note(encode_object_prefix(only_group, object),
                               "a stored cell does not decode (" + value.error().message + ")");
    return std::unexpected(std::move(damaged));
  }
  return std::move(*value);
}

// ---------------------------------------------------------------- objects

std::optional<std::string> Loader::missing_rows(const ObjectKey& object) const {
  const ObjectEntry* const entry = table_.objects().find(object);
  const std::uint64_t key_hash = table_.objects().hash_of(object);
  if (entry != nullptr ? entry->is_loaded || entry->cells.is_complete()
                       : !table_.filter().may_hold(key_hash)) {
    return std::nullopt;
  }
  return table_.filter().may_hold_beyond_text(key_hash)
             ? encode_object_prefix(only_group, object)
             : encode_cell_key(only_group, {object, {CellKind::string_register, {}}});
}

StoreResult<void> Loader::load(ObjectEntry& entry) {
  table_.eviction().note_load(ObjectTable::bytes_of(entry));
  if (!table_.filter().may_hold_beyond_text(hash_key(entry.db(), entry.key()))) {
    return load_text(entry);
  }
  auto loaded = load_unless_large(entry);
  if (loaded && !entry.cells.is_complete()) {
    if (entry.marks == 0) {  // nobody has asked for the megabytes that were read
      Generations::Edit(table_.generations(), entry).reset({});
    }
    load_start_of_each_kind(entry);
  }
  return loaded;
}

// Most kinds have no cells, which later commands then know. They also meet any error again.
void Loader::load_start_of_each_kind(ObjectEntry& entry) {
  const std::size_t few = std::min<std::size_t>(16, table_.limits().whole_object_rows);
  for (auto last = fill(entry, object_start(), std::nullopt, few); last && *last;) {
    last = fill(entry, CellName::behind((*last)->kind()), std::nullopt, few);
  }
}

// A search for one row is much faster than one for a range.
StoreResult<void> Loader::load_text(ObjectEntry& entry) {
  RowMerge merge(table_, entry, object_start());
  const CellName text(CellKind::string_register, {});
  const auto stored = TRY(row(merge.object(), text));
  TRY(merge.add(text, stored));
  merge.finish(std::nullopt);
  return {};
}

StoreResult<void> Loader::load_unless_large(ObjectEntry& entry) {
  if (table_.generations().are_stored_registers_killed(entry.object())) {
    TRY(fill(entry, object_start(), std::nullopt, table_.limits().whole_object_rows));
    return {};
  }
  RowMerge merge(table_, entry, object_start());
  StoreResult<Presence> added;
  std::size_t cells = 0;
  std::size_t bytes = 0;
  const auto add = [&](const StoredCell& cell) {
    bytes += cell.subkey.size() + cell.stored.size();
    if (table_.limits().is_large(++cells, bytes)) {
      return false;
    }
    added = merge.add({cell.kind, cell.place, cell.subkey}, cell.stored);
    return added.has_value();
  };
  const std::string prefix = encode_object_prefix(only_group, merge.object());
  const auto shape = load_object(*rows(), prefix, std::cref(add));
  if (!shape) {
    if (shape.error().code == StoreError::Code::corruption && !store_.known_damage().any()) {
      store_.known_damage().note(prefix, shape.error().message);
    }
    return std::unexpected(shape.error());
  }
  if (!added) {
    return std::unexpected(added.error());
  }
  if (!table_.limits().is_large(cells, bytes)) {
    merge.finish(std::nullopt);
    table_.generations().note_shape(entry, merge.object(), *shape);
  }
  return {};
}

// Replay and peers write without a read, so memory may have a part of the object.
bool Loader::preload(const PreloadedObject& object, std::uint64_t keys) {
  if (!missing_rows(object.key) || table_.generations().has_range_tombstone(object.key)) {
    return false;
  }
  // A corrupt count must not take all memory.
  table_.objects().reserve_at(table_.objects().hash_of(object.key),
                              std::min(keys, table_.limits().memory_bytes / 32));
  ObjectEntry& entry = table_.hold(object.key);
  table_.generations().note_shape(entry, object.key, object.shape);
  RowMerge merge(table_, entry, object_start());
  const auto add = [&](const auto& cell) { return merge.add(cell.first, cell.second).has_value(); };
  return std::ranges::all_of(object.cells, add) && merge.finish(std::nullopt);
}

// ---------------------------------------------------------------- ranges

StoreResult<std::optional<CellName>> Loader::fill(ObjectEntry& entry, const CellName& from,
                                                  const std::optional<CellName>& to,
                                                  std::size_t cells) {
  RowMerge merge(table_, entry, from, cells);
  const ObjectKey& object = merge.object();
  std::string first = encode_cell_key(only_group, {object, from});
  if (!entry.cells.find(from).state.is_partial) {
    first.push_back('\0');  // its row may be long
    merge.skip_first();
  }
  const auto snapshot = rows();
  const auto stored =
      snapshot->scan(first, to ? encode_cell_key(only_group, {object, *to}) + '\0'
                               : prefix_end(encode_object_prefix(only_group, object)));
  const auto is_done =
      merge_rows(*stored, table_.generations().are_stored_registers_killed(object), merge);
  if (!is_done && !merge.has_progress()) {
    return std::unexpected(is_done.error());
  }
  return is_done.value_or(false) && merge.finish(to) ? std::nullopt : std::optional(merge.last());
}

// ---------------------------------------------------------------- single cells

StoreResult<std::optional<std::string>> Loader::row(const ObjectKey& object,
                                                    const CellName& name) const {
  if (!is_totals(name.kind()) && table_.generations().are_stored_registers_killed(object)) {
    return std::nullopt;
  }
  const std::string key = encode_cell_key(only_group, {object, name});
  return waits_for_disk_ ? store_.get(key) : store_.cached_snapshot()->get(key);
}

StoreResult<CellView> Loader::look_up(ObjectEntry& entry, const CellName& name) {
  const auto stored = TRY(row(entry.object(), name));
  TRY(take_row(entry, name, stored));
  return entry.cells.find(name);
}

// The cell stays in memory even if it is empty, because it is likely to be written next.
StoreResult<Presence> Loader::take_row(ObjectEntry& entry, const CellName& name,
                                       const std::optional<std::string>& row) {
  table_.backfills().note_lookup();
  auto added = RowMerge(table_, entry, name).add(name, row);
  if (added && has_place(name.kind()) && entry.cells.has_directory()) {
    read_around(entry, name);
  }
  return added;
}

// A large set, hash or sorted set in heavy use comes into free memory (decision 0058). Its hashes
// are divided into equal ranges of a few dozen rows, and each lookup reads the range of its cell. A
// scan reads about five rows in the time of a lookup, so all ranges together cost at most some
// times more than the lookups before the first one.
void Loader::read_around(ObjectEntry& entry, const CellName& name) {
  constexpr std::uint64_t range_rows = 32;
  constexpr std::uint64_t places = std::uint64_t{1} << 32;
  const MemTable::Limits& limits = table_.limits();
  Directory& directory = entry.cells.directory();
  const Counts* const counts = directory.counts_so_far();
  if (counts == nullptr || entry.cells.is_complete()) {
    return;
  }
  const CellKind kind = name.kind();
  const auto rows = static_cast<std::uint64_t>(
      is_totals(kind) ? counts->totals_beside(twin_of(kind)) : counts->of(object_type(kind)));
  const std::uint64_t whole_bytes = directory.bytes * rows / (directory.tally.visible + 1);
  if (++directory.notes.lookups <= limits.backfill_cells + rows / range_rows ||
      table_.bytes() - directory.bytes + whole_bytes > limits.memory_bytes / 4 * 3) {
    return;
  }
  const std::uint64_t width =
      places >> std::min<std::uint64_t>(std::bit_width(rows / range_rows), 32);
  const std::uint64_t first = name.place() / width * width;
  const auto name_at = [kind](std::uint64_t place) {
    return place < places ? CellName::first_at(kind, static_cast<std::uint32_t>(place))
                          : CellName::behind(kind);
  };
  (void)fill(entry, name_at(first), name_at(first + width), 8 * range_rows);
}

}  // namespace starling::replica
