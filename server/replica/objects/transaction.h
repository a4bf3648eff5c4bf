// A transaction: the reads and writes of one entry. Nobody else sees the writes before the replica
// applies the finished entry (R2.3).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "crdt/entry.h"
#include "crdt/types/stream.h"
#include "server/replica/base/yielder.h"
#include "server/replica/memtable/memtable.h"
#include "server/replica/objects/eviction_marks.h"
#include "server/replica/objects/group_starts.h"
#include "server/replica/objects/key_guard.h"
#include "server/replica/objects/key_uses.h"
#include "server/replica/objects/overlay.h"
#include "server/replica/objects/pending_ops.h"
#include "server/replica/objects/removed_ttls.h"
#include "server/replica/objects/types/score_order.h"

namespace starling::replica {

class Transaction;

// The most bytes of the ops of an entry. The rest is for its header and the names of origins.
inline constexpr std::size_t max_entry_payload = max_entry_size - (64u << 10);

// A visitor that adds the names of visible counter cells to `names`.
[[nodiscard]] MemTable::Visit collect_counters(std::vector<CellName>& names);

// A long command, which shares the main thread with others (decision 0008). If the command writes
// much, its ops become several entries, so that no node has to apply too much at once. Key locks
// hide the unfinished result from other commands on this node. Other nodes may see it.
class LongRun : public Yielder {
 public:
  // Writes the ops of the transaction as an entry. Then other commands may run.
  virtual void write_part(Transaction& transaction) = 0;
  // Pauses until the state on disk has all changes so far, and its derived rows. Returns false if
  // no checkpoint can be expected, or if the command must stop.
  virtual bool await_checkpoint() = 0;
  // The objects that the entries so far have changed. An object may be listed several times.
  std::vector<ObjectKey> written;
};

// The limits on the writes of this node while a member runs an older version (decision 0047).
struct FeatureRules {
  StreamTag tag = 1;              // keeps its stream IDs apart from those of other members
  std::string problem;            // why it may not write format 2, for people; empty if it may
  bool allows_format_4 = true;    // the cluster has that format, and every member knows it
  std::string level_6_problem{};  // like `problem`, for the types of feature level 6
  std::string level_7_problem{};  // like `problem`, for several values in one register
};

// The state of the group on which a transaction depends, besides the memtable. All pointers must
// outlive the transaction. The defaults suit a transaction that only reads.
struct TransactionContext {
  static const FeatureRules no_feature_rules;  // they allow every write

  const VersionVector* applied = nullptr;  // V before the entry
  const FeatureRules* feature_rules = &no_feature_rules;
  GroupStarts* group_starts =
      nullptr;  // where reads of consumer groups start; null: at the first entry
  const EvictionMarks* eviction_marks = nullptr;
  const RemovedTtls* removed_ttls = nullptr;  // null unless the eviction policy is volatile
  bool is_single_node = false;                // the cluster has no other member
};

// A transaction collects ops, and keeps the changed cells in an overlay over the memtable. Each op
// takes the next dot. Later commands of the same entry see the changes of earlier ones. To undo
// everything, discard the transaction.
// Example: `SADD fruit apple` for a new key, at node a after its op 6, gives two ops:
//   (a, 7): assign the header of the set
//   (a, 8): assign the element apple
// After a store error all reads return nothing. So the caller checks `error` once, at the end, and
// discards a transaction that failed.
// Runs on: main thread, within one step.
class Transaction {
 public:
  // `first`: the n of the first dot. `now_ms`: the time that decides which keys have expired (unix
  // ms).
  Transaction(MemTable& memtable, const Origin& origin, std::uint64_t first, Hlc hlc,
              std::int64_t now_ms = 0, const TransactionContext& context = {})
      : memtable_(memtable),
        origin_(origin),
        first_(first),
        hlc_(hlc),
        now_ms_(now_ms),
        context_(context) {}

  [[nodiscard]] const std::optional<StoreError>& error() const { return error_; }

  // -- memory (transaction_memory.cc) --
  // Call this before each command of a client. From then on --command-memory bounds the copies of
  // that command together with the ops of the entry. The node's own writes have no such limit.
  void begin_command() {
    request_.is_limited = true;
    if (charged_bytes_ > 0) {
      end_copies();
    }
  }
  // Call this before the command keeps a copy of `bytes`, such as an element in a vector. If there
  // is no room, the transaction fails, and the result is false. A long command that has written a
  // part is never refused.
  bool charge(std::size_t bytes);
  // Undoes `charge` for a copy that is freed before the end of the command.
  void uncharge(std::size_t bytes);

  // -- long commands --
  // Stops the command when it reads more cells than this. Then `too_long` is true, and the command
  // runs again as a long command. So it must have no effects outside the transaction before its
  // end.
  void set_max_steps(std::size_t steps) { request_.steps_left = steps; }
  [[nodiscard]] bool too_long() const { return request_.too_long; }
  // True if the command was stopped and has to run again. Its results so far are useless.
  [[nodiscard]] bool must_retry() const {
    return request_.too_long || (error_ && error_->code == StoreError::Code::would_block);
  }
  // Makes the command a long command, which pauses through `run`.
  void set_long_run(LongRun& run) { request_.long_run = &run; }
  [[nodiscard]] bool is_long() const { return request_.long_run != nullptr; }
  // Like `step`, but a long command first writes its ops so far, so that it can pause.
  bool end_part();
  // Writes the command as one entry, even if it is long. A command needs this if it may still be
  // refused after its first write.
  void keep_in_one_entry() { request_.has_parts = false; }
  // The same for the ops so far and those of `write`. Later ops may go into further parts.
  void keep_in_one_entry(const std::function<void()>& write);
  // Begins a new entry after a pause, because other commands may have written meanwhile. Requires
  // that no ops are left to write.
  void start_anew(std::uint64_t first, Hlc hlc, std::int64_t now_ms);
  // For loops that read no cells. Counts like a read of `steps` cells, and lets other commands run
  // if a pause is due. Returns false if the command must stop.
  bool step(std::size_t steps = 1);
  // Runs work that does not use the transaction, such as sorting a million names. In a long command
  // it runs on another thread, and other commands run meanwhile.
  void run_off_thread(const std::function<void()>& work);
  // Like LongRun::await_checkpoint, and makes the command a long command first. Returns false also
  // if the command may not pause, as in MULTI.
  [[nodiscard]] bool await_checkpoint();
  // Keeps all ops of `write` in one entry, even if the command is written as several. For cells
  // that mean nothing without each other.
  void together(const std::function<void()>& write);
  // Frees a large structure on another thread (LazyFree). `nodes`: its number of allocations.
  template <typename T>
  void discard(T&& garbage, std::size_t nodes) {
    memtable_.garbage().add(std::forward<T>(garbage), nodes);
  }
  // True if the cluster has no other member. Then no concurrent remove can exist, and SADD need not
  // write an existing element again. A node that joins later first takes over everything. Also true
  // in a batch, because strong keys have one writer.
  [[nodiscard]] bool alone() const { return context_.is_single_node || is_batch(); }
  // A node may join while a long command pauses.
  void set_single_node(bool alone) { context_.is_single_node = alone; }
  // The context of the trace to which the writes belong; empty: none is recorded. It must outlive
  // the transaction.
  void set_trace(std::string_view trace) { request_.trace = trace; }
  [[nodiscard]] std::string_view trace() const { return request_.trace; }
  void set_blocking_pop() { is_blocking_pop_ = true; }
  [[nodiscard]] bool is_blocking_pop() const { return is_blocking_pop_; }
  [[nodiscard]] StreamTag stream_tag() const { return alone() ? 0 : context_.feature_rules->tag; }
  // False if a member does not know the data of format 2 yet. The transaction then has an error.
  [[nodiscard]] bool may_write_format_2();
  // The same for the types of feature level 6. `Object::create` calls it.
  bool may_write_level_6();
  [[nodiscard]] const std::string& level_7_problem() const {
    return context_.feature_rules->level_7_problem;
  }
  [[nodiscard]] bool may_write_format_4() const { return context_.feature_rules->allows_format_4; }
  [[nodiscard]] GroupStarts* group_starts() const { return context_.group_starts; }
  [[nodiscard]] std::int64_t now_ms() const { return now_ms_; }
  [[nodiscard]] Hlc hlc() const { return hlc_; }
  [[nodiscard]] const Origin& origin() const { return origin_; }  // the writer

  // -- key eviction --
  // Reports the keys that the command uses to `uses`, which must be on. Null: reports nothing.
  void set_key_uses(KeyUses* uses) { uses_ = uses; }
  void note_use(const ObjectKey& key) {
    if (uses_ != nullptr) [[unlikely]] {
      uses_->note_use(hash_key(key));
    }
  }
  // True if an eviction has hidden the key, and expiry has not deleted it yet.
  [[nodiscard]] bool is_evicted(const ObjectKey& key) {
    return context_.eviction_marks != nullptr && !context_.eviction_marks->empty() &&
           context_.eviction_marks->cover(dotted(key, {CellKind::deadline, {}}));
  }
  // True if another member may be evicting a key only because it has a TTL.
  [[nodiscard]] bool may_race_volatile_eviction() const {
    return context_.removed_ttls != nullptr && !alone();
  }
  // True if such a member may still see a TTL at this key, which this node has deleted.
  [[nodiscard]] bool may_have_lost_ttl(const ObjectKey& key) {
    return has_changed(key) || context_.removed_ttls->may_contain(hash_key(key));
  }
  // Adds the size of an evicted key. This marks the kills and deadlines of the entry as evictions.
  void count_evicted(std::uint64_t bytes) { evicted_bytes_ += bytes; }
  [[nodiscard]] std::uint64_t evicted_bytes() const { return evicted_bytes_; }

  // -- strong keys (transaction_batch.cc) --
  // Null: any key may be read. The guard must outlive its request.
  void set_guard(KeyGuard* guard) { request_.guard = guard; }
  [[nodiscard]] KeyGuard* guard() const { return request_.guard; }
  // Call these before a command uses a key, or flushes a database (nullopt: all). The transaction
  // fails if its guard objects.
  void touch(const ObjectKey& key) {
    if (request_.guard != nullptr && !error_ && !request_.guard->allows(key)) [[unlikely]] {
      stop_for_guard();
    }
  }
  void touch_database(std::optional<std::uint8_t> db);
  // A batch is a transaction of S. It holds several requests, which succeed or fail one by one.
  [[nodiscard]] bool is_batch() const { return is_strong(origin_); }
  // Keeps the ops of the current request of a batch. If it has failed, discards them and returns
  // the error. `error` then tells whether the batch as a whole is lost.
  [[nodiscard]] std::optional<StoreError> end_request();
  // A deadline as this origin stores it.
  [[nodiscard]] std::int64_t stored_deadline(std::int64_t unix_ms) const;

  // V before this entry, and the ops of the entry so far (R1.3).
  [[nodiscard]] VersionVector causal_context() const;

  // Returns a cell with the changes of this entry; empty if there is none. The reference is valid
  // until the next call.
  [[nodiscard]] const CellValue& read(const ObjectKey& object, const CellName& name);
  [[nodiscard]] const CellValue& read(const CellKey& key) { return read(key.object, key.cell); }
  // These three copy nothing from the memtable. Their views are valid until the next call.
  // The bytes of a cell as on disk; nullopt if this entry has changed the cell.
  [[nodiscard]] std::optional<std::string_view> stored(const ObjectKey& object,
                                                       const CellName& name);
  // Whether a dotted cell has a value, and the payload of its winner.
  [[nodiscard]] bool has(const ObjectKey& object, const CellName& name);
  [[nodiscard]] std::optional<std::string_view> payload(const ObjectKey& object,
                                                        const CellName& name);
  // The types under a key, and its deadline.
  [[nodiscard]] MemTable::Look look(const ObjectKey& object);
  // The first deadline of the key or of its fields that is still to come.
  [[nodiscard]] std::optional<std::int64_t> next_deadline(const ObjectKey& object);
  // Like `read`, for a dotted cell (class D) or a counter cell (class L).
  [[nodiscard]] const DottedCell& dotted(const ObjectKey& object, const CellName& name);
  [[nodiscard]] const DottedCell& dotted(const CellKey& key) {
    return dotted(key.object, key.cell);
  }
  [[nodiscard]] const OriginTotals& totals(const ObjectKey& object, const CellName& name);
  [[nodiscard]] const OriginTotals& totals(const CellKey& key) {
    return totals(key.object, key.cell);
  }
  // Visits the cells of an object in the order of names, from `first` to the last cell of kind
  // `last`.
  void for_each(const ObjectKey& object, const CellName& first, CellKind last,
                const MemTable::Visit& visit);
  void for_each(const ObjectKey& object, const MemTable::Visit& visit) {
    for_each(object, CellName::first_at(CellKind{0}), CellKind{0xFF}, visit);
  }
  // Visits the visible cells of one kind of a list or a stream backwards, from the last one before
  // `before`; empty: from the end.
  void for_each_back(const ObjectKey& object, CellKind kind, const std::string& before,
                     const MemTable::Visit& visit);
  // The numbers of elements, fields and members, with the changes of this entry.
  [[nodiscard]] Counts counts(const ObjectKey& object);
  // True if some field or member has increments. `kind`: that of their registers.
  [[nodiscard]] bool has_totals_beside(const ObjectKey& object, CellKind kind);
  // Calls `use` with the members of a sorted set by score, with the changes of this entry. `use`
  // must not use the transaction, and the order is valid only during the call.
  void by_score(const ObjectKey& object, const std::function<void(const ScoreOrder&)>& use);
  // The position of the list element with this number, counted from this end; empty if there is
  // none.
  [[nodiscard]] std::string position(const ObjectKey& object, ListEnd end, std::size_t number);
  // The pending entries of a stream, valid until the next call. Null if the stream gets no index,
  // or if this entry has changed the stream. The caller then walks the cells.
  [[nodiscard]] const PendingIndex* pending_index(const ObjectKey& stream);
  // The dot of the next op. The position of a new list element contains it.
  [[nodiscard]] Dot upcoming() {
    part();
    return next_dot();
  }

  // Elements, fields and members are counted. If `seen` does not tell whether the cell existed, a
  // later read of the object or its counts has to read the old cell. Other cells need no `seen`.
  void assign(CellKey key, Payload bytes, Seen seen = {});
  void remove(CellKey key, Seen seen = {});
  // Adds to the total of this origin. `own`: its part before, if the caller has read the cell; null
  // if there is none. Without the argument, the function reads the cell.
  void increment(CellKey key, const Total& delta);
  void increment(CellKey key, const Total& delta, const TotalPart* own);
  // Resets the totals in a counter cell that this node has seen. Writes nothing if there are none.
  void reset(CellKey key);
  // Deletes an object: one kill for all its dotted cells, and one reset for each counter cell. The
  // caller has already reset the counter cells before `from`. `expired`: tells other nodes that the
  // key had expired.
  void kill(const ObjectKey& object, bool expired = false,
            const CellName& from = CellName::first_at(CellKind{0}));
  // Hides an object at once by a deadline that has passed, and leaves the delete to expiry.
  void expire_now(const ObjectKey& object);
  // Kills every dotted cell of a database, or of the group (then `db` is ignored). The caller must
  // have reset the counters in this scope; `kill_database` (keyspace.h) does both.
  void kill_all(ScopeLevel level, std::uint8_t db);

  // -- for commands on a whole database (keyspace.h) --
  [[nodiscard]] MemTable& memtable() { return memtable_; }
  // The keys of a database that this entry may have changed. All other keys are as in the memtable,
  // unless the database is `emptied`.
  [[nodiscard]] std::vector<ObjectKey> touched(std::uint8_t db);
  [[nodiscard]] bool has_touched(const ObjectKey& object) {
    settle(object);
    return overlay_.find(object) != nullptr;
  }
  // False if the memtable has the present value of the object.
  [[nodiscard]] bool has_changed(const ObjectKey& object) {
    return has_touched(object) || emptied(object.db);
  }
  // An upper bound of the names of the cells of this kind in a stream. That cell may have been
  // removed. Empty: there is no such cell.
  [[nodiscard]] std::string last_name(const ObjectKey& object, CellKind kind);
  // A lower bound of those names, for a stream that this entry has changed.
  [[nodiscard]] std::string first_name(const ObjectKey& object, CellKind kind);
  // True if this entry has killed the whole database. Then only `touched` keys can exist.
  [[nodiscard]] bool emptied(std::uint8_t db) const { return overlay_.emptied(db); }
  // Keeps the first error. Later ones may follow from it, because reads return nothing then.
  void fail(StoreError error) {
    if (!error_) {
      error_ = std::move(error);
    }
  }

  // True if the memtable has the present value of every object.
  [[nodiscard]] bool empty() const { return ops_.empty() && hidden_.empty(); }
  [[nodiscard]] bool writes_nothing() const { return ops_.empty(); }

  // -- expired fields of hashes (transaction_hidden.cc) --
  // The removes and resets of `work` hold for this transaction alone. Another node may have renewed
  // the fields, so expiry decides when they go. Such a change becomes an op only before a write
  // that would mix with the hidden data.
  void hide(const std::function<void()>& work);
  [[nodiscard]] bool is_hiding() const { return is_hiding_; }
  [[nodiscard]] bool has_hidden(const ObjectKey& object) const { return hidden_.contains(object); }
  // Writes the hidden changes of a field. Returns false if there are none.
  bool write_hidden_field(const ObjectKey& object, std::string_view field);
  // For expiry itself: fields with deadlines up to this time are deleted, and none are hidden.
  void set_expires_through(std::int64_t unix_ms) { request_.expires_through_ms = unix_ms; }
  [[nodiscard]] std::optional<std::int64_t> expires_through() const {
    return request_.expires_through_ms;
  }

  [[nodiscard]] std::size_t op_count() const { return ops_.size(); }
  [[nodiscard]] std::span<const Op> ops() const { return ops_; }
  // The objects that earlier entries of this long command have changed. `ops` has only the ops of
  // the present entry.
  [[nodiscard]] std::span<const ObjectKey> written_in_parts() const {
    return request_.long_run != nullptr ? request_.long_run->written : std::span<const ObjectKey>();
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool fits_entry() const {
    return bytes_ <= max_entry_payload && ops_.size() <= max_ops_per_entry && fits_memory();
  }
  // The error for ops that do not fit, by their bytes, their number or their memory.
  [[nodiscard]] StoreError too_large() const;
  // Moves the ops out, to be written as an entry. The transaction gets the memory of `ops`, which
  // must be empty, in return. A long command that is stopped then may still call the transaction,
  // so nothing here may refer to these ops any more.
  void take_ops(std::vector<Op>& ops) {
    pending_.clear();
    if (request_.long_run != nullptr) {
      note_written();
    }
    ops_.swap(ops);
  }
  [[nodiscard]] std::vector<Op> take_ops() {
    std::vector<Op> ops;
    take_ops(ops);
    return ops;
  }
  // Takes over the memory of an empty list of ops. Call it before the first op.
  void reuse(std::vector<Op>& empty) { ops_.swap(empty); }

 private:
  // The settings of one request. A batch has several requests, and resets these between them.
  struct Request {
    std::optional<std::size_t> steps_left;
    bool too_long = false;
    bool has_parts = true;    // a long command may write several entries
    bool is_limited = false;  // by --command-memory
    LongRun* long_run = nullptr;
    KeyGuard* guard = nullptr;
    std::string_view trace;
    std::optional<std::int64_t> expires_through_ms;
  };

  void stop_for_guard() { fail({StoreError::Code::would_block, ""}); }
  void rebuild_overlay();
  // Counts cells against `set_max_steps`. Returns false if the limit is reached.
  bool spend(std::size_t steps);
  [[nodiscard]] bool writes_parts() const {
    return request_.long_run != nullptr && request_.has_parts;
  }
  [[nodiscard]] bool fits_memory() const;
  bool index_fits(std::size_t bytes);  // the transaction fails if it does not
  void end_copies();
  void drop_overwritten_value(const CellKey& key);
  // Called before each read that may load the object.
  void prepare_read(const ObjectKey& object) {
    if (walks_ == 0) {
      memtable_.eviction().before_load(object);
    }
  }
  // Stops a command whose ops have outgrown their entry. It runs again as a long command if it may.
  void stop_too_large();
  void note_written();
  // Called before each op. If a long command has enough ops for an entry, writes that entry.
  // The cells of one field or member stay in one entry; `next` is the cell of the coming op.
  void part(const CellKey* next = nullptr);
  void write_part();
  // Called before each op on a cell.
  void prepare_write(const CellKey& key) {
    part(&key);
    if (!hidden_.empty() && !is_hiding_) [[unlikely]] {
      write_hidden_before(key);
    }
  }
  void put_hidden(const CellKey& key, Change change, Seen seen);
  void write_hidden_before(const CellKey& key);
  // `only_resets`: a kill follows, which covers the removes. Returns false if there was no change.
  bool write_hidden(const ObjectKey& object, const CellName& first, const CellName& last,
                    bool only_resets = false);
  void write_hidden(const ObjectKey& object, bool only_resets);
  // Of one database, or of all.
  void write_all_hidden(std::optional<std::uint8_t> db, bool only_resets);
  void emit_change(CellKey&& key, Change&& change);
  // The long command, if it may pause now; null otherwise. It may not pause during a walk, or while
  // there are ops to write or hidden fields.
  [[nodiscard]] Yielder* turns() { return empty() && walks_ == 0 ? request_.long_run : nullptr; }
  [[nodiscard]] Dot next_dot() const { return {origin_, first_ + ops_.size()}; }
  [[nodiscard]] bool killed(const ObjectKey& object) const { return overlay_.killed(object); }
  void remove_counted_items(const ObjectKey& object, std::vector<CellName>& totals);
  [[nodiscard]] MemTable::Look look_at_changed(const ObjectKey& object);
  [[nodiscard]] StoreResult<void> for_each_limited(const ObjectKey& object, const CellName& first,
                                                   CellKind last, const MemTable::Visit& visit);
  void for_each_changed(const ObjectKey& object, Overlay::Object& overlay, const CellName& first,
                        CellKind last, const MemTable::Visit& visit);
  [[nodiscard]] const CellValue* changed_cell(const ObjectKey& object, const CellName& name);
  [[nodiscard]] std::string last_stored(const ObjectKey& object, CellKind kind);
  [[nodiscard]] const ScoreChanges* score_changes(const ObjectKey& object,
                                                  const ScoreIndex& stored);
  // Indexes of the few stored elements of an object, without the changes of this entry.
  [[nodiscard]] ScoreIndex few_scores(const ObjectKey& object);
  [[nodiscard]] PositionIndex few_positions(const ObjectKey& object);
  // Visits stored cells, and counts them.
  void for_each_stored(const ObjectKey& object, CellKind kind, const MemTable::Visit& visit);
  // Puts the new value of a cell into the overlay, and updates the counts of its object.
  void put(const CellKey& key, CellValue value, Seen seen);
  template <typename What>
  void emit(CellKey&& key, What&& change);
  void emit_increment(CellKey&& key, const Total& delta, const TotalPart* own);
  template <typename What>
  void emit_later_put(CellKey&& key, What&& change, Seen seen);
  // Adds pending ops to the overlay. This is done only when a command reads an object with pending
  // ops, because most entries never read what they have written. With an argument: does nothing if
  // this object has no pending ops.
  void settle(const ObjectKey& object) {
    if (pending_.have(ops_, object)) {
      settle();
    }
  }
  void settle();
  void put_change(const CellKey& key, const Change& change, const Dot& dot, Seen seen);

  // Adds the change of the counts by a pending op. Returns false if `seen` does not tell enough.
  [[nodiscard]] bool count(const PendingOps::Pending& pending, Counts& sum) const;
  [[nodiscard]] Counts count_pending(const ObjectKey& object);

  MemTable& memtable_;
  Origin origin_;
  std::uint64_t first_;
  Hlc hlc_;
  std::int64_t now_ms_;
  TransactionContext context_;
  Request request_;
  std::optional<StoreError> error_;
  KeyUses* uses_ = nullptr;
  std::size_t charged_bytes_ = 0;
  unsigned walks_ = 0;  // nested walks and calls of `together`; no pause is allowed meanwhile

  // The entry so far.
  bool has_increments_ = false;  // among its ops
  bool is_blocking_pop_ = false;
  std::vector<Op> ops_;
  std::size_t bytes_ = 0;
  std::uint64_t evicted_bytes_ = 0;
  std::size_t kept_ops_ = 0;  // of earlier requests in a batch
  std::size_t kept_bytes_ = 0;

  // The changed cells, as later reads of the transaction see them.
  PendingOps pending_;
  Overlay overlay_;
  // Changes that the overlay has and `ops_` has not. No inner map is empty.
  std::map<ObjectKey, std::map<CellName, Change>> hidden_;
  bool is_hiding_ = false;
};

}  // namespace starling::replica
