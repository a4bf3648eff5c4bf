// Copies the state of a peer to a node whose own state is empty or damaged (R7.1).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "crdt/version_vector.h"
#include "server/replica/checkpoint/state_comparison.h"
#include "server/replica/checkpoint/transfer_indexer.h"
#include "server/replica/conflicts/conflict_journal.h"
#include "storage/store.h"

namespace starling::replica {

// Says how a copied state fits our log. The copy gets the log position of our own state, and
// the records behind it are replayed onto the copy. The peer must have applied everything in
// `seen`, the V of this node when it chose the position.
struct CopyPlace {
  std::uint64_t position = 0;
  VersionVector seen;
  bool replaces = false;  // our state is damaged; false: it is empty
};

// The rows of the peer arrive in slices, in the order of their keys, and are written unchanged.
// Their origin numbers stay valid, because the checkpoint row of the peer is copied, too. Our own
// state is not read.
// Runs on: one thread at a time, off the strand.
class StateCopy {
 public:
  // `about`: the checkpoint row of the peer. `journal`: the rows of our own conflict journal, which
  // the copy keeps.
  [[nodiscard]] static StoreResult<std::unique_ptr<StateCopy>> begin(Store& store,
                                                                     std::string_view about,
                                                                     const CopyPlace& place,
                                                                     const ConflictRows& journal,
                                                                     std::size_t sort_bytes);

  // Takes the next rows of the peer, as in wire::StateRows. `last`: there are no more.
  [[nodiscard]] StoreResult<void> take(std::string_view rows, bool last);

  [[nodiscard]] bool complete() const { return complete_; }
  [[nodiscard]] std::uint64_t rows() const { return rows_; }
  [[nodiscard]] const VersionVector& seen() const { return theirs_.seen; }
  // Hands over the file to ingest. Call this once, after the last row.
  [[nodiscard]] std::unique_ptr<CheckpointWriter> take_file() { return std::move(file_); }

 private:
  StateCopy(std::unique_ptr<CheckpointWriter> file, StateMeaning theirs, Store& store,
            std::size_t sort_bytes)
      : file_(std::move(file)),
        theirs_(std::move(theirs)),
        indexer_(store, sort_bytes, nullptr, theirs_.origins) {}

  [[nodiscard]] StoreResult<void> take_row(std::string_view key, std::string_view value);

  std::unique_ptr<CheckpointWriter> file_;
  StateMeaning theirs_;
  TransferIndexer indexer_;
  std::string last_key_;
  std::uint64_t rows_ = 0;
  bool complete_ = false;
};

}  // namespace starling::replica
