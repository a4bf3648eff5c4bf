// The interface of a replica to its disk: a log, a state that changes only by whole checkpoints,
// and a little durable metadata (facts). docs/internals/storage-format.md describes the bytes.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/damage.h"

namespace starling {

struct StoreError {
  enum class Code : std::uint8_t {
    io,           // the operating system refused a read or write
    corruption,   // the bytes on disk are not those that were written
    no_space,     // the free-space reserve is reached
    refused,      // foreign, newer, locked or corrupt directory
    stopped,      // the caller has cancelled the request
    would_block,  // the caller must try again later; see `row`
    too_large,    // the writes do not fit into one entry
    busy,         // the key is still being deleted; the same request succeeds later
  };
  Code code = Code::io;
  std::string message;  // problem, place, likely cause and remedy
  // With `would_block`: the key of the row to load into the cache first. Empty if the caller waits
  // for something else.
  std::string row = {};

  [[nodiscard]] static StoreError not_cached(std::string_view row) {
    return {Code::would_block, "a row is not in the cache", std::string(row)};
  }
};

template <typename T>
using StoreResult = std::expected<T, StoreError>;

// The log holds records at the consecutive positions [first, last]. It is empty if first > last.
struct LogBounds {
  std::uint64_t first = 1;
  std::uint64_t last = 0;
};

// Iterates over the rows [from, to) of a snapshot in ascending order. `status` tells an error from
// the end of the rows.
class RowIterator {
 public:
  RowIterator() = default;
  RowIterator(const RowIterator&) = delete;
  RowIterator& operator=(const RowIterator&) = delete;
  virtual ~RowIterator() = default;

  [[nodiscard]] virtual bool valid() const = 0;
  [[nodiscard]] virtual std::string_view key() const = 0;
  [[nodiscard]] virtual std::string_view value() const = 0;
  // The value of the key row that has the present cell (key_row.h); empty for any other row.
  [[nodiscard]] virtual std::string_view key_row() const { return {}; }
  virtual void next() = 0;
  // Moves forward to the first row whose key is not less than `key`. It never moves back.
  virtual void seek(std::string_view key) = 0;
  [[nodiscard]] virtual StoreResult<void> status() const = 0;
};

// The exact state at one log position (R5.8). Later checkpoints do not change it. Several threads
// may read it at the same time. It must not outlive its store. It shows a row for each cell in
// every format (expanded_snapshot.h).
class Snapshot {
 public:
  Snapshot() = default;
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;
  virtual ~Snapshot() = default;

  [[nodiscard]] virtual std::uint64_t position() const = 0;  // W
  [[nodiscard]] virtual StoreResult<std::optional<std::string>> get(std::string_view key) const = 0;
  // Rows in [from, to); an empty `to` means no upper bound.
  [[nodiscard]] virtual std::unique_ptr<RowIterator> scan(std::string_view from,
                                                          std::string_view to) const = 0;
  // The keys of the last rows in [from, to), in descending order, at most `count`. The error
  // `would_block` names `to`, because the rows lie there.
  [[nodiscard]] virtual StoreResult<std::vector<std::string>> last_keys(
      std::string_view from, std::string_view to, std::size_t count) const = 0;
};

// Writes one checkpoint: rows in strictly ascending key order, then `ingest`. That makes all rows
// and the position durable and visible together, or none of them (R5.2). A writer that is destroyed
// without `ingest` leaves nothing behind.
// Runs on: checkpoint thread.
class CheckpointWriter {
 public:
  CheckpointWriter() = default;
  CheckpointWriter(const CheckpointWriter&) = delete;
  CheckpointWriter& operator=(const CheckpointWriter&) = delete;
  virtual ~CheckpointWriter() = default;

  [[nodiscard]] virtual StoreResult<void> put(std::string_view key, std::string_view value) = 0;
  [[nodiscard]] virtual StoreResult<void> erase(std::string_view key) = 0;
  // Ends the rows and writes them to the disk, so that `ingest` takes little time. They are not
  // visible yet. The call is optional, and no `put` or `erase` may follow.
  [[nodiscard]] virtual StoreResult<void> finish() { return {}; }
  // Does not sync the log, which must already be durable up to the checkpoint's position.
  [[nodiscard]] virtual StoreResult<void> ingest() = 0;
};

// Temporary rows of a long task: written once, in strictly ascending key order, then read back.
// They are not part of the state. The destructor deletes them; after a crash, the next open does.
// Runs on: any one thread at a time.
class SideFile {
 public:
  SideFile() = default;
  SideFile(const SideFile&) = delete;
  SideFile& operator=(const SideFile&) = delete;
  virtual ~SideFile() = default;

  [[nodiscard]] virtual StoreResult<void> put(std::string_view key, std::string_view value) = 0;
  // Ends the writing. After this call the rows can be read.
  [[nodiscard]] virtual StoreResult<void> finish() = 0;
  [[nodiscard]] virtual std::unique_ptr<RowIterator> rows() const = 0;
};

class IncomingFiles;  // state_files.h
class StateFiles;     // state_files.h

// Keys that begin with this prefix are the replica's own rows (checkpoint row, log index, …); cell
// keys never do, because group 0xFFFF is reserved (crdt/cell_key.h).
inline constexpr std::string_view meta_prefix{"\xFF\xFF", 2};
// The rows of the store itself begin with this prefix. The replica must not write there.
inline constexpr std::string_view store_prefix{"\xFF\xFF\x00", 3};

// The format of a data directory with streams, deadlines of hash fields, users or functions.
// Programs that know only format 1 refuse it.
inline constexpr unsigned format_2 = 2;
// The format of a data directory whose cluster has voters for strong keys.
inline constexpr unsigned strong_format = 3;
// The format in which a small key is one row.
inline constexpr unsigned key_row_format = 4;

// Threads: `append`, `read_record`, `get`, `put_fact`, `get_fact` on the main thread; `sync` on the
// log-sync thread; `begin_checkpoint` and writers on the checkpoint thread; `snapshot`, `truncate`,
// `format` and `bounds` on any thread. Only one checkpoint is written at a time. The main thread
// may call `ingest` for the checkpoint thread, if that thread no longer uses the writer. A failed
// `append` or `sync` is final: the caller ends the process (R2.4).
class Store {
 public:
  Store() : Store(std::make_shared<DamageNotes>()) {}
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;
  virtual ~Store() = default;

  // -- log --
  // Appends a record. `position` must be bounds().last + 1. On return the operating system has the
  // bytes: a killed process loses nothing, but a power cut may lose records that were not synced.
  [[nodiscard]] virtual StoreResult<void> append(std::uint64_t position,
                                                 std::string_view record) = 0;
  // True once for each file that the log will soon need. The caller then calls
  // `prepare_log_file` on another thread. If that is late or fails, `append` makes the file itself,
  // and may wait for the disk.
  [[nodiscard]] virtual bool take_log_file_request() { return false; }
  virtual void prepare_log_file() {}
  // Makes all records durable that were appended before the call, and returns the last position
  // that is durable.
  [[nodiscard]] virtual StoreResult<std::uint64_t> sync() = 0;
  [[nodiscard]] virtual StoreResult<std::optional<std::string>> read_record(
      std::uint64_t position) const = 0;
  [[nodiscard]] virtual LogBounds bounds() const = 0;
  // The approximate size of all records after this position.
  [[nodiscard]] virtual std::uint64_t log_bytes(std::uint64_t behind) const = 0;
  // Drops the records below `first_kept`, but none after the state's position W.
  [[nodiscard]] virtual StoreResult<void> truncate(std::uint64_t first_kept) = 0;

  // -- state --
  // W, the position of the last ingested checkpoint; 0 in a new directory.
  [[nodiscard]] virtual std::uint64_t state_position() const = 0;
  [[nodiscard]] virtual StoreResult<std::optional<std::string>> get(std::string_view key) const = 0;
  [[nodiscard]] virtual std::unique_ptr<Snapshot> snapshot() const = 0;
  // A snapshot for code that must not wait for the disk. A row that is not in the cache is the
  // error `would_block`. To load such a row into the cache, read it through `snapshot` on another
  // thread. A store in memory has all rows in the cache.
  [[nodiscard]] virtual std::unique_ptr<Snapshot> cached_snapshot() const { return snapshot(); }
  // The damage of the state that reads have found.
  [[nodiscard]] DamageNotes& known_damage() const { return *damage_; }
  // Fails while the state database is too far behind with its compaction. Try again later.
  [[nodiscard]] virtual StoreResult<std::unique_ptr<CheckpointWriter>> begin_checkpoint(
      std::uint64_t position) = 0;
  // Begins a checkpoint that replaces the whole state, even a corrupt one. Its position may be
  // lower than the present one if the log has all records after it. `ingest` fails with
  // `would_block` while anybody reads the present state, and can then be called again.
  [[nodiscard]] virtual StoreResult<std::unique_ptr<CheckpointWriter>> begin_new_state(
      std::uint64_t position) = 0;
  // May be called on any thread. The file must not outlive the store.
  [[nodiscard]] virtual StoreResult<std::unique_ptr<SideFile>> begin_side_file() = 0;
  // The size of the files of the state; 0 in a store without files. May be called on any thread.
  [[nodiscard]] virtual std::uint64_t state_bytes() const { return 0; }
  // Frees the cached blocks that no reader holds. May be called on any thread.
  virtual void clear_cache() const {}
  // May be called on any thread, and waits for the disk.
  [[nodiscard]] virtual StoreResult<std::shared_ptr<const StateFiles>> link_state_files() const {
    return std::unexpected(StoreError{StoreError::Code::refused, "this store has no files"});
  }
  // Fails if the disk has no room for so many bytes. May be called on any thread. The result must
  // not outlive the store.
  [[nodiscard]] virtual StoreResult<std::shared_ptr<IncomingFiles>> receive_state_files(
      std::uint64_t /*bytes*/) {
    return std::unexpected(StoreError{StoreError::Code::refused, "this store has no files"});
  }
  // While the result lives, a few more checkpoints may arrive before a compaction begins.
  [[nodiscard]] virtual std::shared_ptr<void> delay_compactions() const { return nullptr; }
  // True if too many files wait for compaction, so that no checkpoint should start (R5.2).
  [[nodiscard]] virtual bool checkpoint_stalled() const = 0;

  // -- facts: small values that rarely change; durable when `put_fact` returns --
  [[nodiscard]] virtual StoreResult<void> put_fact(std::string_view name,
                                                   std::string_view value) = 0;
  [[nodiscard]] virtual StoreResult<std::optional<std::string>> get_fact(
      std::string_view name) const = 0;

  // -- the version of the data (docs/internals/storage-format.md, "Versions") --
  [[nodiscard]] virtual unsigned format() const { return 1; }
  // The limit for the cells of a key row; 0 in a format without key rows.
  [[nodiscard]] virtual std::size_t key_row_bytes() const {
    return format() >= key_row_format ? 1024 : 0;
  }
  // Makes older programs refuse the data, before the first record or row that they would misread.
  // Durable on return.
  [[nodiscard]] virtual StoreResult<void> raise_format(unsigned format) {
    (void)format;
    return {};
  }

  // True if `bytes` more can be appended without using the free-space reserve. If not, the node
  // accepts no writes from clients or peers, so that the disk never fills up (R2.4).
  [[nodiscard]] virtual bool has_room(std::uint64_t bytes) const = 0;
  // The same for a write of a client. False also while the state is too large for its compaction.
  // Entries of peers are still accepted then, because they may be deletes.
  [[nodiscard]] virtual bool has_room_to_grow(std::uint64_t bytes) const { return has_room(bytes); }
  // The same for a write that frees room, for example a delete. It may use a part of the reserve.
  [[nodiscard]] virtual bool has_room_to_delete(std::uint64_t bytes) const {
    return has_room(bytes);
  }

 protected:
  explicit Store(std::shared_ptr<DamageNotes> damage) : damage_(std::move(damage)) {}

 private:
  std::shared_ptr<DamageNotes> damage_;
};

}  // namespace starling
