// A node at work: clients, peers, pages and what it tells about itself.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <unistd.h>
#include <utility>

#include "server/node/node_impl.h"
#include "server/resp/access/native_permissions.h"
#include "server/runtime/host.h"
#include "server/runtime/service_manager.h"

namespace starling {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds sweep_interval{1'000};

// A client does not know the working directory of the node.
std::string absolute_path(const std::filesystem::path& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return (error ? path : absolute).string();
}

http::PagePermission page_right(const resp::User& user) {
  return resp::may_see_data(user)     ? http::PagePermission::data
         : resp::may_see_status(user) ? http::PagePermission::status
                                      : http::PagePermission::none;
}

}  // namespace

void Node::Impl::run(const std::function<void(const std::string&)>& ready) {
  on_ready = ready;
  watch_signals();
  if (tls_files || !config.file.empty()) {  // else SIGHUP stays ignored
    reloads.add(SIGHUP);
    watch_reloads();
    hold_back_signal(SIGHUP, false);
  }
  if (peer_acceptor) {
    peer_acceptor->start();
  }
  resp_door->server().users().refresh();
  guard_pages();
  serve_clients();
  cpu_seconds_at_sweep =
      process_cpu_seconds();  // recovery does not count as load of the first second
  sweep();
  board.serve([this] { asio::post(context, [this] { publish_snapshot(); }); });
  ask_for_short_slices();  // not earlier, or the background threads would inherit them
  announce_if_ready();
  context.run();
  board.serve({});
  end_background();
  log.info("stopped");
}

wire::ServerHello Node::Impl::server_hello() const {
  wire::ServerHello hello;
  hello.cluster = config.cluster;
  hello.name = config.name;
  hello.node = node_id;
  hello.client_addresses = core->client_addresses();
  return hello;
}

void Node::Impl::dial(replica::Dial one) {
  dialer.dial(one.address, {&tls_loop, tls_files ? tls_files->ports().peer : nullptr},
              [this, id = one.dial](net::Dialed dialed) {
                if (dialed && !stopping) {
                  peer_door->dialed(id, std::move(*dialed));
                } else {
                  ++counters.peer_dials_failed;
                  driver->step(replica::DialFailed{id, dialed ? "" : dialed.error()});
                }
              });
}

void Node::Impl::flush() {
  if (tracing) {
    tracing->end_tick(now_us());  // first: clients that are resumed below belong to the next tick
  }
  if (state_rewrite->is_in_progress()) {
    state_rewrite->run();
    wake_by(now_us() + StateRewrite::poll_us);
  }
  resp_door->server().users().refresh();  // for both listeners
  // Clients that waited for room in a tick are resumed here. The listeners take turns in going
  // first.
  if (std::exchange(resp_goes_first, !resp_goes_first)) {
    resp_door->flush();
    client_door->flush();
  } else {
    client_door->flush();
    resp_door->flush();
  }
  peer_door->flush();
  if (first_users) {
    serve_clients();
  }
  if (http && std::exchange(users_generation, resp_door->server().users().generation()) !=
                  resp_door->server().users().generation()) {
    guard_pages();
  }
  announce_if_ready();
}

// Connections that came earlier are accepted now.
void Node::Impl::serve_clients() {
  if (first_users) {
    const auto state = first_users->go_on();
    if (!state) {
      log.error("the users that the flags ask for cannot be made", {{"error", state.error()}});
      ::_exit(exit_failed);
    }
    makes_users = *state == FirstUsers::State::working;
    if (*state == FirstUsers::State::done) {
      first_users.reset();
    }
  }
  if (makes_users || std::exchange(accepts_clients, true)) {
    return;
  }
  if (client_acceptor) {
    client_acceptor->start();
  }
  if (resp_acceptor) {
    resp_acceptor->start();
  }
}

void Node::Impl::guard_pages() {
  if (!http) {
    return;
  }
  resp::Users& users = resp_door->server().users();
  http->access().set_open(users.is_open() ? page_right(*users.default_user())
                                          : http::PagePermission::none);
  http->access().serve([this](std::string remote, std::string user, std::string password,
                              std::function<void(http::PagePermission)> done) {
    asio::post(context, [this, remote = std::move(remote), user = std::move(user),
                         password = std::move(password), done = std::move(done)] {
      resp_door->server().users().logins().ask(
          remote, user, password, [this, done, user, remote](const resp::Logins::Result& result) {
            if (!result.user && resp_door->server().users().are_known()) {
              resp::note_denial(resp_door->server(), "auth", "HTTP", user, remote);
            }
            done(result.user ? page_right(*result.user) : http::PagePermission::none);
          });
    });
  });
  http->serve([this](http::AdminQuery query, std::function<void(http::CoreAnswer)> done) {
    asio::post(context, [this, query = std::move(query), done = std::move(done)] {
      page_questions.ask(query, done);
    });
  });
}

void Node::Impl::announce_if_ready() {
  if (on_ready && accepts_clients && !makes_users && core->view(loop.now()).ready) {
    std::exchange(on_ready, nullptr)(ready_line);
    tell_service_manager("READY=1");
  }
}

void Node::Impl::publish_snapshot() {
  auto snapshot = std::make_shared<NodeStatus>();
  snapshot->name = config.name;
  snapshot->cluster = config.cluster;
  snapshot->stopping = stopping;
  snapshot->view = core->view(loop.now());
  snapshot->counters = counters;
  snapshot->counters.resp_clients_waiting = resp_door->waiting();
  if (tracing) {
    snapshot->counters.trace_spans_sent = tracing->exporter().sent();
    snapshot->counters.trace_spans_dropped = tracing->exporter().dropped();
  }
  snapshot->requests_per_second = requests_per_second;
  snapshot->cpu_cores = cpu_cores;
  snapshot->faults = faults.faults();
  if (tls_files) {
    snapshot->certificates = tls_files->expiries();
  }
  board.publish(std::move(snapshot));
}

// Keeps only the earliest requested time. Sessions that must wait longer ask again when it has
// come.
void Node::Impl::wake_by(std::uint64_t monotonic_us) {
  if (monotonic_us >= resp_wake_us) {
    return;
  }
  constexpr std::uint64_t longest_us = 3'600'000'000;  // for a later time the session asks again
  monotonic_us = std::min(monotonic_us, now_us() + longest_us);
  resp_wake_us = monotonic_us;
  resp_timer.expires_at(
      std::chrono::steady_clock::time_point(std::chrono::microseconds(monotonic_us)));
  resp_timer.async_wait([this](std::error_code error) {
    if (!error) {
      resp_wake_us = never;
      driver->touch(0);
    }
  });
}

resp::NodeFacts Node::Impl::facts() const {
  const ProcessUsage usage = process_usage();
  resp::NodeFacts facts;
  facts.version = version_text;
  facts.name = config.name;
  facts.port = resp_port;
  facts.uptime_seconds = static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::seconds>(std::chrono::steady_clock::now() - started)
          .count());
  facts.system = system_name();
  std::error_code unknown;
  facts.executable = std::filesystem::read_symlink("/proc/self/exe", unknown).string();
  facts.rewrites = state_rewrite->facts();
  facts.config_file = config.file;
  facts.security_file_problems = user_files.problems();
  facts.security_file_problems.push_back(pending_security_files);
  std::erase(facts.security_file_problems, "");
  facts.memory_bytes = usage.resident_bytes;
  // The kernel updates its peak only now and then, so it may be lower than the present value. The
  // figure of INFO must never fall.
  memory_peak_bytes =
      std::max({memory_peak_bytes, usage.peak_resident_bytes, usage.resident_bytes});
  facts.memory_peak_bytes = memory_peak_bytes;
  facts.memory_limit = config.memory_bytes;
  facts.system_memory_bytes = system_memory_bytes;
  facts.user_cpu_us = static_cast<std::uint64_t>(usage.user_cpu_seconds * 1e6);
  facts.system_cpu_us =
      static_cast<std::uint64_t>((usage.cpu_seconds - usage.user_cpu_seconds) * 1e6);
  facts.process = static_cast<std::uint64_t>(::getpid());
  const std::uint64_t durable_until_us = driver->durable_until_us();  // it reads the clock, too
  const replica::Now now = loop.now();
  facts.durable_until_unix_s = (now.unix_ms - (now.monotonic_us - durable_until_us) / 1000) / 1000;
  facts.native_requests_shed = counters.client_requests_shed;
  facts.bytes_received = counters.resp_bytes_received;
  facts.bytes_sent = counters.resp_bytes_sent;
  facts.reads = counters.resp_reads;
  facts.writes = counters.resp_writes;
  facts.io_threads = config.io_threads;
  facts.commands_per_second = static_cast<std::uint64_t>(resp_commands_per_second);
  facts.kib_received_per_second = resp_kib_received_per_second;
  facts.kib_sent_per_second = resp_kib_sent_per_second;
  facts.main_user_cpu_us = static_cast<std::uint64_t>(usage.thread_user_cpu_seconds * 1e6);
  facts.main_system_cpu_us =
      static_cast<std::uint64_t>((usage.thread_cpu_seconds - usage.thread_user_cpu_seconds) * 1e6);
  facts.connections_rejected = rejections.count(Port::resp, Rejection::too_many);
  const std::string unsent = std::to_string(config.output_limit_bytes);
  const replica::RunningSettings running = running_settings(config);
  facts.options = {
      {"appendfsync", fsync_name(config.sync)},
      {"away-limit", std::to_string(config.away_limit_hours)},
      {"client-output-buffer-limit",
       "normal " + unsent + " 0 0 slave 0 0 0 pubsub " + unsent + " 0 0"},
      {"dir", absolute_path(config.data)},
      {"expiry-wait", std::to_string(config.expiry_wait_seconds)},
      {"log-budget", std::to_string(running.log_budget_bytes)},
      {"max-clients", std::to_string(config.max_clients)},  // `maxclients` may be lower
      {"output-limit", unsent},
      {"overload", config.refuse_overload ? "refuse" : "wait"},
  };
  return facts;
}

void Node::Impl::note_faults() {
  const replica::View view = core->view(loop.now());
  std::vector<std::string> reasons = view.not_ready_reasons;
  reasons.insert(reasons.end(), view.degraded_reasons.begin(), view.degraded_reasons.end());
  const auto changes = faults.note(reasons, static_cast<std::int64_t>(loop.now().unix_ms));
  // The parts that find the other faults report them themselves.
  for (const std::string& text : changes.begun) {
    if (is_about_clock(text)) {
      log.warning(text);
    }
  }
  for (const std::string& text : changes.ended) {
    if (is_about_clock(text)) {
      log.info("a wrong clock was set right, or its member has left", {{"fault", text}});
    }
  }
}

// A node without writes deletes the spare files of its log. On a full disk it keeps them, because
// the deletes that make room need a log.
void Node::Impl::shrink_idle_log() {
  constexpr int idle_sweeps = 5;
  const std::uint64_t position = store->bounds().last;
  sweeps_without_writes = position == std::exchange(log_position_at_sweep, position)
                              ? std::min(sweeps_without_writes + 1, idle_sweeps)
                              : 0;
  if (sweeps_without_writes == idle_sweeps && store->has_spare_log_files() &&
      store->has_room_to_grow(0)) {
    sweeps_without_writes = 0;
    checkpoints.run([this] {
      if (auto deleted = store->delete_spare_log_files(); !deleted) {
        log.warning("the log could not be truncated", {{"error", deleted.error().message}});
      }
    });
  }
}

// Compactions wait during a load, and the next checkpoint ends that. An idle node writes none.
void Node::Impl::shrink_idle_state() {
  constexpr std::uint64_t idle_sweeps = 60;  // so bursts of writes share one compaction
  const std::uint64_t position = store->state_position();
  if (position != std::exchange(state_position_at_sweep, position)) {
    sweeps_without_checkpoints = 0;
  } else if (++sweeps_without_checkpoints % idle_sweeps == 0) {
    checkpoints.run([this] { store->compact_after_load(); });
  }
}

void Node::Impl::sweep() {
  tell_service_manager("WATCHDOG=1");
  client_door->sweep();
  resp_door->sweep();
  peer_door->sweep();
  if (tls_files) {
    check_certificates();
  }
  if (!first_users) {
    user_files.check(resp_door->server().users());
  }
  note_faults();
  const double seconds = std::chrono::duration<double>(sweep_interval).count();
  const auto rate = [&](auto count, auto& before) {
    return static_cast<double>(count - std::exchange(before, count)) / seconds;
  };
  cpu_cores = rate(process_cpu_seconds(), cpu_seconds_at_sweep);
  const std::uint64_t traffic = counters.client_bytes_received + counters.client_bytes_sent +
                                counters.resp_bytes_received + counters.resp_bytes_sent +
                                counters.peer_bytes_received + counters.peer_bytes_sent;
  const double headroom = static_cast<double>(config.memory_bound()) -
                          static_cast<double>(process_usage().resident_bytes);
  freed_memory.after_second(cpu_cores, rate(traffic, traffic_at_sweep), headroom);
  shrink_idle_log();
  shrink_idle_state();
  resp_commands_per_second = rate(counters.resp_commands, commands_at_sweep);
  constexpr double kib = 1024;
  resp_kib_received_per_second = rate(counters.resp_bytes_received, received_at_sweep) / kib;
  resp_kib_sent_per_second = rate(counters.resp_bytes_sent, sent_at_sweep) / kib;
  requests_per_second =
      rate(counters.client_requests, requests_at_sweep) + resp_commands_per_second;
  sweep_timer.expires_after(sweep_interval);
  sweep_timer.async_wait([this](std::error_code error) {
    if (!error) {
      sweep();
    }
  });
}

}  // namespace starling
