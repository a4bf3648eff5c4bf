// kvbench strong: how do writes of strong keys compare with those of etcd, on three nodes each?
#include <algorithm>
#include <array>
#include <deque>
#include <memory>
#include <poll.h>
#include <set>
#include <thread>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <starling/client.h>

#include "bench/kvbench/failure.h"
#include "bench/kvbench/statistics.h"
#include "bench/kvbench/subcommands.h"
#include "bench/kvbench/write_connection.h"

namespace starling::bench {
namespace {

using Voters = std::deque<Server>;
using StrongClock = std::chrono::steady_clock;

constexpr std::array voter_names{"a", "b", "c"};
constexpr const char* strong_prefix = "strong:";
constexpr std::uint64_t strong_keys = 10'000;
constexpr std::size_t strong_value_bytes = 64;
constexpr std::chrono::seconds quorum_timeout{30};

struct StrongOptions {
  unsigned clients = 50;
  double seconds = 3;
  unsigned rounds = 5;
};

struct StrongFigure {
  const char* name;
  std::string label;
  double value;
};

void await_voters(std::string_view what, const std::function<bool()>& is_reached) {
  const auto end = StrongClock::now() + quorum_timeout;
  while (!is_reached()) {
    if (StrongClock::now() > end) {
      throw Failure(fmt::format("not within {} s: {}", quorum_timeout.count(), what));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

Client native_client_of(const Server& server) {
  return Client(
      Options{.endpoints = {server.client_address()}, .learn_endpoints = false, .name = "kvbench"});
}

bool has_rule_in_force(const Server& server) {
  const auto reply = native_client_of(server).execute({{.code = CommandCode::status}});
  const auto* status = reply ? std::get_if<std::string>(&reply->values.front()) : nullptr;
  return status != nullptr &&
         Json::parse(*status).value(Json::json_pointer("/strong/rules/0/in_force"), false);
}

void start_kvd_voters(const Context& context, Voters& voters) {
  Command name_voters{.code = CommandCode::strong, .args = {"voters"}};
  for (const char* name : voter_names) {
    const std::string join = voters.empty() ? "" : voters.front().peer_address();
    voters.emplace_back(context.nursery, context.kvd(name, std::nullopt, join)).start();
    name_voters.args.emplace_back(name);
  }
  const Command add_rule{.code = CommandCode::strong, .args = {"add", "", strong_prefix}};
  Client client = native_client_of(voters.front());
  for (const Command& command : {name_voters, add_rule}) {
    await_voters("kvd accepts `strong " + command.args.front() + "`", [&] {
      const auto reply = client.execute({command});
      if (!reply && reply.error().code == ErrorCode::unsupported) {
        throw Failure("this kvd has no strong keys: " + reply.error().message);
      }
      return reply.has_value();
    });
  }
  await_voters("the rule is in force",
               [&] { return std::ranges::all_of(voters, has_rule_in_force); });
}

void start_etcd_voters(const Context& context, Voters& voters) {
  std::set<std::uint16_t> ports;
  while (ports.size() < 2 * voter_names.size()) {
    ports.insert(free_port());
  }
  auto port = ports.begin();
  std::vector<std::string> peer_urls;
  std::vector<std::string> members;
  for (const char* name : voter_names) {
    peer_urls.push_back(fmt::format("http://127.0.0.1:{}", *port++));
    members.push_back(fmt::format("etcd-{}={}", name, peer_urls.back()));
  }
  for (std::size_t i = 0; i < voter_names.size(); ++i) {
    const std::string name = fmt::format("etcd-{}", voter_names.at(i));
    const std::string url = fmt::format("http://127.0.0.1:{}", *port);
    Server& voter = voters.emplace_back(
        context.nursery,
        ServerOptions{.kind = ServerKind::etcd, .name = name, .core = std::nullopt});
    voter.launch_on(
        *port++, {program_in_path("etcd", "etcd-server"), "--name", name, "--data-dir",
                  voter.data_directory(), "--listen-client-urls", url, "--advertise-client-urls",
                  url, "--listen-peer-urls", peer_urls[i], "--initial-advertise-peer-urls",
                  peer_urls[i], "--initial-cluster", fmt::format("{}", fmt::join(members, ","))});
  }
  for (Server& voter : voters) {
    voter.await_log_line("ready to serve client requests");  // only when most of them run
  }
}

std::size_t find_leader(const Voters& voters) {
  const bool is_etcd = voters.front().options().kind == ServerKind::etcd;
  const auto leads = [&](const Server& voter) {
    return voter.metric(is_etcd ? "etcd_server_is_leader" : "starling_strong_leader") > 0;
  };
  auto leader = voters.end();
  await_voters("a leader is elected", [&] {
    leader = std::ranges::find_if(voters, leads);
    return leader != voters.end();
  });
  return static_cast<std::size_t>(leader - voters.begin());
}

// A closed loop: each client sends its next write when the last one is answered.
RespLoadReport write_in_loop(const Server& server, unsigned clients, double seconds) {
  const Values values(strong_value_bytes);
  Random random(1);
  std::deque<WriteConnection> connections;
  std::vector<pollfd> sockets;
  for (unsigned i = 0; i < clients; ++i) {
    sockets.push_back({connections.emplace_back(server).socket(), POLLIN, 0});
  }
  std::vector<StrongClock::time_point> sent_at(clients);
  const auto send = [&](std::size_t i) {
    const std::string key = fmt::format("{}{:05}", strong_prefix, random.below(strong_keys));
    sent_at[i] = StrongClock::now();
    connections[i].send(key, values.any(random));
  };
  const auto begin = StrongClock::now();
  for (unsigned i = 0; i < clients; ++i) {
    send(i);
  }
  RespLoadReport report;
  for (unsigned running = clients; running > 0;) {
    const auto timeout_ms = static_cast<int>(std::chrono::milliseconds(quorum_timeout).count());
    if (::poll(sockets.data(), sockets.size(), timeout_ms) == 0) {
      throw Failure(server.options().name + " does not answer a write");
    }
    for (unsigned i = 0; i < clients; ++i) {
      const auto has_succeeded = sockets[i].revents != 0 ? connections[i].receive() : std::nullopt;
      if (!has_succeeded) {
        continue;
      }
      if (!*has_succeeded) {
        throw Failure("a write failed at " + server.options().name);
      }
      const auto now = StrongClock::now();
      ++report.replies;
      report.latency_us.add(now - sent_at[i]);
      report.seconds = std::chrono::duration<double>(now - begin).count();
      if (report.seconds < seconds) {
        send(i);
      } else {
        sockets[i].fd = -1;
        --running;
      }
    }
  }
  return report;
}

// A write that went to the dead leader may wait for seconds. So new writes begin at short
// intervals, each on a connection of its own, and the first success counts.
double failover_ms(Server& leader, const Server& follower) {
  constexpr std::chrono::milliseconds interval{20};
  allow_connections(static_cast<unsigned>(quorum_timeout / interval));
  std::deque<WriteConnection> connections;
  std::vector<pollfd> sockets;
  const auto begin = StrongClock::now();
  leader.kill();
  for (auto due = begin; StrongClock::now() < begin + quorum_timeout;) {
    if (StrongClock::now() >= due) {
      due = StrongClock::now() + interval;
      sockets.push_back({connections.emplace_back(follower).socket(), POLLIN, 0});
      connections.back().send(fmt::format("{}failover", strong_prefix), "1");
    }
    ::poll(sockets.data(), sockets.size(), static_cast<int>(interval.count()));
    for (std::size_t i = 0; i < sockets.size(); ++i) {
      const auto has_succeeded = sockets[i].revents != 0 ? connections[i].receive() : std::nullopt;
      if (has_succeeded.value_or(false)) {
        return std::chrono::duration<double, std::milli>(StrongClock::now() - begin).count();
      }
      if (has_succeeded) {
        sockets[i].fd = -1;
      }
    }
  }
  throw Failure(fmt::format("{} accepts no write within {} s of the leader's kill",
                            follower.options().name, quorum_timeout.count()));
}

std::vector<StrongFigure> measure_voters(const Context& context, ServerKind kind,
                                         const StrongOptions& options) {
  Voters voters;
  (kind == ServerKind::etcd ? start_etcd_voters : start_kvd_voters)(context, voters);
  const std::size_t leader = find_leader(voters);
  const Server& follower = voters[(leader + 1) % voters.size()];
  write_in_loop(follower, options.clients, options.seconds / 3);  // a warm-up
  const Histogram direct = write_in_loop(voters[leader], 1, options.seconds).latency_us;
  const Histogram forwarded = write_in_loop(follower, 1, options.seconds).latency_us;
  const auto rate = [&](const Server& server) {
    return write_in_loop(server, options.clients, options.seconds).per_second();
  };
  const auto at = [](const Histogram& latency, double quantile) {
    return static_cast<double>(latency.quantile(quantile));
  };
  const std::string many = fmt::format("{} clients at", options.clients);
  std::vector<StrongFigure> figures{
      {"leader_p50_us", "one client at the leader, p50 µs", at(direct, 0.5)},
      {"leader_p99_us", "one client at the leader, p99 µs", at(direct, 0.99)},
      {"follower_p50_us", "one client at a follower, p50 µs", at(forwarded, 0.5)},
      {"follower_p99_us", "one client at a follower, p99 µs", at(forwarded, 0.99)},
      {"leader_per_second", many + " the leader, writes a second", rate(voters[leader])},
      {"follower_per_second", many + " a follower, writes a second", rate(follower)}};
  if (find_leader(voters) != leader) {
    throw Failure(voters[leader].options().name + " lost its leadership during the measurement",
                  "repeat it on a quiet machine");
  }
  figures.push_back({"failover_ms", "first write after the leader's kill, ms",
                     failover_ms(voters[leader], follower)});
  return figures;
}

Report run_strong(const Context& context, const StrongOptions& options) {
  (void)program_in_path("etcd", "etcd-server");  // fails before the first measurement
  unpin_this_process(context.cores);
  std::vector<std::vector<StrongFigure>> kvd;
  std::vector<std::vector<StrongFigure>> etcd;
  for (unsigned round = 0; round < options.rounds; ++round) {
    for (const bool is_etcd : {round % 2 != 0, round % 2 == 0}) {
      print_progress(fmt::format("round {}: {}", round + 1, is_etcd ? "etcd" : "kvd"));
      const ServerKind kind = is_etcd ? ServerKind::etcd : ServerKind::kvd;
      (is_etcd ? etcd : kvd).push_back(measure_voters(context, kind, options));
    }
  }
  Report report{.title = "strong",
                .results = {{"clients", options.clients}, {"rounds", options.rounds}}};
  Table table{.title = "Writes of strong keys and of etcd, on three nodes each",
              .columns = {"", "kvd", "etcd", "ratio", "q1-q3"},
              .rows = {},
              .note = "Medians of the rounds. A ratio is kvd to etcd; its quartiles are by round."};
  for (std::size_t i = 0; i < kvd.front().size(); ++i) {
    std::vector<double> of_kvd;
    std::vector<double> of_etcd;
    std::vector<double> ratios;
    for (unsigned round = 0; round < options.rounds; ++round) {
      of_kvd.push_back(kvd[round][i].value);
      of_etcd.push_back(etcd[round][i].value);
      ratios.push_back(of_kvd.back() / of_etcd.back());
    }
    const double ours = median_of(of_kvd);
    const double theirs = median_of(of_etcd);
    const Spread spread = spread_of(ratios);
    const StrongFigure& figure = kvd.front()[i];
    report.results[figure.name] = {{"kvd", ours}, {"etcd", theirs}, {"ratio", ours / theirs}};
    table.rows.push_back({figure.label, fmt::format("{:.0f}", ours), fmt::format("{:.0f}", theirs),
                          fmt::format("{:.2f}", ours / theirs),
                          fmt::format("{:.2f}-{:.2f}", spread.q1, spread.q3)});
  }
  report.tables.push_back(std::move(table));
  return report;
}

}  // namespace

Subcommand add_strong(CLI::App& app) {
  auto options = std::make_shared<StrongOptions>();
  CLI::App* strong = app.add_subcommand(
      "strong", "Latency, throughput and failover of strong keys, beside those of etcd.");
  strong->add_option("-c,--clients", options->clients, "Connections in the runs for throughput")
      ->check(CLI::Range(1, 500))
      ->capture_default_str();
  add_seconds(strong, "-s,--seconds", options->seconds, "Length of a run");
  strong->add_option("--rounds", options->rounds, "Rounds, each with new clusters")
      ->check(CLI::Range(1, 1000))
      ->capture_default_str();
  return {strong, [options](const Context& context) { return run_strong(context, *options); }};
}

}  // namespace starling::bench
