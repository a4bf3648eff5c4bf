// kvctl demo: starts three nodes on this machine, cuts the network between them, and heals it.
// With --shards it starts a cluster of shards, and leaves it to the user.
#include <algorithm>
#include <cstdio>
#include <functional>
#include <string_view>
#include <thread>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/local_cluster.h"
#include "common/error.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

// The steps of the demo on a running cluster.
class Tour {
 public:
  Tour(std::vector<LocalNode>& nodes, bool auto_run, const LocalCluster& cluster)
      : nodes_(nodes), auto_(auto_run), cluster_(cluster) {
    for (const LocalNode& node : nodes_) {
      clients_.push_back(std::make_unique<Client>(Options{.endpoints = {node.client},
                                                          .learn_endpoints = false,
                                                          .retry_for = 0s,
                                                          .name = "kvctl demo",
                                                          .tls = cluster.tls()}));
    }
  }

  // False if a step failed; `error()` describes the failure.
  bool run() {
    return connect() && replicate() && add_rule() && cut_apart() && write_on_both_sides() &&
           lock_on_both_sides() && heal() && explain();
  }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  static constexpr std::size_t north = 0;
  static constexpr std::size_t east = 1;
  static constexpr std::size_t south = 2;

  void title(std::string_view text) {
    print_line(fmt::format("\n{}", styled(Style::bold, fmt::format("{}. {}", ++step_, text))));
  }
  void pause() const {
    flush_output();
    if (auto_) {
      return;
    }
    print(styled(Style::dim, "   [Enter] "));
    flush_output();
    int character = 0;
    do {
      character = std::getchar();
    } while (character != '\n' && character != EOF);
  }
  void echo(std::size_t at, std::string_view line, std::string_view answer) const {
    print_line(fmt::format("   {} {}{}",
                           styled(Style::dim, fmt::format("{:>5} $", nodes_[at].name)), line,
                           answer.empty() ? "" : "   " + styled(Style::accent, escaped(answer))));
  }
  void shell(std::size_t at, std::string_view command, std::string_view answer = {}) const {
    echo(at, fmt::format("kvctl {}", command), answer);
  }
  // Runs a command of Redis, and shows it with its reply.
  bool redis(std::size_t at, const RedisCommand& words) {
    const auto reply = clients_[at]->call<FromRedis<starling::RedisReply>>(
        {.code = CommandCode::redis, .args = words}, {.deadline = 10s});
    const bool lacks_quorum = !reply && reply.error().reason == ErrorReason::no_quorum;
    if (!lacks_quorum && !good(words.front(), reply)) {
      return false;
    }
    echo(at, fmt::format("redis-cli {}", fmt::join(words, " ")),
         lacks_quorum      ? "CLUSTERDOWN"
         : reply->number() ? std::to_string(*reply->number())
                           : reply->text().value_or("(nil)"));
    flush_output();
    return true;
  }
  bool failed(std::string_view what, std::string_view why) {
    error_ = fmt::format("{}: {}", what, why);
    return false;
  }
  template <typename T>
  bool good(std::string_view what, const Result<T>& result) {
    return result.has_value() || failed(what, result.error().message);
  }

  Expected<StatusView> status(std::size_t at) {
    const auto answer = clients_[at]->call<std::string>({.code = CommandCode::status, .number = 1});
    return answer ? parse_status(*answer)
                  : Expected<StatusView>(errors::unavailable(answer.error().message));
  }
  // Polls the status of the node at index `at` until `done(status)` is true, for up to ten seconds.
  template <typename Done>
  bool wait_until(std::size_t at, std::string_view what, Done done) {
    const auto end = Clock::now() + 10s;
    std::string last = "no answer";
    while (Clock::now() < end) {
      const auto view = status(at);
      if (view && done(*view)) {
        return true;
      }
      last = view ? "timed out" : view.error().message;
      std::this_thread::sleep_for(5ms);
    }
    return failed(what, last);
  }
  static bool whole(const StatusView& view) {
    return view.members.size() >= 3 && std::ranges::all_of(view.members, &MemberView::reachable);
  }
  bool wait_converged() {
    for (std::size_t at = 0; at < nodes_.size(); ++at) {
      if (!wait_until(at, "waiting for equal replicas",
                      [](const StatusView& view) { return whole(view) && view.converged; })) {
        return false;
      }
    }
    return true;
  }

  bool connect() {
    title("Three nodes found each other");
    for (std::size_t at = 0; at < nodes_.size(); ++at) {
      if (!wait_until(at, "waiting for the nodes to connect", whole)) {
        return false;
      }
    }
    for (const LocalNode& node : nodes_) {
      print_line(fmt::format("   {:>5}  {}", node.name, node.commands("redis-cli")));
    }
    cluster_.print_tls_advice();
    pause();
    return true;
  }

  bool replicate() {
    title("A write at one node can be read at all others");
    if (!redis(north, {"SET", "greeting", "hello"}) || !redis(north, {"INCRBY", "visits", "10"}) ||
        !redis(north, {"SADD", "fruit", "apple", "pear"})) {
      return false;
    }
    // The token makes south wait until it has what north acknowledged.
    if (!good("session", clients_[south]->join_token(clients_[north]->token())) ||
        !redis(south, {"GET", "greeting"}) || !redis(south, {"GET", "visits"})) {
      return false;
    }
    pause();
    return true;
  }

  bool add_rule() {
    title("Keys that begin with lock: become strong");
    const auto strong = [&](std::vector<std::string> args) {
      return good("strong", clients_[north]->execute(
                                {{.code = CommandCode::strong, .args = std::move(args)}}));
    };
    const auto is_in_force = [](const StatusView& view) {
      return view.strong && !view.strong->rules.empty() && view.strong->rules.front().is_in_force;
    };
    if (!strong({"voters", "north", "east", "south"}) || !strong({"add", "", "lock:"}) ||
        !wait_until(north, "waiting for the rule", is_in_force)) {
      return false;
    }
    shell(north, "strong add --prefix lock: --voters north,east,south");
    print_line("   A majority decides about these keys. All others remain CRDTs.");
    pause();
    return true;
  }

  bool lock_on_both_sides() {
    title("Both sides want a lock");
    const auto has_leader = [](const StatusView& view) {
      return view.strong && !view.strong->leader.empty();
    };
    const auto has_own_leader = [&](const StatusView& view) {
      return has_leader(view) && view.strong->leader != "south";
    };
    if (!wait_until(north, "waiting for an election", has_own_leader) ||
        !wait_until(south, "waiting for an election", std::not_fn(has_leader))) {
      return false;
    }
    for (const std::size_t at : {north, east, south}) {
      if (!redis(at, {"SET", "lock:report", nodes_[at].name, "NX"})) {
        return false;
      }
    }
    print_line("   The counter took the writes of both sides. The lock has one holder.");
    pause();
    return true;
  }

  bool cut_apart() {
    title("south is partitioned");
    if (!good("partition", clients_[south]->execute({{.code = CommandCode::partition}}))) {
      return false;
    }
    shell(south, "partition");
    print_line("   Each side continues to read and write its CRDTs.");
    pause();
    return true;
  }

  bool write_on_both_sides() {
    title("Both sides write");
    if (!redis(north, {"SET", "greeting", "hei"}) || !redis(north, {"INCRBY", "visits", "3"}) ||
        !redis(north, {"SREM", "fruit", "apple"})) {
      return false;
    }
    std::this_thread::sleep_for(5ms);  // gives the write of south the later timestamp
    if (!redis(south, {"SET", "greeting", "ciao"}) || !redis(south, {"INCRBY", "visits", "4"}) ||
        !redis(south, {"SADD", "fruit", "apple", "fig"})) {
      return false;
    }
    return show("Now they differ:", {north, south}) && (pause(), true);
  }

  bool heal() {
    title("The link heals");
    const auto begin = Clock::now();
    if (!good("heal", clients_[south]->execute({{.code = CommandCode::heal}}))) {
      return false;
    }
    shell(south, "heal");
    if (!wait_converged()) {
      return false;
    }
    shell(south, "wait converged",
          fmt::format("after {:.0f} ms",
                      std::chrono::duration<double, std::milli>(Clock::now() - begin).count()));
    if (!show("All three agree; no write that could be kept was lost:", {north, east, south})) {
      return false;
    }
    print_line(
        "   10 + 3 + 4 visits. The add of apple that north had not seen won over its remove.");
    pause();
    return true;
  }

  bool explain() {
    title("Why is the greeting what it is?");
    const auto answer =
        clients_[east]->call<std::string>({.code = CommandCode::why, .key = "greeting"});
    if (!good("why", answer)) {
      return false;
    }
    shell(east, "why greeting");
    for (const std::string& sentence : json_sentences(*answer)) {
      print_line(fmt::format("         {}", escaped(sentence)));
    }
    const auto view = status(east);
    if (view && !view->digest.empty()) {
      print_line(fmt::format("   Digest of every node: {}", view->digest));
    }
    if (!auto_) {
      print_line(
          "\nThe nodes run until you press Enter; try the commands above in another terminal.");
      pause();
    }
    print_line("");
    return true;
  }

  bool show(std::string_view headline, std::initializer_list<std::size_t> at) {
    print_line(fmt::format("   {}", headline));
    for (const std::size_t node : at) {
      auto& client = *clients_[node];
      const auto greeting = client.string("greeting").get();
      const auto visits = client.counter("visits").get();
      const auto fruit = client.set("fruit").members();
      if (!good("GET", greeting) || !good("GET", visits) || !good("SMEMBERS", fruit)) {
        return false;
      }
      print_line(fmt::format("   {:>5}  greeting={}  visits={}  fruit={}", nodes_[node].name,
                             styled(Style::accent, greeting->value_or("-")),
                             styled(Style::accent, std::to_string(visits->value_or(0))),
                             styled(Style::accent, fmt::format("{}", fmt::join(*fruit, ",")))));
    }
    return true;
  }

  std::vector<LocalNode>& nodes_;
  bool auto_;
  const LocalCluster& cluster_;
  int step_ = 0;
  std::string error_;
  std::vector<std::unique_ptr<Client>> clients_;
};

LocalCluster::Done run_tour(LocalCluster& cluster, bool is_auto) {
  std::vector<LocalNode> nodes{{"north"}, {"east"}, {"south"}};
  TRY(cluster.start(nodes, {}));
  const bool is_interactive = isatty(STDIN_FILENO) == 1 && stdout_is_terminal();
  Tour tour(nodes, is_auto || !is_interactive, cluster);
  return tour.run() ? LocalCluster::Done() : errors::unavailable(tour.error());
}

// Waits until the node knows the ready members of all shards.
LocalCluster::Done await_slot_map(const LocalNode& node, std::size_t nodes,
                                  const std::optional<Tls>& tls) {
  Client client(Options{
      .endpoints = {node.client}, .learn_endpoints = false, .tls = tls, .route_to_shards = false});
  for (const auto end = Clock::now() + 30s; Clock::now() < end; std::this_thread::sleep_for(20ms)) {
    std::int64_t ready = 0;
    for (const shard::Route& route : ask_routes(client).value_or(shard::Routes())) {
      ready += std::ranges::count_if(route.members, &shard::Member::is_ready);
    }
    if (std::cmp_equal(ready, nodes)) {
      return {};
    }
  }
  return errors::unavailable(fmt::format("node {} has not found all shards", node.name));
}

// The shards s1, s2, … have equal shares of the slots. Their members are s1a, s1b, …
LocalCluster::Done run_shards(LocalCluster& cluster, std::size_t shards, std::size_t members,
                              bool is_auto) {
  std::vector<LocalNode> nodes;
  std::string listing;
  for (std::size_t i = 0; i < shards; ++i) {
    const std::string name = fmt::format("s{}", i + 1);
    const std::string slots = fmt::format("{}-{}", resp::slot_count_of_cluster * i / shards,
                                          resp::slot_count_of_cluster * (i + 1) / shards - 1);
    std::vector<std::string> flags{"--shard", name, "--slots", slots};
    if (i > 0) {
      flags.insert(flags.end(), {"--meet", nodes.front().peer});
    }
    for (std::size_t member = 0; member < members; ++member) {
      nodes.push_back({name + static_cast<char>('a' + member)});
    }
    const auto of_shard = std::span(nodes).last(members);
    TRY(cluster.start(of_shard, flags));
    listing += fmt::format("{}  slots {}\n", styled(Style::bold, name), slots);
    for (const LocalNode& node : of_shard) {
      listing += fmt::format("   {}  {}\n", node.name, node.commands("redis-cli -c"));
    }
  }
  for (const LocalNode& node : nodes) {
    TRY(await_slot_map(node, nodes.size(), cluster.tls()));
  }
  print(listing);
  cluster.print_tls_advice();
  if (!is_auto) {
    print_line("The nodes run until Ctrl-C; try the commands above in another terminal.");
    flush_output();
    ::pause();  // LocalCluster takes the signal, and ends the program
  }
  return {};
}

}  // namespace

int run_demo(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto sorry = [&](std::string what, std::string advice) {
    return fail(globals, {.exit = exit_failed,
                          .code = "demo",
                          .what = "demo: " + std::move(what),
                          .where = {},
                          .cause = {},
                          .advice = std::move(advice)});
  };
  const auto shards =
      static_cast<std::size_t>(parse_count(call.option("--shards", "1")).value_or(0));
  const auto members =
      static_cast<std::size_t>(parse_count(call.option("--members", "1")).value_or(0));
  if (shards < 1 || shards > 64 || members < 1 || members > 9) {
    return fail(globals, usage_failure("demo: --shards requires a number from 1 to 64, and "
                                       "--members one from 1 to 9",
                                       "kvctl help demo"));
  }
  const std::string kvd = find_kvd(call);
  if (access(kvd.c_str(), X_OK) != 0) {
    return sorry("there is no server program at " + kvd, "kvctl demo --kvd PATH/OF/kvd");
  }
  LocalCluster cluster(kvd);
  if (const auto opened = cluster.open(); !opened) {
    return sorry(opened.error().message, "check that TMPDIR is writable");
  }
  if (const auto made = call.has("--tls") ? cluster.make_certificates() : LocalCluster::Done();
      !made) {
    return sorry(made.error().message, "");
  }
  const auto done = call.has("--shards") || call.has("--members")
                        ? run_shards(cluster, shards, members, call.has("--auto"))
                        : run_tour(cluster, call.has("--auto"));
  if (!done) {
    return sorry(done.error().message, "the nodes are removed; run it again, or report a bug");
  }
  cluster.clear();
  print_line("Nodes and data are removed. Next: `kvctl help`, or docs/guide/quickstart.md.");
  return exit_ok;
}

}  // namespace starling::cli
