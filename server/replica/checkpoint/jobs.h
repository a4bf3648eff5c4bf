// Jobs: the work of the core that reads or writes much of the disk, and therefore runs on a
// background thread. There are jobs for checkpoints, for reads of a snapshot and for state
// transfer. A job owns its data, and its result returns to the core as an input. The simulator runs
// the same jobs at once, late, or not at all.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/digest.h"
#include "crdt/version_vector.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/checkpoint/key_tally.h"
#include "server/replica/conflicts/conflict.h"
#include "server/replica/conflicts/conflict_journal.h"
#include "storage/store.h"
#include "wire/messages.h"
#include "wire/shard/slots.h"

namespace starling::replica {

class StoredFilter;
class FrozenMemTable;  // immutable, shared with the core until the checkpoint is done

// The rows of a checkpoint besides its cells (checkpoint.h, R5.2).
struct CheckpointMeta;

// Cells with tombstones of remove-wins sets or disable-wins flags, all of which `stable` covers.
struct StableRemovals {
  std::vector<CellKey> cells;
  VersionVector stable;
};

// The running checkpoint no longer reads the cells of objects with a smaller key hash. It may still
// fail.
struct CheckpointAdvanced {
  std::uint64_t number = 0;
  std::uint64_t key_hash = 0;
};

struct CheckpointDone {
  std::uint64_t number = 0;
  std::optional<StoreError> error;  // set: the state is unchanged, and the core tries again later
  std::uint64_t cells = 0;
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;
  std::vector<Conflict> conflicts;      // found when partial cells were joined with their rows
  std::uint64_t conflicts_dropped = 0;  // conflicts for which the journal has no room
  Hlc conflicts_dropped_up_to = 0;      // the time of the latest of them
  std::uint64_t quarantined = 0;        // stored cells that do not decode; they stay on disk
  bool has_tombstones = false;          // tombstones are left (counter_tombstones.h)
  std::string gc_next;  // the cell key where the next checkpoint continues the search
  StableRemovals removals{};
};

// Writes the frozen cells as one sorted file. The job joins partial cells with their rows (R4.2)
// and deletes the rows under range tombstones (R3.6). Then the state database takes in the file
// (R5.2).
class CheckpointJob {
 public:
  CheckpointJob(std::uint64_t number, std::uint64_t position,
                std::shared_ptr<const FrozenMemTable> memtable,
                std::unique_ptr<CheckpointMeta> meta);
  CheckpointJob(const CheckpointJob&) = delete;
  CheckpointJob& operator=(const CheckpointJob&) = delete;
  ~CheckpointJob();

  // The log must be synced up to this position before `run` (log before state, R5.2).
  [[nodiscard]] std::uint64_t position() const;
  // Calls `report` some dozen times if the checkpoint is large. The core frees memory with each
  // report that it gets before the result. Runs on: checkpoint thread.
  using Report = std::function<void(const CheckpointAdvanced&)>;
  [[nodiscard]] CheckpointDone run(Store& store, const Report& report = {}) const;

 private:
  std::uint64_t number_;
  std::uint64_t position_;
  std::shared_ptr<const FrozenMemTable> memtable_;
  std::unique_ptr<CheckpointMeta> meta_;
};

struct PreloadPage;
struct RowNumbers;  // state_comparison.h

enum class SnapshotJobKind : std::uint8_t {
  scan,
  export_,
  backup,
  digest,
  rows,
  verify,
  keys,
  preload,
  files
};

struct SnapshotJobDone {
  std::uint64_t id = 0;
  SnapshotJobKind kind = SnapshotJobKind::scan;
  std::optional<StoreError> error;
  std::shared_ptr<const Snapshot> snapshot;  // for the next page
  std::string next_cursor;                   // empty: this was the last page
  // scan: user keys; export, verify: lines of JSON; backup: blocks
  std::vector<std::string> items;
  VersionVector applied;  // V of the snapshot
  Digest digest;
  std::uint64_t cells = 0;
  std::uint64_t tombstone_bytes = 0;  // digest: bytes of counter tombstones on the disk
  KeyTally keys;  // export, digest, keys: those of this page and of all pages before it
  // backup: the keys on this page; backup, preload, files: those of the whole state, if known
  std::uint64_t keys_seen = 0;
  std::optional<std::uint64_t> keys_stored;
  // export, backup: the prefix of a collection that has other items than were counted; or empty
  std::string incomplete_object;
  std::string about;    // rows: the checkpoint row, on the first page
  std::string rows;     // rows: as in wire::StateRows
  std::string symbols;  // rows: the coded symbols, if they were requested instead
  std::shared_ptr<const StateFiles> files;  // files: the new links; rows: a piece of these
  std::shared_ptr<PreloadPage> preload;
};

// Reads one page of a snapshot (R5.8). The kind decides what the page has:
// - scan: user keys of one database
// - export_: objects as lines of NDJSON
// - backup: objects as blocks of a backup (BackupPage)
// - digest: the audit digest of some rows, or of all
// - rows: rows, coded symbols or a piece of a file for a peer that takes over this state
// - verify: the problems in some buckets (StateCheck)
// - keys: nothing, but adds the keys to a filter
// - preload: small objects for the memtable
// - files: links to the files of the state; a piece of one; or nothing, but checks one
class SnapshotJob {
 public:
  struct Params {
    std::uint64_t id = 0;
    SnapshotJobKind kind = SnapshotJobKind::scan;
    bool saves_cold_reads = false;  // commands read the disk until the job has run
    std::uint8_t db = 0;
    std::shared_ptr<const Snapshot> snapshot;  // null: take a new snapshot
    std::string prefix;                        // scan: only user keys with this prefix
    std::optional<shard::Slots> slots;         // scan, export: only keys of these slots
    std::string cursor;  // where the previous page ended; empty: the beginning
    // scan: keys; export, backup, rows, verify, preload: bytes; digest, keys: rows, 0 = all
    std::uint64_t limit = 0;
    std::size_t object_cells = 0;  // preload: an object with more is left out
    std::string end;               // backup: read only the rows before this key; empty: all
    std::string known;             // backup: hashes of the blocks that the client has
    // verify: check only this bucket, and report the digest of each object.
    std::optional<std::uint16_t> bucket;
    std::string key_hashes;   // verify: see StateCheck::Part
    std::int64_t now_ms = 0;  // keys that have expired by this time are hidden
    SharedOffsets clocks;     // how far the clocks of other processes are ahead
    KeyTally keys;            // export, digest, keys: the keys of all pages before this one
    std::shared_ptr<StoredFilter> filter;  // keys: the job alone uses it until its end
    std::size_t symbols = 0;               // rows: if not 0, return this many coded symbols instead
    // rows: return only these rows. Coded symbols cover all rows, and use only the salt.
    std::shared_ptr<const RowNumbers> only;
    // files: check the one that `cursor` names. With `limit`, read a piece instead; `cursor` is
    // then its offset (u64) and the name. rows: return a piece of these instead
    std::shared_ptr<const StateFiles> files;
    // rows: link the files of a state of at least this size, and return their first piece instead.
    std::optional<std::uint64_t> file_copy_bytes;
    bool peer_has_key_rows = false;  // rows: its directory may get files of format 4
  };
  explicit SnapshotJob(Params params) : params_(std::move(params)) {}

  [[nodiscard]] const Params& params() const { return params_; }
  // Runs on: any background thread.
  [[nodiscard]] SnapshotJobDone run(const Store& store) const;

 private:
  Params params_;
};

class StateComparison;
class StateCopy;
struct CopyPlace;

struct StateJobDone {
  std::optional<StoreError> error;
  std::shared_ptr<StateComparison> comparison;  // for the next step
  std::shared_ptr<StateCopy> copy;              // for the next step, if the state is copied
  std::shared_ptr<CheckpointWriter> file;       // the result of a comparison, to ingest
  std::uint32_t symbols = 0;  // not 0: the symbols were too few; request this many
  std::string wanted;         // the rows to request, as in wire::StatePull; empty: all
};

// One step of a state transfer (R5.5). The job compares a slice of the peer's state with our state.
// After the last slice, another job writes the file that joins both states. If our state is
// empty or corrupt, the job copies the slice instead.
class StateJob {
 public:
  // Compares a slice. If `comparison` is null, this is the first slice, and the job begins one.
  StateJob(std::shared_ptr<StateComparison> comparison, wire::StateRows slice, std::uint64_t salt)
      : comparison_(std::move(comparison)), slice_(std::move(slice)), salt_(salt) {}
  // Writes the file after the last slice.
  StateJob(std::shared_ptr<StateComparison> comparison, std::size_t sort_bytes)
      : comparison_(std::move(comparison)), sort_bytes_(sort_bytes) {}
  // Copies a slice. If `copy` is null, this is the first slice, and the job begins a copy at
  // `place`.
  StateJob(std::shared_ptr<StateCopy> copy, wire::StateRows slice,
           std::shared_ptr<const CopyPlace> place, ConflictRows journal, std::size_t sort_bytes)
      : copy_(std::move(copy)),
        place_(std::move(place)),
        journal_(std::move(journal)),
        slice_(std::move(slice)),
        sort_bytes_(sort_bytes) {}

  // Runs on: transfer thread.
  [[nodiscard]] StateJobDone run(Store& store) const;

 private:
  [[nodiscard]] StoreResult<void> reconcile(StateJobDone& done) const;
  [[nodiscard]] StoreResult<void> copy(Store& store, StateJobDone& done) const;

  std::shared_ptr<StateComparison> comparison_;
  std::shared_ptr<StateCopy> copy_;
  std::shared_ptr<const CopyPlace> place_;  // null: the state is compared, not copied
  ConflictRows journal_;
  std::optional<wire::StateRows> slice_;  // nullopt: all slices were compared
  std::uint64_t salt_ = 0;
  std::size_t sort_bytes_ = 0;
};

}  // namespace starling::replica
