#include "server/replica/master_choice.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <vector>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

struct MasterCandidate {
  Origin process;
  std::string_view name;
  Fitness fitness = Fitness::not_serving;
  int votes = 0;
  bool is_master = false;  // for this node, or for another member while this node has none
};

}  // namespace

wire::Standing MasterChoice::update(std::uint64_t leader, Now now) {
  const Fitness own = fitness_.own(now);
  master_ = fitness_.is_probing(now) ? Origin() : choose(leader, own, now);
  has_sentinel_clients_ |= std::ranges::any_of(replicator_.links(), [](const Link* link) {
    return link->standing && link->standing->has_sentinel_clients;
  });
  return {own, master_.node, has_sentinel_clients_};
}

Origin MasterChoice::choose(std::uint64_t leader, Fitness own, Now now) const {
  const std::vector<const Link*> links = replicator_.links();
  SmallVector<MasterCandidate, 8> candidates;
  const auto add = [&](const MasterCandidate& candidate, const std::string& resp_address) {
    if (candidate.fitness != Fitness::not_serving && !resp_address.empty()) {
      candidates.push_back(candidate);
    }
  };
  add({group_.self(), config_.name, own}, config_.resp_address);
  for (const Link* link : links) {
    add({link->origin, link->name, fitness_.of(*link, now)}, link->resp_address);
  }
  if (candidates.empty()) {
    return {};
  }

  // A node before 0.4.0 tells no choice. It names the first of the ready nodes, and follows
  // nobody. So its vote decides.
  const std::uint64_t first =
      std::ranges::min_element(candidates, {}, &MasterCandidate::name)->process.node;
  for (MasterCandidate& one : candidates) {
    one.is_master = one.process == master_;
    one.votes = one.is_master ? 1 : 0;
    for (const Link* link : links) {
      if (!link->standing) {
        one.votes += link->has_heartbeat && one.process.node == first ? int{wire::max_members} : 0;
      } else if (link->standing->master == one.process.node && !mutant("votes_ignored")) {
        ++one.votes;
        one.is_master |= master_ == Origin() && link->node != one.process.node;
      }
    }
  }

  // A master that lags is as good as a fit node, because it has the latest writes of its clients.
  const auto rank = [&](const MasterCandidate& one) {
    const bool is_kept = one.is_master && one.fitness == Fitness::behind;
    const Fitness counted = is_kept ? Fitness::fit : one.fitness;
    const bool leads = one.process.node == leader && counted == Fitness::fit;
    return std::tuple(counted, !leads, mutant("master_fails_back") ? 0 : -one.votes, one.fitness,
                      one.name, one.process);
  };
  return std::ranges::min_element(candidates, {}, rank)->process;
}

bool MasterChoice::awaits_confirmation(Now now) const {
  return std::ranges::any_of(replicator_.links(), [&](const Link* link) {
    return link->standing && !link->standing->has_sentinel_clients &&
           fitness_.of(*link, now) == Fitness::fit;
  });
}

bool MasterChoice::is_named_by_member() const {
  return std::ranges::any_of(replicator_.links(), [&](const Link* link) {
    return link->standing ? link->standing->master == group_.self().node
                          : link->has_heartbeat && config_.name < link->name;
  });
}

}  // namespace starling::replica
