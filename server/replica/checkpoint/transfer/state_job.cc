// The steps of a state transfer that run on the transfer thread (R5.5).
#include <cstddef>
#include <cstdint>
#include <utility>

#include "common/try.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint/transfer/state_comparison.h"
#include "server/replica/checkpoint/transfer/state_copy.h"

namespace starling::replica {

StateJobDone StateJob::run(Store& store) const {
  StateJobDone done;
  if (place_ != nullptr) {
    if (auto copied = copy(store, done); !copied) {
      done.error = copied.error();
      done.copy.reset();  // so that the main thread deletes no files
    }
    return done;
  }
  done.comparison = comparison_;
  if (!slice_) {
    if (auto file = done.comparison->resolve(store, sort_bytes_)) {
      done.file = std::move(*file);
    } else {
      done.error = file.error();
    }
    return done;
  }
  if (done.comparison == nullptr) {
    auto begun = StateComparison::begin(store, slice_->about);
    if (!begun) {
      done.error = begun.error();
      return done;
    }
    done.comparison = std::move(*begun);
  }
  const auto taken = slice_->symbols.empty() ? done.comparison->take(slice_->rows, slice_->complete)
                                             : reconcile(done);
  if (!taken) {
    done.error = taken.error();
  }
  return done;
}

StoreResult<void> StateJob::copy(Store& store, StateJobDone& done) const {
  done.copy = copy_;
  if (done.copy == nullptr) {
    auto begun = TRY(StateCopy::begin_with(*slice_, store, *place_, journal_, sort_bytes_));
    done.copy = std::move(begun);
  }
  return done.copy->take(slice_->rows, slice_->complete);
}

StoreResult<void> StateJob::reconcile(StateJobDone& done) const {
  const auto theirs = CodedSymbols::decode(slice_->symbols);
  if (!theirs || theirs->size() == 0) {
    return std::unexpected(
        StoreError{StoreError::Code::corruption, "coded symbols that do not decode"});
  }
  const auto wanted = TRY(done.comparison->reconcile(salt_, *theirs));
  if (!wanted) {
    done.symbols = more_symbols(theirs->size(), done.comparison->estimate(), theirs->numbers());
    return {};
  }
  done.wanted = RowNumbers::encode(*wanted);
  return done.wanted.empty() ? done.comparison->take({}, true) : StoreResult<void>();
}

}  // namespace starling::replica
