// Translates the configuration of kvd into the sockets, limits and settings of a node's parts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "common/error.h"
#include "server/config/config.h"
#include "server/net/listen_socket.h"
#include "server/net/tls_loop.h"
#include "server/replica/base/config.h"
#include "server/resp/backend.h"

namespace starling {

[[nodiscard]] std::uint64_t random_number();

// The address at which others reach a listener.
[[nodiscard]] std::string advertised_address(const Config& config, const net::ListenSocket& port,
                                             const std::optional<net::Address>& given);

// Divides the open files between the listeners, so that many connections at one leave the others
// theirs.
struct FileBudget {
  std::size_t clients;
  std::size_t lingering;
  std::size_t peers;
  unsigned http;
};
inline constexpr std::uint64_t fewest_open_files =
    64;  // with fewer, clients take those of the store
[[nodiscard]] FileBudget share_files(std::uint64_t limit, std::uint64_t wanted_clients);

// The listeners that are open.
struct Sockets {
  std::optional<net::ListenSocket> client;
  std::optional<net::ListenSocket> peer;
  std::optional<net::ListenSocket> resp;
  std::optional<net::ListenSocket> http;
  std::optional<net::ListenSocket> rest;
  std::optional<net::ListenSocket> unix_socket;
};
// The error names the flag, the address and the reason.
[[nodiscard]] Expected<Sockets> open_sockets(const Config& config);
[[nodiscard]] std::string address_of(const std::optional<net::ListenSocket>& socket);

[[nodiscard]] net::TlsLoop::Limits tls_limits(const Config& config);
[[nodiscard]] replica::RunningSettings running_settings(const Config& config);
// `cache_bytes`: the part of --memory that the store has for its block cache.
[[nodiscard]] replica::Config replica_config(const Config& config, const Sockets& sockets,
                                             std::uint64_t cache_bytes);

// The value of Redis's appendfsync that loses as much in a crash.
[[nodiscard]] std::string fsync_name(replica::SyncMode mode);
// The given values after CONFIG SET.
[[nodiscard]] GivenValues with_options(GivenValues given, const resp::Backend::NewOptions& options);

}  // namespace starling
