#include "server/replica/memtable/writer.h"

#include "crdt/mutants.h"
#include "crdt/types/list.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

bool is_text(const CellName& name) {
  return name.kind() == CellKind::string_register && name.subkey().empty();
}

// Puts a changed cell at its lower bound, and returns it. A register that has come and gone since
// the last freeze has no row to delete, so a queue leaves nothing that reads would pass over.
CellView put_changed(CellEditor& edit, const Cells& cells, Cells::Found place, NewCell& cell,
                     Generation& live) {
  auto [at, is_here] = place;
  const CellState old = is_here ? cells.state(at) : CellState();
  if ((old.marks & live.mark()) != 0) {
    cell.state.was = old.was;
    live.remove_bytes(Generation::bytes_of(cells.cell(at)));
  }
  cell.state.marks = (old.marks | live.mark()) & both_marks;
  const bool has_no_row = cell.state.was == Presence::absent && cell.state.marks != both_marks &&
                          !is_totals(cell.name.kind());
  if (cell.size() == 0 && (has_no_row || mutant("removed_row_unmarked"))) {
    if (is_here) {
      edit.erase(at);
    }
    return {cell.name.order(), cell.name.subkey()};
  }
  at = is_here ? edit.replace(at, cell) : edit.insert(at, cell);
  cells.note_use(at);
  const CellView now = cells.cell(at);
  live.add_bytes(Generation::bytes_of(now));
  return now;
}

bool has_field_deadline(const Cells& cells) {
  if (cells.is_end({}) || cells.last_kind() < CellKind::hash_field) {
    return false;
  }
  const Cells::Position at = cells.lower_bound(CellName::first_at(CellKind::field_deadline));
  return cells.kind(at) == CellKind::field_deadline;
}

}  // namespace

void Writer::apply(const CellKey& key, const CellOp& op) {
  const CellName& name = key.cell;
  const bool is_blind = is_text(name) && allows_blind_write(key.object) && hides_row(key, op);
  ObjectEntry& entry = touch(key.object);
  Generation& live = table_.generations().live();
  Generations::Edit edit(table_.generations(), entry);
  const Cells& cells = entry.cells;
  const Presence existed = cells.existence();

  const auto [at, is_here] = cells.seek(name);
  CellView old = is_here ? cells.cell(at) : CellView{name.order()};
  if (!is_here) {
    old.state.is_partial = cells.has_gap_before(at) && !has_no_row(cells, key, op);
  }
  const Presence before = old.presence();
  if (before != Presence::present || !table_.filter().is_complete()) {
    add_to_filter(cells, key);
  }
  const auto before_ms = name.kind() == CellKind::deadline && before == Presence::present
                             ? plain_index_time(old.bytes)
                             : std::nullopt;
  if (old.state.is_partial && hides_row(key, op)) {
    old = {old.order, old.subkey, old.stored()};
  }
  if (is_blind) {
    edit.reset(Cells::of_new_object());
    entry.changes().is_blind = live.has_blind_writes = true;
  }
  NewCell changed = encoder_.apply(name, old, op);
  changed.state.was = before;
  const CellView now = put_changed(edit, cells, {at, is_here}, changed, live);

  // A change of an attribute does not tell whether an object on disk exists.
  if (const Presence exists = cells.existence();
      is_value(name.kind()) && (exists != existed || exists == Presence::unknown)) {
    const bool is_old = is_blind && mutant("blind_write_existed");
    live.note_existence(entry.changes(), is_old ? Presence::present : entry.changes().existed,
                        exists);
  }
  table_.indexes().note_change(key, now);
  if (is_deadline(name.kind())) {
    follow_deadline(cells, key, before_ms, now);
  } else if (is_element(name.kind()) && cells.has_directory()) {
    follow_element(cells, key, before, now.presence());
  }
  if (!table_.backfills().empty()) {
    table_.backfills().note_change(key.object);
  }
  if (!table_.key_lists().empty()) {
    table_.key_lists().wrote(key.object, table_.objects().hash_of(key.object));
  }
}

ObjectEntry& Writer::touch(const ObjectKey& object) {
  ObjectEntry& entry = table_.hold(object);
  entry.is_used = true;
  if (!table_.generations().is_live(entry)) {
    table_.generations().enter(entry, table_.objects().hash_of(object),
                               table_.key_counts().existed(entry));
  }
  return entry;
}

// ---------------------------------------------------------------- cells in gaps

// A list element names the op that made it, and nothing lies behind the last entry of a stream.
bool Writer::has_no_row(const Cells& cells, const CellKey& key, const CellOp& op) const {
  const CellKind kind = key.cell.kind();
  if (is_totals(kind)) {
    return false;
  }
  const SiblingView* const value = std::get<RegisterOp>(op).value;
  const ListBounds* const bounds = cells.bounds(kind);
  return (kind == CellKind::list_element && value != nullptr &&
          is_new_position(key.cell.subkey(), value->dot)) ||
         (kind == CellKind::stream_entry && bounds != nullptr && bounds->last &&
          *bounds->last < key.cell.subkey()) ||
         table_.generations().are_stored_registers_killed(key.object);
}

// True if the op removes everything that the disk may have of its cell.
bool Writer::hides_row(const CellKey& key, const CellOp& op) const {
  const auto* const change = is_totals(key.cell.kind()) ? nullptr : std::get_if<RegisterOp>(&op);
  return change != nullptr &&
         (change->context.saw_all || table_.generations().covers_older_ops(change->context.seen));
}

// True if memory has nothing of the object, and the disk may have a text but nothing else. A range
// tombstone would leave open whether that text counts as a key.
bool Writer::allows_blind_write(const ObjectKey& object) const {
  if (table_.objects().find(object) != nullptr) {
    return false;
  }
  const std::uint64_t key_hash = table_.objects().hash_of(object);
  return table_.filter().may_hold(key_hash) &&
         (!table_.filter().may_hold_beyond_text(key_hash) || mutant("blind_over_anything")) &&
         !table_.generations().has_range_tombstone(object);
}

// While memory has room, the read is worth its cost: it keeps the number of keys known. A blind
// write leaves its read to the checkpoint. So writers read again if checkpoints fall behind, which
// slows them down before memory is full and all of them have to wait. Long texts fill memory before
// a checkpoint can read many together.
bool Writer::prefers_blind_write(const ObjectKey& object, std::size_t text_bytes) const {
  constexpr std::size_t longest = 4096;
  const std::size_t half = table_.limits().memory_bytes / 2;
  const FrozenMemTable* const frozen = table_.generations().frozen();
  return text_bytes <= longest && allows_blind_write(object) && table_.bytes() > half &&
         (frozen == nullptr ||
          frozen->changes.bytes() + table_.generations().live().bytes() < half) &&
         !table_.store().known_damage().any();
}

// ---------------------------------------------------------------- derived data

// The filter knows the cells that have a value, but the one that a walk is making may not.
void Writer::add_to_filter(const Cells& cells, const CellKey& key) {
  StoredFilter& filter = table_.filter();
  const bool is_known = filter.is_complete() && cells.page_count() > 0 &&
                        cells.cell({}).presence() == Presence::present;
  if (!is_known && !mutant("dirty_not_noted")) {
    filter.add(table_.objects().hash_of(key.object));
  }
  if (!is_text(key.cell) && (!is_known || cells.kind({}) == CellKind::string_register)) {
    filter.add_beyond_text(table_.objects().hash_of(key.object));
  }
}

// Notes when expiry has to look at the key again.
void Writer::follow_deadline(const Cells& cells, const CellKey& key,
                             std::optional<std::int64_t> before_ms, const CellView& cell) {
  ExpiryQueue& queue = table_.expiry_queue();
  if (const auto now_ms = before_ms ? plain_index_time(cell.bytes) : std::nullopt;
      now_ms && queue.covers(*before_ms, *now_ms)) {
    return;
  }
  auto unix_ms = deadline_in(cell, table_.origins(), table_.offsets());
  if (cell.kind() == CellKind::deadline) {
    queue.set(key.object, unix_ms);
    unix_ms = table_.indexes().field_deadlines.first_known(key.object);
    if (!unix_ms && has_field_deadline(cells)) {
      unix_ms = 0;  // `set` has replaced their hint, so expiry must look now
    }
  }
  if (unix_ms) {
    queue.set_earlier(key.object, *unix_ms);
  }
}

void Writer::follow_element(const Cells& cells, const CellKey& key, Presence before, Presence now) {
  table_.element_counts().note_change(cells, key.cell, before, now);
  if (ListBounds* const bounds = cells.bounds(key.cell.kind());
      bounds != nullptr && now != Presence::absent) {
    bounds->include(key.cell.subkey());
  }
}

}  // namespace starling::replica
