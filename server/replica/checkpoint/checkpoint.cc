#include "server/replica/checkpoint/checkpoint.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <boost/sort/pdqsort/pdqsort.hpp>

#include "common/try.h"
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
                const CheckpointMeta& meta, const CheckpointJob::Report& report,
                CheckpointDone& done)
      : writer_(writer),
        memtable_(memtable),
        meta_(meta),
        report_(report),
        done_(done),
        base_(store, meta.row.origins, memtable.tombstones),
        // The rows for the frozen objects alone never need the disk.
        rows_(store, std::max(meta.sort_bytes, memtable.changes.bytes())),
        gc_(base_, meta.row.stable, rows_),
        objects_(writer, rows_, &base_.snapshot(), base_.origins(),
                 {store.key_row_bytes(), meta.index_passed_ms}),
        derived_(base_, rows_, objects_, store.known_damage()),
        cells_(objects_, base_, gc_),
        sweep_(base_, cells_, gc_, derived_, done),
        conflicts_(meta.conflict_limits) {
    list_frozen();
    sort_frozen();
  }

  StoreResult<void> write() {
    TRY(derived_.begin());
    const KeyRanges ranges = derived_.anew() ? all_cells() : ranges_under(memtable_.tombstones);
    TRY(gc_.find(meta_.gc_from));
    for (const auto& [from, to] : ranges) {
      TRY(write_frozen_below(from));
      TRY(cells_.collect_up_to(from));
      TRY(sweep(from, to));
    }
    while (next_ < frozen_.size()) {
      TRY(write_next());
    }
    advance_to(std::uint64_t{1} << key_hash_bits);
    TRY(cells_.collect_up_to(meta_prefix));
    done_.cells = objects_.rows();
    done_.bytes = objects_.bytes();
    done_.has_tombstones = gc_.any_left();
    done_.gc_next = gc_.next_from();
    done_.removals = {gc_.take_removals(), meta_.row.stable};
    return write_meta();
  }

 private:
  struct Frozen {
    std::uint64_t place;
    const ObjectChanges* object;

    [[nodiscard]] ObjectKey key() const { return object->entry->object(); }
    [[nodiscard]] std::string prefix() const { return encode_object_prefix(only_group, key()); }
  };

  void list_frozen() {
    frozen_.reserve(memtable_.changes.objects.size());
    for (const ObjectChanges& object : memtable_.changes.objects) {
      if (object.entry != nullptr) {
        frozen_.push_back({object.key_hash, &object});
      }
    }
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
      TRY(write_next());
    }
    return {};
  }

  // Neighbours in the order of the file lie anywhere in memory.
  // Each step reads the memory that the step before has prefetched.
  void prefetch_ahead() const {
    constexpr std::size_t step = 3;           // objects
    constexpr std::size_t usual_bytes = 192;  // of a page
    if (next_ + 2 * step < frozen_.size()) {
      prefetch_object(frozen_[next_ + 2 * step].object);
      const ObjectChanges& near = *frozen_[next_ + step].object;
      prefetch_line(near.entry.get());
      if (near.cells.address() != nullptr) {
        prefetch_bytes(near.cells.address(), usual_bytes);
      }
    }
  }

  // Each report wakes the main thread, so a small checkpoint sends none.
  void advance_to(std::uint64_t key_hash) {
    constexpr std::size_t share = 256;
    const std::size_t part = PagePool::part_of(key_hash);
    if (report_ && part > reported_part_ &&
        objects_.bytes() - reported_bytes_ >= meta_.sort_bytes / share) {
      reported_part_ = part;
      reported_bytes_ = objects_.bytes();
      report_({done_.number, key_hash});
    }
  }

  FrozenObject take_next() {
    advance_to(frozen_[next_].place);
    prefetch_ahead();
    const ObjectChanges& changes = *frozen_[next_++].object;
    prefix_.clear();
    append_object_prefix(prefix_, only_group, changes.entry->db(), changes.entry->key());
    return {prefix_, changes};
  }

  StoreResult<void> write_next() {
    const FrozenObject frozen = take_next();
    const ObjectChanges& changes = frozen.changes;
    if (changes.is_undecided || (changes.existed == Presence::unknown && !changes.is_blind)) {
      base_.prefetch(frozen.prefix);
    }
    const bool is_whole = changes.cells.is_complete() && changes.cells.page_count() <= 1;
    const auto shape = TRY(is_whole ? write_whole(frozen) : write_changes(frozen));
    if (!mutant("shape_not_updated")) {
      changes.shape = PackedShape(shape);
    }
    TRY(derived_.count_key(frozen));
    return note_conflicts(frozen);
  }

  // Memory has all cells in the encoding of the disk, so their key row needs no read.
  StoreResult<StoredShape> write_whole(const FrozenObject& frozen) {
    const Cells& cells = frozen.changes.cells;
    bool has_new_counts = false;
    whole_.clear();
    positions_.clear();
    positions_.reserve(cells.size());  // so that their views stay valid
    for (std::size_t i = 0; i < cells.size(); ++i) {
      const CellView cell = cells.cell({0, i});
      has_new_counts = has_new_counts || cell.may_change_counts();
      const std::string_view subkey = cell.subkey.shared.empty()
                                          ? cell.subkey.rest
                                          : positions_.emplace_back(cell.subkey.text()).view();
      whole_.push_back({cell.kind(), cell.place(), subkey, cell.bytes, cell.state.marks != 0});
    }
    const Counts counts =
        TRY(has_new_counts ? derived_.checked(frozen, count_cells(cells)) : count_cells(cells));
    return cells_.write_whole(frozen.prefix, frozen.changes.shape.get(), whole_, counts,
                              has_new_counts && !mutant("new_counts_forgotten"));
  }

  StoreResult<StoredShape> write_changes(const FrozenObject& frozen) {
    cells_.begin(frozen.prefix, frozen.changes.shape.get());
    for (const CellView cell : frozen.cells) {
      if (!cell.state.is_partial) {
        const Subkey position = cell.subkey.shared.empty() ? Subkey() : cell.subkey.text();
        cells_.write(StoredCell{cell.kind(), cell.place(),
                                position.empty() ? cell.subkey.rest : position.view(), cell.bytes});
      } else if (const auto joined = base_.read(frozen.key(), cell.name(), cell); !joined) {
        return std::unexpected(joined.error());
      } else if (*joined) {
        cells_.write(cell.name(), **joined);
      } else {
        ++done_.quarantined;
      }
    }
    const auto counts = TRY(derived_.count_items(frozen));
    return cells_.end(counts);
  }

  // Finds conflicts in cells that the main thread had not read (Generations::leave_undecided).
  StoreResult<void> note_conflicts(const FrozenObject& frozen) {
    if (!frozen.changes.is_undecided) {
      return {};
    }
    const ObjectKey key = frozen.key();
    const auto read = [&](const CellName& name) {
      return base_.read(key, name, frozen.cells.find(name));
    };
    const ConflictFinder::Note note = [this](Conflict line) { conflicts_.note(std::move(line)); };
    const ConflictFinder finder(meta_.row.streams, note);
    TRY(find_conflicts(finder, key, frozen.cells, read));
    VisibleType types;
    bool has_unchanged_text = false;
    TRY(merge_cells(frozen.prefix, frozen.cells, base_.rows_of(frozen.prefix, conflict_rows_),
                    [&](const MergedCell& cell) -> StoreResult<MemTable::Walk> {
                      const auto value = base_.joined(key, cell);
                      if (!value || is_empty(*value)) {
                        return MemTable::Walk::on;
                      }
                      has_unchanged_text =
                          has_unchanged_text ||
                          (!cell.change && cell.name->kind() == CellKind::string_register);
                      return types.see(*cell.name, *value);
                    }));
    finder.compare(key, types);
    // A kill may have taken the winner of a string on disk, so that another value wins now.
    return has_unchanged_text && !mutant("cold_kill_is_silent")
               ? compare_register(finder, key, {CellKind::string_register, {}}, read)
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
    TRY(rows->status());
    return sweep_frozen_below(to, *rows);
  }

  StoreResult<void> sweep_frozen_below(const std::string& end, RowIterator& rows) {
    while (frozen_before(end)) {
      TRY(needs_sweep(frozen_[next_].key()) ? sweep_next(rows) : write_next());
    }
    return {};
  }

  StoreResult<void> sweep_next(RowIterator& rows) {
    const FrozenObject object = take_next();
    object.changes.shape = {};
    TRY(sweep_.sweep(object.key(), object.prefix, object.cells, rows));
    return note_conflicts(object);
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
    TRY(derived_.finish());
    TRY(expire());
    return rows_.write_to(writer_);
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
    TRY(places->status());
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
  const CheckpointJob::Report& report_;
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
  std::size_t reported_part_ = 0;
  std::uint64_t reported_bytes_ = 0;
  std::string prefix_;             // of the object being written
  std::vector<StoredCell> whole_;  // its cells
  std::vector<Subkey> positions_;  // those of their subkeys that the page has in two pieces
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

CheckpointDone CheckpointJob::run(Store& store, const Report& report) const {
  CheckpointDone done;
  done.number = number_;
  auto writer = store.begin_checkpoint(position_);
  if (!writer) {
    done.error = writer.error();
    return done;
  }
  CountingWriter counted(**writer, done.rows);
  // The run releases its snapshot before the ingest.
  const auto written = CheckpointRun(store, counted, *memtable_, *meta_, report, done).write();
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
