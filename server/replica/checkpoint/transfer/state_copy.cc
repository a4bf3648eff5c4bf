#include "server/replica/checkpoint/transfer/state_copy.h"

#include <utility>

#include "crdt/mutants.h"
#include "server/replica/checkpoint/transfer/file_copy.h"
#include "server/replica/checkpoint/transfer/peer_rows.h"
#include "server/replica/checkpoint/transfer/row_copy.h"

namespace starling::replica {

StoreResult<std::unique_ptr<StateCopy>> StateCopy::begin_with(const wire::StateRows& first,
                                                              Store& store, const CopyPlace& place,
                                                              const ConflictRows& journal,
                                                              std::size_t sort_bytes) {
  auto theirs = StateMeaning::decode(first.about);
  if (!theirs) {
    return undecodable_peer_row();
  }
  if (!place.seen.leq(theirs->seen) && !mutant("copy_of_older_state")) {
    return std::unexpected(
        StoreError{StoreError::Code::refused,
                   "it has not seen yet what this node had when it asked; if that "
                   "lasts, save this node with `kvctl backup NAME.backup`, and replace it"});
  }
  if (first.has_files) {  // this node has nothing, so its journal is empty
    return std::make_unique<FileCopy>(store, std::move(theirs->seen), place.position, sort_bytes);
  }
  return RowCopy::begin(store, std::move(*theirs), place, journal, sort_bytes);
}

std::string checkpoint_row_of_copy(CheckpointRow theirs) {
  theirs.hlc = 0;  // a start would take over the clock of the peer, up to a minute ahead
  return theirs.encode();
}

}  // namespace starling::replica
