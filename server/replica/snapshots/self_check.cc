#include "server/replica/snapshots/self_check.h"

#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {

wire::Result SelfCheck::answer(bool repeats) {
  if (store_.known_damage().any()) {
    return wire::Error{wire::ErrorCode::storage,
                       "the stored data of this node is corrupt; ask another node, or repair it"};
  }
  if (auto error = std::exchange(error_, std::nullopt)) {
    return wire::Error{wire::ErrorCode::storage, std::move(error->message)};
  }
  if (state_ == State::unchecked || (state_ == State::passed && repeats)) {
    state_ = State::running;
    SnapshotJob::Params first;
    first.snapshot = store_.snapshot();  // the counts fit any snapshot, so no checkpoint is needed
    read_page(std::move(first));
  }
  return std::int64_t{state_ == State::passed || mutant("self_check_not_awaited") ? 1 : 0};
}

void SelfCheck::cancel() {
  ++check_;
  state_ = State::unchecked;
}

void SelfCheck::read_page(SnapshotJob::Params page) {
  page.kind = SnapshotJobKind::verify;
  page.limit = 4 << 20;  // cold reads and a stop wait for the job
  jobs_.add(std::move(page), [this, check = check_](SnapshotJobDone done, Now) {
    if (check == check_) {
      take(std::move(done));
    }
  });
}

// The job notes corruption in the store, and does not fail for it.
void SelfCheck::take(SnapshotJobDone done) {
  if (done.error || store_.known_damage().any()) {
    error_ = store_.known_damage().any() ? std::nullopt : std::move(done.error);
    state_ = State::unchecked;
  } else if (done.next_cursor.empty()) {
    state_ = State::passed;
  } else {
    SnapshotJob::Params next;
    next.snapshot = std::move(done.snapshot);
    next.cursor = std::move(done.next_cursor);
    next.keys = std::move(done.keys);
    read_page(std::move(next));
  }
}

}  // namespace starling::replica
