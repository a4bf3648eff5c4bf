#include "server/replica/memtable/memtable.h"

#include <algorithm>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/base/prefetch.h"
#include "server/replica/base/row_keys.h"

namespace starling::replica {
namespace {

StoreError damaged_cell(const ObjectKey& object, const std::string& why) {
  return {StoreError::Code::corruption, "a stored cell of key \"" + std::string(object.key) +
                                            "\" does not decode (" + why +
                                            "); the disk is likely corrupt"};
}

// For a set of kinds that are no elements.
constexpr std::uint64_t kind_bit(CellKind kind) {
  return std::uint64_t{1} << (static_cast<unsigned>(kind) & 63u);
}

}  // namespace

StoreError stopped() { return {StoreError::Code::stopped, "the read was cancelled"}; }

StoreError out_of_command_memory(std::size_t limit) {
  return {StoreError::Code::too_large,
          "the command needs more than " + std::to_string(limit >> 20) +
              " MiB of memory (--command-memory); nothing was written. Work on less at a time, or "
              "raise the limit"};
}

StoreError damaged_row() {
  return {StoreError::Code::corruption,
          "a row of the state database has a corrupt key; the disk is likely corrupt"};
}

// ---------------------------------------------------------------- objects

// Each step reads the memory that the step before has prefetched. All hints take a step before the
// next one begins, so their cache misses overlap.
void MemTable::prefetch(std::span<const PrefetchHint> asked) const {
  struct Found {
    const EntryHeader* kept;
    std::uint32_t element;
  };
  SmallVector<Found, most_prefetched> found;
  asked = asked.first(std::min(asked.size(), most_prefetched));
  for (const PrefetchHint& one : asked) {
    objects_.prefetch(one.key_hash);
  }
  std::uint64_t before = ~std::uint64_t{0};
  const EntryHeader* kept = nullptr;
  for (const PrefetchHint& one : asked) {
    const bool again = std::exchange(before, one.key_hash) == one.key_hash;
    kept = again ? kept : objects_.at(one.key_hash);
    if (kept == nullptr) {
      if (!again) {
        stored_.prefetch(one.key_hash);
      }
      continue;
    }
    if (!again) {
      prefetch_bytes(kept, sizeof(ObjectEntry));  // or as many bytes of a packed one
    }
    if (!again || one.element != 0) {
      found.push_back({kept, one.element});
    }
  }
  SmallVector<Cells::Expected, most_prefetched> elements;
  for (const Found& one : found) {
    if (one.kept->packed) {
      continue;
    }
    const auto& entry = *static_cast<const ObjectEntry*>(one.kept);
    if (!entry.cells.has_pages()) {
      for (const ObjectChanges* changes : entry.changes) {
        if (changes != nullptr) {
          prefetch_object(changes);
        }
      }
    }
    if (one.element != 0 || !entry.cells.has_pages()) {
      elements.emplace_back(entry.cells, one.element);
    }
  }
  for (int step = 0; step < Cells::Expected::steps; ++step) {
    for (Cells::Expected& element : elements) {
      element.step();
    }
  }
}

std::uint64_t MemTable::hash_of(const ObjectKey& object) const {
  if (!object.key.is_short()) {
    return hash_key(object);
  }
  if (object != last_hash_.first) {
    last_hash_ = {object, hash_key(object)};
  }
  return last_hash_.second;
}

ObjectTable::Found MemTable::search(const ObjectKey& object) const {
  const auto found = objects_.find(object, hash_of(object));
  if (found.entry != nullptr || found.packed != nullptr) {
    last_found_ = found;
  }
  return found;
}

ObjectEntry& MemTable::hold(const ObjectKey& object) {
  const auto [entry, packed] = find(object);
  if (entry != nullptr) {
    return *entry;
  }
  if (packed != nullptr) {
    ObjectEntry& unpacked = unpack(*packed);
    loaded_bytes_ += unpacked.bytes;
    return unpacked;
  }
  const std::uint64_t key_hash = hash_of(object);
  ObjectEntry& made = objects_.add(object, key_hash);
  last_found_ = {.entry = &made};
  clean_.push_back(made);
  if (!stored_.may_hold(key_hash)) {
    made.loaded = made.complete = true;  // the object is new
    made.counts = Counts{};
  }
  return made;
}

void MemTable::release(ObjectEntry& entry) {
  if (!entry.loaded && entry.cells.empty() && !entry.has_changes()) {
    drop(entry);
  }
}

void MemTable::drop(ObjectEntry& entry) {
  cell_bytes_ -= entry.bytes;
  const std::size_t nodes = entry.cells.size();
  garbage_.add(std::move(entry.cells), nodes);
  if (last_found_.entry == &entry) {
    last_found_ = {};
  }
  objects_.erase(entry);
}

bool MemTable::came_and_went(const PackedObject& packed) const {
  return where_is(packed) == Where::live && !packed.is_visible &&
         packed.existed == Presence::absent && packed.stored_rows == 0;
}

void MemTable::drop_if_gone(EntryHeader& object) {
  if (object.packed) {
    auto& packed = static_cast<PackedObject&>(object);
    if (packed.rows().empty() && came_and_went(packed)) {
      last_found_ = {};
      (void)objects_.take(packed).release();
      retire(packed, Where::live);
    }
  }
}

std::optional<ObjectKey> MemTable::dirty_key(const EntryHeader& object) const {
  if (object.packed) {
    const auto& packed = static_cast<const PackedObject&>(object);
    return where_is(packed) == Where::clean || came_and_went(packed)
               ? std::nullopt
               : std::optional(packed.object());
  }
  const auto& entry = static_cast<const ObjectEntry&>(object);
  if (frozen(&entry) != nullptr) {
    return entry.key;
  }
  const ObjectChanges* const live = live_.object(&entry);
  // After a kill of the whole database, an object that did not exist may have visible rows on disk.
  // So may one whose packed rows the running checkpoint deletes.
  const bool came_and_went =
      live != nullptr && live->existed == Presence::absent && live->exists == Presence::absent &&
      !tombstones_.any_wide_over(entry.key.db) && !may_follow_frozen_rows(entry);
  return live == nullptr || came_and_went ? std::nullopt : std::optional(entry.key);
}

// ---------------------------------------------------------------- reading

StoreResult<const CellValue*> MemTable::read(const ObjectKey& object, const CellName& name) {
  const auto found = find(object);
  if (found.packed != nullptr && found.packed->is_read_in_place()) {
    return &read(*found.packed, name);
  }
  if (nowhere(found, object)) {
    return &empty_cell(name.kind());
  }
  const auto loaded = found.entry != nullptr ? load(*found.entry) : load(object);
  if (!loaded) {
    return std::unexpected(loaded.error());
  }
  return read(**loaded, name);
}

StoreResult<const CellValue*> MemTable::read(ObjectEntry& entry, const CellName& name) {
  if (const auto cell = entry.cells.find(name); cell != entry.cells.end()) {
    return whole(entry, cell);
  }
  if (entry.has_all(name.kind()) || entry.has_tail_from(name) || entry.is_warm(name)) {
    return &empty_cell(name.kind());
  }
  backfills_.note_lookup();
  warmups_.begin_if_cheaper(entry, 1);
  auto value = base(entry.key, name);
  if (!value) {
    return std::unexpected(value.error());
  }
  // A cell of a large object is likely to be written next, or read again. A write that finds it
  // here can keep the counts up to date. So memory may exceed its bound a little for that, until
  // the end of the tick.
  if (bytes() < limits_.memory_bytes + limits_.memory_bytes / 64) {
    return &put_clean(entry, name, std::move(*value));
  }
  scratch_ = std::move(*value);
  return &scratch_;
}

StoreResult<const CellValue*> MemTable::whole(ObjectEntry& entry, Cells::iterator cell,
                                              std::optional<std::string_view> stored) {
  const auto& [name, delta] = *cell;
  const bool forgotten = mutant("frozen_forgotten") && is_frozen(delta);
  if (delta.is_whole() && !forgotten) {
    return &delta.value();
  }
  if (!stored) {
    backfills_.note_lookup();
  }
  auto below = stored ? base_of(entry.key, name.kind(), *stored) : base(entry.key, name);
  if (!below) {
    return std::unexpected(below.error());
  }
  if (forgotten) {
    scratch_ = std::move(*below);
    return &scratch_;
  }
  join(entry, cell, std::move(*below));
  return &cell->second.value();
}

void MemTable::join(ObjectEntry& entry, Cells::iterator cell, CellValue base) {
  if (is_frozen(cell->second)) {
    leave_to_checkpoint(entry, cell);
  }
  edit(entry, *cell,
       [&](TableCell& partial) { partial.join_onto(CellDelta::whole(std::move(base))); });
}

const CellValue& MemTable::put_clean(ObjectEntry& entry, const CellName& name, CellValue value) {
  const auto cell =
      entry.cells.emplace(entry.cells.lower_bound(name), name, CellDelta::whole(std::move(value)));
  const std::size_t size = cell_size(name, cell->second);
  entry.bytes += size;
  cell_bytes_ += size;
  entry.shown += is_visible(name, cell->second) ? 1 : 0;
  return cell->second.value();
}

StoreResult<Counts> MemTable::counts(const ObjectKey& object) {
  const auto [entry, packed] = find(object);
  if (packed != nullptr && packed->is_read_in_place()) {
    return packed->counts();
  }
  const auto loaded = entry != nullptr ? load(*entry) : load(object);
  if (!loaded) {
    return std::unexpected(loaded.error());
  }
  if (const auto known = element_counts_.update(**loaded); !known) {
    return std::unexpected(known.error());
  }
  return *(*loaded)->counts;
}

void MemTable::keep_counts(const ObjectKey& object) {
  ObjectEntry* const entry = this->entry(object);
  if (entry != nullptr && entry->counts && !has_range_tombstone(object)) {
    // The command that needs the counts meets an error again.
    (void)element_counts_.update(*entry);
  }
}

std::uint16_t MemTable::types_with_items(const Counts& counts) {
  const auto bit = [](std::int64_t items, ObjectType type) {
    return items > 0 ? bit_of(type) : std::uint16_t{0};
  };
  return static_cast<std::uint16_t>(
      bit(counts.elements, ObjectType::set) | bit(counts.fields, ObjectType::hash) |
      bit(counts.members, ObjectType::sorted_set) | bit(counts.list_elements, ObjectType::list) |
      bit(counts.stream_entries + counts.stream_states, ObjectType::stream));
}

// Adds the deadline and the types that have a single cell. `kinds`: the cells that may exist.
StoreResult<void> MemTable::look_at_single_cells(ObjectEntry& entry, std::uint64_t kinds,
                                                 Look& look) {
  for (const CellKind kind :
       {CellKind::string_register, CellKind::string_totals, CellKind::hyperloglog_root,
        CellKind::bitmap_root, CellKind::mv_register, CellKind::flag, CellKind::deadline}) {
    if ((kinds & kind_bit(kind)) == 0) {
      continue;
    }
    const auto value = read(entry, {kind, {}});
    if (!value) {
      return std::unexpected(value.error());
    }
    if (kind == CellKind::deadline) {
      const auto& cell = std::get<DottedCell>(**value);
      look.has_deadline_cell = !cell.empty();
      look.deadline = deadline_of(cell, offsets());
      continue;
    }
    if (is_present(**value)) {
      look.types |= bit_of(object_type(kind));
    }
    if (kind == CellKind::string_totals) {
      look.has_increments = !is_empty(**value);
    }
  }
  return {};
}

// A complete object has only the kinds of cells that are in memory, so no other kind is read.
// A hot collection is unpacked, because a command finds separate cells faster than it scans rows.
StoreResult<MemTable::Look> MemTable::look(const ObjectKey& object) {
  const auto found = find(object);
  if (found.packed != nullptr &&
      (found.packed->is_string() ||
       (found.packed->is_plain && !hot_keys_.becomes_hot(hash_of(object))))) {
    return look(*found.packed);
  }
  if (nowhere(found, object)) {
    return Look{};
  }
  const auto loaded = found.entry != nullptr ? load(*found.entry) : load(object);
  if (!loaded) {
    return std::unexpected(loaded.error());
  }
  ObjectEntry& entry = **loaded;
  std::uint64_t perhaps = entry.complete ? 0 : ~std::uint64_t{0};
  bool items = !entry.complete;
  auto cell = entry.cells.begin();
  while (cell != entry.cells.end() && !is_element(cell.kind())) {
    const CellKind kind = cell.kind();
    if (entry.complete) {
      perhaps |= kind_bit(kind);
    } else if (cell->second.is_whole() && is_empty(cell->second.value())) {
      perhaps &= ~kind_bit(kind);
    }
    if (kind == CellKind::field_deadline || kind == CellKind::hyperloglog_chunk ||
        kind == CellKind::bitmap_chunk) {
      cell = entry.cells.lower_bound(CellName::behind(kind));  // there may be many

    } else {
      ++cell;
    }
  }
  items = items || cell != entry.cells.end();
  Look look;
  if ((perhaps & ~kind_bit(CellKind::header)) != 0) {
    if (const auto read = look_at_single_cells(entry, perhaps, look); !read) {
      return std::unexpected(read.error());
    }
  }
  if (items) {
    if (const auto known = element_counts_.update(entry); !known) {
      return std::unexpected(known.error());
    }
    look.types |= types_with_items(*entry.counts);
    look.list_elements = entry.counts->list_elements;
    items = entry.counts->fields > 0;
  }
  // Deadlines may be left of deleted fields.
  const bool entry_is_complete = entry.complete;
  if (entry_is_complete ? (perhaps & kind_bit(CellKind::field_deadline)) != 0 : items) {
    const auto first = field_deadlines_.first_end(object);
    if (!first) {
      return std::unexpected(first.error());
    }
    if (entry_is_complete || *first) {
      look.first_field_ends = first->value_or(never_expires);
    }
  }
  return look;
}

std::optional<std::string> MemTable::missing_rows(const ObjectKey& object) const {
  const auto found = find(object);
  if (found.packed != nullptr || (found.entry != nullptr && found.entry->loaded) ||
      nowhere(found, object)) {
    return std::nullopt;
  }
  return stored_.may_hold_beyond_text(hash_key(object))
             ? encode_object_prefix(only_group, object)
             : encode_cell_key(only_group, {object, {CellKind::string_register, {}}});
}

const CellValue* MemTable::in_memory(const CellKey& key) {
  ObjectEntry* const entry = this->entry(key.object);
  if (entry == nullptr) {
    return nullptr;
  }
  if (const auto cell = entry->cells.find(key.cell); cell != entry->cells.end()) {
    return cell->second.is_whole() ? &cell->second.value() : nullptr;
  }
  return entry->has_all(key.cell.kind()) ? &empty_cell(key.cell.kind()) : nullptr;
}

const CellValue* MemTable::known_value(const ObjectKey& object, const CellName& name) {
  ObjectEntry* const entry = this->entry(object);
  if (entry == nullptr) {
    return nullptr;
  }
  const CellKind kind = name.kind();
  if (const auto cell = entry->cells.find(name); cell != entry->cells.end()) {
    const bool is_known = is_totals(kind) ? cell->second.is_whole() : hides_its_row(cell->second);
    return is_known ? &cell->second.value() : nullptr;
  }
  const bool has_no_totals = is_totals(kind) && has_twin(kind) && entry->counts &&
                             entry->counts->totals_beside(twin_of(kind)) == 0;
  return entry->has_all(kind) || has_no_totals ? &empty_cell(kind) : nullptr;
}

StoreResult<CellValue> MemTable::base(const ObjectKey& object, const CellName& name) const {
  const std::string key = encode_cell_key(only_group, {object, name});
  const auto bytes = waits_for_disk_ ? store_.get(key) : store_.cached_snapshot()->get(key);
  if (!bytes) {
    return std::unexpected(bytes.error());
  }
  return *bytes ? base_of(object, name.kind(), **bytes) : empty_cell(name.kind());
}

StoreResult<CellValue> MemTable::base_of(const ObjectKey& object, CellKind kind,
                                         std::string_view stored) const {
  auto value = decode(object, kind, stored);
  if (value) {
    apply_tombstones(object, *value);
  }
  return value;
}

StoreResult<CellValue> MemTable::decode(const ObjectKey& object, CellKind kind,
                                        std::string_view stored) const {
  auto value = decode_stored(kind, stored, origins_);
  if (!value) {
    StoreError damaged = damaged_cell(object, value.error());
    store_.known_damage().note(encode_object_prefix(only_group, object), damaged.message);
    return std::unexpected(std::move(damaged));
  }
  return std::move(*value);
}

bool MemTable::has_range_tombstone(const ObjectKey& object) const {
  return tombstones_.cover(object) || (frozen_ != nullptr && frozen_->tombstones.cover(object));
}

void MemTable::apply_tombstones(const ObjectKey& object, CellValue& value) const {
  auto* dotted = std::get_if<DottedCell>(&value);
  if (dotted == nullptr) {
    return;
  }
  const auto apply = [&](const VersionVector& killed) { dotted->kill(killed); };
  tombstones_.for_each_over(object, apply);
  if (frozen_ != nullptr && !mutant("marker_dropped_first")) {
    frozen_->tombstones.for_each_over(object, apply);
  }
}

// Reads the cells of the object from the disk; nullopt if it is too large to be loaded as a whole.
StoreResult<std::optional<MemTable::StoredCells>> MemTable::stored_cells(
    const ObjectEntry& entry) const {
  const ObjectKey& object = entry.key;
  StoredCells stored;
  if (!stored_.may_hold_beyond_text(entry.key_hash)) {  // a search for one row is much faster
    const CellName text(CellKind::string_register, {});
    auto value = base(object, text);
    if (!value) {
      return std::unexpected(value.error());
    }
    stored.emplace_back(text, std::move(*value));
    return stored;
  }
  const std::string from = encode_object_prefix(only_group, object);
  const auto snapshot = this->rows();
  const auto rows = snapshot->scan(from, prefix_end(from));
  for (std::size_t bytes = 0; rows->valid(); rows->next()) {
    bytes += rows->key().size() - from.size() + rows->value().size();
    if (limits_.is_large(stored.size() + 1, bytes)) {
      return std::nullopt;
    }
    auto key = decode_cell_key(rows->key());
    if (!key) {
      return std::unexpected(damaged_row());
    }
    auto value = base_of(object, key->cell.kind(), rows->value());
    if (!value) {
      return std::unexpected(value.error());
    }
    stored.emplace_back(std::move(key->cell), std::move(*value));
  }
  if (const auto status = rows->status(); !status) {
    return std::unexpected(status.error());
  }
  return stored;
}

// Puts every stored cell of the object into memory, unless there are too many.
StoreResult<ObjectEntry*> MemTable::load_stored(ObjectEntry& entry) {
  auto stored = stored_cells(entry);
  if (!stored) {
    release(entry);
    return std::unexpected(stored.error());
  }
  if (*stored) {
    join_stored(entry, std::move(**stored));
  }
  entry.loaded = true;
  loaded_bytes_ += ObjectTable::bytes_each + entry.bytes;
  return &entry;
}

// A load never overwrites a cell that is in memory (mutant load_overwrites). Afterwards no cell of
// the object is partial.
void MemTable::join_stored(ObjectEntry& entry, StoredCells stored) {
  for (auto& [name, value] : stored) {
    const auto cell = entry.cells.find(name);
    if (cell == entry.cells.end()) {
      if (!is_empty(value)) {
        (void)put_clean(entry, name, std::move(value));
      }
    } else if (!cell->second.is_whole()) {
      join(entry, cell, std::move(value));
    } else if (mutant("load_overwrites")) {
      edit(entry, *cell, [&](TableCell& newer) {
        static_cast<CellDelta&>(newer) = CellDelta::whole(std::move(value));
      });
    }
  }
  for (auto cell = entry.cells.begin(); cell != entry.cells.end(); ++cell) {
    if (!cell->second.is_whole()) {
      join(entry, cell, empty_cell(cell->first.kind()));
    }
  }
  entry.loaded = entry.complete = true;
  entry.counts.reset();
}

}  // namespace starling::replica
