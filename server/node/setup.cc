#include "server/node/setup.h"

#include <algorithm>
#include <chrono>
#include <sys/random.h>
#include <utility>

#include "common/try.h"
#include "server/resp/call.h"
#include "server/runtime/host.h"

namespace starling {
namespace {

// The part of --memory for the memtable. The rest is for the store's block cache.
std::uint64_t table_memory(std::uint64_t memory, std::uint64_t caches) {
  constexpr std::uint64_t min = 16u << 20;
  return memory > caches + min ? memory - caches : min;
}

}  // namespace

std::string advertised_address(const Config& config, const net::ListenSocket& port,
                               const std::optional<net::Address>& given) {
  net::Address told = port.address();
  if (given) {
    told = *given;
  } else if (config.advertise) {
    told.host = config.advertise->host;
  } else if (net::is_wildcard(told.host)) {
    told.host = host_name();
  }
  return net::to_string(told);
}

std::uint64_t random_number() {
  std::uint64_t number = 0;
  while (getrandom(&number, sizeof number, 0) != sizeof number) {
  }
  return number;
}

FileBudget share_files(std::uint64_t limit, std::uint64_t wanted_clients) {
  const std::uint64_t eighth = limit / 8;
  const std::uint64_t http = std::clamp<std::uint64_t>(eighth, 4, 512);
  const std::uint64_t peers = std::clamp<std::uint64_t>(eighth, 8, 1024);
  const std::uint64_t lingering = std::clamp<std::uint64_t>(limit / 32, 2, 64);
  const std::uint64_t storage = std::max<std::uint64_t>(limit / 4, 40);
  const std::uint64_t reserved = http + peers + 2 * lingering + storage;
  const std::uint64_t left = limit > reserved + 8 ? limit - reserved : 8;
  // Native clients and Redis clients get the same number each, also of lingering connections.
  return {std::min(wanted_clients, left / 2), lingering, peers, static_cast<unsigned>(http)};
}

Expected<Sockets> open_sockets(const Config& config) {
  Sockets sockets;
  const auto open = [](const std::optional<net::Address>& address, const char* flag,
                       std::optional<net::ListenSocket>& out) -> Expected<void> {
    if (address) {
      auto socket = TRY(net::listen_on(*address, flag));
      out.emplace(std::move(socket));
    }
    return {};
  };
  TRY(open(config.client, "--client", sockets.client));
  TRY(open(config.peer, "--peer", sockets.peer));
  TRY(open(config.resp, "--resp", sockets.resp));
  TRY(open(config.http, "--http", sockets.http));
  TRY(open(config.rest.address, "--rest", sockets.rest));
  if (!config.unix_socket.empty()) {
    auto socket = TRY(net::listen_on_path(config.unix_socket, config.unix_socket_mode));
    sockets.unix_socket.emplace(std::move(socket));
  }
  return sockets;
}

net::TlsLoop::Limits tls_limits(const Config& config) { return {.timeout = config.hello_timeout}; }

std::string address_of(const std::optional<net::ListenSocket>& socket) {
  return socket ? net::to_string(socket->address()) : "off";
}

replica::RunningSettings running_settings(const Config& config) {
  replica::RunningSettings out;
  out.sync = config.sync;
  out.away_limit = std::chrono::hours(config.away_limit_hours);
  out.feed_retention = std::chrono::seconds(config.feed_retention_seconds);
  out.expiry_wait = std::chrono::seconds(config.expiry_wait_seconds);
  out.data_bound = config.data_bound;
  out.log_budget_bytes = config.log_budget_bytes.value_or(disk_usage(config.data).total_bytes / 10);
  return out;
}

replica::Config replica_config(const Config& config, const Sockets& sockets,
                               std::uint64_t cache_bytes) {
  replica::Config out;
  static_cast<replica::RunningSettings&>(out) = running_settings(config);
  out.cluster = config.cluster;
  out.name = config.name;
  out.zone = config.zone;
  out.compresses_zones = config.compresses_zones;
  if (sockets.peer) {
    out.peer_address = net::to_string(config.advertise.value_or(sockets.peer->address()));
  }
  if (sockets.client) {
    out.client_address = advertised_address(config, *sockets.client, config.advertise_client);
  }
  if (sockets.resp) {
    out.resp_address = advertised_address(config, *sockets.resp, config.advertise_resp);
  }
  out.join = config.join;
  out.shard = config.shard;
  out.slots = config.slots;
  out.meet = config.meet;
  out.memory_bytes = table_memory(config.memory_bytes, cache_bytes);
  out.preloads = config.preloads;
  out.max_value_bytes = config.max_value_bytes;
  out.command_memory_bytes = config.command_memory_bytes;
  out.conflict_lines = config.conflict_lines;
  out.allow_faults = config.allow_faults;
  out.random_seed = random_number();
  out.checkpoint_bytes = config.checkpoint_bytes;
  out.checkpoint_age = config.checkpoint_age;
  out.heartbeat_interval = config.heartbeat;
  out.peer_timeout = config.peer_timeout;
  return out;
}

std::string fsync_name(replica::SyncMode mode) {
  switch (mode) {
    case replica::SyncMode::os:
      return "no";
    case replica::SyncMode::everysec:
      return "everysec";
    case replica::SyncMode::always:
      return "always";
  }
  return "everysec";
}

// Two options have names of Redis; the others have those of flags. Modes may have capitals, as in
// Redis.
GivenValues with_options(GivenValues given, const resp::Backend::NewOptions& options) {
  for (const auto& [name, value] : options) {
    std::string flag = "--" + name;
    const bool is_mode = name == "appendfsync" || name == "overload";
    std::string text = is_mode ? resp::lower(value) : value;
    if (name == "appendfsync") {
      flag = "--sync";
      text = text == "no" ? "os" : text;
    } else if (name == "maxclients") {
      flag = "--max-clients";
    }
    given.insert_or_assign(flag, GivenValue{std::move(text), name});
  }
  return given;
}

}  // namespace starling
