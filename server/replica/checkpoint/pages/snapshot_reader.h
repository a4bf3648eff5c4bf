// Reads the cells of a snapshot, for the jobs that make pages of it (R5.8).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/error.h"
#include "crdt/cell.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/stored/stored_object.h"
#include "storage/store.h"

namespace starling::replica {

// One stored row, decoded.
struct SnapshotRow {
  std::string stored_key;
  CellKey key;
  CellValue value;
  std::size_t stored_bytes = 0;
  bool is_in_key_row = false;  // so no cell of its object can be lost alone
};

// Reads cells in the order of their keys. An error ends the reading and is stored in `done`.
class SnapshotReader {
 public:
  SnapshotReader(const Snapshot& snapshot, SnapshotJobDone& done)
      : snapshot_(snapshot), done_(done) {}

  // Reads the origin table and V of the snapshot.
  [[nodiscard]] bool prepare() {
    const auto bytes = snapshot_.get(checkpoint_key());
    if (!bytes) {
      return fail(bytes.error());
    }
    if (!*bytes) {
      return true;  // there was no checkpoint yet
    }
    const auto row = CheckpointRow::decode(**bytes);
    if (!row) {
      return fail({StoreError::Code::corruption, "the checkpoint row is corrupt"});
    }
    for (const Origin& origin : row->origins) {
      origins_.intern(origin);
    }
    done_.applied = row->applied();
    return true;
  }

  [[nodiscard]] const OriginTable& origins() const { return origins_; }

  void open(std::string_view from, std::string_view to = meta_prefix) {
    rows_ = snapshot_.scan(from, to);
  }
  // Skips the rows before this key.
  void seek(std::string_view key) { rows_->seek(key); }
  // Skips the other rows that have the object and the kind of this cell.
  void skip_kind(const CellKey& key) {
    std::string kind = encode_object_prefix(only_group, key.object);
    put_u8(kind, static_cast<std::uint8_t>(key.cell.kind()));
    seek(prefix_end(std::move(kind)));
  }

  // False at the end or on an error. Then there is no present row.
  [[nodiscard]] bool valid() {
    if (rows_->valid()) {
      return true;
    }
    if (const auto status = rows_->status(); !status) {
      fail(status.error());
    }
    return false;
  }
  // The present row as it is stored, until the next call of `skip` or `next`.
  [[nodiscard]] std::string_view key() const { return rows_->key(); }
  [[nodiscard]] std::string_view value() const { return rows_->value(); }
  [[nodiscard]] const RowIterator& rows() const { return *rows_; }
  void skip() { rows_->next(); }

  // The next cell; nullopt at the end or on an error.
  std::optional<SnapshotRow> next() {
    if (!valid()) {
      return std::nullopt;
    }
    auto row = decode(rows_->key(), rows_->value());
    if (row) {
      row->is_in_key_row = !rows_->key_row().empty();
      rows_->next();
    }
    return row;
  }

  // nullopt on an error.
  std::optional<SnapshotRow> decode(std::string_view stored_key, std::string_view stored) {
    // There is only one group. So a key with another group number is corrupt, and no read would
    // find its cell.
    const bool ours = ByteReader(stored_key).be<std::uint16_t>() == only_group;
    const auto key = ours ? decode_cell_key(stored_key) : std::nullopt;
    auto value = key ? decode_stored(key->cell.kind(), stored, origins_)
                     : Expected<CellValue>(errors::corrupt("corrupt key"));
    if (!value) {
      fail({StoreError::Code::corruption, "a stored cell does not decode (" +
                                              value.error().message +
                                              "); the disk is likely corrupt"});
      return std::nullopt;
    }
    return SnapshotRow{std::string(stored_key), *key, std::move(*value),
                       stored_key.size() + stored.size()};
  }

  // Call this after a walk over all items of a collection. If their number is not the stored one,
  // `done` names the object, and the walk goes on: its other items are still worth saving.
  void compare_items(const ObjectKey& object, ObjectType type, std::uint64_t items) {
    if (done_.error || !kind_of_elements(type)) {
      return;
    }
    const std::string prefix = encode_object_prefix(only_group, object);
    const auto counts = stored_counts(snapshot_, prefix);
    if (!counts) {
      fail(counts.error());
    } else if (!*counts || std::cmp_not_equal((*counts)->of(type), items)) {
      const auto version = snapshot_.get(derived_version_key());
      if (!version) {
        fail(version.error());
      } else if (*version == derived_version) {
        done_.incomplete_object = prefix;
      }
    }
  }

  bool fail(StoreError error) {
    done_.error = std::move(error);
    return false;
  }

 private:
  const Snapshot& snapshot_;
  SnapshotJobDone& done_;
  OriginTable origins_;
  std::unique_ptr<RowIterator> rows_;
};

// The rows of one kind in a large collection, from one element on.
class RowsOfKind {
 public:
  RowsOfKind(const Snapshot& snapshot, SnapshotJobDone& done, const ObjectKey& object,
             const CellName& from)
      : reader_(snapshot, done) {
    const std::string object_prefix = encode_object_prefix(only_group, object);
    std::string first = object_prefix;
    append_cell_name(first, from);
    std::string kind = object_prefix;
    put_u8(kind, static_cast<std::uint8_t>(from.kind()));
    if (reader_.prepare()) {
      reader_.open(first, prefix_end(std::move(kind)));
      row_ = reader_.next();
    }
  }

  [[nodiscard]] const std::optional<SnapshotRow>& row() const { return row_; }
  // Adds the row if it has this name. Returns its size.
  template <typename Rows>
  std::size_t take(const CellName& name, Rows& rows) {
    if (!row_ || row_->key.cell != name) {
      return 0;
    }
    const std::size_t bytes = row_->stored_bytes;
    rows.add(row_->key, row_->value);
    row_ = reader_.next();
    return bytes;
  }

 private:
  SnapshotReader reader_;
  std::optional<SnapshotRow> row_;
};

// Reads a large collection element by element. A hash field or a member of a sorted set may have
// two rows of different kinds: its register and its counter cell. The rows of each kind are sorted
// by name, so the reader merges the two kinds.
class ElementReader {
 public:
  ElementReader(const Snapshot& snapshot, SnapshotJobDone& done, const ObjectKey& object,
                const CellName& from)
      : kind_(from.kind()), values_(snapshot, done, object, from) {
    if (has_twin(kind_)) {
      totals_.emplace(snapshot, done, object, from.as(twin_of(kind_)));
    }
  }

  // The next element; nullopt at the end or on an error.
  [[nodiscard]] std::optional<CellName> next() const {
    std::optional<CellName> name;
    if (values_.row()) {
      name = values_.row()->key.cell;
    }
    if (totals_ && totals_->row()) {
      CellName other = totals_->row()->key.cell.as(kind_);
      if (!name || other < *name) {
        name = std::move(other);
      }
    }
    return name;
  }
  // Adds the rows of this element. Returns their size.
  template <typename Rows>
  std::size_t take(const CellName& name, Rows& rows) {
    const std::size_t bytes = values_.take(name, rows);
    return totals_ ? bytes + totals_->take(name.as(twin_of(kind_)), rows) : bytes;
  }

 private:
  CellKind kind_;
  RowsOfKind values_;
  std::optional<RowsOfKind> totals_;
};

// Checks after the last page of a walk over the whole state that the walk has found every key.
inline void end_walk(SnapshotReader& reader, SnapshotJobDone& done) {
  if (done.error || !done.next_cursor.empty()) {
    return;
  }
  if (const auto compared = done.keys.compare(*done.snapshot); !compared) {
    reader.fail(compared.error());
  }
}

}  // namespace starling::replica
