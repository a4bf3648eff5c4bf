#include "server/replica/readiness.h"

#include <string>
#include <utility>

namespace starling::replica {

// A disk that is nearly full may have room for a moment after each checkpoint. So the log gets one
// line when the refusals begin, and one when they have been over for a while.
void Readiness::update(Now now) {
  constexpr std::uint64_t calm_us = 10'000'000;
  if (std::exchange(has_refused_write_, false) || !group_.has_room_to_grow(0)) {
    if (!full_until_us_) {
      pending_.report(Severity::warning,
                      "the disk is nearly full: writes are refused, only deletes are accepted");
    }
    full_until_us_ = now.monotonic_us + calm_us;
  } else if (full_until_us_ && now.monotonic_us >= *full_until_us_) {
    full_until_us_.reset();
    pending_.report(Severity::info, "the disk has room again: writes are accepted");
  }
}

std::optional<wire::Error> Readiness::cannot_serve() const {
  if (stopping_) {
    return wire::Error{wire::ErrorCode::not_ready, "this node is shutting down"};
  }
  if (!joined()) {
    return wire::Error{wire::ErrorCode::not_ready,
                       "this node is new and still catching up with the member it joined"};
  }
  if (!replicator_.connections().refused_for_good().empty()) {
    return wire::Error{wire::ErrorCode::not_ready, replicator_.connections().refused_for_good(),
                       wire::ErrorReason::node_expelled};
  }
  return std::nullopt;
}

std::optional<wire::Error> Readiness::cannot_write(std::size_t bytes, bool frees) const {
  if (frees ? group_.has_room_to_delete(bytes) : group_.has_room_to_grow(bytes)) {
    return std::nullopt;
  }
  has_refused_write_ = true;
  return wire::Error{wire::ErrorCode::no_space,
                     "the disk is nearly full: writes are refused until there is space"};
}

}  // namespace starling::replica
