#include "server/replica/strong/rollback_check.h"

#include <algorithm>

#include "common/check.h"
#include "crdt/mutants.h"
#include "server/replica/pending_effects.h"
#include "server/replica/replication/replicator.h"

namespace starling::replica {

RollbackCheck::RollbackCheck(const Group& group, Replicator& replicator, StrongLinks& links,
                             PendingEffects& pending)
    : group_(group),
      replicator_(replicator),
      links_(links),
      pending_(pending),
      applied_at_start_(group.applied()) {}

RollbackCheck::Witnessed& RollbackCheck::witnessed(const Origin& voter) {
  Witnessed& known = voters_[voter.node];
  if (!known.before.contains(voter)) {
    std::erase_if(known.before,
                  [&](const auto& one) { return group_.applied().sealed(one.first); });
    known.before.emplace(voter, known.latest);
  }
  return known;
}

void RollbackCheck::follow_voters() {
  STARLING_CHECK(group_.strong().settings());
  const strong::Settings& settings = *group_.strong().settings();
  std::erase_if(voters_, [&](const auto& one) { return !settings.is_voter(one.first); });
  for (const std::uint64_t node : settings.voters) {
    if (const Link* const link = replicator_.link_to(node)) {
      Witnessed& known = witnessed(link->origin);
      if (std::exchange(known.told, link->connection) != link->connection) {
        links_.send(link->connection, known.before.at(link->origin));
      }
      if (!link->durable.leq(known.latest.durable) && !mutant("rollback_of_writes_ignored")) {
        known.latest.durable.join(link->durable);
      }
    }
  }
}

void RollbackCheck::note(const Origin& voter, const strong::VoterPosition& position) {
  if (!mutant("rollback_of_votes_ignored")) {
    strong::VoterPosition& latest = witnessed(voter).latest.position;
    latest = std::max(latest, position);
  }
}

void RollbackCheck::check(ConnectionId from, const strong::VoterHistory& history,
                          const std::optional<strong::VoterPosition>& start) {
  if (!start || !replicator_.connections().refused_for_good().empty() ||
      (history.position <= *start && history.durable.leq(applied_at_start_))) {
    return;
  }
  const std::string witness = replicator_.name_of(from);
  replicator_.connections().refuse_for_good(
      "it is a voter of strong keys on an old copy of its directory: " +
      (witness.empty() ? "a member" : witness) +
      " has seen votes or writes of it that the copy lacks. Replace the voter with `kvctl strong "
      "voters`, and forget it");
  pending_.report(Severity::error, replicator_.connections().refused_for_good());
}

}  // namespace starling::replica
