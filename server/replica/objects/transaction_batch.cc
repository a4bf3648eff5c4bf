// A transaction of S, which holds several requests (R10.3).
#include <utility>
#include <variant>

#include "crdt/mutants.h"
#include "server/replica/objects/transaction.h"

namespace starling::replica {

void Transaction::touch_database(std::optional<std::uint8_t> db) {
  if (request_.guard != nullptr && !error_ && !request_.guard->allows_flush(db)) {
    stop_for_guard();
  }
}

std::int64_t Transaction::stored_deadline(std::int64_t unix_ms) const {
  const DeadlineOffsets* const offsets = is_batch() ? memtable_.offsets() : nullptr;
  return offsets == nullptr ? unix_ms : moved(unix_ms, offsets->ahead_ms(origin_));
}

std::optional<StoreError> Transaction::end_request() {
  if (!error_) {
    write_all_hidden(std::nullopt, false);  // no other node can have renewed these fields
  }
  if (!fits_entry()) {
    fail(too_large());
  }
  request_ = {};
  std::optional<StoreError> error = std::exchange(error_, std::nullopt);
  if (error && !mutant("failed_request_stays")) {
    ops_.resize(kept_ops_);
    bytes_ = kept_bytes_;
    rebuild_overlay();
  }
  kept_ops_ = ops_.size();
  kept_bytes_ = bytes_;
  return error;
}

// Repeats what `kill`, `kill_all` and the other writes have done to the overlay.
void Transaction::rebuild_overlay() {
  pending_.clear();
  hidden_.clear();
  overlay_.clear();
  const ObjectKey* killed = nullptr;  // the resets of its counters follow the kill
  for (std::size_t i = 0; i < ops_.size(); ++i) {
    const auto& [key, change] = ops_[i];
    const auto* kill = std::get_if<Kill>(&change);
    if (killed != nullptr && (key.object != *killed || !std::holds_alternative<Reset>(change))) {
      killed = nullptr;
    }
    if (kill == nullptr) {
      put_change(key, change, {origin_, first_ + i}, {});
    } else if (kill->level == ScopeLevel::key) {
      overlay_.kill(key.object);
      killed = &key.object;
    } else {
      overlay_.kill_all(kill->level, key.object.db);
    }
    if (killed != nullptr) {
      overlay_[*killed].change = {};
    }
  }
}

}  // namespace starling::replica
