// Changes of single cells.
#include <algorithm>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// A visible object is in the filter already, but perhaps not in the one that a walk is making.
void MemTable::note_dirty(std::uint64_t key_hash, bool was_visible) {
  if ((!was_visible || !stored_.is_complete()) && !mutant("dirty_not_noted")) {
    stored_.add(key_hash);
  }
}

ObjectChanges& MemTable::enter_live(ObjectEntry& entry, Presence existed) {
  const bool has_elements = entry.counts && !entry.counts->zero() && !has_uncounted(entry);
  note_dirty(entry.key_hash, has_elements);
  if (!has_elements || !stored_.is_complete()) {
    stored_.add_beyond_text(entry.key_hash);  // any cell may follow
  }
  return live_.enter(entry, existed);
}

ObjectChanges& MemTable::live_changes(ObjectEntry& entry) {
  if (ObjectChanges* const object = live_.object(&entry)) {
    return *object;
  }
  const bool is_counted = !has_uncounted(entry);
  ObjectChanges& object = enter_live(entry, key_counts_.existed(entry));
  if (is_counted) {
    object.stored_counts = entry.counts;
  }
  CleanEntries::remove(entry);
  return object;
}

// An object with changes is not packed before its checkpoint.
void MemTable::expect_changes(const ObjectKey& object, std::size_t elements) {
  if (elements > limits_.plain_cells()) {
    (void)live_changes(hold(object));
  }
}

Cells::value_type& MemTable::make_dirty(ObjectEntry& entry, const CellName& name, bool is_new) {
  ObjectChanges& object = live_changes(entry);
  auto cell = entry.cells.lower_bound(name);
  const bool known = entry.cells.is_at(cell, name);
  if (known && live_.has(cell->second)) {
    return *cell;
  }
  Presence was = Presence::unknown;
  Presence twin_was = Presence::unknown;
  if (is_element(name.kind())) {
    was = known ? presence_of(cell->second) : is_new ? Presence::absent : presence_in(entry, name);
    twin_was = presence_of_twin(entry, name);
  }
  if (!known) {
    is_new = is_new || entry.has_all(name.kind()) || entry.is_warm(name);
    cell = entry.cells.emplace(cell, name,
                               is_new ? CellDelta::empty(name.kind()) : CellDelta(name.kind()));
    const std::size_t size = cell_size(name, cell->second);
    entry.bytes += size;
    cell_bytes_ += size;
    ++entry.added;
  } else if (is_frozen(cell->second)) {
    leave_to_checkpoint(entry, cell);
  } else if (written_.has(cell->second)) {
    written_.remove(*written_.object(&entry), *cell);
  }
  if (name.kind() == CellKind::deadline && name.subkey().empty() && cell->second.is_whole()) {
    object.stored_deadline = index_time(cell->second.value());
  }
  cell->second.was = was;
  cell->second.twin_was = twin_was;
  cell->second.is_new = !known && is_new;
  live_.add(object, *cell);
  return *cell;
}

// From now on the table has a clean copy of the cell that the checkpoint reads. If the checkpoint
// fails, the copy becomes dirty.
void MemTable::leave_to_checkpoint(ObjectEntry& entry, Cells::iterator cell) {
  kept_.replaced.push_back(entry.cells.replace_by_copy(cell));
  kept_.replaced.back().mapped().mark = cell->second.mark = 0;
  cell->second.is_copy = true;
  kept_bytes_ += cell_size(cell->first, cell->second);
}

template <typename Change>
void MemTable::change(const CellKey& key, const Change& change, bool is_new) {
  ObjectEntry& entry = hold(key.object);
  Cells::value_type& cell = make_dirty(entry, key.cell, is_new);
  if (!key_lists_.empty()) {
    key_lists_.wrote(key.object, entry.key_hash);
  }
  const Presence before = presence_of(cell.second);
  edit(entry, cell, change);
  element_counts_.note_change(entry, cell, before);
  if (entry.is_warm(key.cell)) {
    Warmups::note_change(entry, key.cell, before, presence_of(cell.second));
  }
  if (!backfills_.empty()) {
    backfills_.note_change(key.object);
  }
  key_counts_.note_change(entry, key.cell);
  if (key.cell.kind() == CellKind::deadline) {
    follow_deadline(key.object, deadline_of(std::get<DottedCell>(cell.second.value()), offsets()));
  } else if (key.cell.kind() == CellKind::field_deadline) {
    follow_field_deadline(key, cell.second);
  } else if (key.cell.kind() == CellKind::stream_state) {
    pending_entries_.note_change(key, hides_its_row(cell.second) ? &cell.second.value() : nullptr);
  }
  follow_indexes(entry, key, presence_of(cell.second));
}

bool MemTable::hides_its_row(const CellDelta& cell) const {
  return cell.is_whole() || covers_older_ops(cell.killed()) || mutant("partial_pending_entry");
}

void MemTable::follow_indexes(ObjectEntry& entry, const CellKey& key, Presence now) {
  const CellKind kind = key.cell.kind();
  if (ListBounds* const bounds = entry.bounds(kind); bounds != nullptr && now != Presence::absent) {
    if (kind == CellKind::stream_entry && !bounds->tail && bounds->last) {
      bounds->tail = *bounds->last + '\0';  // nothing lies behind the last entry
    }
    bounds->include(key.cell.subkey());
  }
  if (kind == CellKind::list_element) {
    positions_.note_change(key, now);
  } else if (object_type(kind) == ObjectType::sorted_set) {
    scores_.note_change(key);
  } else if (object_type(kind) == ObjectType::hyperloglog) {
    estimates_.drop(key.object);
  }
}

Cells::node_type MemTable::extract(ObjectEntry& entry, Cells::iterator& cell) {
  const std::size_t size = cell_size(cell->first, cell->second);
  entry.bytes -= size;
  cell_bytes_ -= size;
  entry.shown -= is_visible(cell->first, cell->second) ? 1 : 0;
  if (entry.has_tail_from(cell->first) && presence_of(cell->second) != Presence::absent &&
      !mutant("tail_has_gaps")) {
    entry.list->tail->assign(cell->first.subkey()).push_back('\0');
  }
  return entry.cells.extract(cell);
}

void MemTable::follow_deadline(const ObjectKey& object, std::optional<std::int64_t> unix_ms) {
  expiry_queue_.set(object, unix_ms);
  if (const auto first = field_deadlines_.first_known(object)) {
    expiry_queue_.set_earlier(object, *first);
  }
}

void MemTable::follow_field_deadline(const CellKey& key, const CellDelta& deadline) {
  field_deadlines_.note_change(key, deadline);
  if (const auto at = deadline_of(std::get<DottedCell>(deadline.value()), offsets())) {
    expiry_queue_.set_earlier(key.object, *at);
  }
}

void MemTable::assign(const CellKey& key, Sibling sibling, const VersionVector& context,
                      bool saw_all) {
  if (packed_writer_.assign(key, {&sibling, context, saw_all})) {
    return;
  }
  const bool is_new = is_sequence(key.cell.kind()) && is_new_element(key, sibling.dot);
  const auto assign = [&](TableCell& cell) {
    cell.assign(std::move(sibling), context);
    if (mutant("lww_drop")) {
      const auto& dotted = std::get<DottedCell>(cell.value());
      if (dotted.siblings().size() > 1) {
        DottedCell winner;
        winner.assign(*dotted.winner());
        static_cast<CellDelta&>(cell) = CellDelta::whole(std::move(winner));
      }
    }
  };
  change(key, assign, is_new);
}

void MemTable::assign(std::span<Assignment> assignments, const VersionVector& context,
                      bool saw_all) {
  expect_changes(assignments.front().key->object, assignments.size());
  const std::size_t packed = packed_writer_.assign(assignments, context, saw_all);
  for (Assignment& one : assignments.subspan(packed)) {
    assign(*one.key, std::move(one.value), context, saw_all);
  }
}

void MemTable::kill(const CellKey& key, const VersionVector& context, bool saw_all) {
  if (!packed_writer_.kill(key, {nullptr, context, saw_all})) {
    kill_cell(key, context);
  }
}

void MemTable::kill_cell(const CellKey& key, const VersionVector& context) {
  if (!pop_element(key, context)) {
    change(key, [&](TableCell& cell) { cell.kill(context); });
  }
}

void MemTable::add(const CellKey& key, const TotalPart& part) {
  if (!packed_writer_.add(key, part)) {
    change(key, [&](TableCell& cell) { cell.add(part); });
  }
}

void MemTable::reset(const CellKey& key, const ObservedTotal& observed, const Dot& reset_dot) {
  if (!packed_writer_.reset(key, observed, reset_dot)) {
    change(key, [&](TableCell& cell) { cell.reset(observed, reset_dot); });
  }
}

// No row has to be deleted for such an element, so its cell is simply removed. A queue, or a set of
// jobs that run, leaves nothing behind that later reads would have to pass over.
bool MemTable::pop_element(const CellKey& key, const VersionVector& context) {
  const CellKind kind = key.cell.kind();
  ObjectEntry* const entry =
      is_element(kind) && !is_totals(kind) ? this->entry(key.object) : nullptr;
  ObjectChanges* const object = live_.object(entry);
  if (object == nullptr) {
    return false;
  }
  // The increments of a field have noted whether its register exists.
  if (has_twin(kind) && entry->cells.find(twin_of(key.cell)) != entry->cells.end()) {
    return false;
  }
  auto found = entry->cells.find(key.cell);
  if (found == entry->cells.end() || !live_.has(found->second) || !found->second.is_new) {
    return false;
  }
  const auto siblings = std::get<DottedCell>(found->second.value()).siblings();
  // An empty cell may hide a row that a kill has covered (seed 1317).
  if (siblings.empty() ||
      !std::ranges::all_of(siblings, [&](const Sibling& s) { return context.covers(s.dot); })) {
    return false;
  }
  live_.remove(*object, *found);
  element_counts_.note_removal(*entry, *found);
  if (entry->is_warm(key.cell)) {
    Warmups::note_change(*entry, key.cell, Presence::present, Presence::absent);
  }
  const auto gone = extract(*entry, found);
  key_counts_.note_change(*entry, key.cell);
  follow_indexes(*entry, key, Presence::absent);
  if (kind == CellKind::stream_state) {
    pending_entries_.note_change(key, &empty_cell(kind));
  }
  return true;
}

}  // namespace starling::replica
