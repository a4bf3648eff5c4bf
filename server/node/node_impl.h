// The parts of a node, and how they are joined: listeners, core, disk, timers.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>

#include "server/http/admin_server.h"
#include "server/net/acceptor.h"
#include "server/net/asio_loop.h"
#include "server/net/client_listener.h"
#include "server/net/dialer.h"
#include "server/net/peer_listener.h"
#include "server/net/resp_listener.h"
#include "server/node/admin_client.h"
#include "server/node/node.h"
#include "server/node/setup.h"
#include "server/node/state_rewrite.h"
#include "server/resp/session/native_commands.h"
#include "server/runtime/driver.h"
#include "server/runtime/fetcher.h"
#include "server/runtime/freed_memory.h"
#include "server/runtime/host.h"
#include "server/runtime/worker.h"
#include "server/security/access_tools.h"
#include "server/security/first_users.h"
#include "server/security/tls_files.h"
#include "server/security/user_files.h"
#include "server/telemetry/fault_log.h"
#include "server/telemetry/node_status.h"
#include "server/traces/node_traces.h"
#include "storage/rocksdb/rocksdb_store.h"

namespace starling {

// Members are built in this order, and each may use those above it.
class Node::Impl final : public net::Core, public Doors, public resp::Backend {
 public:
  Impl(Config given, Log& the_log) : config(std::move(given)), log(the_log) {}
  ~Impl() override;

  std::expected<void, std::string> open();
  void run(const std::function<void(const std::string&)>& ready);

  // -- net::Core --
  void step(replica::Input input, std::size_t bytes) override {
    driver->step(std::move(input), bytes);
  }
  bool tick_is_full() const override { return driver->tick_is_full(); }
  std::uint64_t now_us() const override { return loop.now().monotonic_us; }
  wire::ServerHello server_hello() const override;

  // -- Doors --
  void finish_reads() override { resp_door->run_batch(); }
  void reply(replica::Reply one) override {
    if (!page_questions.take(one)) {
      client_door->reply(std::move(one));
    }
  }
  void send(replica::Send one) override { peer_door->send(one); }
  void dial(replica::Dial one) override;
  void close(replica::Close one) override { peer_door->close(one); }
  void trace(std::vector<replica::TracedStep> steps) override {
    if (tracing) {
      tracing->tracer().add(std::move(steps));
    }
  }
  void flush() override;

  // -- resp::Backend --
  replica::Replica& replica() override { return *core; }
  replica::Now now() const override { return loop.now(); }
  void fetch(std::vector<std::string> rows, std::function<void()> done) override {
    ++counters.disk_fetches;
    fetcher->fetch(std::move(rows), std::move(done));
  }
  void want_tick(std::size_t bytes) override { driver->touch(bytes); }
  void wake_by(std::uint64_t monotonic_us) override;
  std::uint64_t random() override { return randomness(); }
  resp::NodeFacts facts() const override;
  void log_line(bool warns, std::string_view line) override {
    log.write(warns ? Log::Level::warning : Log::Level::info, "a script says",
              {{"text", std::string(line)}});
  }
  std::expected<void, std::string> change(const NewOptions& options) override;
  std::expected<void, std::string> rewrite_config() override;
  bool rewrite_state() override { return state_rewrite->request(); }
  void shut_down() override {
    asio::post(context, [this] { begin_stop("SHUTDOWN"); });
  }

  void begin_stop(const char* why);

  asio::io_context context{1};  // one thread

 private:
  static constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();

  [[noreturn]] void fatal(std::string_view doing, const StoreError& error);
  void build_doors(const FileBudget& files);
  void build_resp_door(const net::ClientListener::Limits& clients);
  void build_driver();
  void build_acceptors(Sockets sockets);
  void announce_if_ready();
  void serve_clients();
  void guard_pages();
  void publish_snapshot();
  void shrink_idle_log();
  void shrink_idle_state();
  void sweep();
  void note_faults();
  void watch_signals();
  [[nodiscard]] replica::RunningSettings settings() const;
  void use_certificates();
  void check_certificates();
  void renew_certificates();
  [[nodiscard]] std::optional<http::HttpTls> http_tls() const;
  void watch_reloads();
  void reload();
  void read_config_again();
  void take_over(Config wanted);
  void set_overload_mode();
  void look_whether_stopped();
  void end_background();

  Config config;
  GivenValues unsaved_settings;  // of CONFIG SET, since the file was last read or written
  Log& log;
  net::SocketSet socket_set{context};
  ShellCounters counters;
  Rejections rejections{log};
  StatusBoard board;
  std::optional<TlsFiles> tls_files;  // empty: no listener speaks TLS
  std::vector<std::string> certificate_warnings;
  net::AsioLoop loop{context, socket_set};
  net::TlsLoop tls_loop{context, tls_limits(config)};
  net::Dialer dialer{context, socket_set, std::chrono::seconds(3)};
  net::IoThreads io;
  net::IoThreads no_io;  // connections to peers are few and stay on the main thread
  std::vector<std::unique_ptr<net::Connection>> shutdown_callers;  // closed after the store
  std::unique_ptr<http::AdminServer> http;
  std::unique_ptr<RocksDbStore> store;
  std::unique_ptr<replica::Replica> core;
  std::string ready_line;
  std::string default_password;  // of --default-password-file
  std::uint64_t node_id = 0;
  std::uint16_t resp_port = 0;
  std::string resp_address;  // as advertised to the members
  std::uint64_t open_files_limit = 0;
  std::chrono::steady_clock::time_point started = std::chrono::steady_clock::now();
  const std::uint64_t system_memory_bytes = usable_memory_bytes();
  std::mt19937_64 randomness{random_number()};

  Worker log_sync{"log-sync"};
  Worker checkpoints{"checkpoint", Worker::Rank::low_priority};
  Worker urgent{"urgent"};                                  // for checkpoints that writes wait for
  Worker readers{"reader", Worker::Rank::low_priority, 2};  // a backup reads two parts at a time
  Worker transfer{"transfer", Worker::Rank::low_priority};
  std::optional<Fetcher> fetcher;
  std::unique_ptr<traces::NodeTraces> tracing;  // null without --traces
  AccessTools access_tools{loop, log, rejections, config.acl_file};
  UserFiles user_files{log, config.acl_file, config.default_password_file};
  std::string pending_security_files;  // a sentence, if a reload has found other paths
  std::optional<net::ClientListener> client_door;
  std::optional<net::PeerListener> peer_door;
  std::optional<net::RespListener> resp_door;
  std::optional<resp::NativeCommands> native_commands;
  AdminClient page_questions{*this};
  FaultLog faults;
  std::optional<FirstUsers> first_users;  // until they are stored
  bool makes_users = false;               // `first_users` needs a moment more
  bool accepts_clients = false;
  std::uint64_t users_generation = 0;  // that the HTTP listener knows
  std::optional<Driver> driver;
  std::optional<StateRewrite> state_rewrite;
  std::optional<net::Acceptor> client_acceptor;
  std::optional<net::Acceptor> peer_acceptor;
  std::optional<net::Acceptor> resp_acceptor;
  asio::steady_timer sweep_timer{context};
  asio::steady_timer resp_timer{context};
  std::uint64_t resp_wake_us = never;  // the time at which resp_timer fires
  asio::steady_timer stop_timer{context};
  asio::signal_set signals{context};
  asio::signal_set reloads{context};

  std::function<void(const std::string&)> on_ready;  // empty after the call
  FreedMemory freed_memory{loop, {&checkpoints, &urgent, &readers, &transfer}};
  bool resp_goes_first = false;
  std::chrono::steady_clock::time_point stop_begun;
  bool stopping = false;
  std::uint64_t requests_at_sweep = 0;
  std::uint64_t commands_at_sweep = 0;
  double requests_per_second = 0;  // of both listeners
  std::uint64_t log_position_at_sweep = 0;
  int sweeps_without_writes = 0;
  std::uint64_t state_position_at_sweep = 0;
  std::uint64_t sweeps_without_checkpoints = 0;
  double cpu_seconds_at_sweep = 0;
  double cpu_cores = 0;
  mutable std::uint64_t memory_peak_bytes = 0;  // the peak that INFO has shown last
  double resp_commands_per_second = 0;          // of the Redis listener
  std::uint64_t received_at_sweep = 0;
  std::uint64_t sent_at_sweep = 0;
  std::uint64_t traffic_at_sweep = 0;
  double resp_kib_received_per_second = 0;
  double resp_kib_sent_per_second = 0;
};

}  // namespace starling
