// Parses and checks the command line and the configuration file of kvd. docs/reference/kvd.md
// explains every flag.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"
#include "common/tls/context.h"
#include "server/config/address.h"
#include "server/config/flags.h"
#include "server/config/url.h"
#include "server/replica/base/config.h"
#include "server/resp/settings.h"

namespace starling {

inline constexpr const char* version_text = "0.4.0";
inline constexpr std::uint64_t largest_max_value_bytes = 32u << 20;  // of --max-value

// With it every listener speaks TLS.
struct TlsConfig {
  std::string certificate;  // files in PEM form
  std::string key;
  std::string authority;
  tls::Ask clients = tls::Ask::required;  // certificates of clients; those of peers are required
  bool allow_plain = false;
};

// The listener for data over HTTP.
struct RestConfig {
  std::optional<net::Address> address;  // empty: closed
  std::vector<std::string> users;
  std::vector<std::string> origins;  // for CORS; "*": all
  std::vector<std::string> proxies;  // whose X-Forwarded-For counts, as `canonical_ip` writes them
};

struct Config {
  GivenValues given;              // the values that this configuration was made of
  std::vector<std::string> args;  // the command line
  std::filesystem::path file;     // --config; empty: there is none

  std::filesystem::path data;
  std::string name;
  std::string cluster = "starling";
  std::string zone;  // empty: none
  bool compresses_zones = false;
  // The addresses of the listeners. An empty one is closed. Port 0 takes a free port.
  std::optional<net::Address> client = net::Address{"127.0.0.1", 7001};
  std::optional<net::Address> peer = net::Address{"127.0.0.1", 7002};
  std::optional<net::Address> resp = net::Address{"127.0.0.1", 6380};
  std::optional<net::Address> http = net::Address{"127.0.0.1", 7080};
  std::optional<net::Address> advertise;         // the address that other nodes dial
  std::optional<net::Address> advertise_client;  // the address that clients are told
  std::optional<net::Address> advertise_resp;    // the address that Redis clients are told
  std::vector<std::string> join;
  std::string shard;
  shard::Slots slots;
  std::vector<std::string> meet;
  std::string unix_socket;  // empty: none
  unsigned unix_socket_mode = 0600;
  RestConfig rest;
  std::optional<TlsConfig> tls;
  std::optional<http::Url> traces;    // the collector; empty: no traces
  std::uint64_t trace_one_in = 1;     // of the requests without a trace; 0: none begins one
  std::string acl_file;               // of ACL LOAD and ACL SAVE; empty: none
  std::string default_password_file;  // empty: the user `default` stays as it is
  replica::SyncMode sync = replica::SyncMode::everysec;
  std::uint64_t memory_bytes = 0;
  bool preloads = true;
  std::uint64_t max_value_bytes = 8u << 20;
  std::uint64_t command_memory_bytes = 256u << 20;
  // Of the process with one running command (docs/reference/memory.md).
  [[nodiscard]] std::uint64_t memory_bound() const {
    return memory_bytes / 2 * 3 + (60u << 20) + command_memory_bytes;
  }
  std::uint64_t max_clients = 10'000;
  std::uint64_t io_threads = 0;
  std::uint64_t conflict_lines = 10'000;
  resp::LastingSettings redis;
  std::uint64_t output_limit_bytes = 64u << 20;
  bool refuse_overload = true;                    // false: requests wait, however long
  std::optional<std::uint64_t> log_budget_bytes;  // empty: a tenth of the disk
  std::uint64_t away_limit_hours = 72;  // a member that is away for longer is forgotten; 0: never
  std::uint64_t feed_retention_seconds = 0;
  std::uint64_t expiry_wait_seconds = 300;  // for the writes of a member, before keys are deleted
  replica::DataBound data_bound;
  std::chrono::milliseconds hello_timeout{10'000};
  bool redis_cluster = false;  // answers Redis clients as a Redis Cluster of one shard
  bool allow_faults = false;
  bool insecure = false;
  bool accept_loss = false;

  // For tests.
  std::uint64_t checkpoint_bytes = 64u << 20;
  std::uint64_t state_file_bytes = 64u << 20;
  std::uint64_t long_cells = 4096;  // Redis commands that look at more cells run cooperatively,
  std::uint64_t turn_us = 1000;     // with turns of this length
  std::chrono::milliseconds checkpoint_age{60'000};
  std::chrono::milliseconds heartbeat{100};
  std::chrono::milliseconds peer_timeout{5'000};
};

// The values of the machine that defaults depend on.
struct Host {
  std::string name = "node";
  std::uint64_t memory_bytes = std::uint64_t{1} << 30;
};

// Ends the program: with the help (code 0) or with a sentence about the mistake (code 2).
struct Farewell {
  int code = 0;
  std::string text;
};

// Checks the values and fills in the defaults. The error is a sentence that begins with the place
// of the wrong value.
[[nodiscard]] Expected<Config> configure(GivenValues given, const Host& host);
// The same for a valid command line, if its file had these values.
[[nodiscard]] Expected<Config> configure(const std::vector<std::string>& args, GivenValues of_file,
                                         const Host& host);

// For --check-config: returns the first problem of the files that a configuration names.
using CheckFiles = std::optional<std::string> (*)(const Config&);

// Reads the file of --config, too. `args` does not include the name of the program.
[[nodiscard]] std::expected<Config, Farewell> parse_command_line(std::vector<std::string> args,
                                                                 const Host& host,
                                                                 CheckFiles check_files = nullptr);

// "64M", "64m", "64MiB", "64MB" and "67108864" are the same. The error gives the allowed range.
[[nodiscard]] Expected<std::uint64_t> parse_size(std::string_view text, std::uint64_t min,
                                                 std::uint64_t max);
[[nodiscard]] std::string size_text(std::uint64_t bytes);

}  // namespace starling
