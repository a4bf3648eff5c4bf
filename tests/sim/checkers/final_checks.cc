#include "tests/sim/checkers/final_checks.h"

#include <algorithm>
#include <array>
#include <limits>
#include <map>
#include <memory>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/replication/seals/salvage.h"
#include "tests/sim/base/describe.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/world/commands.h"

namespace starling::sim {
namespace {

using wire::Command;
using wire::CommandCode;

constexpr std::uint64_t quiet_us = 15 * second;     // after healing, at least
constexpr std::uint64_t patience_us = 60 * second;  // while no node makes progress
constexpr std::uint64_t answer_us = 10 * second;

std::vector<std::size_t> members(const Cluster& cluster) {
  std::vector<std::size_t> members(cluster.size());
  std::iota(members.begin(), members.end(), std::size_t{0});
  return members;
}

// Describes what this node lacks to reach `goal`; empty if nothing.
std::string lacking(Cluster& cluster, std::size_t node, const VersionVector& goal) {
  const std::string& name = cluster.name(node);
  if (!cluster.up(node)) {
    return name + " is not up";
  }
  const auto view = cluster.view(node);
  if (!view.ready) {
    return name + " is not ready: " + view.not_ready_reasons().front();
  }
  if (view.peers.size() + 1 != cluster.size()) {
    return name + " knows " + std::to_string(view.peers.size()) + " other members";
  }
  for (const auto& peer : view.peers) {
    if (!peer.connected) {
      return name + " is not connected to " + peer.name;
    }
  }
  if (view.applied != goal) {
    return name + " has not applied the same entries as others";
  }
  // If a rollback has destroyed the first entries of a process, its later ones wait for a seal.
  if (!std::ranges::all_of(view.held_origins, [&](const Origin& origin) {
        return cluster.judge().history().is_lost(origin, goal);
      })) {
    return name + " still holds entries back";
  }
  for (const std::string& reason : view.degraded_reasons()) {
    if (!reason.starts_with("the clock of ")) {  // many seeds keep wrong clocks to the end
      return name + " is degraded: " + reason;
    }
  }
  return {};
}

std::string differing(Cluster& cluster) {
  std::optional<VersionVector> goal;
  for (const std::size_t node : members(cluster)) {
    if (cluster.up(node) && !goal) {
      goal = cluster.view(node).applied;
    }
    if (std::string why = lacking(cluster, node, goal.value_or(VersionVector{})); !why.empty()) {
      return why;
    }
  }
  return {};
}

// V of a node in the form of the oracle.
VersionVector applied_at(Cluster& cluster, std::size_t node) {
  return cluster.judge().history().full(cluster.view(node).applied);
}

// True if a process of this node began with a clock that was ahead, either on a copy of the
// directory or before an older copy replaced it. Its epoch is then later than that of the running
// process, so only the next start can seal it (decision 0027).
bool counts_as_later(Cluster& cluster, const Origin& origin) {
  return std::ranges::any_of(cluster.judge().history().nodes(), [&](const auto& one) {
    const Origin& self = one.second.self;
    return self.node == origin.node && self != origin && self.epoch <= origin.epoch;
  });
}

// Names a node whose version vector still has components of ended processes. Components of salvaged
// origins may stay.
std::string unsealed(Cluster& cluster) {
  for (const std::size_t node : members(cluster)) {
    const auto applied = cluster.up(node) ? cluster.view(node).applied : VersionVector{};
    const auto processes =
        static_cast<std::size_t>(std::ranges::count_if(applied.components(), [&](const auto& c) {
          return !replica::is_salvaged_name(c.origin) && !counts_as_later(cluster, c.origin);
        }));
    if (processes > cluster.size()) {
      return cluster.name(node) + " has a version vector of " + std::to_string(processes) +
             " processes for " + std::to_string(cluster.size()) + " nodes";
    }
  }
  return {};
}

std::uint64_t entries_applied(const Cluster& cluster) {
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < cluster.size(); ++i) {
    const auto applied = cluster.up(i) ? cluster.view(i).applied : VersionVector{};
    for (const auto& c : applied.components()) {
      sum += c.n;
    }
  }
  return sum;
}

class FinalChecks {
 public:
  explicit FinalChecks(Cluster& cluster) : cluster_(cluster), members_(members(cluster)) {}

  // Checks that expired keys are deleted. A key counts only if it has expired by every node's
  // clock.
  void expiry() {
    cluster_.judge().checked("eventually keys that have expired are gone");
    auto late = overdue();
    if (late.empty()) {
      return;
    }
    cluster_.run_for(10 * second);  // a clock may have jumped just before
    for (const auto& [key, at] : overdue()) {
      if (const auto was = late.find(key); was != late.end() && was->second == at) {
        fail("liveness",
             "\"" + std::string(key.key) + "\" has expired everywhere, and nobody takes it away");
        return;
      }
    }
  }

  // All nodes must give the same answers, and the judge compares each with the oracle. One request
  // asks for all keys; a request for each key took a tenth of the time of a seed.
  void answers() {
    std::vector<ObjectKey> keys{{0, CommandMix::board}};
    for (std::size_t k = 0; k < CommandMix::keys; ++k) {
      keys.push_back({0, CommandMix::key(k)});
    }
    for (std::size_t k = 0; k < CommandMix::keys_of_second; ++k) {
      keys.push_back({1, CommandMix::key(k)});
    }
    for (const std::size_t node : members_) {
      std::vector<Command> types;
      for (const ObjectKey& key : keys) {
        types.push_back({CommandCode::type, key.db, std::string(key.key), {}, 0});
      }
      const auto answers = same_as_others(node, types);
      Reads reads{{{}, {redis_command("DBSIZE", 0)}, {redis_command("DBSIZE", 1)}}};
      for (std::size_t k = 0; k < answers.size(); ++k) {
        read_all(keys[k], answers[k], reads);
      }
      for (const std::vector<Command>& commands : reads) {
        (void)same_as_others(node, commands);
      }
    }
  }

  void scans() {
    for (const std::size_t node : members_) {
      for (const std::uint8_t db : {std::uint8_t{0}, std::uint8_t{1}}) {
        auto keys = pages(node, CommandCode::scan, 7, db);
        if (cluster_.failed()) {
          return;
        }
        std::ranges::sort(keys);
        cluster_.judge().checked("finally scans name the keys that exist");
        if (keys != oracle().keys(db, applied_at(cluster_, node))) {
          fail("spec", cluster_.name(node) + " scans other keys than exist");
          return;
        }
      }
    }
  }

  void exports() {
    std::optional<std::vector<std::string>> first;
    for (const std::size_t node : members_) {
      auto lines = pages(node, CommandCode::export_, 3000, 0);
      if (cluster_.failed()) {
        return;
      }
      cluster_.judge().checked("finally equal exports");
      if (first && *first != lines) {
        fail("I6", cluster_.name(node) + " exports something else than another node, at equal V");
        return;
      }
      first = std::move(lines);
    }
  }

  // Requests digests like `kvctl verify`.
  void digests() {
    for (const std::size_t node : members_) {
      const auto status = status_at_equal_versions(node);
      if (!status) {
        return;
      }
      const auto* json = std::get_if<std::string>(&*status);
      cluster_.judge().checked("finally converged by its own report");
      if (json == nullptr || !json->ends_with("\"converged\":true}")) {
        fail("I6", cluster_.name(node) + " has the same V as all others and reports otherwise: " +
                       (json == nullptr ? "" : *json));
        return;
      }
    }
  }

  void acknowledged_writes() {
    for (const std::size_t node : members_) {
      const auto view = cluster_.view(node);
      cluster_.judge().finally(node, view);
    }
  }

 private:
  void fail(const char* rule, std::string sentence) {
    cluster_.judge().complain(rule, std::move(sentence));
  }

  [[nodiscard]] const Oracle& oracle() { return cluster_.judge().history().oracle(); }

  // The deadlines that have passed at every node.
  std::map<ObjectKey, std::int64_t> overdue() {
    std::map<ObjectKey, std::int64_t> overdue;
    std::map<ObjectKey, std::size_t> votes;
    for (const std::size_t node : members_) {
      if (!cluster_.up(node)) {
        continue;
      }
      const ExpiryTime time = cluster_.expiry(node);
      for (const auto& [key, deadline] : oracle().deadlines(applied(), time)) {
        if (deadline.of_a_key && deadline.unix_ms < time.ms && ++votes[key] == members_.size()) {
          overdue.emplace(key, oracle().deadline(key, applied(), {})->unix_ms);
        }
      }
    }
    return overdue;
  }
  [[nodiscard]] VersionVector applied() const {
    const auto up = std::ranges::find_if(members_, [&](auto node) { return cluster_.up(node); });
    return up == members_.end() ? VersionVector{} : applied_at(cluster_, *up);
  }

  // Three kinds of requests: native ones, and those of the Redis port to each of its two databases.
  using Reads = std::array<std::vector<Command>, 3>;

  // Adds the commands that read all of a key of this type.
  static void read_all(const ObjectKey& key, const wire::Result& type, Reads& reads) {
    if (type == wire::Result("none")) {
      return;
    }
    const auto native = [&](CommandCode code) {
      reads[0].push_back({code, key.db, std::string(key.key), {}, 0});
    };
    std::vector<Command>& redis_reads = reads.at(1 + key.db);
    const auto redis = [&](const char* name) {
      redis_reads.push_back(redis_command(std::string(name) + " " + std::string(key.key), key.db));
    };
    redis("PEXPIRETIME");
    if (type == wire::Result("string")) {
      native(CommandCode::get);
    } else if (type == wire::Result("set")) {
      native(CommandCode::set_members);
      redis("SCARD");
    } else if (type == wire::Result("hash")) {
      native(CommandCode::hash_get_all);
      redis("HLEN");
    } else if (type == wire::Result("flag")) {
      native(CommandCode::flag_get);
    } else if (type == wire::Result("rwset")) {
      native(CommandCode::rw_set_members);
      redis("CRDT.RWCARD");
    } else if (type == wire::Result("dwflag")) {
      native(CommandCode::dw_flag_get);
    } else if (type == wire::Result("json")) {
      redis("JSON.GET");
    } else if (type == wire::Result("zset")) {
      redis("ZCARD");
      redis_reads.push_back(
          redis_command(Words{"ZRANGE", std::string(key.key), "0", "-1", "WITHSCORES"}, key.db));
    } else {
      native(CommandCode::mv_get);
    }
  }

  // Returns nothing after a failure.
  std::vector<wire::Result> same_as_others(std::size_t node, const std::vector<Command>& commands) {
    const auto answers = all(node, commands);
    for (std::size_t i = 0; i < answers.size(); ++i) {
      const std::string question = std::to_string(commands[i].db) + describe(commands[i]);
      cluster_.judge().checked("finally equal answers");
      if (first_.try_emplace(question, answers[i]).first->second != answers[i]) {
        fail("I6", cluster_.name(node) + " answers \"" + describe(commands[i]) +
                       "\" differently than another node with the same V");
      }
    }
    return answers;
  }

  std::vector<wire::Result> all(std::size_t node, const std::vector<Command>& commands) {
    if (commands.empty()) {
      return {};
    }
    wire::Request request;
    request.commands = commands;
    auto answer = cluster_.failed() ? std::nullopt : ask(cluster_, node, std::move(request));
    if (!answer && !cluster_.failed()) {
      fail("liveness", cluster_.name(node) + " does not answer although nothing is wrong");
    }
    return answer && !cluster_.failed() ? std::move(answer->results) : std::vector<wire::Result>();
  }

  std::optional<wire::Result> one(std::size_t node, const Command& command) {
    const auto answers = all(node, {command});
    return answers.empty() ? std::nullopt : std::optional(answers.front());
  }

  // Asks again if a node has written meanwhile, such as a late seal or a delete of tombstones.
  std::optional<wire::Result> status_at_equal_versions(std::size_t node) {
    constexpr int max_attempts = 4;
    for (int attempt = 1;; ++attempt) {
      auto status = one(node, {CommandCode::status, 0, "", {}, 1});
      const auto* json = status ? std::get_if<std::string>(&*status) : nullptr;
      if (json == nullptr || !json->contains(R"("version_equal":false)") ||
          attempt == max_attempts) {
        return status;
      }
      (void)settle(cluster_);
    }
  }

  std::vector<std::string> pages(std::size_t node, CommandCode code, std::int64_t number,
                                 std::uint8_t db) {
    std::vector<std::string> all;
    std::string cursor;
    do {
      const auto answer = one(node, {code, db, "", {cursor}, number});
      const auto* page = answer ? std::get_if<std::vector<std::string>>(&*answer) : nullptr;
      if (page == nullptr || page->empty()) {
        fail("liveness", cluster_.name(node) + " does not finish a scan or an export");
        return all;
      }
      cursor = page->front();
      all.insert(all.end(), page->begin() + 1, page->end());
    } while (!cursor.empty());
    return all;
  }

  Cluster& cluster_;
  std::vector<std::size_t> members_;
  std::map<std::string, wire::Result> first_;  // answers of the first node
};

// Removes all deadlines, so that no key expires from now on: PERSIST for live keys, SET and DEL for
// expired keys and for deadlines without a key.
std::string stop_expiry(Cluster& cluster) {
  const auto nodes = members(cluster);
  constexpr int rounds = 30;  // a node may answer NOSCRIPT, and then nothing has changed
  for (int round = 0; round < rounds && !cluster.failed(); ++round) {
    const std::size_t node = nodes[static_cast<std::size_t>(round) % nodes.size()];
    const auto pending = cluster.judge().history().oracle().deadlines(applied_at(cluster, node),
                                                                      cluster.expiry(node));
    if (pending.empty()) {
      return {};
    }
    for (const auto& [key, deadline] : pending) {
      wire::Request request;
      if (deadline.of_a_key && deadline.unix_ms > cluster.expiry(node).ms) {
        request.commands = {redis_command(Words{"PERSIST", std::string(key.key)}, key.db)};
      } else {
        request.commands = {redis_command(Words{"SET", std::string(key.key), "x"}, key.db),
                            redis_command(Words{"DEL", std::string(key.key)}, key.db)};
      }
      (void)ask(cluster, node, std::move(request));
      if (cluster.failed()) {
        return {};
      }
    }
    if (std::string why = settle(cluster); !why.empty()) {
      return why;
    }
  }
  return "some deadline comes back again and again";
}

}  // namespace

std::optional<wire::Response> ask(Cluster& cluster, std::size_t node, wire::Request request) {
  if (!cluster.up(node)) {
    return std::nullopt;
  }
  const auto answer = std::make_shared<std::optional<wire::Response>>();
  cluster.request(node, std::move(request),
                  [answer](const wire::Response& response) { *answer = response; });
  const std::uint64_t until_us = cluster.now_us() + answer_us;
  for (std::uint64_t step_us = ms / 2; !*answer && cluster.now_us() < until_us;
       step_us = std::min(2 * step_us, 100 * ms)) {
    if (cluster.failed()) {
      return std::nullopt;
    }
    cluster.run_for(step_us);
  }
  return *answer;
}

std::optional<wire::Response> ask(Cluster& cluster, std::size_t node, Command command) {
  wire::Request request;
  request.commands = {std::move(command)};
  return ask(cluster, node, std::move(request));
}

// Waits as long as nodes make progress, because a node with a tiny hold buffer needs many pulls to
// catch up. The whole wait has a limit, too: a leader of strong keys never stops writing marks.
std::string run_while(Cluster& cluster, const std::function<std::string()>& problem,
                      std::uint64_t timeout_us) {
  const std::uint64_t limit_us = cluster.now_us() + 10 * timeout_us;
  std::string why = problem();
  std::uint64_t applied = 0;
  std::uint64_t until_us = cluster.now_us() + timeout_us;
  while (!why.empty() && !cluster.failed() && cluster.now_us() < until_us) {
    cluster.run_for(second);
    why = problem();
    if (const std::uint64_t now = entries_applied(cluster); now != applied) {
      applied = now;
      until_us = std::min(cluster.now_us() + timeout_us, limit_us);
    }
  }
  return why;
}

std::string settle(Cluster& cluster) {
  return run_while(cluster, [&] { return differing(cluster); }, patience_us);
}

void check_at_the_end(Cluster& cluster) {
  cluster.run_for(quiet_us);
  std::string why = settle(cluster);
  cluster.judge().checked("eventually ended origins are sealed");
  for (std::uint64_t waited_us = 0; why.empty() && !unsealed(cluster).empty() && !cluster.failed();
       waited_us += second) {
    if (waited_us > patience_us) {
      cluster.judge().complain("R8.1", "everything has healed, and " + unsealed(cluster));
    }
    cluster.run_for(second);
    why = settle(cluster);
  }
  cluster.judge().checked("eventually all nodes have the same V");
  if (!why.empty()) {
    cluster.judge().complain("liveness",
                             "everything has healed, nothing moves any more, and " + why);
  }
  cluster.judge().checked("eventually every request is answered");
  if (const std::string late = cluster.oldest_unanswered(45 * second); !late.empty()) {
    cluster.judge().complain("liveness", late);
  }
  FinalChecks checks(cluster);
  if (!cluster.failed()) {
    checks.expiry();
  }
  if (!cluster.failed()) {
    if (const std::string late = stop_expiry(cluster); !late.empty()) {
      cluster.judge().complain("liveness", "everything has healed, and " + late);
    }
  }
  for (const auto check : {&FinalChecks::answers, &FinalChecks::scans, &FinalChecks::exports,
                           &FinalChecks::digests, &FinalChecks::acknowledged_writes}) {
    if (!cluster.failed()) {
      (checks.*check)();
    }
  }
}

}  // namespace starling::sim
