#include "server/replica/seal_check.h"

#include <algorithm>
#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {

bool SealCheck::accepts(const SealedOrigins& ends) {
  for (const auto& [origin, stream] : group_.streams()) {
    if (stream.n > ends.of(origin).value_or(stream.n)) {
      seal_ = {origin.node, origin.epoch};
      is_met_again_ = true;
      return false;
    }
  }
  return true;
}

void SealCheck::run(Now now) {
  if (const auto seal = group_.admission().take_contradicted()) {
    seal_ = seal;
    is_met_again_ = true;
  }
  const bool is_met_again = std::exchange(is_met_again_, false) || mutant("old_seal_refuses");
  if (seal_ && group_.applied().sealed_epoch(seal_->node) >= seal_->epoch &&
      !mutant("old_seal_refuses")) {
    seal_.reset();  // the members have agreed on another seal
  }
  if (!seal_ || !all_peers_have(*seal_)) {
    all_have_since_us_.reset();
    return;
  }
  all_have_since_us_ = all_have_since_us_.value_or(now.monotonic_us);
  const bool has_waited =
      now.monotonic_us >= *all_have_since_us_ + redial_us || mutant("first_seal_refuses");
  if (is_met_again && has_waited) {
    replicator_.connections().refuse_for_good(
        "it has more of a process that has ended than they agreed on");
    pending_.report(Severity::error, replicator_.connections().refused_for_good());
  }
}

// A refused node has no peers.
bool SealCheck::all_peers_have(const VersionVector::Seal& seal) const {
  const auto links = replicator_.links();
  return !links.empty() && std::ranges::all_of(links, [&](const Link* link) {
    return link->applied.sealed_epoch(seal.node) >= seal.epoch;
  });
}

}  // namespace starling::replica
