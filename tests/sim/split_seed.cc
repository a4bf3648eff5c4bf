// One seed with splits: clients write at all nodes, and faults come when a node begins a step.
// Each request adds its own number to a set and increments a counter, so the end shows a write that
// is lost or counted twice (I10).
#include <algorithm>
#include <map>
#include <numeric>
#include <string>
#include <vector>

#include "tests/sim/base/describe.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/seed.h"
#include "tests/sim/world/shard_operator.h"
#include "tests/sim/world/strong_operator.h"

namespace starling::sim {
namespace {

class SplitSeed {
 public:
  explicit SplitSeed(const Cluster::Options& options)
      : random_(options.seed ^ 0x5350), cluster_(options) {}

  SeedResult run() {
    cluster_.leave_data_unjudged();
    std::vector<std::size_t> members = found();
    cluster_.restart_within(2 * second);
    write();
    members = split(members, shard_command({"split", "s1", "s2", "8192-16383"}), 2);
    if (members.size() > voters_.size() && random_.chance(0.5)) {
      (void)split(members, shard_command({"split", "s1", "s3", "2000-5999"}), 3);
    }
    is_writing_ = false;
    cluster_.run_for(30 * second);
    for (std::size_t node = 0; node < cluster_.size() && !cluster_.failed(); ++node) {
      check(node);
    }
    expect(!acknowledged_.empty(), "liveness", "no write was acknowledged");
    return {cluster_.judge().violation(),
            cluster_.trace().digest(),
            cluster_.size(),
            acknowledged_.size(),
            faults_,
            cluster_.now_us(),
            cluster_.network.messages(),
            cluster_.coverage(),
            cluster_.trace().lines()};
  }

 private:
  static constexpr std::size_t keys = 16;
  struct Write {
    std::size_t key = 0;
    std::size_t node = 0;
    VersionVector token;
  };

  void expect(bool holds, const char* rule, const std::string& sentence) {
    if (!holds) {
      cluster_.judge().complain(rule, sentence);
    }
  }
  wire::Result result_of(std::size_t node, wire::Command command) {
    const auto answer = cluster_.up(node) ? ask(cluster_, node, std::move(command)) : std::nullopt;
    return answer ? answer->results.front() : wire::Nil{};
  }
  [[nodiscard]] bool is_strong_key(std::size_t key) const {
    return has_strong_keys_ && key % 2 == 0;
  }
  [[nodiscard]] std::string name_of(std::size_t key) const {
    return (is_strong_key(key) ? "s:{" : "{") + std::to_string(key) + "}";
  }

  std::vector<std::size_t> found() {
    const bool has_short_logs = random_.chance(0.4);  // so that nodes need state transfers
    sync_ = static_cast<replica::SyncMode>(random_.below(3));
    std::vector<std::size_t> members(random_.between(2, 6));
    std::iota(members.begin(), members.end(), 0);
    for (const std::size_t node : members) {
      replica::Config config = shard_node_config(node);
      config.join.assign(node > 0 ? 1 : 0, "n0:7002");
      config.sync = sync_;
      config.checkpoint_age = std::chrono::milliseconds(random_.between(500, 8000));
      config.log_budget_bytes = has_short_logs ? 2000 : UINT64_MAX;
      cluster_.start(cluster_.add(std::move(config)));
    }
    cluster_.run_for(second);
    has_strong_keys_ = random_.chance(0.4);
    voters_.assign(members.begin(),
                   members.begin() + (has_strong_keys_ && members.size() > 3 ? 3 : 1));
    expect(!has_strong_keys_ || begin_strong_keys(cluster_, voters_), "liveness",
           "the rule does not come into force");
    (void)result_of(0, shard_command({"init", "s1", ""}));
    return members;
  }

  void write() {
    const std::size_t node = random_.below(cluster_.size());
    const std::size_t key = random_.below(keys);
    if (cluster_.up(node) && cluster_.pause_left_us(node) == 0) {
      const std::string number = std::to_string(++requests_);
      wire::Request request;
      request.commands = {{wire::CommandCode::set_add, 0, name_of(key), {number}, 0},
                          {wire::CommandCode::incr, 0, name_of(key) + "count", {}, 1}};
      cluster_.request(node, std::move(request), [=, this](const wire::Response& response) {
        if (response.results.size() == 2) {
          acknowledged_[number] = {key, node, response.token};
        }
      });
    }
    if (is_writing_) {
      cluster_.after(random_.between(ms, 60 * ms), [this] { write(); });
    }
  }

  // Returns the members that stay.
  std::vector<std::size_t> split(const std::vector<std::size_t>& members, wire::Command command,
                                 std::uint32_t epoch) {
    std::vector<std::size_t> stay = members;
    for (std::size_t left = random_.between(1, members.size() - voters_.size()); left > 0; --left) {
      command.args.push_back(cluster_.name(stay.back()));
      stay.pop_back();
    }
    cluster_.run_for(random_.between(2 * second, 12 * second));
    const std::uint64_t max_faults = faults_ + random_.between(1, 8);
    const std::uint64_t end_us = cluster_.now_us() + 300 * second;
    std::map<std::size_t, std::string_view> steps;
    for (bool is_planned = false; !cluster_.failed() && cluster_.now_us() < end_us &&
                                  !unfinished_split(cluster_, members, epoch).empty();) {
      is_planned = is_planned || result_of(0, command) == wire::Result(wire::Ok{});
      for (const std::size_t node : members) {
        const std::string_view step = split_step(cluster_, node);
        if (std::exchange(steps[node], step) != step && faults_ < max_faults &&
            random_.chance(0.3)) {
          cause_fault(random_.chance(0.5) ? node : members[random_.below(members.size())]);
        }
      }
      cluster_.run_for(random_.between(ms, faults_ < max_faults ? 60 * ms : second));
    }
    const std::string why = unfinished_split(cluster_, members, epoch);
    expect(why.empty(), "liveness", "the split does not end: " + why);
    for (const std::size_t node : members) {
      cluster_.keep_alive(node);
    }
    cluster_.run_for(4 * second);
    return stay;
  }

  void cause_fault(std::size_t node) {
    if (!cluster_.up(node)) {
      return;
    }
    ++faults_;
    const auto heal_later = [&] {
      cluster_.after(random_.between(300 * ms, 15 * second), [this] { cluster_.network.heal(); });
    };
    switch (random_.below(7)) {
      case 0:
        return cluster_.kill(node);
      case 1:
        return cut_power(node);
      case 2:
        return cluster_.crash_at_step(node, random_.between(1, 200),
                                      sync_ == replica::SyncMode::always);
      case 3:
        return cluster_.pause(node, random_.between(200 * ms, 3 * second));
      case 4:
        cluster_.network.split({node});
        return heal_later();
      case 5:
        cluster_.network.block(node, random_.below(cluster_.size()));
        return heal_later();
      default:
        return cluster_.network.reset_connections(node);
    }
  }

  void cut_power(std::size_t node) {
    const VersionVector durable = cluster_.view(node).durable;
    std::erase_if(acknowledged_, [&](const auto& one) {
      const Write& write = one.second;
      return sync_ != replica::SyncMode::always && !is_strong_key(write.key) &&
             write.node == node && !write.token.leq(durable);
    });
    cluster_.cut_power(node);
  }

  void check(std::size_t node) {
    const replica::View view = cluster_.view(node);
    for (const replica::Problem& problem : view.problems()) {
      expect(false, "liveness",
             "everything has healed, and at " + cluster_.name(node) + " " + problem.text);
    }
    std::int64_t owned = 0;
    for (std::size_t key = 0; key < keys; ++key) {
      owned += view.shard->claim.slots.has_key(name_of(key)) && check(node, key) ? 2 : 0;
    }
    expect(result_of(node, redis_command("DBSIZE")) == wire::Result(owned), "R11.7",
           cluster_.name(node) + " keeps keys of another shard");
  }

  // Returns true if the key exists.
  bool check(std::size_t node, std::size_t key) {
    const std::string where = name_of(key) + " at " + cluster_.name(node);
    const wire::Result read =
        result_of(node, {wire::CommandCode::set_members, 0, name_of(key), {}, 0});
    const auto* const numbers = std::get_if<std::vector<std::string>>(&read);
    if (numbers == nullptr) {
      expect(false, "liveness", where + " cannot be read: " + describe(read));
      return false;
    }
    for (const auto& [number, write] : acknowledged_) {
      if (write.key == key && !std::ranges::binary_search(*numbers, number)) {
        expect(false, "I10",
               where + " lacks the write " + number + " of " + cluster_.name(write.node));
      }
    }
    const wire::Result count =
        result_of(node, {wire::CommandCode::get, 0, name_of(key) + "count", {}, 0});
    expect(numbers->empty() || count == wire::Result(std::to_string(numbers->size())), "I10",
           where + " has " + std::to_string(numbers->size()) + " writes, and counts " +
               describe(count));
    return !numbers->empty();
  }

  Random random_;
  Cluster cluster_;
  replica::SyncMode sync_ = replica::SyncMode::always;
  bool has_strong_keys_ = false;
  std::vector<std::size_t> voters_;  // they stay in s1; without strong keys, n0
  bool is_writing_ = true;
  std::uint64_t requests_ = 0;
  std::uint64_t faults_ = 0;
  std::map<std::string, Write> acknowledged_;  // by number; those that must survive
};

}  // namespace

SeedResult run_split_seed(const Cluster::Options& options) { return SplitSeed(options).run(); }

}  // namespace starling::sim
