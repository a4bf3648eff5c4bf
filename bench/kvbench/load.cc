#include "bench/kvbench/load.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <memory>
#include <optional>
#include <vector>

#include <asio/awaitable.hpp>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>
#include <starling/async_client.h>

#include "bench/kvbench/pace.h"

namespace starling::bench {
namespace {

struct Shared {
  LoadOptions options;
  LoadReport report;
  Pace pace;
  SteadyClock::time_point end;
  SteadyClock::time_point answered_at;  // the last one
  std::uint64_t issued = 0;
  std::uint64_t random = 0;

  std::uint64_t next_random() {  // xorshift64*
    random ^= random >> 12;
    random ^= random << 25;
    random ^= random >> 27;
    return random * 0x2545F4914F6CDD1DULL;
  }

  Command command() {
    const std::string name = std::to_string(next_random() % options.keys);
    const std::string value(options.value_bytes, 'x');
    if (options.workload == "get") {
      return {CommandCode::get, 0, "key:" + name, {}, 0};
    }
    if (options.workload == "incr") {
      return {CommandCode::incr, 0, "counter:" + name, {}, 1};
    }
    if (options.workload == "set-add") {
      return {CommandCode::set_add, 0, "set", {"element:" + name}, 0};
    }
    if (options.workload == "hset") {
      return {CommandCode::hash_set, 0, "hash", {"field:" + name, value}, 0};
    }
    return {CommandCode::set, 0, "key:" + name, {value}, 0};
  }
};

// Sends one request after the other, at the pace of all workers if there is a rate. run_load owns
// both arguments and waits for the coroutine.
asio::awaitable<void> work(Shared* state, AsyncClient* connection) {
  Shared& shared = *state;
  AsyncClient& client = *connection;
  asio::steady_timer timer(co_await asio::this_coro::executor);
  for (;;) {
    SteadyClock::time_point due = SteadyClock::now();
    const std::uint64_t index = shared.issued++;
    if (shared.options.rate > 0) {
      due = shared.pace.due(index);
      if (due > SteadyClock::now() && due < shared.end) {
        timer.expires_at(due);
        co_await timer.async_wait(asio::use_awaitable);
      }
    }
    if (std::max(due, SteadyClock::now()) >= shared.end) {  // also if the node cannot keep up
      co_return;
    }
    std::vector<Command> commands;
    commands.push_back(shared.command());
    const auto reply = co_await client.execute(std::move(commands));
    if (!reply) {
      if (shared.report.errors++ == 0) {
        shared.report.first_error = reply.error().message;
      }
      continue;
    }
    shared.answered_at = SteadyClock::now();
    shared.report.latency_us.add(shared.answered_at - due);
  }
}

}  // namespace

LoadReport run_load(const LoadOptions& options) {
  asio::io_context context(1);
  Shared shared;
  shared.options = options;
  shared.random = options.seed * 0x9E3779B97F4A7C15ULL + 1;
  Options client_options;
  client_options.endpoints = {options.node};
  client_options.learn_endpoints = false;
  client_options.name = "kvbench";
  client_options.user = options.user;
  client_options.password = options.password;
  if (!options.tls_ca.empty()) {
    client_options.tls = Tls{.authority = options.tls_ca,
                             .certificate = options.tls_certificate,
                             .key = options.tls_key};
  }
  std::vector<std::unique_ptr<AsyncClient>> clients;
  for (unsigned i = 0; i < options.clients; ++i) {
    clients.push_back(std::make_unique<AsyncClient>(context.get_executor(), client_options));
  }
  asio::signal_set signals(context, SIGINT, SIGTERM);
  signals.async_wait([&](const asio::error_code& error, int signal) {
    if (!error) {
      shared.report.signal = signal;
      context.stop();
    }
  });
  shared.pace = {.begin = SteadyClock::now(), .per_second = options.rate};
  shared.end = shared.pace.begin + from_seconds(options.seconds);
  unsigned running = options.clients * options.pipeline;
  for (auto& client : clients) {
    for (unsigned i = 0; i < options.pipeline; ++i) {
      asio::co_spawn(context, work(&shared, client.get()), [&](const std::exception_ptr&) {
        if (--running == 0) {
          context.stop();
        }
      });
    }
  }
  context.run();
  const LoadReport& report = shared.report;
  // The deadlines of failed requests are no time in which the node served.
  const bool is_whole = report.errors == 0 && report.signal == 0;
  const auto end = is_whole ? std::max(SteadyClock::now(), shared.end)
                            : std::max(shared.answered_at, shared.pace.begin);
  shared.report.seconds = std::chrono::duration<double>(end - shared.pace.begin).count();
  for (const auto& client : clients) {
    shared.report.retries += client->status().retries;
  }
  return shared.report;
}

}  // namespace starling::bench
