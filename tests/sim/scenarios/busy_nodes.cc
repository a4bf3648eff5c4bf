// Nodes on which long commands and scripts follow each other without a gap (decision 0008).
#include <array>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/sim/base/redis_command.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

// Two nodes with a set `big`, of which each read is a long command.
class BusyPair {
 public:
  BusyPair(Stage& stage, std::uint64_t pause_us, const Stage::Change& change = {}) : stage_(stage) {
    stage.cluster().in_turns = InTurns{
        .long_cells = 100, .ops_per_part = 1000, .longest_pause_us = pause_us, .is_steady = true};
    busy = stage.node(change);
    other = stage.node(change);
    stage.settle();
    for (int part = 0; part < 3; ++part) {
      std::string add = "SADD big";
      for (int i = 0; i < 40; ++i) {
        add += " " + std::to_string(40 * part + i);
      }
      (void)stage.redis(busy, add);
    }
    (void)stage.ask(busy, redis_command(Words{"SCRIPT", "LOAD", script_of_commands}));
    stage.settle();
  }
  BusyPair(const BusyPair&) = delete;
  BusyPair& operator=(const BusyPair&) = delete;
  ~BusyPair() { load_->has_ended = true; }

  // A long script that ends with `last`. It pauses after some 150 reads.
  static std::vector<wire::Command> script(std::string_view last, std::size_t reads = 1) {
    std::vector<wire::Command> commands(reads, redis_command("EXISTS none"));
    commands.front() = redis_command("SMEMBERS big");
    commands.push_back(redis_command(last));
    return commands;
  }
  // The result becomes true with the answer.
  std::shared_ptr<bool> send(std::vector<wire::Command> commands) {
    auto is_answered = std::make_shared<bool>();
    wire::Request request;
    request.commands = std::move(commands);
    stage_.cluster().request(busy, std::move(request),
                             [is_answered](const auto&) { *is_answered = true; });
    return is_answered;
  }
  // Eight clients send the request again as soon as it is answered.
  void start_load(std::vector<wire::Command> commands) {
    load_->request.commands = std::move(commands);
    for (int client = 0; client < 8; ++client) {
      repeat(stage_.cluster(), busy, load_);
      stage_.run(7 * ms);
    }
  }
  // `is_done` must become true before the load has got more than so many further answers. The load
  // must go on, too.
  void expect_within(int answers, const std::string& what, const std::function<bool()>& is_done) {
    const int last = load_->answers + answers;
    for (int waited_ms = 0; load_->answers <= last && waited_ms < 60'000; ++waited_ms) {
      stage_.run(ms);
    }
    stage_.expect(load_->answers > last, "progress", "the load stands still behind " + what);
    stage_.expect(is_done(), "progress",
                  what + " still waits after " + std::to_string(answers) + " long commands");
  }
  void expect_answer(int answers, const std::string& what, wire::Command command) {
    expect_within(answers, what,
                  [is_answered = send({std::move(command)})] { return *is_answered; });
  }
  void expect_replicated(int answers, const std::string& what, const std::string& line) {
    (void)stage_.redis(other, line);
    expect_within(answers, what, [&, goal = stage_.view(other).applied] {
      return goal.leq(stage_.view(busy).applied);
    });
  }

  NodeIndex busy = 0;
  NodeIndex other = 0;

 private:
  struct Load {
    wire::Request request;
    int answers = 0;
    bool has_ended = false;
  };
  static void repeat(Cluster& cluster, NodeIndex node, const std::shared_ptr<Load>& load) {
    if (load->has_ended) {
      return;
    }
    cluster.request(node, load->request, [&cluster, node, load](const wire::Response&) {
      ++load->answers;
      cluster.after(1, [&cluster, node, load] { repeat(cluster, node, load); });
    });
  }

  Stage& stage_;
  std::shared_ptr<Load> load_ = std::make_shared<Load>();
};

// `running`: so many commands of the load run at a time.
void expect_progress(BusyPair& pair, int running) {
  pair.expect_answer(running + 1, "a write", redis_command("SADD big here"));
  pair.expect_answer(running + 1, "a native request",
                     {wire::CommandCode::set_add, 0, "big", {"native"}, 0});
  pair.expect_replicated(running + 1, "an entry of a peer", "SADD big there");
  pair.expect_replicated(running + 1, "an entry that is larger than the hold buffer",
                         "SADD big " + std::string(9000, 'x'));
  pair.expect_answer(12, "a long write", redis_command("SUNIONSTORE copy big"));
}

void small_hold_buffer(replica::Config& config) { config.hold_bytes = 8000; }

void progress_beside_readers(Stage& stage) {
  BusyPair pair(stage, 10 * ms, small_hold_buffer);
  pair.start_load({redis_command("SMEMBERS big")});
  expect_progress(pair, 4);
  pair.expect_within(14, "a script", [is_answered = pair.send(BusyPair::script("SET k v"))] {
    return *is_answered;
  });
}

void progress_beside_scripts(Stage& stage) {
  BusyPair pair(stage, 10 * ms, small_hold_buffer);
  pair.start_load(BusyPair::script("INCRBY runs 1"));
  expect_progress(pair, 1);
}

// The readers lock `brief`, too.
void expiry_beside_readers(Stage& stage) {
  BusyPair pair(stage, 10 * ms);
  stage.cluster().stop(pair.other);
  stage.run(second);
  (void)stage.redis(pair.busy, "SADD brief x");
  (void)stage.redis(pair.busy, "PEXPIRE brief 500");
  pair.start_load({redis_command("SUNION big brief")});
  stage.run(510 * ms);
  pair.expect_within(5, "expiry", [&] { return stage.view(pair.busy).expired_keys == 1; });
}

// The renewal waits behind an entry for the locked key, for much longer than --expiry-wait.
void renewal_behind_a_lock(Stage& stage) {
  BusyPair pair(stage, 400 * ms,
                [](replica::Config& config) { config.expiry_wait = std::chrono::seconds(1); });
  (void)stage.redis(pair.other, "SET session me PX 2000");
  stage.run(100 * ms);
  const auto is_read = pair.send({redis_command("SMEMBERS big")});
  (void)stage.redis(pair.other, "SADD big new");
  stage.expect_redis(pair.other, "PEXPIRE session 3600000", wire::Result(std::int64_t{1}));
  stage.run(6 * second);
  const auto expect_reports = [&](std::size_t reasons) {
    for (const NodeIndex node : {pair.busy, pair.other}) {
      stage.expect(stage.view(node).degraded_reasons().size() == reasons, "progress",
                   "health is wrong about the progress of replication");
    }
  };
  stage.expect(!*is_read, "sim", "the read has ended: this scenario proves nothing");
  expect_reports(1);
  stage.run(30 * second);
  expect_reports(0);
  stage.expect_value(pair.busy, "session", "me");
}

// The script begins while the key lives, and ends long after its TTL.
void run_script_beyond_ttl(Stage& stage, std::string_view write, std::int64_t exists) {
  BusyPair pair(stage, 2 * second);
  (void)stage.redis(pair.other, "SET session me PX 2500");
  stage.run(100 * ms);
  const auto has_ended = pair.send(BusyPair::script(write, 600));
  stage.run(5 * second);
  stage.expect(!*has_ended, "sim", "the script has ended: this scenario proves nothing");
  stage.cluster().in_turns->longest_pause_us = ms;
  stage.run(10 * second);
  for (const NodeIndex node : {pair.busy, pair.other}) {
    stage.expect_redis(node, "EXISTS session", wire::Result(exists));
  }
}

void renewal_in_a_long_script(Stage& stage) {
  run_script_beyond_ttl(stage, "PEXPIRE session 3600000", 1);
}
void keepttl_in_a_long_script(Stage& stage) {
  run_script_beyond_ttl(stage, "SET session you KEEPTTL", 0);
}

void exec_beside_busy_script(Stage& stage) {
  BusyPair pair(stage, 2 * second);
  const auto has_ended = pair.send(BusyPair::script("SET k v", 1500));
  stage.run(15 * second);
  stage.expect(!*has_ended, "sim", "the script has ended: this scenario proves nothing");
  wire::Request transaction;
  transaction.commands = {redis_command("GET a"), redis_command("GET b")};
  const auto is_refused = std::make_shared<bool>();
  stage.cluster().request(
      pair.busy, std::move(transaction), [is_refused](const wire::Response& response) {
        const auto* const error = std::get_if<wire::Error>(&response.results.front());
        *is_refused = error != nullptr && error->code == wire::ErrorCode::busy &&
                      error->message.starts_with("EXECABORT");
      });
  stage.run(100 * ms);
  stage.expect(*is_refused, "spec", "an EXEC beside a busy script is not refused as busy");
  stage.cluster().in_turns->longest_pause_us = ms;
  stage.run(10 * second);
  stage.expect(*has_ended, "progress", "the script has not ended");
}

constexpr std::array of_busy_nodes = {
    Scenario{"progress_beside_readers",
             "writes, entries of peers and scripts run while long reads overlap without end",
             progress_beside_readers},
    Scenario{"progress_beside_scripts", "writes and entries of peers run between two long scripts",
             progress_beside_scripts},
    Scenario{"expiry_beside_readers", "a key expires although long reads of it overlap without end",
             expiry_beside_readers},
    Scenario{
        "renewal_behind_a_lock",
        "expiry waits for a connected member whose entries are held, and health reports the stall",
        renewal_behind_a_lock},
    Scenario{"renewal_in_a_long_script",
             "no node deletes a key that a running script may still renew",
             renewal_in_a_long_script},
    Scenario{"keepttl_in_a_long_script",
             "a value that a long script writes keeps the TTL of its key",
             keepttl_in_a_long_script},
    Scenario{"exec_beside_busy_script", "a transaction is refused while a script is busy",
             exec_beside_busy_script},
};

}  // namespace

std::span<const Scenario> scenarios_of_busy_nodes() { return of_busy_nodes; }

}  // namespace starling::sim
