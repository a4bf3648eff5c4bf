// The cells in memory, over the state on disk (R5.2, R5.3).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "crdt/list.h"
#include "crdt/small_vector.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/base/lazy_free.h"
#include "server/replica/base/object_key_hash.h"
#include "server/replica/base/yielder.h"
#include "server/replica/memtable/counts.h"
#include "server/replica/memtable/deadlines.h"
#include "server/replica/memtable/field_deadlines.h"
#include "server/replica/memtable/generation.h"
#include "server/replica/memtable/key_lists.h"
#include "server/replica/memtable/object_table.h"
#include "server/replica/memtable/position_index.h"
#include "server/replica/memtable/score_index.h"
#include "server/replica/memtable/stored_filter.h"
#include "storage/store.h"

namespace starling::replica {

struct Existence;  // merged_cells.h

// For people.
[[nodiscard]] StoreError damaged_row();
// A long command was not given another turn.
[[nodiscard]] StoreError stopped();

// All cells of an object are in one sorted map, each at most once. A read takes the cell from
// there, or from the disk. A write changes the cell in place and marks it dirty. If a checkpoint is
// reading the cell, the write changes a copy. An object is loaded whole on first touch unless it is
// large; then its cells are read one by one. Every change, local or remote or replayed, takes the
// same joins (R2.3). Runs on: core strand.
class MemTable {
 public:
  struct Limits {
    std::uint64_t memory_bytes = 256u << 20;
    // An object with more stored rows than this is never loaded as a whole.
    std::size_t whole_object_rows = 4096;
    // A kill of an object with more cells in memory than this does not look at each of them.
    std::size_t wholesale_cells = 1000;
  };
  // Without `clocks`, all deadlines are on the clock of this process.
  MemTable(const Store& store, const OriginTable& origins, const Limits& limits,
           const DeadlineClocks* clocks = nullptr)
      : store_(store), origins_(origins), limits_(limits), clocks_(clocks), stored_(new_filter()) {}

  // The state database has nothing yet.
  void begin_empty() { stored_.begin_empty(); }
  // After a start with data, somebody has to read which keys the state has (FilterWalk).
  [[nodiscard]] bool knows_keys() const { return stored_.is_complete(); }
  [[nodiscard]] StoredFilter new_filter() const { return StoredFilter(limits_.memory_bytes / 8); }
  void know_keys(StoredFilter stored) { stored_.complete(std::move(stored)); }

  // -- reading --
  // The whole cell, empty if there is none. The reference is good until the next call.
  [[nodiscard]] StoreResult<const CellValue*> read(const CellKey& key) {
    return read(key.object, key.cell);
  }
  [[nodiscard]] StoreResult<const CellValue*> read(const ObjectKey& object, const CellName& name);
  // Every stored cell of an object from this name to the last of a kind, in the order of names.
  // With `turns` others run between two cells whenever a turn is over; they must leave this object
  // alone (KeyLocks).
  enum class Walk : std::uint8_t { on, next_kind, stop };
  using Visit = std::function<Walk(const CellName&, const CellValue&)>;
  [[nodiscard]] StoreResult<void> for_each(const ObjectKey& object, const CellName& first,
                                           CellKind last, const Visit& visit,
                                           Yielder* turns = nullptr);
  // How many elements and fields the object has: counted by the checkpoint job at W, and kept up by
  // every change since (R4.1). Reads what it does not know yet, each dirty cell once.
  [[nodiscard]] StoreResult<Counts> counts(const ObjectKey& object);
  // The members of a sorted set by score. Made when it is first asked for, which reads them all,
  // then kept up by every change; good until the next one or the next `evict`. A caller that
  // changes it puts everything back. It is made in `turns`, if there are any, and stays then until
  // each who gave turns has called `release_scores`.
  [[nodiscard]] StoreResult<ScoreIndex*> scores(const ObjectKey& object, Yielder* turns = nullptr);
  void release_scores(const ObjectKey& object);
  [[nodiscard]] bool has_scores(const ObjectKey& object) const { return scored_.contains(object); }
  // The elements of a list by number, read from either end as far as somebody reaches, then kept up
  // by every change. Lent and released as scores are.
  [[nodiscard]] StoreResult<PositionIndex*> positions(const ObjectKey& object,
                                                      const ListReach& reach,
                                                      Yielder* turns = nullptr);
  void release_positions(const ObjectKey& object);
  // The element at an end of a list, if a short look at what memory has of it tells. Good until the
  // next change; empty and null if the list is empty.
  struct Element {
    std::string_view position;
    const DottedCell* cell = nullptr;
  };
  [[nodiscard]] std::optional<Element> at_end(const ObjectKey& object, ListEnd end);
  // Somebody has found out which it is.
  void note_end(const ObjectKey& object, ListEnd end, std::string_view position,
                CellKind kind = CellKind::list_element);
  // The known ends of a list or a stream; null if none is known. Good until the next change.
  [[nodiscard]] const ListBounds* bounds(const ObjectKey& object, CellKind kind) const {
    const ObjectEntry* const entry = this->entry(object);
    return entry == nullptr ? nullptr : entry->bounds(kind);
  }
  // Visits the cells of one kind of a list or a stream backwards, up to `count` of them, from the
  // last one before `before` (empty: from the end). Returns where to go on; nullopt: nowhere.
  [[nodiscard]] StoreResult<std::optional<std::string>> for_each_back(const ObjectKey& object,
                                                                      CellKind kind,
                                                                      const std::string& before,
                                                                      std::size_t count,
                                                                      const Visit& visit);
  // How much of it would have to be read for that. nullopt: so little that it needs no index.
  [[nodiscard]] std::optional<std::size_t> unread(const ObjectKey& object, const ListReach& reach);

  // How many keys a database has, expired ones that nobody has killed yet included: counted by the
  // checkpoint job at W, and kept up since. Looks at every dirty object once of which it is not
  // known whether it existed or exists.
  [[nodiscard]] StoreResult<std::int64_t> key_count(std::uint8_t db);
  // The same, without a look at more than some hundred objects. If there are more, it counts each
  // of them as if it had existed before. Nearly all have: another node has written a key again that
  // is on disk here.
  [[nodiscard]] StoreResult<std::int64_t> rough_key_count(std::uint8_t db);
  // The types and the deadline of a key. Every command asks for them first.
  struct Look {
    std::uint16_t types = 0;      // of which something is present; a bit for each, as `bit_of`
    bool has_increments = false;  // of a string, be they taken away already
    bool has_deadline_cell = false;
    std::optional<std::int64_t> deadline;
    std::int64_t list_elements = 0;
    // Set if fields of the hash have deadlines: the first one ends then (never_expires: none does).
    std::optional<std::int64_t> first_field_ends;
  };
  [[nodiscard]] static constexpr std::uint16_t bit_of(ObjectType type) {
    return static_cast<std::uint16_t>(1u << static_cast<unsigned>(type));
  }
  // The bits of those that have elements, fields or members.
  [[nodiscard]] static std::uint16_t types_with_items(const Counts& counts);
  [[nodiscard]] StoreResult<Look> look(const ObjectKey& object);
  // The rows that a command on this object reads from the disk: the key of one, or a prefix of
  // several. Nullopt if it reads none.
  [[nodiscard]] std::optional<std::string> missing_rows(const ObjectKey& object) const;
  // The value of a string that was never incremented, if it lies in one piece and needs no
  // decoding: good until the next change. Nullopt where `read` has to tell.
  [[nodiscard]] std::optional<std::string_view> plain_text(const ObjectKey& object) const;
  // The same of a counter: its value, and what one origin has added to it.
  struct Count {
    std::int64_t value = 0;
    TotalPart own;  // n is 0 if that is nothing
  };
  [[nodiscard]] std::optional<Count> count(const ObjectKey& object, const Origin& origin) const;
  // Something is there apart from attributes. Loads nothing.
  [[nodiscard]] StoreResult<bool> exists(const ObjectKey& object);

  // Whether reads wait for the disk, as usual, or end with an error there (`would_block`). What
  // changes the tables has to wait.
  void wait_for_disk(bool wait) { waits_for_disk_ = wait; }

  // Somebody will soon ask for what lies at these places: brings it near, all of it at a time,
  // where one after the other would wait for memory at every step. (Chen, Ailamaki, Gibbons, Mowry
  // 2004: group prefetching.) Changes nothing.
  struct PrefetchHint {
    std::uint64_t key_hash = 0;  // of an object
    std::uint32_t element = 0;   // the place of one in it; 0: none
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
  struct DueKey {
    ObjectKey key;
    bool by_row = false;  // a row of the state names it, and is not needed any more
  };
  // Keys whose deadline has come by `now_ms`, each named once: from then on the caller has to see
  // to it. They are hints: the caller looks at the key.
  [[nodiscard]] StoreResult<std::vector<DueKey>> take_due(std::int64_t now_ms, std::size_t count);
  // A few keys of a database that had a deadline when somebody looked last; empty: hardly any has.
  [[nodiscard]] StoreResult<std::vector<ObjectKey>> some_with_deadline(std::uint8_t db) const;
  // As far as the last `take_due` told: when the next one may find something.
  [[nodiscard]] std::optional<std::int64_t> next_deadline() const;
  void hint_deadline(const ObjectKey& object, std::int64_t unix_ms) {
    deadlines_.set_earlier(object, unix_ms);
  }

  // When the first field of a hash ends; nullopt: none expires.
  [[nodiscard]] StoreResult<std::optional<std::int64_t>> first_field_end(const ObjectKey& object);
  // Up to `count` fields of a hash whose deadline has come.
  [[nodiscard]] StoreResult<std::vector<std::string>> ended_fields(const ObjectKey& object,
                                                                   std::int64_t now_ms,
                                                                   std::size_t count);

  // -- conflicts (memtable_conflicts.cc) --
  // The cells that memory has of an object, and whether nothing else is stored.
  struct Glance {
    const Cells* cells = nullptr;
    bool complete = false;
  };
  [[nodiscard]] Glance glance(const ObjectKey& object) const;
  // The whole cell as far as memory tells; null if it would have to be read.
  [[nodiscard]] const CellValue* in_memory(const CellKey& key);
  // A write has met in this object what is not in memory: whether that is a conflict the checkpoint
  // job finds out (R4.2). The object is dirty.
  void leave_undecided(const ObjectKey& object);
  [[nodiscard]] bool any_undecided() const { return undecided_ > 0 || frozen_undecided_ > 0; }
  [[nodiscard]] bool is_undecided(const ObjectKey& object) const;
  // The names of its dirty cells, those that a checkpoint reads included: the job that is to decide
  // may fail. Empty if there is nothing to decide.
  [[nodiscard]] std::vector<CellName> undecided(const ObjectKey& object) const;
  // Of a database, or of all; looks at every dirty object.
  [[nodiscard]] std::vector<ObjectKey> undecided(std::optional<std::uint8_t> db) const;

  // -- changing --
  // `saw_all`: the context covers all that was ever applied here.
  void assign(const CellKey& key, Sibling sibling, const VersionVector& context, bool saw_all);
  void kill(const CellKey& key, const VersionVector& context, bool saw_all);
  void add(const CellKey& key, const TotalPart& part, bool saw_all);
  void reset(const CellKey& key, const ObservedTotal& observed, const Dot& reset_dot, bool saw_all);
  // `everything`: as `saw_all`, so what it kills need not be looked at to know that it is gone.
  void kill_scope(ScopeLevel level, const ObjectKey& scope, const VersionVector& context,
                  bool everything);

  // -- checkpoints --
  [[nodiscard]] bool dirty() const { return !live_.empty() || !tombstones_.empty(); }
  [[nodiscard]] bool freezing() const { return frozen_ != nullptr; }
  // Hands the changes since the last freeze to a checkpoint: all of the log up to `position`. No
  // cell moves. Requires !freezing().
  std::shared_ptr<const FrozenMemTable> freeze(std::uint64_t position);
  // The job has ended. Its cells are clean now, or still dirty if it failed.
  void checkpoint_done(bool ingested);
  // Visits about so many cells that the last checkpoint has written: drops what is not needed in
  // memory, and packs small objects. The next freeze does the rest.
  void thaw(std::size_t cells);
  [[nodiscard]] bool thawing() const { return !written_.empty(); }

  // Drops clean objects and cells until the memtable is within its bound.
  void evict();
  // Of clean cells, by all evictions together.
  [[nodiscard]] std::uint64_t evicted_bytes() const { return evicted_bytes_; }
  // Dropped structures that take long to free.
  [[nodiscard]] LazyFree& garbage() { return garbage_; }
  // Dirty cells may not grow further until a checkpoint has gone through: only clean ones can
  // leave. `others`: what else waits for it, in bytes.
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

 private:
  friend class ObjectWalk;
  // The entry of an object in memory; null if there is none.
  [[nodiscard]] ObjectTable::Found find(const ObjectKey& object) const;
  // The same, and null if it is packed: then it is as if memory had nothing.
  [[nodiscard]] ObjectEntry* entry(const ObjectKey& object) const { return find(object).entry; }
  // Memory has nothing of it, and neither has the state.
  [[nodiscard]] bool nowhere(const ObjectTable::Found& found, const ObjectKey& object) const {
    return found.entry == nullptr && found.packed == nullptr && !stored_.may_hold(hash_key(object));
  }
  // The key of the object if a part of it is not on disk yet. Nullopt also if the object was made
  // and deleted since the last checkpoint, so that nobody can see anything of it.
  [[nodiscard]] std::optional<ObjectKey> dirty_key(const EntryHeader& object) const;
  [[nodiscard]] bool came_and_went(const PackedObject& packed) const;
  // Drops a string that was made and deleted since the last checkpoint. A walk over all keys does
  // this, so that the next one need not pass over it. A delete does not: without the rest of the
  // string in memory, the next command for this key would read the disk.
  void drop_if_gone(EntryHeader& object);
  // Unpacked if it is packed, made if there is nothing.
  [[nodiscard]] ObjectEntry& hold(const ObjectKey& object);
  // Forgets the entry if it says nothing.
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
  static constexpr std::size_t most_packed_bytes = 4096;
  static_assert(most_packed_bytes < PackedObject::most_row_bytes);
  enum class Where : std::uint8_t { clean, frozen, live };
  [[nodiscard]] Where where_is(const PackedObject& packed) const;
  ObjectEntry& unpack(PackedObject& packed);
  void unpack_dirty(PackedObject& packed, Where where, ObjectEntry& entry);
  // False, and nothing is done, unless it is small, and all that memory has of it is clean.
  bool pack(ObjectEntry& entry);
  void keep_clean(PackedObject& packed);
  PackedObject::Ptr forget(PackedObject& clean);
  void drop_clean(PackedObject& packed);
  [[nodiscard]] static bool is_string(const Cells& cells);
  [[nodiscard]] Look look(PackedObject& string) const;
  [[nodiscard]] const CellValue& read(PackedObject& string, CellKind kind);
  void visit_string(const PackedObject& string, const CellName& first, CellKind last,
                    const Visit& visit) const;
  [[nodiscard]] CellValue unpacked(CellKind kind, std::string_view cell) const;
  // Of a string; empty if nothing is stored. Good until somebody asks for others.
  [[nodiscard]] CellValue& increments(std::string_view stored);
  // The next one goes, unless it was used and is to be spared.
  bool evict_packed(bool spare);
  bool evict_clean(bool spare);
  void evict_beside_changes(std::size_t goal);
  bool evict_clean_cells(ObjectEntry& entry, std::size_t goal);
  // -- strings, written in one piece (memtable_strings.cc) --
  struct Below {  // the live generation
    bool existed = false;
    std::uint8_t stored_rows = 0;  // that may be there
  };
  [[nodiscard]] static Below below_live(const PackedObject* packed, Where where);
  [[nodiscard]] std::optional<PackedObject*> string_to_change(const ObjectKey& object);
  // These change it if it lies in one piece, or can. By who had seen all that is here. An edit is
  // given the cell as it is stored, appends what it becomes, and tells whether that shows anything.
  template <typename Edit>
  bool change_string(const CellKey& key, const Edit& edit);
  template <typename Change>
  bool edit_increments(std::string_view before, std::string& now, const Change& change);
  bool assign_string(const CellKey& key, const Sibling& sibling);
  bool kill_string(const CellKey& key);
  bool add_to_string(const CellKey& key, const TotalPart& part);
  bool reset_string(const CellKey& key, const ObservedTotal& observed, const Dot& reset_dot);
  bool kill_whole_string(const ObjectKey& object);
  void write_string(const ObjectKey& object, PackedObject* old, const StringCells& cells,
                    bool is_visible);
  void kill_strings(const RangeTombstone& marker, bool everything);
  std::size_t thaw_strings(std::size_t most);
  void unfreeze_strings(Generation& frozen);

  // -- reading --
  StoreResult<ObjectEntry*> load(const ObjectKey& object) { return load(hold(object)); }
  StoreResult<ObjectEntry*> load(ObjectEntry& entry);
  [[nodiscard]] StoreResult<std::vector<std::pair<CellName, CellValue>>> stored_cells(
      const ObjectEntry& entry) const;
  StoreResult<const CellValue*> read(ObjectEntry& entry, const CellName& name);
  // Joins a partial cell with its base on disk. `stored`: the bytes of its row, if the caller has
  // them at hand.
  StoreResult<const CellValue*> whole(ObjectEntry& entry, Cells::iterator cell,
                                      const std::string* stored = nullptr);
  void join(ObjectEntry& entry, Cells::iterator cell, CellValue base);
  const CellValue& put_clean(ObjectEntry& entry, const CellName& name, CellValue value);
  [[nodiscard]] StoreResult<CellValue> base(const ObjectKey& object, const CellName& name) const;
  // From its row, range tombstones applied.
  [[nodiscard]] StoreResult<CellValue> base_of(const ObjectKey& object, CellKind kind,
                                               std::string_view stored) const;
  [[nodiscard]] StoreResult<CellValue> decode(const ObjectKey& object, CellKind kind,
                                              std::string_view stored) const;
  void apply_markers(const ObjectKey& object, CellValue& value) const;
  // `seen`: the cell at which the walk was cut before, which is not visited again, or is cut now.
  enum class Walked : std::uint8_t { whole, a_part };
  StoreResult<Walked> walk(const ObjectKey& object, const CellName& first, CellKind last,
                           const Visit& visit, Yielder* turns, std::optional<CellName>& seen);
  // At once, without loading anything.
  StoreResult<void> walk(const ObjectKey& object, const CellName& first, CellKind last,
                         const Visit& visit);

  // -- changing --
  void note_dirty(std::uint64_t key_hash, bool is_new);
  ObjectChanges& enter_live(ObjectEntry& entry, Presence existed);
  // The dirty cell of this name. `is_new`: the caller knows that there was none.
  Cells::value_type& make_dirty(ObjectEntry& entry, const CellName& name, bool is_new = false);
  template <typename Change>
  void change(const CellKey& key, const Change& change, bool is_new = false);
  void leave_to_checkpoint(ObjectEntry& entry, Cells::iterator cell);
  // Changes a cell that no checkpoint reads.
  template <typename Change>
  void edit(ObjectEntry& entry, Cells::value_type& cell, const Change& change);
  Cells::node_type extract(ObjectEntry& entry, Cells::iterator& cell);
  // Notes when expiry has to look at the key again.
  void follow_deadline(const ObjectKey& object, const CellValue& deadline);
  void follow_field_deadline(const CellKey& key, const CellValue& deadline);
  [[nodiscard]] StoreResult<void> know_field_deadlines(const ObjectKey& object);
  // No cell of this name was ever here: a list element names the op that made it, and nothing lies
  // behind the last entry of a stream.
  [[nodiscard]] bool is_new_element(const CellKey& key, const Dot& dot) const;
  // Removes an element that was added since the last checkpoint. False: it was not.
  bool pop_element(const CellKey& key, const VersionVector& context);
  void kill_key(const ObjectKey& object, const VersionVector& context, bool everything);
  void kill_in_memory(ObjectEntry& entry, const VersionVector& context);
  void drop_registers(ObjectEntry& entry);
  std::size_t thaw_object(ObjectChanges& object, std::size_t cells);
  [[nodiscard]] std::optional<CellName> first_kept_entry(const ObjectEntry& entry) const;
  void drop_old_entries(ObjectEntry& entry, const CellName& first_kept, std::size_t most);
  void back_to_live(const ObjectChanges& frozen, std::uint8_t mark);
  void drop_clean_cells(ObjectEntry& entry);
  void free_kept();

  // -- counting --
  [[nodiscard]] bool marked(const ObjectKey& object) const;
  // As far as memory tells.
  [[nodiscard]] static Presence presence_in(ObjectEntry& entry, const CellName& name);
  // Of the other half of a hash field or member.
  [[nodiscard]] static Presence presence_of_twin(ObjectEntry& entry, const CellName& name);
  // Follows the change of a dirty cell, which had a value `before` or had none.
  void count_change(ObjectEntry& entry, const Cells::value_type& cell, Presence before);
  void count_known_change(ObjectEntry& entry, const CellName& name, Presence before, Presence now);
  [[nodiscard]] static bool has_uncounted(const ObjectEntry& entry);
  static void all_counted(ObjectEntry& entry);
  [[nodiscard]] StoreResult<CellValue> stored_cell(const Snapshot& rows, const ObjectKey& object,
                                                   const CellName& name) const;
  StoreResult<void> count_rest(ObjectEntry& entry);
  StoreResult<void> count_rest(ObjectEntry& entry, ObjectChanges& changes, const Snapshot& rows);
  [[nodiscard]] StoreResult<Counts> counts(ObjectEntry& entry);
  StoreResult<std::optional<Counts>> stored_counts(ObjectEntry& entry);
  StoreResult<Counts> walk_counts(ObjectEntry& entry);

  // -- order --
  // The common facts about an index of scores or positions.
  struct Order {
    std::size_t counted = 0;  // bytes, in `order_bytes_`
    std::uint64_t used = 0;   // the greater, the later
    unsigned keepers = 0;     // who use it in turns: while there are any, it stays
  };
  // After it has changed. Commands also put in what they have not committed, and take it out again:
  // what room that leaves behind is counted when somebody asks next.
  template <typename Indexed>
  void weigh(Indexed& order) {
    constexpr std::size_t entry_size = 256;
    const std::size_t bytes = entry_size + order.index.bytes();
    order_bytes_ = order_bytes_ - std::exchange(order.counted, bytes) + bytes;
  }
  // An index over the members of an object, and those whose cells have changed since.
  struct Scored : Order {
    ScoreIndex index;
    std::vector<std::string> noted;
    std::size_t follow_at = 0;  // that many
  };
  void note_member(const CellKey& key);
  void follow(const ObjectKey& object, Scored& scored);
  StoreResult<void> catch_up(const ObjectKey& object, Scored& scored);
  static void set_score(Scored& scored, const std::string& name, const CellValue& base,
                        const CellValue& increments);
  StoreResult<ScoreIndex> make_scores(const ObjectKey& object, Yielder* turns);
  void drop_scores(const ObjectKey& object);
  // Drops those not used for longest until all of them together have no more bytes than this.
  void shrink_orders(std::size_t goal);
  // -- of lists (memtable_positions.cc) --
  struct Listed : Order {
    PositionIndex index;
    std::vector<std::string> noted;  // changed, and it is not known whether they are there
  };
  [[nodiscard]] Listed* listed(const ObjectKey& object);  // null if there is none
  void note_position(ObjectEntry& entry, const CellKey& key, const CellDelta& cell);
  StoreResult<void> catch_up(const ObjectKey& object, Listed& listed);
  StoreResult<void> read_on(const ObjectKey& object, PositionIndex& index);
  StoreResult<void> read_back(const ObjectKey& object, PositionIndex& index);
  void drop_positions(const ObjectKey& object);

  // -- counting keys (memtable_key_count.cc) --
  // As far as memory tells: whether the object exists, and whether it existed before its first
  // change in the live generation.
  [[nodiscard]] static Presence exists_now(const ObjectEntry& entry);
  [[nodiscard]] Presence existed(const ObjectEntry& entry) const;
  // After a change of this cell.
  void note_existence(ObjectEntry& entry, const CellName& name);
  void keys_were_killed(const RangeTombstone& tombstone, bool everything);
  void forget_existence(ObjectChanges& dirty);
  void freeze_key_counts();
  void unfreeze_key_counts(const Generation& frozen);
  StoreResult<std::int64_t> count_keys_below(std::uint8_t db, bool looks);
  StoreResult<std::int64_t> walk_keys(std::uint8_t db);
  StoreResult<void> settle_existence(std::uint8_t db);
  [[nodiscard]] static std::vector<ObjectChanges*> in_place_order(
      std::vector<ObjectChanges*> objects);
  [[nodiscard]] StoreResult<Existence> existence_below(const ObjectEntry& entry,
                                                       RowIterator& rows) const;

  const Store& store_;
  const OriginTable& origins_;
  Limits limits_;
  const DeadlineClocks* clocks_;
  ObjectTable objects_;
  StoredFilter stored_;                    // of all objects on disk, and of all dirty ones
  mutable ObjectTable::Found last_found_;  // nearly every lookup asks for the one before again
  // Entries without dirty cells, and packed objects that are clean.
  boost::intrusive::list<ObjectEntry, boost::intrusive::constant_time_size<false>> clean_;
  Generation::Pieces packed_;
  std::size_t cell_bytes_ = 0;  // of all entries
  std::size_t packed_bytes_ = 0;
  std::uint32_t generations_ = 1;
  Generation live_ = Generation(1);
  std::shared_ptr<FrozenMemTable> frozen_;
  // On disk, so clean; `thaw` visits them. None while a checkpoint runs.
  Generation written_ = Generation(0);
  // Cells that have left the table while a checkpoint reads them.
  struct Kept {
    std::vector<Cells::node_type> replaced;
    std::vector<Cells> dropped;
  };
  Kept kept_;
  std::size_t kept_bytes_ = 0;
  std::uint64_t evicted_bytes_ = 0;
  std::size_t undecided_ = 0;  // objects of the live generation
  std::size_t frozen_undecided_ = 0;
  std::unordered_map<ObjectKey, Scored, ObjectKeyHash> scored_;
  std::unordered_map<ObjectKey, Listed, ObjectKeyHash> listed_;
  std::pair<const ObjectKey, Listed>* last_listed_ = nullptr;
  std::size_t order_bytes_ = 0;  // of both
  std::uint64_t order_uses_ = 0;
  RangeTombstones tombstones_;
  KeyLists key_lists_;
  std::map<std::uint8_t, std::int64_t> keys_below_;  // before the live generation, if known
  FieldDeadlines field_deadlines_;
  Deadlines deadlines_;         // of the live generation
  Deadlines frozen_deadlines_;  // of the frozen one: soon rows
  // The index on the disk is in the order of the clocks that wrote the deadlines. Each clock that
  // differs from the others needs a cursor of its own.
  struct RowCursor {
    std::int64_t ahead_ms = 0;         // this clock, before that of this process
    std::int64_t through = -1;         // rows up to here and …
    std::string row;                   // … up to this one were given out
    std::optional<std::int64_t> next;  // the deadline of the row after it, if it was looked at
  };
  void follow_clocks();
  StoreResult<void> take_rows(const Snapshot& snapshot, RowCursor& cursor, std::int64_t now_ms,
                              std::size_t count, std::vector<DueKey>& due);
  [[nodiscard]] std::int64_t rows_taken_through() const;
  // Hints from before a clock was known: some of them may be due earlier than they say.
  std::deque<Deadlines> old_hints_;
  std::vector<RowCursor> row_cursors_{1};
  std::uint64_t followed_ = 0;  // revision of the clocks that the cursors follow
  // The state database, as far as a read may go now.
  [[nodiscard]] std::unique_ptr<Snapshot> rows() const {
    return waits_for_disk_ ? store_.snapshot() : store_.cached_snapshot();
  }

  bool waits_for_disk_ = true;
  CellValue scratch_;
  std::string changed_cell_;  // scratch of change_string
  struct Increments {
    std::string stored;
    CellValue value = OriginTotals();
  };
  Increments increments_;  // of the string that was asked for last: it is likely to be changed next
  // Where the next eviction goes on in the first object of the live generation.
  std::optional<CellName> evicted_up_to_;
  LazyFree garbage_;
};

template <typename Change>
void MemTable::edit(ObjectEntry& entry, Cells::value_type& cell, const Change& change) {
  auto& [name, delta] = cell;
  const std::size_t size = cell_size(name, delta);
  const bool was_visible = is_visible(name, delta);
  change(delta);
  const std::size_t more = cell_size(name, delta) - size;
  entry.bytes += more;
  cell_bytes_ += more;
  if (live_.has(delta)) {
    live_.account(*live_.object(&entry), more);
  }
  entry.shown += (is_visible(name, delta) ? 1u : 0u) - (was_visible ? 1u : 0u);
}

}  // namespace starling::replica
