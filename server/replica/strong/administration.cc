#include "server/replica/strong/administration.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "common/check.h"
#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "server/raft/codec.h"
#include "server/raft/raft_engine.h"
#include "server/replica/base/splitmix.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/replication/seals/salvage.h"
#include "server/replica/strong/consensus.h"

namespace starling::replica {
namespace {

wire::Error invalid_settings(std::string message) {
  return {wire::ErrorCode::bad_request, std::move(message)};
}

// The same command may work later.
wire::Error not_yet_possible(std::string message) {
  return {wire::ErrorCode::refused, std::move(message)};
}

bool names_voters(const wire::Command& command) {
  return !command.args.empty() && command.args.front() == "voters";
}

std::expected<strong::Rule, wire::Error> rule_in(const wire::Command& command) {
  const auto& args = command.args;
  if (args.size() != 3 || (args[0] != "add" && args[0] != "remove")) {
    return std::unexpected(invalid_settings("this is no command for strong keys"));
  }
  strong::Rule rule{std::nullopt, args[2]};
  if (!args[1].empty()) {
    const char* const end = args[1].data() + args[1].size();
    const auto parsed = std::from_chars(args[1].data(), end, rule.db.emplace());
    if (parsed.ec != std::errc() || parsed.ptr != end || rule.db == internal_db) {
      return std::unexpected(invalid_settings("the database of a rule is a number from 0 to 254"));
    }
  }
  if (rule.prefix.size() > strong::max_prefix_bytes) {
    return std::unexpected(invalid_settings("the prefix of a rule may have " +
                                            std::to_string(strong::max_prefix_bytes) + " bytes"));
  }
  return rule;
}

}  // namespace

// ---------------------------------------------------------------- members

std::expected<Administration::Voters, wire::Error> Administration::voters_named(
    std::span<const std::string> names) const {
  if (names.size() != 1 && names.size() != 3 && names.size() != 5) {
    return std::unexpected(invalid_settings("name 1, 3 or 5 voters"));
  }
  Voters voters;
  for (const std::string& name : names) {
    const auto node = replicator_.membership().ready_member_named(name);
    if (!node) {
      return std::unexpected(not_yet_possible(node.error().message));
    }
    if (const SplitPlan* plan = group_.shard().plan(); plan != nullptr && !plan->stays.has(*node)) {
      return std::unexpected(splitting_error("a voter outside of " + plan->stays.claim.name));
    }
    if (const Link* const link = replicator_.link_to(*node);
        link != nullptr && link->standing && link->standing->fitness == Fitness::cannot_store &&
        !group_.strong().is_voter(*node)) {
      return std::unexpected(not_yet_possible(name + " cannot store; see `kvctl status` there"));
    }
    voters.push_back(*node);
  }
  std::ranges::sort(voters);
  if (std::ranges::adjacent_find(voters) != voters.end()) {
    return std::unexpected(invalid_settings("a voter is named twice"));
  }
  return voters;
}

// A sentence about a member that is unreachable or too old; empty if there is none.
std::string Administration::missing_member(const Voters& except) const {
  for (const wire::Member& member : replicator_.members().all()) {
    if (member.node == group_.self().node || member.state != wire::MemberState::active ||
        std::ranges::count(except, member.node) > 0) {
      continue;
    }
    const Link* const link = replicator_.link_to(member.node);
    if (link == nullptr) {
      return "this needs every member, and " + member.name +
             " is unreachable; start it, or run `kvctl forget " + member.name + "`";
    }
    if (!link->features.has_strong_keys) {
      return "this needs every member, and the program of " + member.name +
             " has no strong keys; upgrade it";
    }
  }
  return {};
}

// ---------------------------------------------------------------- without a leader

std::optional<wire::Result> Administration::run_here(const wire::Command& command, Now now) {
  if (!strong::has_raft) {
    return wire::Error{wire::ErrorCode::unsupported, strong::lacks_raft};
  }
  const bool accepts_loss = names_voters(command) && command.number == 1;
  if (group_.strong().settings() != nullptr && !accepts_loss) {
    return std::nullopt;
  }
  if (!names_voters(command)) {
    return not_yet_possible("this cluster has no voters; name them first: `kvctl strong voters`");
  }
  auto voters = voters_named(std::span(command.args).subspan(1));
  if (!voters) {
    return voters.error();
  }
  if (group_.strong().settings() != nullptr) {
    return accept_loss(std::move(*voters), now);
  }
  if (group_.shard().plan() != nullptr) {
    return splitting_error("the choice of the first voters");
  }
  if (std::string problem = missing_member(); !problem.empty()) {
    return not_yet_possible(std::move(problem));
  }
  return begin_origin({{{strong_node, salvaged_epoch}}, std::move(*voters), {}}, now);
}

// Another node may do the same at the same time. That is safe because all rules begin as pending:
// when every member has confirmed them, the leader knows the other origin, and only one goes on.
wire::Result Administration::begin_origin(strong::Settings settings, Now now) {
  seed_ = splitmix64(seed_);
  settings.instance = {
      {strong_node, settings.instance.origin.epoch + 1, static_cast<std::uint32_t>(seed_)}, 0};
  for (strong::Rule& rule : settings.rules) {
    rule.is_pending = true;
  }
  if (!group_.locks().is_idle()) {  // it might go on writing keys that become strong
    return wire::Error{wire::ErrorCode::busy, "a command that takes long is running; retry later"};
  }
  const auto written = group_.run(
      [&](Transaction& transaction) {
        transaction.assign(strong_settings_cell(), Payload(strong::encode(settings)));
      },
      group_.stamp_ms(now), group_.deadline_clocks().now_ms(now));
  return written ? wire::Result(wire::Ok{}) : written.error();
}

// The new shard gets as many voters as its parent has, if it has enough members.
void Administration::follow_split(Now now) {
  if (!group_.has_lost_voters() || group_.shard().plan() != nullptr ||
      !replicator_.membership().is_first_ready_member() ||
      !replicator_.membership().all_members_have_parted() || !group_.has_room(0)) {
    return;
  }
  strong::Settings settings = *group_.strong().settings();
  Voters voters;
  for (const wire::Member& member : replicator_.members().all()) {
    if (member.state == wire::MemberState::active && voters.size() < settings.voters.size()) {
      voters.push_back(member.node);
    }
  }
  voters.resize((voters.size() - 1) | 1);
  settings.voters = std::move(voters);
  (void)begin_origin(std::move(settings), now);  // the next tick tries again
}

wire::Result Administration::accept_loss(Voters voters, Now now) {
  strong::Settings settings = *group_.strong().settings();
  Voters lost;
  for (const std::uint64_t node : settings.voters) {
    if (node != group_.self().node && replicator_.link_to(node) == nullptr) {
      lost.push_back(node);
    }
  }
  if (2 * lost.size() < settings.voters.size()) {
    if (voters == settings.voters) {
      return wire::Ok{};
    }
    return invalid_settings("a majority of the voters is connected; leave out --accept-loss");
  }
  std::vector<std::string> forgotten;
  for (const PeerView& peer : replicator_.views(now)) {
    if (std::ranges::count(lost, peer.node) == 0) {
      continue;
    }
    if (!peer.sign_of_life.empty()) {
      return not_yet_possible("the voter " + peer.name + " may still run: " + peer.sign_of_life +
                              "; repair the network, or stop it");
    }
    forgotten.push_back(std::to_string(peer.node));
  }
  // An absent member may have more batches than this node.
  if (std::string problem = missing_member(lost); !problem.empty()) {
    return not_yet_possible(std::move(problem));
  }
  settings.voters = std::move(voters);
  wire::Result result = begin_origin(std::move(settings), now);
  if (std::holds_alternative<wire::Ok>(result)) {
    if (auto removed = replicator_.removal().forget(forgotten, /*force=*/true, now); !removed) {
      return not_yet_possible(std::move(removed.error().message));
    }
  }
  return result;
}

// ---------------------------------------------------------------- at the leader

wire::Result Administration::run_as_leader(const wire::Command& command, Now now) {
  if (command.args.size() == 2 && command.args.front() == "lead") {
    return choose_leader(command.args.back(), now);
  }
  if (command.args.size() == 1 && command.args.front() == "follow") {
    batches_.set_follows_callers(true);
    return wire::Ok{};
  }
  if (!names_voters(command)) {
    return change_rules(command);
  }
  auto voters = voters_named(std::span(command.args).subspan(1));
  if (!voters) {
    return voters.error();
  }
  if (strong::Settings settings = batches_.next_settings(); settings.voters != *voters) {
    settings.voters = std::move(*voters);
    batches_.change_settings(std::move(settings), /*renews=*/true);
  }
  return wire::Ok{};
}

std::vector<std::uint64_t> Administration::possible_leaders() const {
  Voters voters = consensus_.succession().successors();
  std::erase_if(voters, [&](std::uint64_t node) {
    const Link* const link = replicator_.link_to(node);
    return link == nullptr || (link->standing && link->standing->fitness != Fitness::fit);
  });
  return voters;
}

wire::Result Administration::choose_leader(const std::string& name, Now now) {
  const auto node = replicator_.membership().ready_member_named(name);
  if (!node) {
    return not_yet_possible(node.error().message);
  }
  if (!batches_.next_settings().is_voter(*node)) {
    return invalid_settings(name + " is no voter; `kvctl strong status` lists the voters");
  }
  if (*node != group_.self().node && std::ranges::count(possible_leaders(), *node) == 0) {
    return not_yet_possible(name + " cannot lead now, because it lacks writes or cannot store " +
                            "them; run `kvctl doctor` there");
  }
  batches_.set_follows_callers(false);
  consensus_.plan_handover(*node, now);
  return wire::Ok{};
}

wire::Result Administration::change_rules(const wire::Command& command) {
  const auto rule = rule_in(command);
  if (!rule) {
    return rule.error();
  }
  strong::Settings settings = batches_.next_settings();
  const auto known = std::ranges::find_if(
      settings.rules, [&](const strong::Rule& other) { return other.has_scope_of(*rule); });
  const bool adds = command.args.front() == "add";
  if (adds == (known != settings.rules.end())) {
    return std::int64_t{0};
  }
  if (group_.shard().plan() != nullptr) {
    return splitting_error("a change of the rules");
  }
  if (!adds) {
    settings.rules.erase(known);
  } else if (std::string problem = missing_member(); !problem.empty()) {
    return not_yet_possible(std::move(problem));
  } else if (settings.rules.size() == strong::max_rules) {
    return invalid_settings("there are " + std::to_string(strong::max_rules) +
                            " rules already; use shorter prefixes, or a database");
  } else {
    settings.rules.push_back(*rule);
  }
  batches_.change_settings(std::move(settings), /*renews=*/false);
  return std::int64_t{1};
}

// ---------------------------------------------------------------- pending rules

std::optional<strong::Confirmation> Administration::confirmation(bool abstains) const {
  const StrongState& state = group_.strong();
  if ((!state.settings()->has_pending_rule() && !abstains) ||
      !group_.durable().covers(state.settings_dot())) {
    return std::nullopt;
  }
  return strong::Confirmation{state.settings_dot(), group_.applied(), replicator_.members().hash(),
                              abstains};
}

// The first one is kept, because V of a busy member is always ahead of ours.
void Administration::receive(std::uint64_t from, strong::Confirmation confirmation) {
  if (replicator_.members().find(from) == nullptr) {
    return;
  }
  strong::Confirmation& known = confirmations_[from];
  if (known.settings == confirmation.settings && known.members_hash == confirmation.members_hash) {
    known.abstains = confirmation.abstains;
  } else {
    known = std::move(confirmation);
  }
}

std::string Administration::obstacle() const {
  const std::string problem = missing_member();
  return problem.empty() ? replicator_.sealer().missing_seals() : problem;
}

bool Administration::is_confirmed() const {
  const auto has_confirmed = [&](const wire::Member& member) {
    const auto known = confirmations_.find(member.node);
    return member.state != wire::MemberState::active ||
           (known != confirmations_.end() &&
            known->second.settings == group_.strong().settings_dot() &&
            known->second.members_hash == replicator_.members().hash() &&
            (known->second.applied.leq(group_.applied()) || mutant("rule_overtakes_writes")));
  };
  return mutant("rule_unconfirmed") ||
         (std::ranges::all_of(replicator_.members().all(), has_confirmed) && obstacle().empty());
}

void Administration::act_on_confirmations(Now now) {
  STARLING_CHECK(group_.strong().settings());
  const strong::Settings& applied = *group_.strong().settings();
  const bool renews = std::ranges::any_of(confirmations_, [&](const auto& one) {
    return one.second.abstains && one.second.settings == group_.strong().settings_dot();
  });
  const bool enforces = applied.has_pending_rule() && is_confirmed();
  if ((!renews && !enforces) || batches_.next_settings() != applied) {
    return;
  }
  strong::Settings settings = applied;
  for (strong::Rule& rule : settings.rules) {
    rule.is_pending = rule.is_pending && !enforces;
  }
  (void)batches_.run([&](Transaction&) { batches_.change_settings(std::move(settings), renews); },
                     now);
}

}  // namespace starling::replica
