// Everything that a node opens before it runs: certificates, ports and the data directory.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/error.h"
#include "server/http/admin_server.h"
#include "server/node/event_loop.h"
#include "server/node/live_config.h"
#include "server/node/setup.h"
#include "server/replica/replica.h"
#include "server/security/tls_files.h"
#include "server/telemetry/metrics.h"
#include "server/telemetry/node_status.h"
#include "storage/rocksdb/rocksdb_store.h"

namespace starling {

// Only `open` can refuse a start, so the other parts of a node are complete once constructed.
struct NodeResources {
  NodeResources(Config given, Log& node_log) : log(node_log), live_config(std::move(given), log) {}

  [[nodiscard]] Expected<void> open();
  [[nodiscard]] std::optional<http::HttpTls> http_tls() const;
  [[nodiscard]] FileBudget file_budget() const {
    return share_files(open_files_limit, config.max_clients);
  }
  [[nodiscard]] replica::View view() const { return core->view(events.loop.now()); }

  Log& log;
  LiveConfig live_config;
  const Config& config = live_config.get();
  const std::chrono::steady_clock::time_point started = std::chrono::steady_clock::now();
  const std::uint64_t open_files_limit = raise_open_files_limit();
  ShellCounters counters;
  Rejections rejections{log};
  std::optional<TlsFiles> tls;   // empty without TLS
  std::string default_password;  // of --default-password-file
  EventLoop events{tls_limits(config), config.io_threads};
  Sockets sockets;  // until the listeners take them
  std::string ready_line;
  StatusBoard status_board;
  std::unique_ptr<http::AdminServer> http;  // null with --http off
  std::unique_ptr<RocksDbStore> store;
  std::unique_ptr<replica::Replica> core;

 private:
  [[nodiscard]] Expected<void> check_file_limit();
  [[nodiscard]] Expected<void> read_secrets();
  [[nodiscard]] Expected<void> open_ports();
  [[nodiscard]] Expected<void> open_data();
};

}  // namespace starling
