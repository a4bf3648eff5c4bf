// kvbench train: runs a kvd through its usual work, so that a build with counters records a profile
// for the compiler (decision 0059). Each run lasts equally long, so no workload outweighs another.
// Every node stops in order, because it writes its profile at its exit.
#include <memory>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/cluster.h"
#include "bench/kvbench/failure.h"
#include "bench/kvbench/load.h"
#include "bench/kvbench/subcommands.h"
#include "bench/kvbench/workloads.h"

namespace starling::bench {
namespace {

struct TrainingOptions {
  std::uint64_t keys = 50'000;
  double seconds = 0.3;
};

class Training {
 public:
  Training(const Context& context, const TrainingOptions& options)
      : context_(context),
        seconds_(options.seconds),
        sizes_{.keys = options.keys, .many_keys = options.keys / 100} {}

  Report run() {
    for (const Workload& workload : workloads(sizes_)) {
      train_alone(workload);
    }
    for (const char* name : {"SET", "INCR", "SADD", "HSET", "ZADD", "QUEUE", "XADD", "SET-EX",
                             "HSET-small", "HINCRBY-small"}) {
      train_cluster(workload_named(name, sizes_));
    }
    train_restart("SET", "GET");
    train_restart("HSET-small", "HGETALL-small");
    train_restart("HSET", "HSET");
    train_native();
    report_.tables.push_back(std::move(table_));
    return std::move(report_);
  }

 private:
  // Returns the number of replies.
  std::uint64_t send(const Server& server, const Workload& workload, unsigned pipeline) {
    RespLoad load{.pipeline = pipeline, .seconds = pipeline == 1 ? seconds_ / 3 : seconds_};
    if (workload.removes) {
      load.max_requests = workload.preload_count / 2;
    }
    const RespLoadReport sent = run_resp_load(server.port(), load, workload.commands(++seed_));
    check_answered(server, sent);
    return sent.replies;
  }

  void note(const std::string& name, std::uint64_t replies) {
    report_.results["replies"][name] = replies;
    table_.rows.push_back({name, std::to_string(replies)});
    print_progress(fmt::format("{}: {} replies", name, replies));
  }

  void train_alone(const Workload& workload) {
    Server node(context_.nursery, context_.kvd("kvd", std::nullopt));
    node.start();
    if (workload.needs_preload) {
      fill(node, workload.preload_count, workload.preload());
    }
    std::uint64_t replies = send(node, workload, 16);
    node.checkpoint();
    replies += send(node, workload, 1);
    node.stop();
    note(workload.name, replies);
  }

  // Writes reach the peer by push. After the cut they meet concurrent ones.
  void train_cluster(const Workload& workload) {
    Cluster cluster(context_, 2);
    std::uint64_t replies = send(cluster.first(), workload, 16);
    cluster.cut();
    replies += send(cluster.first(), workload, 1) + send(cluster.node(1), workload, 1);
    cluster.heal();
    replies += send(cluster.first(), workload, 1);
    cluster.converge();
    cluster.stop();
    note(workload.name + ", two nodes", replies);
  }

  // The second start replays the log. The data is about as large as memory, or larger.
  void train_restart(const char* writes, const char* afterwards) {
    WorkloadSizes sizes = sizes_;
    sizes.keys *= 4;
    const Workload data = workload_named(writes, sizes);
    ServerOptions options = context_.kvd("kvd", std::nullopt);
    options.flags.emplace_back("--memory=32MiB");
    Server node(context_.nursery, options);
    node.start();
    fill(node, data.preload_count, data.preload());
    node.stop();
    node.start();
    std::uint64_t replies = send(node, workload_named(afterwards, sizes), 16);
    replies += send(node, data, 16);
    node.stop();
    note(fmt::format("{}, after a restart", afterwards), replies);
  }

  void train_native() {
    for (const char* workload : {"set", "get", "incr", "set-add", "hset"}) {
      Server node(context_.nursery, context_.kvd("kvd", std::nullopt));
      node.start();
      LoadOptions options;
      options.node = node.client_address();
      options.workload = workload;
      options.clients = 10;
      options.pipeline = 16;
      options.seconds = seconds_;
      options.keys = sizes_.keys;
      const LoadReport load = run_load(options);
      if (load.errors > 0) {
        throw Failure(fmt::format("kvd refused {} requests of {}, the first with: {}", load.errors,
                                  workload, load.first_error));
      }
      node.stop();
      note(fmt::format("{}, native protocol", workload), load.latency_us.count());
    }
  }

  const Context& context_;
  double seconds_;
  WorkloadSizes sizes_;
  std::uint64_t seed_ = 0;
  Report report_{.title = "train"};
  Table table_{.title = "Training", .columns = {"workload", "replies"}, .rows = {}};
};

}  // namespace

Subcommand add_train(CLI::App& app) {
  auto options = std::make_shared<TrainingOptions>();
  CLI::App* train = app.add_subcommand(
      "train", "Runs every workload briefly, for the profile of a profile-guided build of kvd.");
  train->add_option("-k,--keys", options->keys, "Different keys")
      ->check(CLI::Range(std::uint64_t{100}, std::uint64_t{1} << 30))
      ->capture_default_str();
  train->add_option("-s,--seconds", options->seconds, "Length of a run")
      ->check(CLI::Range(0.001, 60.0))
      ->capture_default_str();
  return {train, [options](const Context& context) { return Training(context, *options).run(); }};
}

}  // namespace starling::bench
