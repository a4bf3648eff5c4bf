#include "server/replica/shards/shard_commands.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "server/replica/base/splitmix.h"

namespace starling::replica {
namespace {

std::unexpected<wire::Error> shard_refusal(std::string message) {
  return std::unexpected(wire::Error{wire::ErrorCode::refused, std::move(message)});
}

shard::Claim child_claim(const shard::Claim& parent, std::uint64_t seed, std::string name,
                         shard::Slots slots) {
  shard::Claim child{roll_hash(parent.id ^ seed, name) | 1, std::move(name), std::move(slots),
                     parent.ancestors};
  child.ancestors.push_back(parent.id);
  return child;
}

}  // namespace

ShardCommands::Done ShardCommands::run(const wire::Command& command, Now now) {
  const std::span<const std::string> args = command.args;
  const auto invalid = [](std::string message) {
    return std::unexpected(wire::Error{wire::ErrorCode::bad_request, std::move(message)});
  };
  if (args.size() == 2 && (args[0] == "assign" || args[0] == "forget")) {
    return args[0] == "assign" ? assign(args[1], now) : forget(args[1]);
  }
  const bool splits = args.size() > 4 && args[0] == "split";
  if (!splits && (args.size() != 3 || args[0] != "init")) {
    return invalid("this is no command for shards");
  }
  const std::string& new_name = args[splits ? 2 : 1];
  const auto slots = shard::Slots::parse(args[splits ? 3 : 2]);
  if (std::string problem = slots ? shard::name_problem(new_name) : slots.error().message;
      !problem.empty()) {
    return invalid(std::move(problem));
  }
  return splits ? split({args[1], new_name, *slots, args.subspan(4), command.number == 1}, now)
                : found(new_name, *slots, now);
}

std::optional<unsigned> ShardCommands::database_with_keys(unsigned first, unsigned end) const {
  for (unsigned db = first; db < end; ++db) {
    if (group_.memtable().key_counts().exact(static_cast<std::uint8_t>(db)).value_or(1) > 0) {
      return db;
    }
  }
  return std::nullopt;
}

// The id follows from the member list, so two members that do this at once found the same shard.
ShardCommands::Done ShardCommands::found(const std::string& name, const shard::Slots& slots,
                                         Now now) {
  const ShardState& state = group_.shard();
  if (const ShardSettings* settings = state.settings()) {
    return settings->claim.name == name
               ? Done()
               : shard_refusal("this node belongs to shard " + settings->claim.name + " already");
  }
  if (state.id() != 0) {
    return shard_refusal("this node has joined a shard, and is still copying its claim");
  }
  const shard::Claim claim{splitmix64(replicator_.members().all().front().node) | 1, name,
                           slots.empty() ? shard::Slots::all() : slots};
  if (claim.slots != shard::Slots::all() &&
      (!state.awaits_claim() || database_with_keys(0, internal_db))) {
    return shard_refusal(
        "this cluster may have keys of any slot; leave out --slots, and give slots away with "
        "`kvctl shard split`");
  }
  if (auto known = replicator_.features().check_format_4(); !known) {
    return shard_refusal(std::move(known.error().message));
  }
  if (std::string problem = guests_.meet_problem(); state.awaits_claim() && !problem.empty()) {
    return shard_refusal(std::move(problem));
  }
  if (const std::string clash = map_.clash_of(claim); !clash.empty() && !mutant("slots_taken")) {
    return shard_refusal(clash +
                         "; correct --shard and --slots, or use --join for another member of that "
                         "shard. If it is lost for good, run `kvctl shard forget`");
  }
  return group_.write_shard({claim, /*is_redis_cluster=*/!slots.empty()}, now);
}

// ---------------------------------------------------------------- the plan

ShardCommands::Done ShardCommands::split(const SplitRequest& request, Now now) {
  if (group_.shard().settings() == nullptr) {
    return shard_refusal("this cluster has no shards; run `kvctl shard init " + request.name +
                         "` first");
  }
  ShardSettings settings = *group_.shard().settings();
  const auto is_wanted = [&](const shard::Claim& claim) {
    return claim.name == request.new_name && claim.slots == request.slots;
  };
  if ((settings.plan && is_wanted(settings.plan->moves.claim)) ||
      (settings.sibling && is_wanted(*settings.sibling))) {
    return {};
  }
  if (auto allowed = check_split(request); !allowed) {
    return shard_refusal(std::move(allowed.error().message));
  }
  auto planned = TRY(plan(request, now));
  if (const std::string clash = map_.clash_of(planned.moves.claim); !clash.empty()) {
    return shard_refusal(clash + "; see `kvctl shard status`");
  }
  if (!group_.locks().is_idle()) {  // it might go on writing keys that move
    return std::unexpected(
        wire::Error{wire::ErrorCode::busy, "a command that takes long is running; retry later"});
  }
  settings.plan = std::move(planned);
  return group_.write_shard(settings, now);
}

Expected<void> ShardCommands::check_split(const SplitRequest& request) const {
  const ShardSettings& settings = *group_.shard().settings();
  const shard::Claim& claim = settings.claim;
  if (claim.name != request.name) {
    return errors::conflict("this node belongs to shard " + claim.name + "; ask a member of " +
                            request.name);
  }
  if (settings.plan || (settings.sibling && settings.swept.empty())) {
    return errors::conflict("another split of " + claim.name +
                            " is under way; see `kvctl shard status`");
  }
  if (request.new_name == claim.name) {
    return errors::conflict("the new shard needs a name of its own");
  }
  if (request.slots.empty() || request.slots == claim.slots ||
      !(request.slots - claim.slots).empty()) {
    return errors::conflict("shard " + claim.name + " has the slots " + claim.slots.text() +
                            "; the new shard must get some of them, but not all");
  }
  constexpr unsigned redis_databases = 16;  // the library finds the shard of a key in any database
  if (const auto db = database_with_keys(1, redis_databases);
      db && !mutant("split_with_databases")) {
    return errors::conflict(
        "database " + std::to_string(*db) +
        " has keys, and most cluster clients can select only database 0; move or delete them");
  }
  if (claim.slots == shard::Slots::all() && !request.is_confirmed) {
    return errors::conflict(
        "from now on clients would get MOVED and CROSSSLOT, so all of them must speak Redis "
        "Cluster; confirm that with --yes");
  }
  return {};
}

std::expected<SplitPlan, wire::Error> ShardCommands::plan(const SplitRequest& request, Now now) {
  const shard::Claim& claim = group_.shard().settings()->claim;
  const Hlc made = group_.clock().tick(group_.stamp_ms(now));
  const std::uint64_t seed = splitmix64(made) ^ group_.self().node;
  SplitPlan plan{made,
                 {child_claim(claim, seed, claim.name, claim.slots - request.slots)},
                 {child_claim(claim, seed, request.new_name, request.slots)}};
  for (const std::string& name : request.members) {
    const auto node = replicator_.membership().ready_member_named(name);
    if (!node) {
      return shard_refusal(node.error().message + ". A member of the new shard first joins " +
                           claim.name);
    }
    if (group_.strong().is_voter(*node)) {
      return shard_refusal(name + " is a voter of strong keys, and all voters must stay in " +
                           claim.name + "; name others with `kvctl strong voters`");
    }
    plan.moves.members.push_back(*node);
  }
  for (const wire::Member& member : replicator_.members().all()) {
    if (member.state == wire::MemberState::active && !plan.moves.has(member.node)) {
      plan.stays.members.push_back(member.node);
      if (group_.strong().rules() != nullptr && member.node != group_.self().node &&
          replicator_.link_to(member.node) == nullptr) {
        return shard_refusal("the strong keys that move would be unavailable until " + member.name +
                             " is reachable; start it, or run `kvctl forget " + member.name + "`");
      }
    }
  }
  if (plan.stays.members.empty()) {
    return shard_refusal("no member would stay in shard " + claim.name + "; join more nodes first");
  }
  return plan;
}

// Only a node itself does this, so it never gets into both halves.
ShardCommands::Done ShardCommands::assign(const std::string& name, Now now) {
  const ShardState& state = group_.shard();
  if (state.settings() == nullptr) {
    return shard_refusal("this node belongs to no shard");
  }
  ShardSettings settings = *state.settings();
  if (!settings.plan || state.half() != nullptr) {
    const std::string& own = settings.plan ? state.half()->claim.name : settings.claim.name;
    return own == name ? Done() : shard_refusal("this node belongs to shard " + own + " already");
  }
  auto& [made, stays, moves] = *settings.plan;
  if (name != stays.claim.name && name != moves.claim.name) {
    return shard_refusal("the halves of this split are " + stays.claim.name + " and " +
                         moves.claim.name);
  }
  (name == stays.claim.name ? stays : moves).members.push_back(group_.self().node);
  return group_.write_shard(settings, now);
}

// ---------------------------------------------------------------- a lost shard

// Two shards may have one name, if a node was started again with an empty directory.
ShardCommands::Done ShardCommands::forget(const std::string& name) {
  const auto runs = [&](const shard::Member& member) {
    return member.node == group_.self().node || guests_.hello_of(member.node) != nullptr;
  };
  Done done = shard_refusal("no shard called \"" + name +
                            "\" is unreachable; `kvctl shard status` lists them, and a shard with "
                            "a running member cannot be forgotten");
  for (const auto& [id, entry] : map_.entries()) {
    if (entry.route.claim.name == name && std::ranges::none_of(entry.route.members, runs)) {
      map_.learn({entry.route, /*is_forgotten=*/true});
      done = {};
    }
  }
  return done;
}

}  // namespace starling::replica
