#include "server/replica/checkpoint/transfer/file_copy.h"

#include <string>

#include "common/try.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/transfer/file_piece.h"
#include "server/replica/checkpoint/transfer/state_comparison.h"

namespace starling::replica {
namespace {

// Meta rows of these kinds are true on every node that has the same cells: the checkpoint row,
// derived rows, the index of counter tombstones, and answers for retries
// (docs/internals/storage-format.md). All other kinds are local, also those of a later version.
constexpr std::string_view portable_kinds = "cdgknrx";

StoreResult<void> erase_local_rows(const Snapshot& state, RowSorter& changes) {
  const auto rows = state.scan(meta_key('\x01'), {});
  while (rows->valid()) {
    const char kind = rows->key()[meta_prefix.size()];
    if (portable_kinds.contains(kind)) {
      rows->seek(prefix_end(meta_key(kind)));
    } else {
      changes.erase(rows->key());
      rows->next();
    }
  }
  return rows->status();
}

}  // namespace

StoreResult<void> FileCopy::take(std::string_view rows, bool last) {
  ByteReader in(rows);
  const auto key = FilePieceKey::decode(in.bytes());
  const std::string_view bytes = in.bytes();
  received_bytes_ += bytes.size();
  if (!in.complete() || !key || bytes.empty() || key->end != received_bytes_ ||
      last != (key->end == key->total)) {
    return std::unexpected(StoreError{StoreError::Code::corruption,
                                      "a piece of its files does not follow the one before"});
  }
  if (files_ == nullptr) {
    auto files = TRY(store_.receive_state_files(key->total));
    files_ = std::move(files);
  }
  if (auto appended = files_->append(key->name, bytes); !appended || !last) {
    return appended;
  }
  TRY(find_changes());
  return write_changes();
}

StoreResult<void> FileCopy::find_changes() {
  const auto state = TRY(files_->finish());
  const auto about = TRY(state->get(checkpoint_key()));
  // RocksDB takes a MANIFEST that lacks its end for an older state, or for an empty one.
  auto theirs = about ? StateMeaning::decode(*about) : std::nullopt;
  if (!theirs || !seen_.leq(theirs->seen)) {
    return std::unexpected(StoreError{StoreError::Code::corruption,
                                      "its files lack the checkpoint that it has named"});
  }
  seen_ = theirs->seen;
  changes_.put(checkpoint_key(), checkpoint_row_of_copy(std::move(theirs->row)));
  return mutant("files_keep_local_rows") ? StoreResult<void>() : erase_local_rows(*state, changes_);
}

StoreResult<void> FileCopy::write_changes() {
  auto file = TRY(files_->begin_new_state(position_));
  file_ = std::move(file);
  const auto written = changes_.write_to(*file_);
  changes_.clear();  // here, so that the main thread deletes no files
  return written ? file_->finish() : written;
}

}  // namespace starling::replica
