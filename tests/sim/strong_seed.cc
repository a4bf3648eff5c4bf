// One seed with strong keys: clients at all nodes while nodes and links fail, and voters change.
// The oracle knows no batches, so the answers are judged by their linearizability.
#include <algorithm>
#include <numeric>
#include <string>
#include <vector>

#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/seed.h"
#include "tests/sim/world/strong_clients.h"
#include "tests/sim/world/strong_operator.h"

namespace starling::sim {
namespace {

class StrongSeed {
 public:
  explicit StrongSeed(const Cluster::Options& options)
      : random_(options.seed ^ 0x5354), cluster_(options), clients_(cluster_, random_.next()) {}

  SeedResult run() {
    cluster_.leave_data_unjudged();
    add_nodes();
    expect(begin_strong_keys(cluster_, some_voters()), "the rule does not come into force");
    cluster_.restart_within(2 * second);
    cluster_.network.weather.duplication = random_.chance(0.3) ? 0.01 : 0;
    clients_.begin(random_.between(4, 10));
    std::uint64_t faults = 0;
    for (const std::uint64_t end_us = cluster_.now_us() + 20 * second;
         cluster_.now_us() < end_us && !cluster_.failed(); ++faults) {
      cluster_.run_for(random_.between(100 * ms, 2500 * ms));
      cause_fault();
    }
    heal();
    check();
    return {cluster_.judge().violation(),
            cluster_.trace().digest(),
            cluster_.size(),
            clients_.answers(),
            faults,
            cluster_.now_us(),
            cluster_.network.messages(),
            cluster_.coverage(),
            cluster_.trace().lines()};
  }

 private:
  void expect(bool holds, const std::string& sentence) {
    if (!holds) {
      cluster_.judge().complain("liveness", sentence);
    }
  }

  void add_nodes() {
    const bool has_short_logs = random_.chance(0.4);  // so that nodes need state transfers
    if (random_.chance(0.5)) {
      cluster_.in_turns = InTurns{.long_cells = 2, .longest_pause_us = 20 * ms};
    }
    cluster_.sync_max_us = random_.chance(0.5) ? 2 * ms : 20 * ms;
    for (std::size_t node = 0, nodes = random_.between(3, 5); node < nodes; ++node) {
      replica::Config config;
      config.name = "n" + std::to_string(node);
      config.peer_address = config.name + ":7002";
      config.join.assign(node > 0 ? 1 : 0, "n0:7002");
      config.sync = static_cast<replica::SyncMode>(random_.below(3));
      config.checkpoint_age = std::chrono::milliseconds(random_.between(500, 8000));
      config.log_budget_bytes = has_short_logs ? 2000 : UINT64_MAX;
      cluster_.start(cluster_.add(std::move(config), {.skew_ms = some_skew_ms()}));
    }
  }

  std::int64_t some_skew_ms() {
    return random_.chance(0.5) ? 0 : static_cast<std::int64_t>(random_.below(240'000)) - 120'000;
  }

  std::vector<std::size_t> some_voters() {
    std::vector<std::size_t> voters(cluster_.size());
    std::iota(voters.begin(), voters.end(), 0);
    const std::size_t wanted = random_.chance(0.1)                         ? 1
                               : voters.size() == 5 && random_.chance(0.5) ? 5
                                                                           : 3;
    while (voters.size() > wanted) {
      voters.erase(voters.begin() + static_cast<std::ptrdiff_t>(random_.below(voters.size())));
    }
    return voters;
  }

  void cause_fault() {
    const std::size_t any = random_.below(cluster_.size());
    const std::size_t node = random_.chance(0.6) ? strong_leader(cluster_).value_or(any) : any;
    const std::size_t other = random_.below(cluster_.size());
    const auto heal_later = [&] {
      cluster_.after(random_.between(300 * ms, 7 * second), [this] { cluster_.network.heal(); });
    };
    switch (random_.below(12)) {
      case 0:
        return cluster_.kill(node);
      case 1:
        return cluster_.cut_power(node);
      case 2:
        for (std::size_t each = 0; each < cluster_.size(); ++each) {
          cluster_.cut_power(each);
        }
        return;
      case 3:
        return cluster_.crash_at_step(node, random_.between(1, 300), random_.chance(0.7));
      case 4:
        return cluster_.stop(node);
      case 5:
        return cluster_.pause(node, random_.between(200 * ms, 3 * second));
      case 6:
        cluster_.network.split({node});
        return heal_later();
      case 7:
        random_.chance(0.5) ? cluster_.network.block(node, other)
                            : cluster_.network.block(other, node);
        return heal_later();
      case 8:
        return cluster_.network.reset_connections(node);
      case 9:
        cluster_.clock(node).skew_ms = some_skew_ms();
        return;
      default:
        if (cluster_.up(other) && cluster_.pause_left_us(other) == 0) {
          wire::Request request;
          request.commands = {random_.chance(0.7)
                                  ? voters_command(cluster_, some_voters())
                                  : wire::Command{wire::CommandCode::repair, 0, "", {}, 0}};
          cluster_.request(other, std::move(request), {});
        }
    }
  }

  void heal() {
    cluster_.network.heal();
    cluster_.network.weather.duplication = 0;
    for (std::size_t node = 0; node < cluster_.size(); ++node) {
      cluster_.keep_alive(node);
    }
    cluster_.run_for(3 * second);
    clients_.stop();
    for (int round = 0; round < 30 && !clients_.is_idle(); ++round) {
      cluster_.run_for(second);
    }
    const std::string why = settle(cluster_);
    expect(why.empty(), "everything has healed, and " + why);
    cluster_.run_for(2 * second);
  }

  void check() {
    expect(clients_.read_all(random_.below(cluster_.size())),
           "everything has healed, and strong keys cannot be read");
    expect(clients_.answers() > 0, "no request was answered");
    clients_.check();
    bool is_equal = false;
    for (int round = 0; round < 20 && !is_equal && !cluster_.failed(); ++round) {
      cluster_.run_for(second);
      const auto status = ask(cluster_, 0, {wire::CommandCode::status, 0, "", {}, 1});
      const auto* json = status ? std::get_if<std::string>(&status->results.front()) : nullptr;
      is_equal = json != nullptr && json->ends_with(R"("converged":true})");
    }
    if (!is_equal) {
      cluster_.judge().complain("I6", "the digests of the nodes stay different");
    }
  }

  Random random_;
  Cluster cluster_;
  StrongClients clients_;
};

}  // namespace

SeedResult run_strong_seed(const Cluster::Options& options) { return StrongSeed(options).run(); }

}  // namespace starling::sim
