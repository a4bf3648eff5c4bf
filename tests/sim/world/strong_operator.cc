#include "tests/sim/world/strong_operator.h"

#include <algorithm>
#include <utility>

#include "tests/sim/checkers/final_checks.h"

namespace starling::sim {

wire::Command voters_command(const Cluster& cluster, const std::vector<std::size_t>& voters) {
  wire::Command command{wire::CommandCode::strong, 0, "", {"voters"}, 0};
  for (const std::size_t node : voters) {
    command.args.push_back(cluster.name(node));
  }
  return command;
}

wire::Command rule_command(std::string verb, std::string prefix) {
  return {wire::CommandCode::strong, 0, "", {std::move(verb), "", std::move(prefix)}, 0};
}

std::optional<std::size_t> strong_leader(const Cluster& cluster) {
  std::optional<std::size_t> leader;
  std::uint64_t term = 0;
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    const auto view = cluster.up(node) ? cluster.view(node).strong : std::nullopt;
    if (view && view->leads && view->term >= term) {
      leader = node;
      term = view->term;
    }
  }
  return leader;
}

bool await_rules(Cluster& cluster) {
  for (int round = 0; round < 600 && !cluster.failed(); ++round) {
    cluster.run_for(100 * ms);
    if (const auto leader = strong_leader(cluster);
        leader &&
        std::ranges::none_of(cluster.view(*leader).strong->rules, &strong::Rule::is_pending)) {
      return true;
    }
  }
  return false;
}

bool begin_strong_keys(Cluster& cluster, const std::vector<std::size_t>& voters) {
  const auto succeeds = [&](wire::Command command) {
    const auto answer = ask(cluster, 0, std::move(command));
    return answer && !std::holds_alternative<wire::Error>(answer->results.front());
  };
  cluster.run_for(second);
  return settle(cluster).empty() && succeeds(voters_command(cluster, voters)) &&
         await_rules(cluster) && succeeds(rule_command("add", "s:")) && await_rules(cluster);
}

}  // namespace starling::sim
