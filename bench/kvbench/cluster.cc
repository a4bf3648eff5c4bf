#include "bench/kvbench/cluster.h"

#include <thread>

#include <fmt/format.h>
#include <starling/client.h>

#include "bench/kvbench/failure.h"

namespace starling::bench {
namespace {

// "a" to "z", then "a1" and so on.
std::string name_of(unsigned node) {
  constexpr unsigned letters = 26;
  const std::string letter(1, static_cast<char>('a' + node % letters));
  return node < letters ? letter : letter + std::to_string(node / letters);
}

// Sends the command of `kvctl partition` or `kvctl heal`.
void change_links_of(const Server& server, CommandCode code) {
  Client client(
      Options{.endpoints = {server.client_address()}, .learn_endpoints = false, .name = "kvbench"});
  if (const auto reply = client.execute({{.code = code}}); !reply) {
    throw Failure(fmt::format("{} does not change its links: {}", server.options().name,
                              reply.error().message));
  }
}

}  // namespace

Cluster::Cluster(const Context& context, unsigned nodes, ServerKind kind)
    : Cluster(context, nodes,
              kind == ServerKind::kvd ? context.kvd("kvd", {}) : context.redis({})) {}

Cluster::Cluster(const Context& context, unsigned nodes, const ServerOptions& program) {
  for (unsigned i = 0; i < nodes; ++i) {
    ServerOptions options = program;
    options.core = i == 0 ? context.cores.server : context.cores.load;
    if (program.kind == ServerKind::kvd) {
      options.name = name_of(i);
      options.join = i == 0 ? std::string() : first().peer_address();
      options.flags.emplace_back("--allow-faults");
    } else if (i > 0) {
      options.flags.insert(options.flags.end(),
                           {"--replicaof", "127.0.0.1", std::to_string(first().port())});
    } else if (nodes > 1) {
      options.flags.insert(options.flags.end(), {"--repl-diskless-sync-delay", "0"});
    }
    nodes_.push_back(std::make_unique<Server>(context.nursery, options));
    nodes_.back()->start();
    connections_.push_back(RespConnection::open(nodes_.back()->port()));
  }
  converge();
}

void Cluster::await_writes() {
  // The writes of one origin arrive in order, so a node that has the last write has all of them.
  const std::string mark = std::to_string(++marks_);
  connections_.front().must({"SET", "kvbench:mark", mark});
  for (RespConnection& connection : connections_) {
    wait_for_text(connection, {"GET", "kvbench:mark"}, mark, std::chrono::milliseconds(1));
  }
}

void Cluster::converge() {
  await_writes();
  settle();
}

void Cluster::settle() const {
  for (const auto& node : nodes_) {
    node->settle(Server::default_timeout, size() - 1);
  }
}

void Cluster::cut() { change_links_of(first(), CommandCode::partition); }

void Cluster::heal() { change_links_of(first(), CommandCode::heal); }

void Cluster::kill_last() {
  connections_.pop_back();
  nodes_.back()->kill();
}

void Cluster::return_last() {
  nodes_.back()->start();
  connections_.push_back(RespConnection::open(nodes_.back()->port()));
}

void Cluster::stop() {
  connections_.clear();
  for (const auto& node : nodes_) {
    node->stop();
  }
}

Cluster::Usage Cluster::usage() const {
  Usage usage;
  if (first().options().kind == ServerKind::kvd) {
    usage.sent_bytes = first().metric("starling_peer_sent_bytes_total");  // first, for it may wait
  }
  for (const auto& node : nodes_) {
    usage.cpu_us.push_back(node->cpu_us());
  }
  return usage;
}

Cluster::Run Cluster::run(const RespLoad& load, const NextCommand& next) {
  const Usage before = usage();
  const RespLoadReport sent = run_resp_load(first().port(), load, next);
  converge();
  for (const auto& node : nodes_) {
    node->checkpoint();
  }
  settle();
  const Usage after = usage();
  Run run{.seconds = sent.seconds, .cpu_us = {}};
  for (std::size_t i = 0; i < size(); ++i) {
    run.cpu_us.push_back((after.cpu_us[i] - before.cpu_us[i]) / static_cast<double>(sent.replies));
  }
  return run;
}

std::chrono::steady_clock::time_point wait_for_text(RespConnection& connection,
                                                    const std::vector<std::string_view>& words,
                                                    std::string_view wanted,
                                                    std::chrono::microseconds pause,
                                                    std::chrono::minutes timeout) {
  const auto end = std::chrono::steady_clock::now() + timeout;
  for (;;) {
    const resp::Reply reply = connection.ask(words);
    if (reply.is_error() && !reply.text.starts_with("LOADING")) {  // a new replica of Redis
      throw Failure(fmt::format("a server refused {}: {}", words.front(), reply.text));
    }
    const auto now = std::chrono::steady_clock::now();
    using Kind = resp::Reply::Kind;
    if (reply.kind == Kind::integer ? std::to_string(reply.integer) == wanted
                                    : reply.kind == Kind::text && reply.text == wanted) {
      return now;
    }
    if (now > end) {
      throw Failure(fmt::format("a write did not become visible on another node within {} minutes",
                                timeout.count()));
    }
    if (pause.count() > 0) {
      std::this_thread::sleep_for(pause);
    }
  }
}

}  // namespace starling::bench
