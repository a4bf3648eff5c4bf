// Copies the state of a peer to a node whose own state is empty or corrupt (R7.1).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "crdt/version_vector.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "server/replica/conflicts/conflict_journal.h"
#include "storage/store.h"
#include "wire/messages.h"

namespace starling::replica {

// Says how a copied state fits our log. The copy gets the log position of our own state, and
// the records behind it are replayed onto the copy. The peer must have applied everything in
// `seen`, the V of this node when it chose the position.
struct CopyPlace {
  std::uint64_t position = 0;
  VersionVector seen;
  bool replaces = false;  // our state is corrupt; false: it is empty
};

// A `RowCopy` or a `FileCopy`; the peer chooses.
// Runs on: one thread at a time, off the main thread.
class StateCopy {
 public:
  // Does not take the rows of `first` yet. `journal`: the rows of our own conflict journal, which
  // the copy keeps.
  [[nodiscard]] static StoreResult<std::unique_ptr<StateCopy>> begin_with(
      const wire::StateRows& first, Store& store, const CopyPlace& place,
      const ConflictRows& journal, std::size_t sort_bytes);
  StateCopy() = default;
  StateCopy(const StateCopy&) = delete;
  StateCopy& operator=(const StateCopy&) = delete;
  virtual ~StateCopy() = default;

  // Takes the next rows of the peer, as in wire::StateRows. `last`: there are no more.
  [[nodiscard]] virtual StoreResult<void> take(std::string_view rows, bool last) = 0;

  [[nodiscard]] virtual bool complete() const = 0;
  [[nodiscard]] virtual std::uint64_t rows() const = 0;  // those within files do not count
  [[nodiscard]] virtual const VersionVector& seen() const = 0;
  // Hands over the file to ingest. Call this once, after the last row.
  [[nodiscard]] virtual std::unique_ptr<CheckpointWriter> take_file() = 0;
};

[[nodiscard]] std::string checkpoint_row_of_copy(CheckpointRow theirs);

}  // namespace starling::replica
