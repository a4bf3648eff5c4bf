#include "server/replica/shards/shards.h"

#include <algorithm>
#include <map>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/base/facts.h"

namespace starling::replica {

Shards::Shards(const Store& store, const Config& config, Group& group, Replicator& replicator,
               const Readiness& readiness, const FitnessMonitor& fitness, Handover& handover,
               PendingEffects& pending)
    : store_(store),
      config_(config),
      group_(group),
      replicator_(replicator),
      readiness_(readiness),
      fitness_(fitness),
      handover_(handover),
      pending_(pending),
      map_(decode_map(store.get_fact(fact_slot_map).value_or(std::nullopt).value_or(""))),
      guests_(config, replicator, fitness, map_),
      commands_(group, replicator, map_, guests_),
      split_(group, replicator, map_, guests_, pending),
      stored_revision_(map_.revision()) {
  if (!config.shard.empty() && group.shard().revision() == 0) {
    pending.report(Severity::warning,
                   "--shard counts only for a new directory; run `kvctl shard init` for this one");
  }
}

// ---------------------------------------------------------------- clients

bool Shards::has_forgotten_shard() const {
  return std::ranges::any_of(map_.entries(),
                             [](const auto& known) { return known.second.is_forgotten; });
}

const shard::Routes& Shards::routes() {
  refresh();
  return routes_;
}

std::optional<wire::Error> Shards::localize(VersionVector& token, shard::ShardId of) const {
  const ShardState& state = group_.shard();
  if (state.settings() == nullptr || token.empty()) {
    return std::nullopt;
  }
  const shard::Claim& claim =
      state.half() != nullptr ? state.half()->claim : state.settings()->claim;
  if (of != 0 && !claim.is_or_descends_from(of)) {
    return wire::Error{
        wire::ErrorCode::bad_request,
        "this session token is not one of shard " + claim.name + "; keep one token for each shard",
        wire::ErrorReason::foreign_token};
  }
  if (state.departed().empty() || token.leq(group_.applied()) || mutant("parent_token_waits")) {
    return std::nullopt;
  }
  const auto is_ours = [&](std::uint64_t node, std::uint32_t epoch) {
    const strong::Settings* const strong = group_.strong().settings();
    return node == strong_node && strong != nullptr
               ? !group_.has_lost_voters() && epoch >= strong->instance.origin.epoch
               : !state.has_departed(node);
  };
  VersionVector ours;
  for (const auto& [node, epoch] : token.seals()) {
    if (is_ours(node, epoch)) {
      ours.seal(node, epoch);
    }
  }
  for (const auto& [origin, n] : token.components()) {
    if (is_ours(origin.node, origin.epoch)) {
      ours.advance({origin, n});
    }
  }
  token = std::move(ours);
  return std::nullopt;
}

wire::Result Shards::administer(const wire::Command& command, Now now) {
  refresh();
  next_poll_us_ = 0;
  auto done = commands_.run(command, now);
  return done ? wire::Result(wire::Ok{}) : std::move(done.error());
}

// ---------------------------------------------------------------- the tick

bool Shards::is_due(Now now) const {
  const std::uint64_t revision = group_.shard().revision();
  return revision != 0 && (now.monotonic_us >= next_poll_us_ || revision != synced_revision_);
}

void Shards::run(Effects& effects, Now now) {
  if (group_.shard().revision() == 0) {
    return;
  }
  replicator_.admission().follow_shard(now);
  if (is_due(now)) {
    refresh();
    check_own_claim();
    effects.sync_soon = group_.shard().plan() != nullptr;  // the split waits for D
  }
  if (!readiness_.cannot_serve()) {
    if (is_due(now)) {
      found_by_flags(now);
      split_.poll(now);
    }
    split_.sweep(now);
  }
  replicator_.admission().follow_shard(now);
}

void Shards::collect(Effects& effects, Now now) {
  constexpr std::uint64_t poll_us = 100'000;
  ShardState& state = group_.shard();
  if (state.revision() != 0) {
    handover_.update(now);
    if (const Fitness own = fitness_.own(now); std::exchange(own_fitness_, own) != own) {
      next_poll_us_ = 0;
    }
  }
  if (is_due(now)) {
    next_poll_us_ = (now.monotonic_us / poll_us + 1) * poll_us;
    // So every claim and plan that a message names is on the disk of its sender (R11.2).
    if (std::exchange(synced_revision_, state.revision()) != state.revision() &&
        !mutant("claim_before_sync") && !mutant("split_counts_applied")) {
      pending_.sync_first();
    }
    refresh();
    readiness_.stopping() || !replicator_.connections().refused_for_good().empty()
        ? guests_.close_all(now)
        : guests_.poll(own_hello(), now);
    if (store_.has_room(0) && std::exchange(stored_revision_, map_.revision()) != map_.revision()) {
      effects.facts.push_back({std::string(fact_slot_map), encode_map(map_)});
    }
    if (auto fact = group_.has_synced_shard() ? state.take_fact() : std::nullopt) {
      effects.facts.push_back({std::string(fact_shard), std::move(*fact)});
    }
  }
  if (state.revision() != 0) {
    pending_.wake_at(next_poll_us_);
  }
  guests_.collect(effects);
}

// A node with --join may be a member whose disk was lost, and its --slots may have moved since.
void Shards::found_by_flags(Now now) {
  if (group_.shard().awaits_claim() && !config_.slots.empty() &&
      (config_.join.empty() || mutant("joiner_founds_shard"))) {
    const auto founded = commands_.found(config_.shard, config_.slots, now);
    const std::string problem = founded ? "" : founded.error().message;
    if (std::exchange(founding_problem_, problem) != problem && !founded) {
      // Nodes may start in any order, so the wait for --meet is no error.
      pending_.report(guests_.meet_problem().empty() ? Severity::error : Severity::info,
                      "this node serves no slots: " + problem);
    }
  }
}

// Stops a node that would take writes which no owner of their slots gets.
void Shards::check_own_claim() {
  const ShardState& state = group_.shard();
  if (state.id() == 0 || !replicator_.connections().refused_for_good().empty() ||
      store_.known_damage().any()) {
    return;
  }
  const shard::Claim* const later = map_.descendant_of(state.id());
  const bool is_planned = later != nullptr && state.half() != nullptr &&
                          (later->is_or_descends_from(state.plan()->stays.claim.id) ||
                           later->is_or_descends_from(state.plan()->moves.claim.id));
  if (later != nullptr && !is_planned && !mutant("parent_id_replicates")) {
    replicator_.connections().refuse_for_good("its shard was split without it");
  } else if (const auto* own = map_.find(state.id()); own != nullptr && own->is_forgotten) {
    replicator_.connections().refuse_for_good(
        "its shard was forgotten (kvctl shard forget)",
        "`kvctl backup` here, and `kvctl restore` at the cluster");
  }
}

// ---------------------------------------------------------------- the map

shard::Member Shards::own_member() const {
  return {group_.self().node, config_.name, config_.peer_address, config_.client_address,
          config_.resp_address};
}

shard::Route Shards::own_route() const {
  shard::Route route{group_.shard().settings()->claim, {}};
  for (const wire::Member& member : replicator_.members().all()) {
    const GuestHello* const hello = guests_.hello_of(member.node);
    if (member.node == group_.self().node) {
      route.members.push_back(own_member());
    } else if (member.state == wire::MemberState::active &&
               !group_.shard().has_departed(member.node)) {
      route.members.push_back({member.node, member.name, member.peer_address, member.client_address,
                               hello != nullptr ? hello->sender.resp_address : ""});
    }
  }
  return route;
}

shard::Routes Shards::own_routes() const {
  const ShardState& state = group_.shard();
  if (state.settings() == nullptr) {
    return {};
  }
  const SlotMap::Entry* const known = map_.find(state.id());
  const shard::Route whole{state.settings()->claim,
                           known != nullptr ? known->route.members : own_route().members};
  const auto route_of = [&](const ShardHalf& half) {
    shard::Route route{half.claim, whole.members};
    std::erase_if(route.members, [&](const shard::Member& one) { return !half.has(one.node); });
    return route;
  };
  const SplitPlan* const plan = state.plan();
  return plan != nullptr ? shard::Routes{route_of(plan->stays), route_of(plan->moves)}
                         : shard::Routes{whole};
}

GuestHello Shards::own_hello() const {
  GuestHello hello{0, config_.cluster, group_.self(), own_member(), group_.shard_tag()};
  hello.sender.fitness = own_fitness_;
  hello.sender.is_ready = own_fitness_ != Fitness::not_serving;
  if (const ShardSettings* settings = group_.shard().settings()) {
    hello.shard = mutant("claims_at_plan") ? own_routes().back() : own_route();
    hello.has_parted = settings->sibling && (!settings->swept.empty() ||
                                             replicator_.membership().all_members_have_parted());
    hello.access = access_;
    hello.halves = settings->plan ? own_routes() : shard::Routes();
  }
  return hello;
}

// The members of a shard are all those that one of its connected members lists. A node's own word
// about itself comes first.
void Shards::update_map() {
  const ShardState& state = group_.shard();
  if (const ShardSettings* settings = state.settings(); settings != nullptr && settings->sibling) {
    const SlotMap::Entry* const parent = map_.find(settings->claim.ancestors.back());
    if (parent != nullptr) {
      shard::Route sibling{*settings->sibling, parent->route.members};
      std::erase_if(sibling.members,
                    [&](const auto& one) { return !state.has_departed(one.node); });
      map_.learn({std::move(sibling)});
    }
  }
  const GuestHello own = own_hello();
  std::vector<const GuestHello*> hellos = guests_.hellos();
  hellos.push_back(&own);
  std::erase_if(hellos, [](const GuestHello* hello) { return !hello->shard; });
  std::map<shard::ShardId, shard::Route> told;
  for (const GuestHello* hello : hellos) {
    auto& members = told.try_emplace(hello->shard->claim.id, *hello->shard).first->second.members;
    for (const shard::Member& member : hello->shard->members) {
      const auto at = std::ranges::lower_bound(members, member.node, {}, &shard::Member::node);
      if (at == members.end() || at->node != member.node) {
        members.insert(at, member);
      } else if (member.node == hello->sender.node) {
        *at = member;
      }
    }
  }
  for (auto& [id, route] : told) {
    map_.update(std::move(route));
  }
}

// The halves of other shards that have a plan, as long as the map lacks their claims. Their members
// serve only these slots already.
shard::Routes Shards::planned_routes() const {
  shard::Routes planned;
  for (const GuestHello* hello : guests_.hellos()) {
    const SlotMap::Entry* const parent = map_.find(hello->tag.id);
    for (const shard::Route& half : hello->halves) {
      if (parent != nullptr && !parent->is_forgotten && hello->tag.id != group_.shard().id() &&
          map_.find(half.claim.id) == nullptr && !mutant("plan_is_not_told")) {
        planned.push_back(half);
      }
    }
  }
  return planned;
}

bool Shards::may_get_clients(const shard::Member& member, const shard::Claim& claim) const {
  const GuestHello* const hello = guests_.hello_of(member.node);
  const bool lacks_plan =
      hello != nullptr && claim.descends_from(hello->tag.id) && hello->tag.half != claim.id;
  return (!lacks_plan || mutant("redirect_overtakes_writes")) &&
         handover_.may_redirect_to(member.node);
}

void Shards::refresh() {
  const auto sources = [&] {
    const auto targets = std::ranges::count_if(replicator_.members().all(), [&](const auto& one) {
      return handover_.may_redirect_to(one.node);
    });
    return std::array{group_.shard().revision(),
                      guests_.revision(),
                      map_.revision(),
                      replicator_.members().hash(),
                      access_.users ^ ~access_.functions,
                      static_cast<std::uint64_t>(own_fitness_),
                      static_cast<std::uint64_t>(targets)};
  };
  if (group_.shard().revision() == 0 || sources_ == sources()) {
    return;
  }
  update_map();
  sources_ = sources();
  routes_ = map_.routes(own_routes(), planned_routes());
  for (shard::Route& route : routes_) {
    for (shard::Member& member : route.members) {
      member.fitness =
          member.node == group_.self().node ? own_fitness_ : guests_.fitness_of(member.node);
      member.is_ready = may_get_clients(member, route.claim);
    }
    route.keep_fittest_ready();
  }
  handover_.set_stays(std::ranges::any_of(guests_.hellos(), [&](const GuestHello* hello) {
    return hello->tag.id == group_.shard().id() && !hello->halves.empty() &&
           std::ranges::count(hello->halves.back().members, group_.self().node,
                              &shard::Member::node) == 0;
  }));
  note_problems_of_map();
}

// ---------------------------------------------------------------- status

void Shards::note_problems_of_map() {
  using enum Problem::Code;
  problems_.clear();
  if (group_.shard().settings() == nullptr) {
    return;
  }
  for (const auto& [id, entry] : map_.entries()) {
    if (const std::string clash = entry.is_forgotten ? "" : map_.clash_of(entry.route.claim);
        !clash.empty()) {
      problems_.push_back({slot_map,
                           "two claims conflict: " + clash +
                               ". Nothing is deleted; back up the wrong shard, stop it, and run "
                               "`kvctl shard forget`",
                           "conflict"});
      break;
    }
  }
  if (const shard::Slots unowned = shard::unowned_slots(routes_); !unowned.empty()) {
    problems_.push_back({slot_map,
                         "no shard owns the slots " + unowned.text() +
                             "; start one with --shard, --slots and --meet",
                         "unowned"});
  }
  for (const auto& [claim, members] : routes_) {
    if (claim.is_or_descends_from(group_.shard().id())) {
      continue;
    }
    const auto ready = std::ranges::find(members, true, &shard::Member::is_ready);
    const GuestHello* const hello =
        ready != members.end() ? guests_.hello_of(ready->node) : nullptr;
    if (hello == nullptr) {
      problems_.push_back({shard_unreachable,
                           "no ready member is reachable for the slots " + claim.slots.text() +
                               " of shard " + claim.name + "; start one, or check the network",
                           claim.name});
    } else if (hello->access != access_ && hello->access.users != 0 && access_.users != 0) {
      problems_.push_back({shards_differ,
                           "users or functions differ between shards: " + claim.name +
                               " has other " +
                               (hello->access.users != access_.users ? "users" : "functions") +
                               " than this one; change them with `kvctl --all-shards`",
                           claim.name});
    }
  }
}

std::string Shards::why_no_slots() const {
  const ShardState& state = group_.shard();
  if (const SplitPlan* plan = state.plan()) {
    return "it has joined during a split; run `kvctl shard assign` here, with " +
           plan->stays.claim.name + " or " + plan->moves.claim.name;
  }
  if (!state.awaits_claim()) {
    return "it is copying the claim of its shard";
  }
  return !founding_problem_.empty()
             ? founding_problem_
             : "it waits for a member of its shard, or for `kvctl shard init`";
}

std::optional<ShardView> Shards::view() const {
  const ShardState& state = group_.shard();
  if (state.revision() == 0) {
    return std::nullopt;
  }
  ShardView view{state.settings() != nullptr ? state.settings()->claim
                                             : shard::Claim{state.id(), config_.shard, {}},
                 split_.progress(), problems_};
  if (state.half() != nullptr) {
    view.claim.name = state.half()->claim.name;
  }
  if (state.served() != nullptr) {
    view.claim.slots = state.served()->slots;
  }
  if (view.claim.slots.empty() && readiness_.joined()) {
    const std::string why = why_no_slots();
    view.problems.push_back({Problem::Code::no_slots, "this node serves no slots: " + why, why});
  }
  return view;
}

}  // namespace starling::replica
