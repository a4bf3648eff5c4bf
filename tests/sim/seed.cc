#include "tests/sim/seed.h"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>

#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/world/blocked_clients.h"
#include "tests/sim/world/clients.h"
#include "tests/sim/world/faults.h"
#include "tests/sim/world/feed_reader.h"
#include "tests/sim/world/operator.h"

namespace starling::sim {
namespace {

constexpr std::uint64_t busy_us = 110 * second;  // time with clients and faults

// The minimum of events in a seed. A seed with fewer proves less than it says.
constexpr std::size_t min_nodes = 3;
constexpr std::size_t max_nodes = 7;
constexpr std::size_t min_operations = 300;
constexpr std::size_t max_keys = 20;
constexpr std::size_t types_of_keys = 6;
constexpr std::size_t min_faults = 3;
constexpr std::uint64_t min_us = 120 * second;
constexpr std::uint64_t last_requests_us = second;  // time for the last requests to arrive
constexpr std::uint64_t min_quiet_us = 10 * second;

replica::Config random_config(std::size_t index, std::size_t count, Random& random) {
  replica::Config config;
  config.name = "n" + std::to_string(index);
  config.peer_address = config.name + ":7002";
  config.client_address = config.name + ":7001";
  config.resp_address = config.name + ":6379";
  if (index > 0) {
    config.join = {"n0:7002"};
    if (random.chance(0.3)) {
      config.join.push_back("n" + std::to_string(random.below(count)) + ":7002");
    }
  }
  config.checkpoint_bytes = random.chance(0.5) ? random.between(1u << 10, 32u << 10) : 1u << 20;
  config.checkpoint_age = std::chrono::milliseconds(
      random.chance(0.3) ? random.between(50, 1000) : random.between(1000, 20'000));
  config.allow_faults = true;
  return config;
}

NodeClock random_clock(Random& random, Coverage& coverage) {
  NodeClock clock;
  if (random.chance(0.5)) {
    coverage.hit("fault skewed clock");
    constexpr std::int64_t max_ms = 20 * 60'000;
    clock.skew_ms = static_cast<std::int64_t>(random.below(2 * max_ms)) - max_ms;
    clock.rate = 1.0 + (static_cast<double>(random.below(200)) - 100.0) / 100'000.0;
  }
  return clock;
}

// A random run. Everything in it follows from the seed.
class Seed {
 public:
  explicit Seed(const Cluster::Options& options)
      : seed_(options.seed),
        cluster_(options),
        random_(options.seed ^ 0x5EED),
        bounds_(options.seed ^ 0xB0D5),
        formats_(options.seed ^ 0xF094),
        faults_(cluster_, options.seed ^ 0xFA17),
        operator_(cluster_, options.seed ^ 0x09E7),
        blocked_clients_(cluster_, options.seed ^ 0xB10C) {
    build();
    clients_.emplace(cluster_, random_);
  }

  SeedResult run() {
    begin();
    cluster_.run_for(busy_us);
    while (!cluster_.failed() && !lacking().empty()) {
      if (faults_.happened() < min_faults) {
        faults_.strike();
      }
      cluster_.run_for(second);
    }
    clients_->end();
    blocked_clients_.end();
    faults_.end_all();
    operator_.begin_nothing_more();
    wait_for_operator();
    faults_happened_ = faults_.happened();
    if (cluster_.in_turns) {
      cluster_.in_turns->longest_pause_us = 10 * ms;  // no client needs the pauses any more
    }
    const std::uint64_t healed_us = cluster_.now_us();
    if (settle(cluster_).empty()) {
      blocked_clients_.check();
    }
    check_at_the_end(cluster_);
    demand_a_whole_seed(healed_us);
    check_reader();
    if (!cluster_.failed() && random_.chance(0.3)) {
      restart_all();
      check_at_the_end(cluster_);
    }
    return result();
  }

 private:
  void build() {
    const std::size_t count = random_.between(min_nodes, max_nodes);
    // Properties that all nodes of the cluster share.
    const bool small_memory = random_.chance(0.6);
    const bool small_buffers = random_.chance(0.3);
    const bool small_journal = random_.chance(0.25);
    const bool small_windows = bounds_.chance(0.3);
    const bool little_waits = bounds_.chance(0.3);
    const bool large_objects = bounds_.chance(0.5);
    short_logs_ = random_.chance(0.25);
    const bool syncs = short_logs_ || random_.chance(0.9);  // truncation needs syncs
    const auto sync = !syncs                ? replica::SyncMode::os
                      : random_.chance(0.7) ? replica::SyncMode::everysec
                                            : replica::SyncMode::always;
    const auto heartbeat_ms = random_.between(150, 300) * count;
    for (std::size_t i = 0; i < count; ++i) {
      replica::Config config = random_config(i, count, random_);
      config.sync = sync;
      config.memory_bytes = small_memory ? random_.between(4u << 10, 24u << 10) : 16u << 20;
      config.wholesale_cells = random_.between(0, 8);
      config.whole_object_rows = large_objects ? bounds_.between(2, 12) : 4096;
      config.thawed_per_tick = random_.between(1, 20);
      config.backfill_cells = 1 + config.thawed_per_tick / 6;
      config.page_cells = config.thawed_per_tick % 5 == 0 ? 128 : 2 + config.thawed_per_tick % 3;
      config.filter_rows = config.thawed_per_tick;
      config.preloads = config.thawed_per_tick % 3 == 0;
      config.preload_bytes = 20 * config.thawed_per_tick;
      config.stale_filter_keys = config.filter_rows > 12 ? 0 : config.filter_rows;
      config.file_copy_bytes = config.filter_rows % 2 == 0 ? 0 : UINT64_MAX;
      config.conflict_lines = small_journal ? random_.between(3, 12) : config.conflict_lines;
      config.hold_bytes = small_buffers ? random_.between(2u << 10, 16u << 10) : 8u << 20;
      config.window_bytes = small_windows ? bounds_.between(200, 4u << 10) : 0;
      config.waiting_bytes = little_waits ? bounds_.between(300, 1'200) : 0;
      config.heartbeat_interval = std::chrono::milliseconds(heartbeat_ms);
      config.peer_timeout = std::chrono::milliseconds(heartbeat_ms * random_.between(4, 8));
      config.expiry_wait = std::chrono::seconds(heartbeat_ms % 3 * 4);
      config.log_budget_bytes = short_logs_ ? bounds_.between(0, 8u << 10) : UINT64_MAX;
      config.creates_format_1 = formats_.chance(i == 0 ? 0.5 : 0.1);
      cluster_.add(std::move(config), random_clock(random_, cluster_.coverage()));
      cluster_.disk(i).limit_key_rows(formats_.chance(0.7) ? formats_.between(20, 200) : SIZE_MAX);
    }
    auto& weather = cluster_.network.weather;
    weather.delay_min_us = random_.between(100, 2'000);
    weather.delay_max_us = weather.delay_min_us + random_.between(1 * ms, 60 * ms);
    if (random_.chance(0.4)) {
      weather.loss = random_.chance(0.5) ? 0.01 : 0.08;
      weather.duplication = random_.chance(0.5) ? 0.02 : 0.1;
      weather.reordering = random_.chance(0.5) ? 0.02 : 0.15;
    }
    cluster_.checkpoint_max_us = random_.chance(0.3) ? 2 * second : 100 * ms;
    if (random_.chance(0.5)) {
      cluster_.in_turns.emplace();
      cluster_.in_turns->long_cells = random_.between(2, 6);
      cluster_.in_turns->ops_per_part = random_.between(3, 8);
    }
    cluster_.restart_within(8 * second);
  }

  // Starts most nodes together. Sometimes one starts much later, perhaps after the others have
  // truncated their logs.
  void begin() {
    const bool late = random_.chance(short_logs_ ? 0.5 : 0.2);
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      std::uint64_t when_us = i == 0 ? 0 : random_.below(second);
      if (late && i + 1 == cluster_.size()) {
        cluster_.coverage().hit("fault late joiner");
        when_us = random_.between(short_logs_ ? 50 * second : 10 * second, 90 * second);
      }
      cluster_.after(when_us, [this, i] { cluster_.start(i); });
    }
    cluster_.run_for(4 * second);
    clients_->begin();
    blocked_clients_.begin();
    if (has_reader()) {
      reader_.roam(seed_ ^ 0xFEED, cluster_.now_us() + busy_us);
    }
    faults_.schedule(busy_us - 5 * second);
    if (has_operator()) {
      operator_.schedule(busy_us - 30 * second);
    }
    if (formats_.chance(0.7)) {
      cluster_.after(formats_.below(busy_us), [this] { raise_format(); });
    }
  }

  void raise_format() {
    wire::Request request;
    request.commands = {{wire::CommandCode::raise_format, 0, "", {}, 0}};
    if (const std::size_t node = formats_.below(cluster_.size()); cluster_.up(node)) {
      cluster_.request(node, std::move(request), {});
    }
  }

  [[nodiscard]] bool has_operator() const {
    constexpr std::uint64_t seeds_for_an_operator = 3;  // one seed in three has an operator
    return seed_ % seeds_for_an_operator == 0;
  }

  [[nodiscard]] bool has_reader() const { return seed_ % 2 == 0; }

  void check_reader() {
    for (std::size_t node = 0; has_reader() && node < cluster_.size(); ++node) {
      if (!cluster_.failed() && cluster_.up(node) && cluster_.view(node).ready) {
        reader_.check_copy(node);
        return;
      }
    }
  }

  // Describes the events of which the seed had too few.
  [[nodiscard]] std::string lacking() const {
    const auto count = [](std::size_t is, std::size_t wanted, const char* of) {
      return std::to_string(is) + " " + of + " instead of " + std::to_string(wanted);
    };
    if (clients_->operations() < min_operations) {
      return count(clients_->operations(), min_operations, "operations");
    }
    if (clients_->types().size() < types_of_keys) {
      return count(clients_->types().size(), types_of_keys, "types of keys");
    }
    if (faults_.happened() < min_faults) {
      return count(faults_.happened(), min_faults, "faults");
    }
    return {};
  }

  // Waits until no node is refused, damaged or half replaced. A node that has just started may
  // still be refused later (seed 3486).
  void wait_for_operator() {
    cluster_.run_for(has_operator() ? 5 * second : 0);
    // If its hold buffer is smaller than the answer to a pull, a node gains only a few entries with
    // each timeout. So a new member may need many minutes.
    const std::string patient =
        run_while(cluster_, [&] { return operator_.busy_with(); }, 300 * second);
    if (!patient.empty()) {
      cluster_.judge().complain("liveness", "everything has healed, and nothing helps " + patient);
    }
  }

  void demand_a_whole_seed(std::uint64_t healed_us) {
    const auto demand = [&](bool holds, const std::string& sentence) {
      if (!holds) {
        cluster_.judge().complain("sim", sentence);
      }
    };
    cluster_.judge().checked("every seed is as large as it says");
    demand(cluster_.size() >= min_nodes && cluster_.size() <= max_nodes,
           "this seed had " + std::to_string(cluster_.size()) + " nodes");
    demand(lacking().empty(), "this seed had " + lacking());
    demand(clients_->keys().size() <= max_keys,
           "this seed had " + std::to_string(clients_->keys().size()) + " keys");
    demand(cluster_.now_us() >= min_us,
           "this seed lasted " + std::to_string(cluster_.now_us() / second) + " virtual seconds");
    demand(faults_.happened() == faults_happened_, "something went wrong after all had healed");
    demand(clients_->latest_us() <= healed_us + last_requests_us &&
               cluster_.now_us() >= healed_us + min_quiet_us,
           "this seed did not become quiet");
  }

  void restart_all() {
    cluster_.run_for(3 * second);  // longer than any write may wait for its sync
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      random_.chance(0.5) ? cluster_.kill(i) : cluster_.cut_power(i);
    }
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      cluster_.start(i);
    }
  }

  SeedResult result() {
    SeedResult result;
    result.violation = cluster_.judge().violation();
    result.digest = cluster_.trace().digest();
    result.nodes = cluster_.size();
    result.operations = clients_->operations();
    result.faults = faults_happened_;
    result.virtual_us = cluster_.now_us();
    result.messages = cluster_.network.messages();
    result.coverage = cluster_.coverage();
    result.trace = cluster_.trace().lines();
    return result;
  }

  std::uint64_t seed_;
  Cluster cluster_;
  Random random_;
  Random bounds_;  // separate, so that the bounds do not change the other random numbers
  Random formats_;
  bool short_logs_ = false;
  Faults faults_;
  Operator operator_;
  std::uint64_t faults_happened_ = 0;
  std::optional<Clients> clients_;  // clients of the nodes that belong to the seed
  BlockedClients blocked_clients_;
  FeedReader reader_{cluster_};
};

}  // namespace

SeedResult run_seed(const Cluster::Options& options) {
  return options.kind == SeedKind::strong_keys ? run_strong_seed(options)
         : options.kind == SeedKind::splits    ? run_split_seed(options)
                                               : Seed(options).run();
}

}  // namespace starling::sim
