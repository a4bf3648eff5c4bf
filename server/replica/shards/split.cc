#include "server/replica/shards/split.h"

#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/replication/seals/salvage.h"

namespace starling::replica {

void Split::poll(Now now) {
  const ShardSettings* const settings = group_.shard().settings();
  const std::optional<SplitProgress> before = std::exchange(progress_, std::nullopt);
  if (settings != nullptr && settings->plan) {
    progress_ = follow_plan(*settings->plan, now);
  } else if (settings != nullptr && needs_sweep(*settings)) {
    progress_ = follow_parting(*settings);
  }
  if (progress_ && (!before || before->step != progress_->step)) {
    pending_.report(Severity::info, "the split with shard " + progress_->other +
                                        " is at the step " + std::string(progress_->step));
  }
  const bool may_sweep = progress_ && (progress_->step == "sweep" || mutant("sweep_before_part"));
  if (!may_sweep || !replicator_.membership().is_first_ready_member()) {
    sweep_.reset();
    sweep_problem_.clear();
  } else if (!sweep_) {
    sweep_.emplace(group_);
  }
}

// ---------------------------------------------------------------- from the plan to `part`

SplitProgress Split::follow_plan(const SplitPlan& plan, Now now) {
  const ShardHalf* const half = group_.shard().half();
  const std::string other = (half != nullptr ? plan.other(*half) : plan.moves).claim.name;
  // A new claim proves that some member has completed both steps.
  if (half == nullptr || map_.descendant_of(group_.shard().id()) == nullptr) {
    if (std::string missing = collect(plan); !missing.empty() || half == nullptr) {
      collection_.collected.reset();
      return {"collect", other, std::move(missing)};
    }
    if (std::string missing = spread(); !missing.empty()) {
      return {"spread", other, std::move(missing)};
    }
  }
  return {"part", other, part(now)};
}

// Afterwards this node has every write that was made without knowing the plan.
std::string Split::collect(const SplitPlan& plan) {
  const Members& members = replicator_.members();
  if (collection_.plan != group_.shard().dots() || collection_.members_hash != members.hash()) {
    collection_ = {group_.shard().dots(), members.hash()};
  }
  std::string missing;
  for (const wire::Member& member : members.all()) {
    if (member.state == wire::MemberState::active) {
      const std::string one = collect_from(member, plan);
      missing += (missing.empty() || one.empty() ? "" : "; ") + one;
    }
  }
  if (auto halves = replicator_.removal().check_split_halves({}); missing.empty() && !halves) {
    missing = std::move(halves.error().message);
  }
  if (missing.empty() && !mutant("split_skips_seals")) {
    missing = replicator_.sealer().missing_seals();
  }
  return missing.empty() ? collect_strong(plan) : missing;
}

std::string Split::collect_from(const wire::Member& member, const SplitPlan& plan) {
  const Link* const link = replicator_.link_to(member.node);
  const ShardHalf* const half = plan.half_of(member.node);
  if (link == nullptr && member.node != group_.self().node) {
    return mutant("split_by_majority") && !replicator_.links().empty()
               ? ""
               : member.name + " is unreachable";
  }
  if (half == nullptr) {
    return mutant("part_without_unassigned")
               ? ""
               : member.name + " belongs to no half: run `kvctl shard assign` there";
  }
  if (link == nullptr) {
    return {};
  }
  // The heartbeat that names the half also has the members that the node knew before the plan.
  const VersionVector& durable = mutant("split_counts_applied") ? link->applied : link->durable;
  if (!collection_.plan.leq(durable) || link->shard.half != half->claim.id ||
      link->members_hash != collection_.members_hash) {
    return member.name + " has not confirmed the plan";
  }
  const auto confirmed = collection_.confirmed.try_emplace(link->connection, durable).first;
  return confirmed->second.leq(group_.applied()) || mutant("split_overtakes_writes")
             ? ""
             : "writes of " + member.name + " are on their way";
}

std::string Split::collect_strong(const SplitPlan& plan) const {
  const strong::Settings* const strong = group_.strong().settings();
  if (strong != nullptr && !std::ranges::all_of(strong->voters, [&](std::uint64_t voter) {
        return plan.stays.has(voter);
      })) {
    return "all voters must stay in " + plan.stays.claim.name + ": run `kvctl strong voters`";
  }
  return group_.plan_awaits_batch() && !mutant("split_overtakes_batch")
             ? "no leader of strong keys has confirmed the plan"
             : "";
}

// Afterwards the new owner of each slot has these writes on its disks.
std::string Split::spread() {
  if (!collection_.collected) {
    collection_.collected = group_.applied();
  }
  for (const Link* link : replicator_.links()) {
    if (!collection_.collected->leq(mutant("split_counts_applied") ? link->applied
                                                                   : link->durable) &&
        !mutant("split_skips_spread")) {
      return link->name + " has not synced all earlier writes";
    }
  }
  return {};
}

std::string Split::part(Now now) {
  const ShardState& shard = group_.shard();
  const auto written = group_.write_shard(shard.settings()->parted(*shard.half()), now);
  return written ? "" : written.error().message;
}

// ---------------------------------------------------------------- from `part` to the end

// Salvaged entries go to both halves, and so bring foreign keys again.
bool Split::needs_sweep(const ShardSettings& settings) const {
  const auto is_unswept = [&](const VersionVector::Component& writes) {
    return is_salvaged_name(writes.origin) && !settings.swept.covers({writes.origin, writes.n}) &&
           !mutant("salvage_unswept");
  };
  return settings.sibling &&
         (settings.swept.empty() || std::ranges::any_of(group_.applied().components(), is_unswept));
}

SplitProgress Split::follow_parting(const ShardSettings& settings) {
  const std::string& other = settings.sibling->name;
  if (settings.swept.empty() && !sweep_) {
    if (std::string missing = await_parting(*settings.sibling); !missing.empty()) {
      return {"part", other, std::move(missing)};
    }
    // Afterwards no write of the other half can arrive behind the sweep.
    if (std::string missing = replicator_.sealer().missing_seals(); !missing.empty()) {
      return {"seal", other, std::move(missing)};
    }
  }
  return {"sweep", other, sweep_problem_, sweep_ ? sweep_->permille() : 0};
}

std::string Split::await_parting(const shard::Claim& sibling) const {
  for (const wire::Member& member : replicator_.members().all()) {
    if (member.state == wire::MemberState::active && member.node != group_.self().node &&
        replicator_.link_to(member.node) == nullptr) {
      return member.name + " is unreachable";
    }
  }
  const SlotMap::Entry* const known = map_.find(sibling.id);
  const bool has_confirmed = map_.descendant_of(sibling.id) != nullptr ||
                             (known != nullptr && known->is_forgotten) ||
                             std::ranges::any_of(guests_.hellos(), [&](const GuestHello* hello) {
                               return hello->tag.id == sibling.id && hello->has_parted;
                             });
  return has_confirmed || mutant("sweep_unconfirmed")
             ? ""
             : "shard " + sibling.name + " has not confirmed that all its members have parted";
}

void Split::sweep(Now now) {
  constexpr std::uint64_t pause_us = 3'000;
  if (!sweep_ || group_.shard().settings() == nullptr) {
    return;
  }
  if (now.monotonic_us >= next_sweep_us_) {
    auto done = sweep_->step(now);
    if (done && sweep_->is_complete()) {
      ShardSettings settings = *group_.shard().settings();
      settings.swept.join(sweep_->began_at());
      done = group_.write_shard(settings, now);
      if (done) {
        pending_.report(Severity::info,
                        "the keys of other shards are deleted: the split has ended");
        sweep_.reset();
      }
    }
    sweep_problem_ = done ? "" : done.error().message;
    next_sweep_us_ = now.monotonic_us + (done ? pause_us : second_us / 10);
  }
  pending_.wake_at(next_sweep_us_);
}

}  // namespace starling::replica
