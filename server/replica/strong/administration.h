// Changes the voters, the rules and the leader (R10.6, R10.8, R10.12).
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/replica/strong/batches.h"

namespace starling::replica {

// The commands are those of wire::CommandCode::strong. Each may be repeated without harm.
// Runs on: main thread.
class Administration {
 public:
  Administration(Group& group, Replicator& replicator, Consensus& consensus, Batches& batches,
                 std::uint64_t seed)
      : group_(group),
        replicator_(replicator),
        consensus_(consensus),
        batches_(batches),
        seed_(seed) {}

  // Runs the commands that need no leader: the first voters, and those after a lost majority.
  // nullopt: forward it.
  [[nodiscard]] std::optional<wire::Result> run_here(const wire::Command& command, Now now);
  // Within a batch.
  [[nodiscard]] wire::Result run_as_leader(const wire::Command& command, Now now);
  // The other voters that are connected, eligible and fit.
  [[nodiscard]] std::vector<std::uint64_t> possible_leaders() const;
  // Names voters for the half of a split that has none (R11.8). Call it in each tick.
  void follow_split(Now now);

  // -- pending rules --
  // nullopt if the leader needs none from this node now.
  [[nodiscard]] std::optional<strong::Confirmation> confirmation(bool abstains) const;
  void receive(std::uint64_t from, strong::Confirmation confirmation);
  // At the leader: puts confirmed rules into force, and begins a new instance for a voter that
  // abstains. Requires Batches::can_run.
  void act_on_confirmations(Now now);
  // Why pending rules cannot come into force, for people; empty if nothing is known.
  [[nodiscard]] std::string obstacle() const;

 private:
  using Voters = std::vector<std::uint64_t>;
  [[nodiscard]] std::expected<Voters, wire::Error> voters_named(
      std::span<const std::string> names) const;
  [[nodiscard]] std::string missing_member(const Voters& except = {}) const;
  [[nodiscard]] wire::Result begin_origin(strong::Settings settings, Now now);
  [[nodiscard]] wire::Result accept_loss(Voters voters, Now now);
  [[nodiscard]] wire::Result change_rules(const wire::Command& command);
  [[nodiscard]] wire::Result choose_leader(const std::string& name, Now now);
  [[nodiscard]] bool is_confirmed() const;

  Group& group_;
  Replicator& replicator_;
  Consensus& consensus_;
  Batches& batches_;
  std::uint64_t seed_;
  std::map<std::uint64_t, strong::Confirmation> confirmations_;  // by member
};

}  // namespace starling::replica
