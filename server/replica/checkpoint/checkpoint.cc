#include "server/replica/checkpoint/checkpoint.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <boost/sort/pdqsort/pdqsort.hpp>

#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/replica/base/forward_reads.h"
#include "server/replica/base/prefetch.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/checkpoint_cells.h"
#include "server/replica/checkpoint/checkpoint_sweep.h"
#include "server/replica/checkpoint/counting_writer.h"
#include "server/replica/checkpoint/derived_rows.h"
#include "server/replica/checkpoint/stored_base.h"
#include "server/replica/checkpoint/tombstone_gc.h"
#include "server/replica/conflicts/conflict_finder.h"

namespace starling::replica {
namespace {

// Rows of one checkpoint file, in key order: the cells of the frozen objects, swept cells, then the
// replica's own. Objects are sorted by place and the cells of one object by name, which is the
// order of the state database: no key is kept but the one being written.
class CheckpointRun {
 public:
  CheckpointRun(Store& store, CheckpointWriter& writer, const FrozenMemTable& memtable,
                const CheckpointMeta& meta, CheckpointDone& done)
      : writer_(writer),
        memtable_(memtable),
        meta_(meta),
        done_(done),
        base_(store, meta.row.origins, memtable.tombstones),
        // The rows for the frozen objects alone never need the disk.
        rows_(store, std::max(meta.sort_bytes, memtable.changes.bytes())),
        gc_(base_, meta.row.stable, rows_),
        objects_(writer, rows_, &base_.snapshot(), base_.origins(),
                 {store.key_row_bytes(), meta.index_passed_ms}),
        derived_(base_, rows_, objects_),
        cells_(objects_, base_, gc_),
        sweep_(base_, cells_, gc_, derived_, done),
        conflicts_(meta.conflict_limits) {
    list_frozen();
    sort_frozen();
  }

  StoreResult<void> write() {
    if (auto begun = derived_.begin(); !begun) {
      return begun;
    }
    const KeyRanges ranges = derived_.anew() ? all_cells() : ranges_under(memtable_.tombstones);
    if (auto found = gc_.find(meta_.gc_from); !found) {
      return found;
    }
    for (const auto& [from, to] : ranges) {
      if (auto written = write_frozen_below(from); !written) {
        return written;
      }
      if (auto written = cells_.collect_up_to(from); !written) {
        return written;
      }
      if (auto swept = sweep(from, to); !swept) {
        return swept;
      }
    }
    while (next_ < frozen_.size()) {
      if (auto written = write_next(); !written) {
        return written;
      }
    }
    if (auto written = cells_.collect_up_to(meta_prefix); !written) {
      return written;
    }
    done_.cells = objects_.rows();
    done_.bytes = objects_.bytes();
    done_.has_tombstones = gc_.any_left();
    done_.gc_next = gc_.next_from();
    return write_meta();
  }

 private:
  // A frozen object: either its changed cells, or its packed form.
  struct Frozen {
    std::uint64_t place;
    const ObjectChanges* object;
    const PackedObject* packed;

    [[nodiscard]] ObjectKey key() const { return packed ? packed->object() : object->key(); }
    [[nodiscard]] std::string prefix() const { return encode_object_prefix(only_group, key()); }
  };

  void list_frozen() {
    const Generation& changes = memtable_.changes;
    frozen_.reserve(changes.objects().size() + changes.packed_count());
    for (const ObjectChanges& object : changes.objects()) {
      frozen_.push_back({object.key_hash(), &object, nullptr});
    }
    for_each_from_both_ends(changes.packed(), [&](const PackedObject& packed) {
      frozen_.push_back({hash_key(packed.db(), packed.key()), nullptr, &packed});
    });
  }

  // Equal places are rare, and the sort is much faster if it compares only numbers.
  void sort_frozen() {
    boost::sort::pdqsort_branchless(
        frozen_.begin(), frozen_.end(),
        [](const Frozen& a, const Frozen& b) { return a.place < b.place; });
    for (auto first = frozen_.begin(); first != frozen_.end();) {
      first = std::ranges::adjacent_find(first, frozen_.end(), {}, &Frozen::place);
      const auto end = std::find_if(
          first, frozen_.end(), [&](const Frozen& other) { return other.place != first->place; });
      std::ranges::sort(first, end, {}, &Frozen::prefix);
      first = end;
    }
  }

  [[nodiscard]] bool frozen_before(const std::string& to) const {
    return next_ < frozen_.size() && frozen_[next_].prefix() < to;
  }

  // -- objects that are only touched --

  StoreResult<void> write_frozen_below(const std::string& from) {
    while (frozen_before(from)) {
      if (auto written = write_next(); !written) {
        return written;
      }
    }
    return {};
  }

  // Neighbours in the order of the file lie anywhere in memory.
  // Each step reads the memory that the step before has prefetched.
  void prefetch_ahead() const {
    constexpr std::size_t step = 2;           // objects
    constexpr std::size_t usual_bytes = 160;  // of a packed string with its key
    if (next_ + 4 * step >= frozen_.size()) {
      return;
    }
    if (const Frozen& far = frozen_[next_ + 4 * step]; far.packed != nullptr) {
      prefetch_bytes(far.packed, usual_bytes);
    } else {
      prefetch_object(far.object);
    }
    if (const ObjectChanges* const object = frozen_[next_ + 2 * step].object) {
      object->prefetch_entry();
    }
    if (const ObjectChanges* const object = frozen_[next_ + step].object) {
      object->prefetch_first_cells();
    }
  }

  StoreResult<void> write_next() {
    prefetch_ahead();
    const Frozen& frozen = frozen_[next_++];
    return frozen.packed != nullptr ? write_packed(*frozen.packed)
                                    : write_frozen({frozen.prefix(), &frozen.object->key(),
                                                    frozen.object, SortedCells(*frozen.object)});
  }

  // A packed object has its cells in the encoding of the disk already.
  StoreResult<void> write_packed(const PackedObject& packed) {
    key_.clear();
    append_object_prefix(key_, only_group, packed.db(), packed.key());
    cells_.begin(key_, shape_with(packed.stored_deadline()));
    packed.for_each_dirty([&](const PackedObject::Row& row) {
      cells_.write(StoredCell{row.kind, has_place(row.kind) ? hash_key(row.subkey) : 0, row.subkey,
                              row.cell});
    });
    const bool has_new_counts =
        packed.has_new_counts && (packed.is_visible || packed.stored_rows != 0);
    if (auto shape = cells_.end(has_new_counts ? std::optional(packed.counts()) : std::nullopt);
        !shape) {
      return std::unexpected(shape.error());
    }
    const auto existed = packed.existed == Presence::unknown
                             ? has_stored_text(base_.snapshot(), packed.object())
                             : packed.existed == Presence::present;
    if (!existed) {
      return std::unexpected(existed.error());
    }
    derived_.follow_key(packed.db(), *existed, packed.is_visible);
    return {};
  }

  // The main thread notes the old deadline where it knows it. Cell rows are indexed at that time.
  static StoredShape shape_with(std::optional<std::int64_t> deadline) {
    return {.index_ms = deadline.value_or(StoredShape::unknown_ms)};
  }

  // Decodes a cell of a packed object. This process has encoded it.
  [[nodiscard]] CellValue decoded(CellKind kind, std::string_view cell) const {
    return cell.empty() ? empty_cell(kind)
                        : decode_stored(kind, cell, base_.origins()).value_or(empty_cell(kind));
  }

  // Unpacks the dirty rows. An empty cell stands for a row that must be deleted.
  [[nodiscard]] Cells cells_of(const PackedObject& packed) const {
    Cells cells;
    packed.for_each_dirty([&](const PackedObject::Row& row) {
      (void)cells.emplace(cells.end(), {row.kind, row.subkey},
                          CellDelta::whole(decoded(row.kind, row.cell)));
    });
    return cells;
  }

  StoreResult<void> write_frozen(const FrozenObject& frozen) {
    if (frozen.object->undecided || frozen.object->existed == Presence::unknown) {
      base_.prefetch(frozen.prefix);
    }
    cells_.begin(frozen.prefix, shape_with(frozen.object->stored_deadline));
    for (const auto& [name, cell] : frozen.cells) {
      if (came_and_went(name, cell)) {
        continue;
      }
      if (cell.is_whole()) {
        cells_.write(name, cell.value());
        continue;
      }
      const auto joined = base_.read(*frozen.key, name, &cell);
      if (!joined) {
        return std::unexpected(joined.error());
      }
      if (!*joined) {
        ++done_.quarantined;
      } else {
        cells_.write(name, **joined);
      }
    }
    if (auto noted = note_conflicts(frozen); !noted) {
      return noted;
    }
    const auto counts = derived_.follow(frozen);
    const auto shape = counts ? cells_.end(*counts) : std::unexpected(counts.error());
    return shape ? StoreResult<void>() : std::unexpected(shape.error());
  }

  // True if the cell was added and removed since the last checkpoint, so that it has no row to
  // delete. A counter cell may have a row although it had no value.
  static bool came_and_went(const CellName& name, const TableCell& cell) {
    return cell.was == Presence::absent && !is_totals(name.kind()) && cell.is_whole() &&
           is_empty(cell.value());
  }

  // Finds conflicts in cells that the main thread had not read (MemTable::leave_undecided).
  StoreResult<void> note_conflicts(const FrozenObject& frozen) {
    if (!frozen.object->undecided) {
      return {};
    }
    const auto read = [&](const CellName& name) {
      return base_.read(*frozen.key, name, frozen.cells.find(name));
    };
    const ConflictFinder::Note note = [this](Conflict line) { conflicts_.note(std::move(line)); };
    const ConflictFinder finder(meta_.row.streams, note);
    if (auto found = find_conflicts(finder, *frozen.key, frozen.cells, read); !found) {
      return found;
    }
    VisibleType types;
    bool has_unchanged_text = false;
    const auto merged = merge_cells(
        frozen.prefix, frozen.cells, base_.rows_of(frozen.prefix, conflict_rows_),
        [&](const MergedCell& cell) -> StoreResult<MemTable::Walk> {
          const auto value = base_.joined(*frozen.key, cell);
          if (!value || is_empty(*value)) {
            return MemTable::Walk::on;
          }
          has_unchanged_text =
              has_unchanged_text ||
              (cell.change == nullptr && cell.name->kind() == CellKind::string_register);
          return types.see(*cell.name, *value);
        });
    if (!merged) {
      return std::unexpected(merged.error());
    }
    finder.compare(*frozen.key, types);
    // A kill may have taken the winner of a string on disk, so that another value wins now.
    return has_unchanged_text && !mutant("cold_kill_is_silent")
               ? compare_register(finder, *frozen.key, {CellKind::string_register, {}}, read)
               : StoreResult<void>();
  }

  // -- objects that are read as a whole --

  [[nodiscard]] bool needs_sweep(const ObjectKey& object) const {
    return derived_.anew() || memtable_.tombstones.cover(object);
  }

  // The keys of all databases are mixed. So the flush of one passes over the rows of the others.
  StoreResult<void> sweep(const std::string& from, const std::string& to) {
    const auto rows = base_.snapshot().scan(from, to);
    while (rows->valid()) {
      const auto object = object_at(rows->key());
      if (!object) {
        ++done_.quarantined;  // its key does not decode
        rows->next();
        continue;
      }
      const std::string prefix = encode_object_prefix(only_group, *object);
      const std::string end = prefix_end(prefix);
      if (!needs_sweep(*object)) {
        step_to(*rows, end);
        continue;
      }
      auto swept = sweep_frozen_below(end, *rows);
      if (swept && rows->valid() && rows->key() < end) {  // the object was not among them
        swept = sweep_.sweep(*object, prefix, {}, *rows);
      }
      if (!swept) {
        return swept;
      }
    }
    const auto status = rows->status();
    return status ? sweep_frozen_below(to, *rows) : status;
  }

  StoreResult<void> sweep_frozen_below(const std::string& end, RowIterator& rows) {
    while (frozen_before(end)) {
      if (auto written = needs_sweep(frozen_[next_].key()) ? sweep_next(rows) : write_next();
          !written) {
        return written;
      }
    }
    return {};
  }

  StoreResult<void> sweep_next(RowIterator& rows) {
    const Frozen& frozen = frozen_[next_++];
    const ObjectKey key = frozen.key();
    if (frozen.packed != nullptr) {
      const Cells cells = cells_of(*frozen.packed);
      return sweep_.sweep(key, frozen.prefix(), SortedCells(cells), rows);
    }
    const FrozenObject object{frozen.prefix(), &key, frozen.object, SortedCells(*frozen.object)};
    const auto swept = sweep_.sweep(key, object.prefix, object.cells, rows);
    return swept ? note_conflicts(object) : swept;
  }

  static std::optional<ObjectKey> object_at(std::string_view key) {
    auto decoded = decode_cell_key(key);
    return decoded ? std::optional(std::move(decoded->object)) : std::nullopt;
  }

  // -- the replica's own rows --

  StoreResult<void> write_meta() {
    rows_.put(checkpoint_key(), meta_.row.encode());
    for (const LogPlace& place : meta_.places) {
      std::string position;
      put_varint(position, place.position);
      rows_.put(place_key(place.origin, place.last), position);
    }
    for (const auto& [id, outcome] : meta_.outcomes->by_id()) {
      if (mutant("retry_forgotten")) {
        break;
      }
      rows_.put(outcome_key(hour_of(outcome.hlc), id), encode_outcome(outcome));
    }
    add_conflicts();
    if (auto derived = derived_.finish(); !derived) {
      return derived;
    }
    const auto expired = expire();
    return expired ? rows_.write_to(writer_) : expired;
  }

  void add_conflicts() {
    ConflictRows rows = meta_.conflicts;
    conflicts_.for_each([&](const Conflict& conflict) {
      rows.try_emplace(conflict_key(conflict.id()), encode_conflict(conflict));
      done_.conflicts.push_back(conflict);
      return true;
    });
    done_.conflicts_dropped = conflicts_.dropped();
    done_.conflicts_dropped_up_to = conflicts_.dropped_up_to();
    note_dropped_conflicts(rows);
    for (const auto& [key, value] : rows) {
      rows_.set(key, value);
    }
  }

  // Writes how many lines this file has no room for into the same file: a crash before the next
  // checkpoint must not forget them (seed 1948).
  void note_dropped_conflicts(ConflictRows& rows) const {
    if (conflicts_.dropped() == 0) {
      return;
    }
    const std::string key = dropped_conflicts_key();
    ConflictJournal all(meta_.conflict_limits);
    if (const auto before = meta_.conflicts.find(key);
        before != meta_.conflicts.end() && before->second) {
      all.restore(key, *before->second);
    }
    all.note_dropped(conflicts_.dropped(), conflicts_.dropped_up_to());
    rows[key] = all.take_rows().at(key);
  }

  // Deletes the rows about truncated log records, and the outcomes that are too old for a retry.
  StoreResult<void> expire() {
    const auto places = base_.snapshot().scan(meta_key('p'), meta_key('p' + 1));
    while (places->valid()) {
      ByteReader in(places->value());
      if (in.varint() < meta_.log_first) {
        rows_.erase(places->key());
        places->next();
      } else {  // ascending in n, so ascending in position: on to the next origin
        ByteReader key(places->key().substr(meta_key('p').size()));
        places->seek(places_end(read_origin(key)));
      }
    }
    if (auto status = places->status(); !status) {
      return status;
    }
    if (meta_.now_hour <= outcome_hours_kept) {
      return {};
    }
    const auto old = base_.snapshot().scan(outcome_key(0, {}),
                                           outcome_key(meta_.now_hour - outcome_hours_kept, {}));
    return rows_.erase_all(*old);
  }

  CheckpointWriter& writer_;
  const FrozenMemTable& memtable_;
  const CheckpointMeta& meta_;
  CheckpointDone& done_;
  StoredBase base_;
  OwnRows rows_;
  TombstoneGc gc_;
  ObjectWriter objects_;
  DerivedRows derived_;
  CheckpointCells cells_;
  CheckpointSweep sweep_;
  ConflictJournal conflicts_;  // found here
  std::unique_ptr<RowIterator> conflict_rows_;
  std::vector<Frozen> frozen_;
  std::size_t next_ = 0;
  std::string key_;  // the prefix of the packed object being written
};

}  // namespace

CheckpointJob::CheckpointJob(std::uint64_t number, std::uint64_t position,
                             std::shared_ptr<const FrozenMemTable> memtable,
                             std::unique_ptr<CheckpointMeta> meta)
    : number_(number),
      position_(position),
      memtable_(std::move(memtable)),
      meta_(std::move(meta)) {}

CheckpointJob::~CheckpointJob() = default;

std::uint64_t CheckpointJob::position() const {
  return mutant("state_ahead_of_log") ? 0 : position_;
}

CheckpointDone CheckpointJob::run(Store& store) const {
  CheckpointDone done;
  done.number = number_;
  auto writer = store.begin_checkpoint(position_);
  if (!writer) {
    done.error = writer.error();
    return done;
  }
  CountingWriter counted(**writer, done.rows);
  // The run releases its snapshot before the ingest.
  const auto written = CheckpointRun(store, counted, *memtable_, *meta_, done).write();
  if (!written && !mutant("checkpoint_torn")) {
    done.error = written.error();
    if (done.error->code == StoreError::Code::corruption) {
      store.known_damage().note({}, done.error->message);
    }
    return done;
  }
  if (auto ingested = (*writer)->ingest(); !ingested) {
    done.error = ingested.error();
  }
  if (done.quarantined > 0) {
    store.known_damage().note(
        {}, std::to_string(done.quarantined) + " stored cells did not decode, and were left alone");
  }
  return done;
}

}  // namespace starling::replica
