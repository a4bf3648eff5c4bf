// Copies the rows of a peer to a node whose own state is empty or corrupt (R7.1).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "crdt/version_vector.h"
#include "server/replica/checkpoint/transfer/state_comparison.h"
#include "server/replica/checkpoint/transfer/state_copy.h"
#include "server/replica/checkpoint/transfer/transfer_indexer.h"
#include "server/replica/conflicts/conflict_journal.h"
#include "storage/store.h"

namespace starling::replica {

// The rows of the peer arrive in slices, in the order of their keys, and their cells stay
// unchanged. Their origin numbers stay valid, because the checkpoint row of the peer is copied,
// too. Our own state is not read.
class RowCopy final : public StateCopy {
 public:
  // `journal`: the rows of our own conflict journal, which the copy keeps.
  [[nodiscard]] static StoreResult<std::unique_ptr<StateCopy>> begin(Store& store,
                                                                     StateMeaning theirs,
                                                                     const CopyPlace& place,
                                                                     const ConflictRows& journal,
                                                                     std::size_t sort_bytes);

  [[nodiscard]] StoreResult<void> take(std::string_view rows, bool last) override;
  [[nodiscard]] bool complete() const override { return complete_; }
  [[nodiscard]] std::uint64_t rows() const override { return rows_; }
  [[nodiscard]] const VersionVector& seen() const override { return theirs_.seen; }
  [[nodiscard]] std::unique_ptr<CheckpointWriter> take_file() override { return std::move(file_); }

 private:
  RowCopy(std::unique_ptr<CheckpointWriter> file, StateMeaning theirs, Store& store,
          std::size_t sort_bytes)
      : file_(std::move(file)),
        theirs_(std::move(theirs)),
        indexer_(store, *file_, sort_bytes, nullptr, theirs_.origins) {}

  [[nodiscard]] StoreResult<void> take_row(std::string_view key, std::string_view value);

  std::unique_ptr<CheckpointWriter> file_;
  StateMeaning theirs_;
  TransferIndexer indexer_;
  std::string last_key_;
  std::uint64_t rows_ = 0;
  bool complete_ = false;
};

}  // namespace starling::replica
