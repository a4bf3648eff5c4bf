#include "server/replica/state_machine/retry_answers.h"

#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"

namespace starling::replica {

StoreResult<std::optional<OpOutcome>> RetryAnswers::find(const OpId& id, Hours hours) {
  for (const OpOutcomes* outcomes : {&std::as_const(live_), frozen_.get()}) {
    if (const OpOutcome* known = outcomes != nullptr ? outcomes->find(id) : nullptr) {
      return *known;
    }
  }
  if (!may_be_stored(id, hours)) {
    return std::nullopt;
  }
  for (std::uint64_t hour = hours.newest + 1; hour-- > hours.oldest;) {
    const auto row = TRY(store_.get(outcome_key(hour, id)));
    if (row) {
      return decode_outcome(*row);
    }
  }
  return std::nullopt;
}

bool RetryAnswers::may_be_stored(const OpId& id, Hours hours) {
  constexpr std::size_t max_sessions = 20'000;  // short ones come and go
  if (std::exchange(hours_, hours) != hours || sessions_.size() > max_sessions) {
    sessions_.clear();
  }
  Session& session = sessions_[id.session];
  if (session.no_row_from) {
    return id.sequence < *session.no_row_from;
  }
  if (++session.reads <= reads_before_scan) {
    return true;
  }
  session.reads = 0;
  if (may_have_row_from(id, hours)) {
    return true;
  }
  session.no_row_from = id.sequence;
  return false;
}

// For this request and all later ones of its session. A scan may meet a corrupt block that the read
// of one row does not need, so its error fails no request.
bool RetryAnswers::may_have_row_from(const OpId& id, Hours hours) const {
  const auto snapshot = store_.snapshot();
  for (std::uint64_t hour = hours.oldest; hour <= hours.newest; ++hour) {
    const auto rows =
        snapshot->scan(outcome_key(hour, id), outcome_key(hour, {id.session, UINT64_MAX}) + '\0');
    if (rows->valid() || !rows->status()) {
      return true;
    }
  }
  return false;
}

std::shared_ptr<const OpOutcomes> RetryAnswers::freeze() {
  return frozen_ = std::make_shared<const OpOutcomes>(std::exchange(live_, {}));
}

void RetryAnswers::checkpoint_done(bool ingested, LazyFree& garbage) {
  if (!ingested) {
    live_.add(*frozen_);
  }
  if (!mutant("new_rows_of_session_missed")) {
    sessions_.clear();
  }
  const std::size_t nodes = frozen_->by_id().size();
  garbage.add(std::exchange(frozen_, nullptr), nodes);
}

void RetryAnswers::clear() {
  live_ = {};
  sessions_.clear();
}

}  // namespace starling::replica
