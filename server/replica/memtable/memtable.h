// The cells in memory, over the state on disk (R5.2, R5.3).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "crdt/list.h"
#include "crdt/small_vector.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/base/lazy_free.h"
#include "server/replica/base/yielder.h"
#include "server/replica/memtable/backfills.h"
#include "server/replica/memtable/clean_entries.h"
#include "server/replica/memtable/counts.h"
#include "server/replica/memtable/dead_cells.h"
#include "server/replica/memtable/element_counts.h"
#include "server/replica/memtable/expiry_queue.h"
#include "server/replica/memtable/field_deadlines.h"
#include "server/replica/memtable/generation.h"
#include "server/replica/memtable/hot_keys.h"
#include "server/replica/memtable/hyperloglog_estimates.h"
#include "server/replica/memtable/key_counts.h"
#include "server/replica/memtable/key_lists.h"
#include "server/replica/memtable/object_table.h"
#include "server/replica/memtable/pack_cells.h"
#include "server/replica/memtable/packed_writer.h"
#include "server/replica/memtable/packer.h"
#include "server/replica/memtable/pending_indexes.h"
#include "server/replica/memtable/position_indexes.h"
#include "server/replica/memtable/row_cache.h"
#include "server/replica/memtable/scan_cursors.h"
#include "server/replica/memtable/score_indexes.h"
#include "server/replica/memtable/stored_filter.h"
#include "server/replica/memtable/warmups.h"
#include "storage/store.h"

namespace starling::replica {

// The error for a row whose key does not decode.
[[nodiscard]] StoreError damaged_row();
// The error for a long command that gets no further turn.
[[nodiscard]] StoreError stopped();
// The error for a command that needs more than `limit` bytes of working memory.
[[nodiscard]] StoreError out_of_command_memory(std::size_t limit);

// All cells of an object are in one sorted map, each at most once. A read takes the cell from
// there, or from the disk. A write changes the cell in place and marks it dirty. If a checkpoint is
// reading the cell, the write changes a copy. An object is loaded whole on first touch unless it is
// large; then its cells are read one by one, until a warm-up pays. Every change, local or remote or
// replayed, takes the same joins (R2.3). Strings and small collections have no such map: they are
// read and written as one `PackedObject`. Runs on: main thread.
class MemTable {
 public:
  struct Limits {
    std::uint64_t memory_bytes = 256u << 20;
    // An object with more stored rows than this is never loaded as a whole.
    std::size_t whole_object_rows = 4096;
    // A kill of an object with more cells in memory than this does not look at each of them.
    std::size_t wholesale_cells = 1000;
    std::size_t backfill_cells = 1024;     // of one step
    std::size_t command_bytes = 1u << 30;  // the working memory of one command

    // Indexes may keep half of the memtable. A larger one lives as long as its command.
    [[nodiscard]] constexpr std::size_t max_index_bytes() const {
      return memory_bytes / 2 + command_bytes;
    }

    // True if an object is not loaded as a whole, after its first `rows` rows with `bytes` bytes.
    // If several objects of many bytes do not fit into memory together, each write would read one
    // again.
    [[nodiscard]] constexpr bool is_large(std::size_t rows, std::size_t bytes) const {
      constexpr std::size_t few_rows = 16;
      constexpr std::size_t many_bytes = 1u << 20;
      constexpr std::size_t rows_of_string = 3;
      return rows > whole_object_rows || (rows > few_rows && bytes > many_bytes) ||
             (rows > rows_of_string && bytes > 4 * many_bytes);
    }
    // A collection of at most so many cells is read and written in packed form.
    [[nodiscard]] constexpr std::size_t plain_cells() const {
      return std::min(most_plain_cells, whole_object_rows);
    }
  };
  // Without `clocks`, all deadlines are on the clock of this process.
  MemTable(const Store& store, const OriginTable& origins, const Limits& limits,
           const DeadlineClocks* clocks = nullptr)
      : store_(store), origins_(origins), limits_(limits), clocks_(clocks), stored_(new_filter()) {}
  MemTable(const MemTable&) = delete;
  MemTable& operator=(const MemTable&) = delete;

  [[nodiscard]] const Limits& limits() const { return limits_; }
  // Notes that the state database is empty.
  void begin_empty() { stored_.begin_empty(); }
  // For FilterWalk.
  [[nodiscard]] StoredFilter& filter() { return stored_; }
  [[nodiscard]] StoredFilter new_filter() const { return StoredFilter(limits_.memory_bytes / 8); }
  // Keeps a copy of the rows that the state has of an object. Returns false if memory needs none.
  // `keys`: those of the whole state.
  bool preload(const PackedObject& stored, std::uint64_t keys);

  // -- reading --
  // Returns the whole cell; empty if there is none. The reference is valid until the next call.
  [[nodiscard]] StoreResult<const CellValue*> read(const CellKey& key) {
    return read(key.object, key.cell);
  }
  [[nodiscard]] StoreResult<const CellValue*> read(const ObjectKey& object, const CellName& name);
  // Visits the cells of an object in the order of names, from `first` to the last cell of kind
  // `last`. With `turns`, other commands may run between two cells. They must not touch this object
  // (KeyLocks).
  enum class Walk : std::uint8_t { on, next_kind, stop };
  using Visit = std::function<Walk(const CellName&, const CellValue&)>;
  [[nodiscard]] StoreResult<void> for_each(const ObjectKey& object, const CellName& first,
                                           CellKind last, const Visit& visit,
                                           Yielder* turns = nullptr);
  // Like `for_each`, but gives up and returns false after `most` cells. Removed cells count, too.
  [[nodiscard]] StoreResult<bool> for_each_within(const ObjectKey& object, const CellName& first,
                                                  CellKind last, const Visit& visit,
                                                  std::int64_t most);
  // Visits the next cells, as far as the step allows, and moves the cursor. Returns true, and sets
  // the cursor to nullopt, if no cell is left.
  using VisitCell = std::function<void(const CellName&, const CellValue&)>;
  [[nodiscard]] StoreResult<bool> for_next(BackfillStep& step, std::optional<CellCursor>& cursor,
                                           const VisitCell& visit);
  // The visible value of a cell; null if only the disk can tell. A counter tombstone may be
  // missing. Valid until the next change.
  [[nodiscard]] const CellValue* known_value(const ObjectKey& object, const CellName& name);
  // Like `for_each` for the kind of `first`. Up to 256 KiB of the cells from the disk stay in
  // memory.
  [[nodiscard]] StoreResult<void> for_each_and_cache(const ObjectKey& object, const CellName& first,
                                                     const Visit& visit);
  // The numbers of elements and fields of the object. The checkpoint has stored them for W, and
  // each change since has updated them (R4.1). Reads the base of a partial cell at most once.
  [[nodiscard]] StoreResult<Counts> counts(const ObjectKey& object);
  // Reads these bases now, if the counts were known before the latest changes. A long command calls
  // this after each part. Otherwise it would read all of them in its last turn.
  void keep_counts(const ObjectKey& object);
  [[nodiscard]] Backfills& backfills() { return backfills_; }
  [[nodiscard]] ScoreIndexes& scores() { return scores_; }
  [[nodiscard]] PositionIndexes& positions() { return positions_; }
  [[nodiscard]] PendingIndexes& pending_entries() { return pending_entries_; }
  [[nodiscard]] HyperLogLogEstimates& estimates() { return estimates_; }
  // The element at an end of a list; nullopt if a short search in memory does not find it. The
  // result is valid until the next call. Both of its members are empty if the list is empty.
  struct Element {
    std::string_view position;
    const DottedCell* cell = nullptr;
  };
  [[nodiscard]] std::optional<Element> at_end(const ObjectKey& object, ListEnd end);
  // Remembers the position at an end of a list or stream, so that the next search starts there.
  void note_end(const ObjectKey& object, ListEnd end, std::string_view position,
                CellKind kind = CellKind::list_element);
  // The known ends of a list or a stream; null if none is known. Valid until the next change.
  [[nodiscard]] const ListBounds* bounds(const ObjectKey& object, CellKind kind) const {
    const ObjectEntry* const entry = this->entry(object);
    return entry == nullptr ? nullptr : entry->bounds(kind);
  }
  // Visits the cells of one kind of a list or a stream backwards, up to `count` of them, from the
  // last one before `before` (empty: from the end). Returns the `before` for the next call; nullopt
  // if no cell is left.
  [[nodiscard]] StoreResult<std::optional<std::string>> for_each_back(const ObjectKey& object,
                                                                      CellKind kind,
                                                                      const std::string& before,
                                                                      std::size_t count,
                                                                      const Visit& visit);

  [[nodiscard]] KeyCounts& key_counts() { return key_counts_; }
  // The types and the deadline of a key. Every command asks for them first.
  struct Look {
    std::uint16_t types = 0;      // the types that have a value, as bits of `bit_of`
    bool has_increments = false;  // the string has a counter cell, even one that was reset
    bool has_deadline_cell = false;
    std::optional<std::int64_t> deadline;
    std::int64_t list_elements = 0;
    // Set if fields of the hash may have deadlines: none ends before (never_expires: none does).
    std::optional<std::int64_t> first_field_ends;
  };
  [[nodiscard]] static constexpr std::uint16_t bit_of(ObjectType type) {
    return static_cast<std::uint16_t>(1u << static_cast<unsigned>(type));
  }
  // The types that have elements, fields or members, as bits of `bit_of`.
  [[nodiscard]] static std::uint16_t types_with_items(const Counts& counts);
  [[nodiscard]] StoreResult<Look> look(const ObjectKey& object);
  // True if a new text should be written without a `look` (decision 0037).
  [[nodiscard]] bool prefers_blind_write(const ObjectKey& object, std::size_t text_bytes) const;
  [[nodiscard]] bool has_blind_writes() const;  // since the last freeze
  // The rows that a command on this object reads from the disk: the key of one, or a prefix of
  // several. Nullopt if it reads none.
  [[nodiscard]] std::optional<std::string> missing_rows(const ObjectKey& object) const;
  // The value of a packed string without increments, valid until the next change. Nullopt for any
  // other object; the caller then uses `read`.
  [[nodiscard]] std::optional<std::string_view> plain_text(const ObjectKey& object) const;
  // Like `plain_text`, for a packed counter: its value, and the part of one origin.
  struct Count {
    std::int64_t value = 0;
    PlainPart own;  // n is 0 if the origin has no part
  };
  [[nodiscard]] std::optional<Count> count(const ObjectKey& object, const Origin& origin) const;
  // True if the object has a value, not only attributes such as a deadline. Loads nothing.
  [[nodiscard]] StoreResult<bool> exists(const ObjectKey& object);
  // Decodes the row of a cell. A row that does not decode is noted as damage.
  [[nodiscard]] StoreResult<CellValue> decode(const ObjectKey& object, CellKind kind,
                                              std::string_view stored) const;

  // With false, a read that would wait for the disk fails with `would_block`. It must be true while
  // changes are applied.
  void wait_for_disk(bool wait) { waits_for_disk_ = wait; }

  // Prefetches the objects and elements that the next commands will read. Their cache misses then
  // overlap (group prefetching; Chen, Ailamaki, Gibbons, Mowry 2004).
  struct PrefetchHint {
    std::uint64_t key_hash = 0;  // of an object
    std::uint32_t element = 0;   // the hash of one of its elements; 0: none

    static PrefetchHint of(std::uint8_t db, std::string_view key, std::string_view element) {
      return {hash_key(db, key), element.empty() ? 0 : hash_key(element)};
    }
  };
  static constexpr std::size_t most_prefetched = 32;  // in one call
  void prefetch(std::span<const PrefetchHint> asked) const;
  // For a loop over `items`, at its item `i`: prefetches the objects of the next ones from time to
  // time. Each item would otherwise wait for memory at every step of the way to its object.
  template <typename Item, typename HashOf>
  void prefetch_at(std::size_t i, std::span<const Item> items, const HashOf& key_hash_of) const {
    if (i % most_prefetched != 0 || i + 1 >= items.size()) {
      return;
    }
    SmallVector<PrefetchHint, most_prefetched> hints;
    for (const Item& item : items.subspan(i, std::min(items.size() - i, most_prefetched))) {
      hints.push_back({key_hash_of(item)});
    }
    prefetch({hints.data(), hints.size()});
  }

  // -- deadlines, on the clock of this process --
  [[nodiscard]] const DeadlineOffsets* offsets() const {
    return clocks_ == nullptr ? nullptr : clocks_->offsets();
  }
  [[nodiscard]] ExpiryQueue& expiry_queue() { return expiry_queue_; }
  [[nodiscard]] const ExpiryQueue& expiry_queue() const { return expiry_queue_; }
  [[nodiscard]] StoreResult<std::vector<ObjectKey>> some_with_deadline(std::uint8_t db) const {
    return expiry_queue_.sample(db, *rows());
  }
  [[nodiscard]] FieldDeadlines& field_deadlines() { return field_deadlines_; }

  // -- conflicts (memtable_conflicts.cc) --
  // The cells of an object that are in memory. `complete`: the disk has no others.
  struct Glance {
    const Cells* cells = nullptr;
    bool complete = false;
    bool is_packed = false;  // it has no `cells`, but memory has all of it
  };
  [[nodiscard]] Glance glance(const ObjectKey& object) const;
  // Returns the whole cell; null if it would have to be read from the disk.
  [[nodiscard]] const CellValue* in_memory(const CellKey& key);
  // Notes that a write to this object may conflict with a cell that is only on disk. The next
  // checkpoint decides (R4.2). Requires that the object is dirty.
  void leave_undecided(const ObjectKey& object);
  [[nodiscard]] bool any_undecided() const { return undecided_ > 0 || frozen_undecided_ > 0; }
  [[nodiscard]] bool is_undecided(const ObjectKey& object) const;
  // The names of the dirty cells of an undecided object; empty for other objects. Frozen cells are
  // included, because their checkpoint may fail.
  [[nodiscard]] std::vector<CellName> undecided(const ObjectKey& object) const;
  // The undecided objects of a database, or of all databases. Visits every dirty object.
  [[nodiscard]] std::vector<ObjectKey> undecided(std::optional<std::uint8_t> db) const;

  // -- changing --
  // Announces changes of so many elements of a collection. Too many for the packed form are
  // cheaper if the collection is unpacked first.
  void expect_changes(const ObjectKey& object, std::size_t elements);
  // `saw_all`: the context covers every op that was applied here.
  void assign(const CellKey& key, Sibling sibling, const VersionVector& context, bool saw_all);
  // Two or more consecutive assignments of an entry to one object. `context` is that of the first:
  // a value replaces an earlier one of its origin in any case. Moves the values out.
  void assign(std::span<Assignment> assignments, const VersionVector& context, bool saw_all);
  void kill(const CellKey& key, const VersionVector& context, bool saw_all);
  void add(const CellKey& key, const TotalPart& part);
  void reset(const CellKey& key, const ObservedTotal& observed, const Dot& reset_dot);
  // `everything`: like `saw_all`. The kill then need not visit the cells.
  void kill_scope(ScopeLevel level, const ObjectKey& scope, const VersionVector& context,
                  bool everything);

  // -- checkpoints --
  [[nodiscard]] bool dirty() const { return !live_.empty() || !tombstones_.empty(); }
  // Makes the next checkpoint write the key, even without a change.
  void touch(const ObjectKey& object) { (void)live_changes(hold(object)); }
  [[nodiscard]] bool freezing() const { return frozen_ != nullptr; }
  // Hands the changes since the last freeze to a checkpoint: all of the log up to `position`, which
  // gives the ops `applied`. No cell moves. Requires !freezing().
  std::shared_ptr<const FrozenMemTable> freeze(std::uint64_t position,
                                               const VersionVector& applied);
  // Notes the ops that the state has, before the first change.
  void note_stored_ops(const VersionVector& ops) { older_ops_ = ops; }
  // The job has ended. Its cells are clean now, or still dirty if it failed.
  void checkpoint_done(bool ingested);
  // Visits about so many cells that the last checkpoint has written: drops empty and partial cells,
  // and packs small objects. The next freeze does the rest.
  void thaw(std::size_t cells);
  [[nodiscard]] bool thawing() const { return !written_.empty(); }

  // -- memory (memtable_eviction.cc) --
  [[nodiscard]] Packer& packer() { return packer_; }
  [[nodiscard]] DeadCells& dead_cells() { return dead_cells_; }
  // Drops the clean cells without a value that walks have met. Call it between commands.
  void drop_dead_cells();
  // Drops clean objects and cells until the memtable is within its bound.
  void evict();
  // The same within a command, which may load any number of objects. Evicts only if `next` is not
  // in memory, so references into the object that the command works on stay valid.
  void evict_before_load(const ObjectKey& next) {
    if (loaded_bytes_ > limits_.memory_bytes / 16) [[unlikely]] {
      evict_unless_loaded(next);
    }
  }
  // The bytes that all evictions together have freed.
  [[nodiscard]] std::uint64_t evicted_bytes() const { return evicted_bytes_; }
  // Dropped structures that take long to free.
  [[nodiscard]] LazyFree& garbage() { return garbage_; }
  // True if writes must wait for a checkpoint, because eviction frees only clean cells. `others`:
  // the bytes outside of the memtable that wait for the checkpoint, too.
  [[nodiscard]] bool full(std::size_t others) const {
    const std::uint64_t frozen = frozen_ ? frozen_->changes.bytes() : 0;
    const std::uint64_t objects =
        live_.objects().size() + (frozen_ ? frozen_->changes.objects().size() : 0);
    return live_.bytes() + frozen + objects * ObjectTable::bytes_each + others >
           limits_.memory_bytes / 4 * 3;
  }

  [[nodiscard]] std::size_t bytes() const;
  [[nodiscard]] std::size_t dirty_bytes() const { return live_.bytes(); }
  [[nodiscard]] const RangeTombstones& tombstones() const { return tombstones_; }
  [[nodiscard]] KeyLists& key_lists() { return key_lists_; }
  [[nodiscard]] ScanCursors& scan_cursors() { return scan_cursors_; }

 private:
  friend class ElementCounts;
  friend class ObjectWalk;
  friend class PackedWriter;
  friend class Packer;
  friend class Warmups;
  // The entry of an object in memory; null if there is none.
  [[nodiscard]] ObjectTable::Found find(const ObjectKey& object) const {
    const auto& [entry, packed] = last_found_;
    const bool again =
        entry != nullptr ? entry->key == object : packed != nullptr && packed->is(object);
    return again ? last_found_ : search(object);
  }
  [[nodiscard]] ObjectTable::Found search(const ObjectKey& object) const;
  // hash_key(object). The write of a new key asks for it many times in a row.
  [[nodiscard]] std::uint64_t hash_of(const ObjectKey& object) const;
  // Like `find`, but also null if the object is packed.
  [[nodiscard]] ObjectEntry* entry(const ObjectKey& object) const { return find(object).entry; }
  // True if the object is neither in memory nor on disk.
  [[nodiscard]] bool nowhere(const ObjectTable::Found& found, const ObjectKey& object) const {
    return found.entry == nullptr && found.packed == nullptr && !stored_.may_hold(hash_of(object));
  }
  // The key of the object if a part of it is not on disk yet. Nullopt also if the object was made
  // and deleted since the last checkpoint.
  [[nodiscard]] std::optional<ObjectKey> dirty_key(const EntryHeader& object) const;
  [[nodiscard]] bool came_and_went(const PackedObject& packed) const;
  // Drops a packed object that was made and deleted since the last checkpoint. A walk over all keys
  // does this, so that the next one need not pass over it. A delete does not: without the rest of
  // the object in memory, the next command for this key would read the disk.
  void drop_if_gone(EntryHeader& object);
  // Returns the entry of an object. Unpacks a packed object, and makes an entry for a missing one.
  [[nodiscard]] ObjectEntry& hold(const ObjectKey& object);
  // Drops the entry if it has no cells and no changes, and was not loaded.
  void release(ObjectEntry& entry);
  // Requires that the object has no dirty cells.
  void drop(ObjectEntry& entry);
  [[nodiscard]] ObjectChanges* frozen(const ObjectEntry* entry) const {
    return frozen_ ? frozen_->changes.object(entry) : nullptr;
  }
  [[nodiscard]] bool is_frozen(const TableCell& cell) const {
    return frozen_ && frozen_->changes.has(cell);
  }
  // -- packed objects (memtable_packed.cc) --
  ObjectEntry& unpack(PackedObject& packed);
  void unpack_dirty(const PackedObject& packed, Where where, ObjectEntry& entry);
  // True if the running checkpoint may be writing an older, packed form of the object. The entry
  // does not know these changes.
  [[nodiscard]] bool may_follow_frozen_rows(const ObjectEntry& entry) const;
  // Packs a small object that is complete and clean. Returns false for any other object.
  bool pack(ObjectEntry& entry);
  void keep_clean(PackedObject& packed);
  PackedObject::Ptr forget(PackedObject& clean);
  void drop_clean(PackedObject& packed);
  // These four require PackedObject::is_read_in_place (memtable_packed_reads.cc).
  [[nodiscard]] Look look(PackedObject& packed) const;
  [[nodiscard]] const CellValue& read(PackedObject& packed, const CellName& name);
  [[nodiscard]] Element at_end(const PackedObject& packed, ListEnd end);
  [[nodiscard]] StoreResult<void> visit_packed(const PackedObject& packed, const CellName& first,
                                               CellKind last, const Visit& visit,
                                               Yielder* turns) const;
  [[nodiscard]] CellValue unpacked(CellKind kind, std::string_view cell) const {
    return unpack_cell(kind, cell, origins_);
  }
  // The deadline in an encoded cell, which may be empty.
  [[nodiscard]] std::optional<std::int64_t> packed_deadline(std::string_view cell) const;
  // Decodes a counter cell, or takes it from a cache. Valid until the next call.
  [[nodiscard]] CellValue& increments(std::string_view stored);
  // These evict the oldest object. With `spare`, an object that was used gets a second chance
  // instead.
  bool evict_packed(bool spare);
  bool evict_clean(bool spare);
  void evict_unless_loaded(const ObjectKey& object);
  void evict_beside_changes(std::size_t goal);
  bool evict_clean_cells(ObjectEntry& entry, std::size_t goal);
  // Drops the least recently used indexes until all together have at most `goal` bytes.
  void evict_indexes(std::size_t goal);
  [[nodiscard]] std::size_t index_bytes() const {
    return scores_.bytes() + positions_.bytes() + field_deadlines_.bytes() + estimates_.bytes() +
           pending_entries_.bytes();
  }

  // -- dirty packed objects (memtable_packed_writes.cc) --
  [[nodiscard]] Where where_is(const PackedObject& packed) const;
  struct Below {  // a packed object as it was before the live generation
    Presence existed = Presence::absent;
    std::uint8_t stored_rows = 0;          // the rows that it may have on disk
    std::optional<std::int64_t> deadline;  // see PackedObject::stored_deadline
  };
  [[nodiscard]] static Below below_live(const PackedObject* packed, Where where);
  // True if memory has nothing of the object, and the disk may have a text but nothing else.
  [[nodiscard]] bool allows_blind_write(const ObjectKey& object) const;
  // Makes a new version of an object a part of the live generation. `old` is null if there is none.
  void put_packed(PackedObject::Ptr made, const Below& below, const ObjectKey& object,
                  PackedObject* old);
  // Frees a version that has left the object table, or leaves it to its checkpoint.
  void retire(PackedObject& old, Where where);
  void kill_packed(const RangeTombstone& tombstone);
  std::size_t thaw_packed(std::size_t most);
  void unfreeze_packed(Generation& frozen);

  // -- reading --
  // A snapshot of the state database, or only of its cache if reads must not wait for the disk.
  [[nodiscard]] std::unique_ptr<Snapshot> rows() const {
    return waits_for_disk_ ? store_.snapshot() : store_.cached_snapshot();
  }
  StoreResult<ObjectEntry*> load(const ObjectKey& object) { return load(hold(object)); }
  StoreResult<ObjectEntry*> load(ObjectEntry& entry) {
    clean_.note_use(entry);
    return entry.loaded ? &entry : load_stored(entry);
  }
  StoreResult<ObjectEntry*> load_stored(ObjectEntry& entry);
  using StoredCells = std::vector<std::pair<CellName, CellValue>>;
  [[nodiscard]] StoreResult<std::optional<StoredCells>> stored_cells(
      const ObjectEntry& entry) const;
  void join_stored(ObjectEntry& entry, StoredCells stored);
  StoreResult<const CellValue*> read(ObjectEntry& entry, const CellName& name);
  StoreResult<void> look_at_single_cells(ObjectEntry& entry, std::uint64_t kinds, Look& look);
  // Joins a partial cell with its base on disk. `stored`: the bytes of its row, if the caller has
  // read them.
  StoreResult<const CellValue*> whole(ObjectEntry& entry, Cells::iterator cell,
                                      std::optional<std::string_view> stored = std::nullopt);
  void join(ObjectEntry& entry, Cells::iterator cell, CellValue base);
  const CellValue& put_clean(ObjectEntry& entry, const CellName& name, CellValue value);
  [[nodiscard]] StoreResult<CellValue> base(const ObjectKey& object, const CellName& name) const;
  // Decodes the row of a cell and applies the range tombstones.
  [[nodiscard]] StoreResult<CellValue> base_of(const ObjectKey& object, CellKind kind,
                                               std::string_view stored) const;
  [[nodiscard]] bool has_range_tombstone(const ObjectKey& object) const;
  void apply_tombstones(const ObjectKey& object, CellValue& value) const;
  struct WalkPart {
    Yielder* turns = nullptr;
    std::int64_t cells = INT64_MAX;     // that it may still pass
    std::optional<CellName> seen = {};  // the last cell of the part before

    [[nodiscard]] bool ends_here() {
      return --cells <= 0 || (turns != nullptr && turns->should_yield());
    }
  };
  enum class Walked : std::uint8_t { whole, a_part };
  StoreResult<Walked> walk(const ObjectKey& object, const CellName& first, CellKind last,
                           const Visit& visit, WalkPart& part);
  StoreResult<Walked> load_and_walk(const ObjectKey& object, const CellName& first, CellKind last,
                                    const Visit& visit, WalkPart& part);
  // Walks without a pause, and does not load the object.
  StoreResult<void> walk(const ObjectKey& object, const CellName& first, CellKind last,
                         const Visit& visit);

  // -- changing --
  void note_dirty(std::uint64_t key_hash, bool was_visible);
  ObjectChanges& enter_live(ObjectEntry& entry, Presence existed);
  // The changes of the object in the live generation; made if it has none.
  ObjectChanges& live_changes(ObjectEntry& entry);
  // The dirty cell of this name. `is_new`: the caller knows that there was none.
  Cells::value_type& make_dirty(ObjectEntry& entry, const CellName& name, bool is_new = false);
  template <typename Change>
  void change(const CellKey& key, const Change& change, bool is_new = false);
  void leave_to_checkpoint(ObjectEntry& entry, Cells::iterator cell);
  // Changes a cell that no checkpoint reads.
  template <typename Change>
  void edit(ObjectEntry& entry, Cells::value_type& cell, const Change& change);
  Cells::node_type extract(ObjectEntry& entry, Cells::iterator& cell);
  // True if the disk adds nothing to the value of this register.
  [[nodiscard]] bool hides_its_row(const CellDelta& cell) const;
  // Updates the index of a sorted set or a list, and the known ends of a list or a stream.
  void follow_indexes(ObjectEntry& entry, const CellKey& key, Presence now);
  // Notes when expiry has to look at the key again.
  void follow_deadline(const ObjectKey& object, std::optional<std::int64_t> unix_ms);
  void follow_field_deadline(const CellKey& key, const CellDelta& deadline);
  // True if no cell of this name was ever here: a list element names the op that made it, and
  // nothing lies behind the last entry of a stream.
  [[nodiscard]] bool is_new_element(const CellKey& key, const Dot& dot) const;
  // Removes an element that was added since the last checkpoint. Returns false for any other cell.
  bool pop_element(const CellKey& key, const VersionVector& context);
  // Like `kill`, but never packs the object, so its entry stays valid.
  void kill_cell(const CellKey& key, const VersionVector& context);
  void kill_key(const ObjectKey& object, const VersionVector& context, bool everything);
  // While several nodes take writes, hardly any context covers all ops. But most cover the ops
  // before the live generation, and all registers of the object that they change.
  [[nodiscard]] bool covers_older_ops(const VersionVector& context) const;
  [[nodiscard]] bool covers_registers(const VersionVector& context, const ObjectEntry& entry) const;
  void kill_in_memory(ObjectEntry& entry, const VersionVector& context);
  [[nodiscard]] bool has_many_registers(ObjectEntry& entry) const;
  void drop_registers(ObjectEntry& entry);
  // True if a delete of the key or a flush has killed all registers of the object on disk, so that
  // a walk need not pass over them.
  [[nodiscard]] bool are_stored_registers_killed(const ObjectKey& object) const;
  std::size_t thaw_object(ObjectChanges& object, std::size_t cells);
  [[nodiscard]] std::optional<CellName> first_kept_entry(const ObjectEntry& entry) const;
  void drop_old_entries(ObjectEntry& entry, const CellName& first_kept, std::size_t most);
  void back_to_live(const ObjectChanges& frozen, std::uint8_t mark);
  void drop_clean_cells(ObjectEntry& entry);
  void free_kept();

  const Store& store_;
  const OriginTable& origins_;
  Limits limits_;
  const DeadlineClocks* clocks_;
  ObjectTable objects_;
  StoredFilter stored_;                    // of all objects on disk, and of all dirty ones
  mutable ObjectTable::Found last_found_;  // most lookups repeat the one before
  mutable std::pair<ObjectKey, std::uint64_t> last_hash_{{}, hash_key(ObjectKey())};
  CleanEntries clean_;
  Generation::PackedObjects packed_;  // the clean ones
  std::size_t cell_bytes_ = 0;        // of all entries
  std::size_t packed_bytes_ = 0;
  std::uint32_t generations_ = 1;
  Generation live_ = Generation(1);
  std::shared_ptr<FrozenMemTable> frozen_;
  // The changes that the last checkpoint has written. They are clean, and `thaw` visits them. Empty
  // while a checkpoint runs.
  Generation written_ = Generation(0);
  // Cells that have left the table while a checkpoint reads them.
  struct Kept {
    std::vector<Cells::node_type> replaced;
    std::vector<Cells> dropped;
  };
  Kept kept_;
  std::size_t kept_bytes_ = 0;
  std::uint64_t evicted_bytes_ = 0;
  std::size_t loaded_bytes_ = 0;  // of whole objects, since the last call of `evict`
  std::size_t undecided_ = 0;     // objects of the live generation
  std::size_t frozen_undecided_ = 0;
  LazyFree garbage_;
  Backfills backfills_{limits_.backfill_cells};
  std::uint64_t index_uses_ = 0;
  ScoreIndexes scores_{*this, garbage_, index_uses_, limits_.memory_bytes};
  PositionIndexes positions_{*this, garbage_, index_uses_};
  FieldDeadlines field_deadlines_{*this, garbage_, index_uses_, limits_.memory_bytes / 16};
  HyperLogLogEstimates estimates_{garbage_, index_uses_, limits_.memory_bytes / 256};
  PendingIndexes pending_entries_{*this, garbage_, index_uses_, limits_.plain_cells(),
                                  limits_.memory_bytes / 4};
  RowCache row_cache_{[this] { return rows(); },
                      std::min<std::size_t>(limits_.memory_bytes / 64, 2U << 20)};
  std::optional<VersionVector> older_ops_;  // than the live generation
  RangeTombstones tombstones_;
  DeadCells dead_cells_;
  ScanCursors scan_cursors_;
  KeyLists key_lists_;
  HotKeys hot_keys_;  // among the plain collections
  KeyCounts key_counts_{*this, store_, origins_, live_, frozen_, tombstones_};
  ExpiryQueue expiry_queue_{store_, clocks_};
  bool waits_for_disk_ = true;
  CellValue scratch_;
  PackedWriter packed_writer_{*this};
  ElementCounts element_counts_{*this};
  Warmups warmups_{*this};
  Packer packer_{*this};
  struct Increments {
    std::string stored;
    CellValue value = OriginTotals();
  };
  Increments increments_;  // the cache of `increments`: a write follows most reads
  // Where the next eviction goes on in the first object of the live generation.
  std::optional<CellName> evicted_up_to_;
};

template <typename Change>
void MemTable::edit(ObjectEntry& entry, Cells::value_type& cell, const Change& change) {
  auto& [name, delta] = cell;
  const std::size_t size = heap_size(delta);
  const bool was_visible = is_visible(name, delta);
  change(delta);
  const std::size_t more = heap_size(delta) - size;
  entry.bytes += more;
  cell_bytes_ += more;
  if (live_.has(delta)) {
    live_.account(*live_.object(&entry), more);
  }
  entry.shown += (is_visible(name, delta) ? 1u : 0u) - (was_visible ? 1u : 0u);
}

}  // namespace starling::replica
