#include "server/resp/redis_parameters.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <span>

#include "crdt/types/string.h"
#include "server/resp/call.h"

namespace starling::resp {
namespace {

constexpr std::int64_t int_max = std::numeric_limits<std::int32_t>::max();
constexpr std::int64_t long_max = std::numeric_limits<std::int64_t>::max();

// The values that Redis accepts.
struct Domain {
  enum class Kind : std::uint8_t { choice, number, memory, percentages, text };
  Kind kind = Kind::text;
  std::int64_t min = 0;
  std::int64_t max = 0;
  std::string_view choices;  // "no, yes"
};
constexpr Domain number(std::int64_t min, std::int64_t max = int_max) {
  return {Domain::Kind::number, min, max, {}};
}
constexpr Domain memory(std::int64_t min = 0) { return {Domain::Kind::memory, min, long_max, {}}; }
constexpr Domain one_of(std::string_view choices) { return {Domain::Kind::choice, 0, 0, choices}; }
constexpr Domain yes_no = one_of("yes, no");
constexpr Domain percentages = {Domain::Kind::percentages, 0, 100, {}};
constexpr Domain text = {};

struct Parameter {
  std::string_view name;
  std::string_view old_name;  // an alias; empty if there is none
  std::string_view value;     // Redis's default
  Domain domain;
};

// Encodings, timers and other details: any value that Redis takes is harmless here.
constexpr auto harmless = std::to_array<Parameter>({
    {"acllog-max-len", "", "128", number(0, long_max)},
    {"active-defrag-cycle-max", "", "25", number(1, 99)},
    {"active-defrag-cycle-min", "", "1", number(1, 99)},
    {"active-defrag-ignore-bytes", "", "104857600", memory(1)},
    {"active-defrag-max-scan-fields", "", "1000", number(1, long_max)},
    {"active-defrag-threshold-lower", "", "10", number(0, 1000)},
    {"active-defrag-threshold-upper", "", "100", number(0, 1000)},
    {"active-expire-effort", "", "1", number(1, 10)},
    {"activedefrag", "", "no", yes_no},
    {"activerehashing", "", "yes", yes_no},
    {"aof-disable-auto-gc", "", "no", yes_no},
    {"aof-load-truncated", "", "yes", yes_no},
    {"aof-rewrite-incremental-fsync", "", "yes", yes_no},
    {"aof-timestamp-enabled", "", "no", yes_no},
    {"aof-use-rdb-preamble", "", "yes", yes_no},
    {"auto-aof-rewrite-min-size", "", "67108864", memory()},
    {"auto-aof-rewrite-percentage", "", "100", number(0)},
    {"client-query-buffer-limit", "", "1073741824", memory(1 << 20)},
    {"cluster-allow-pubsubshard-when-down", "", "yes", yes_no},
    {"cluster-allow-reads-when-down", "", "no", yes_no},
    {"cluster-allow-replica-migration", "", "yes", yes_no},
    {"cluster-link-sendbuf-limit", "", "0", memory()},
    {"cluster-migration-barrier", "", "1", number(0)},
    {"cluster-node-timeout", "", "15000", number(0, long_max)},
    {"cluster-preferred-endpoint-type", "", "ip", one_of("ip, hostname, unknown-endpoint")},
    {"cluster-replica-no-failover", "cluster-slave-no-failover", "no", yes_no},
    {"cluster-replica-validity-factor", "cluster-slave-validity-factor", "10", number(0)},
    {"cluster-require-full-coverage", "", "yes", yes_no},
    {"crash-log-enabled", "", "yes", yes_no},
    {"crash-memcheck-enabled", "", "yes", yes_no},
    {"dynamic-hz", "", "yes", yes_no},
    {"hash-max-listpack-entries", "hash-max-ziplist-entries", "512", number(0, long_max)},
    {"hash-max-listpack-value", "hash-max-ziplist-value", "64", memory()},
    {"hll-sparse-max-bytes", "", "3000", memory()},
    {"hz", "", "10", number(0)},
    {"jemalloc-bg-thread", "", "yes", yes_no},
    {"latency-tracking", "", "yes", yes_no},
    {"latency-tracking-info-percentiles", "", "50 99 99.9", percentages},
    {"lazyfree-lazy-eviction", "", "no", yes_no},
    {"lazyfree-lazy-expire", "", "no", yes_no},
    {"lazyfree-lazy-server-del", "", "no", yes_no},
    {"lazyfree-lazy-user-del", "", "no", yes_no},
    {"lazyfree-lazy-user-flush", "", "no", yes_no},
    {"lfu-decay-time", "", "1", number(0)},
    {"lfu-log-factor", "", "10", number(0)},
    {"list-compress-depth", "", "0", number(0)},
    {"list-max-listpack-size", "list-max-ziplist-size", "-2", number(-int_max - 1)},
    {"maxmemory-eviction-tenacity", "", "10", number(0, 100)},
    {"maxmemory-samples", "", "5", number(1)},
    {"min-replicas-max-lag", "min-slaves-max-lag", "10", number(0)},
    {"no-appendfsync-on-rewrite", "", "no", yes_no},
    {"proc-title-template", "", "{title} {listen-addr} {server-mode}", text},
    {"propagation-error-behavior", "", "ignore", one_of("ignore, panic, panic-on-replicas")},
    {"rdb-del-sync-files", "", "no", yes_no},
    {"rdb-save-incremental-fsync", "", "yes", yes_no},
    {"rdbcompression", "", "yes", yes_no},
    {"repl-backlog-size", "", "1048576", memory(1)},
    {"repl-backlog-ttl", "", "3600", number(0, long_max)},
    {"repl-disable-tcp-nodelay", "", "no", yes_no},
    {"repl-diskless-load", "", "disabled", one_of("disabled, on-empty-db, swapdb")},
    {"repl-diskless-sync", "", "yes", yes_no},
    {"repl-diskless-sync-delay", "", "5", number(0)},
    {"repl-diskless-sync-max-replicas", "", "0", number(0)},
    {"repl-ping-replica-period", "repl-ping-slave-period", "10", number(1)},
    {"repl-timeout", "", "60", number(1)},
    {"replica-announced", "", "yes", yes_no},
    {"replica-ignore-disk-write-errors", "", "no", yes_no},
    {"replica-ignore-maxmemory", "slave-ignore-maxmemory", "yes", yes_no},
    {"replica-lazy-flush", "slave-lazy-flush", "no", yes_no},
    {"replica-priority", "slave-priority", "100", number(0)},
    {"sanitize-dump-payload", "", "no", one_of("no, yes, clients")},
    {"set-max-intset-entries", "", "512", number(0, long_max)},
    {"shutdown-timeout", "", "10", number(0)},
    {"stop-writes-on-bgsave-error", "", "yes", yes_no},
    {"stream-node-max-bytes", "", "4096", memory()},
    {"stream-node-max-entries", "", "100", number(0, long_max)},
    {"tcp-keepalive", "", "300", number(0)},
    {"zset-max-listpack-entries", "zset-max-ziplist-entries", "128", number(0, long_max)},
    {"zset-max-listpack-value", "zset-max-ziplist-value", "64", memory()},
});

// A user would rely on these, so another value is refused with the reason. Parameters that the node
// answers itself (settings.cc) have only their reason here.
struct FixedParameter {
  std::string_view name;
  std::string_view old_name;
  std::string_view value;
  std::string_view reason;
};
constexpr std::string_view by_flags = "see kvd --help";
constexpr std::string_view by_certificates = "nodes prove themselves by certificates";
constexpr std::string_view advertised = "kvd --advertise names the address that others use";
constexpr std::string_view no_file = "the data is in the directory of kvd --data";
constexpr std::string_view by_system = "the service manager and the system decide this";
constexpr std::string_view by_tls_flags = "kvd --tls-cert, --tls-key and --tls-ca turn on TLS";
constexpr auto fixed = std::to_array<FixedParameter>({
    {"acl-pubsub-default", "", "resetchannels",
     "a new user has no channels until a rule grants them"},
    {"aclfile", "", "", "kvd --acl-file names it"},
    {"always-show-logo", "", "no", by_flags},
    {"aof_rewrite_cpulist", "", "", by_system},
    {"appenddirname", "", "", no_file},
    {"appendfilename", "", "", no_file},
    {"appendonly", "", "yes", "every write goes to the log, as kvd --sync says"},
    {"bgsave_cpulist", "", "", by_system},
    {"bind", "", "", "kvd --resp sets the address"},
    {"bind-source-addr", "", "", by_flags},
    {"bio_cpulist", "", "", by_system},
    {"client-output-buffer-limit", "", "", "kvd --output-limit sets it"},
    {"cluster-announce-bus-port", "", "0", advertised},
    {"cluster-announce-hostname", "", "", advertised},
    {"cluster-announce-ip", "", "", advertised},
    {"cluster-announce-port", "", "0", advertised},
    {"cluster-announce-tls-port", "", "0", advertised},
    {"cluster-config-file", "", "", "nodes meet by kvd --join"},
    {"cluster-enabled", "", "no", "kvd --shard and --redis-cluster set it"},
    {"cluster-port", "", "0", "kvd --peer sets the address for other nodes"},
    {"daemonize", "", "no", by_system},
    {"dbfilename", "", "", no_file},
    {"dir", "", "", "kvd --data sets it"},
    {"disable-thp", "", "no", by_system},
    {"enable-debug-command", "", "no", "kvd --allow-faults allows DEBUG"},
    {"enable-module-command", "", "no", "there are no modules"},
    {"enable-protected-configs", "", "no", by_flags},
    {"ignore-warnings", "", "", by_flags},
    {"io-threads", "", "1", "kvd --io-threads sets it"},
    {"io-threads-do-reads", "", "yes", "kvd --io-threads both reads and writes"},
    {"logfile", "", "", "the log goes to the standard error output"},
    {"loglevel", "", "notice", "the log has one level"},
    {"masterauth", "", "", by_certificates},
    {"masteruser", "", "", by_certificates},
    {"maxmemory-clients", "", "0", "kvd --output-limit bounds each client"},
    {"min-replicas-to-write", "min-slaves-to-write", "0",
     "a write never waits for other nodes; a client waits for them with WAIT"},
    {"oom-score-adj", "", "no", by_system},
    {"oom-score-adj-values", "", "0 200 800", by_system},
    {"pidfile", "", "", by_system},
    {"port", "", "", "kvd --resp sets it"},
    {"proto-max-bulk-len", "", "", "kvd --max-value sets the largest value"},
    {"protected-mode", "", "yes", "kvd listens beyond this machine only with TLS or --insecure"},
    {"rdbchecksum", "", "yes", "every file has checksums"},
    {"replica-announce-ip", "slave-announce-ip", "", advertised},
    {"replica-announce-port", "slave-announce-port", "0", advertised},
    {"replica-read-only", "slave-read-only", "no", "every node takes writes"},
    {"replica-serve-stale-data", "slave-serve-stale-data", "yes",
     "a node always answers with the data that it has"},
    {"replicaof", "slaveof", "", "nodes meet by kvd --join"},
    {"requirepass", "", "", "set it once"},
    {"save", "", "", "all data is always on disk; kvctl export makes a copy"},
    {"server_cpulist", "", "", by_system},
    {"set-proc-title", "", "no", by_system},
    {"shutdown-on-sigint", "", "default", "a node always stops in order"},
    {"shutdown-on-sigterm", "", "default", "a node always stops in order"},
    {"socket-mark-id", "", "0", by_system},
    {"supervised", "", "no", by_system},
    {"syslog-enabled", "", "no", "the log goes to the standard error output"},
    {"syslog-facility", "", "local0", "the log goes to the standard error output"},
    {"syslog-ident", "", "redis", "the log goes to the standard error output"},
    {"tcp-backlog", "", "511", by_system},
    {"timeout", "", "0", "idle clients stay connected"},
    {"tls-auth-clients", "", "yes", by_tls_flags},
    {"tls-ca-cert-dir", "", "", by_tls_flags},
    {"tls-ca-cert-file", "", "", by_tls_flags},
    {"tls-cert-file", "", "", by_tls_flags},
    {"tls-ciphers", "", "", by_tls_flags},
    {"tls-ciphersuites", "", "", by_tls_flags},
    {"tls-client-cert-file", "", "", by_tls_flags},
    {"tls-client-key-file", "", "", by_tls_flags},
    {"tls-client-key-file-pass", "", "", by_tls_flags},
    {"tls-cluster", "", "no", by_tls_flags},
    {"tls-dh-params-file", "", "", by_tls_flags},
    {"tls-key-file", "", "", by_tls_flags},
    {"tls-key-file-pass", "", "", by_tls_flags},
    {"tls-port", "", "0", by_tls_flags},
    {"tls-prefer-server-ciphers", "", "no", by_tls_flags},
    {"tls-protocols", "", "", by_tls_flags},
    {"tls-replication", "", "no", by_tls_flags},
    {"tls-session-cache-size", "", "20480", by_tls_flags},
    {"tls-session-cache-timeout", "", "300", by_tls_flags},
    {"tls-session-caching", "", "yes", by_tls_flags},
    {"unixsocket", "", "", "kvd --unixsocket sets it"},
    {"unixsocketperm", "", "0", "kvd --unixsocketperm sets it"},
});

template <typename Rows>
const typename Rows::value_type* find(const Rows& rows, std::string_view name) {
  const auto* const found = std::ranges::find_if(rows, [&](const auto& row) {
    return row.name == name || (!row.old_name.empty() && row.old_name == name);
  });
  return found == rows.end() ? nullptr : found;
}

Expected<std::string> choose(const Domain& domain, const std::string& value) {
  for (std::string_view left = domain.choices; !left.empty();) {
    const std::string_view one = left.substr(0, left.find(", "));
    if (value == one) {
      return value;
    }
    left.remove_prefix(std::min(one.size() + 2, left.size()));
  }
  return errors::invalid(domain.choices == yes_no.choices
                             ? "argument must be 'yes' or 'no'"
                             : "argument(s) must be one of the following: " +
                                   std::string(domain.choices));
}

Expected<std::string> between(const Domain& domain, std::int64_t value) {
  if (value < domain.min || value > domain.max) {
    return errors::invalid("argument must be between " + std::to_string(domain.min) + " and " +
                           std::to_string(domain.max) + " inclusive");
  }
  return std::to_string(value);
}

// Six decimals, without the zeros at their end: "50.0 99.90" becomes "50 99.9".
std::string as_redis_shows(const std::vector<Percentage>& all) {
  std::string shown;
  for (const Percentage& one : all) {
    shown.append(shown.empty() ? "" : " ").append(std::to_string(one.value));
    shown.erase(shown.find_last_not_of('0') + 1);
    shown.erase(shown.find_last_not_of('.') + 1);
  }
  return shown;
}

}  // namespace

std::optional<std::uint64_t> parse_memory(std::string_view text) {
  const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::string unit = lower(text.substr(digits));
  constexpr std::array<std::pair<std::string_view, std::uint64_t>, 8> units{{{"", 1},
                                                                             {"b", 1},
                                                                             {"k", 1000},
                                                                             {"kb", 1 << 10},
                                                                             {"m", 1'000'000},
                                                                             {"mb", 1 << 20},
                                                                             {"g", 1'000'000'000},
                                                                             {"gb", 1 << 30}}};
  const auto* const found =
      std::ranges::find(units, unit, [](const auto& one) { return one.first; });
  if (found == units.end()) {
    return std::nullopt;
  }
  constexpr std::uint64_t max = std::numeric_limits<std::uint64_t>::max();
  std::uint64_t number = 0;
  const char* const begin = text.data();
  if (digits > 0 && std::from_chars(begin, begin + digits, number).ec != std::errc()) {
    return max;
  }
  return number > max / found->second ? max : number * found->second;
}

std::optional<std::vector<Percentage>> parse_percentages(std::string_view text) {
  std::vector<Percentage> all;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    double value = 0;
    const char* const begin = word.data();
    const char* const end = begin + word.size();
    const auto parsed = std::from_chars(begin, end, value);
    // A NaN is between no limits.
    if (parsed.ec != std::errc() || parsed.ptr != end || !(value >= 0 && value <= 100)) {
      return std::nullopt;
    }
    all.push_back({word, value});
  }
  return all;
}

void RedisParameters::add_to(std::vector<std::pair<std::string, std::string>>& all) const {
  const std::size_t answered = all.size();
  const auto add = [&](std::string_view name, std::string_view value) {
    const std::span before(all.data(), answered);
    if (!name.empty() &&
        std::ranges::none_of(before, [&](const auto& one) { return one.first == name; })) {
      all.emplace_back(name, value);
    }
  };
  all.reserve(answered + 2 * (harmless.size() + fixed.size()));
  for (const Parameter& one : harmless) {
    add(one.name, value(one.name));
    add(one.old_name, value(one.name));
  }
  for (const FixedParameter& one : fixed) {
    add(one.name, one.value);
    add(one.old_name, one.value);
  }
}

bool RedisParameters::takes_values(std::string_view name) {
  return find(harmless, name) != nullptr;
}

Expected<std::string> RedisParameters::check(std::string_view name, std::string_view value) {
  const Domain& domain = find(harmless, name)->domain;
  switch (domain.kind) {
    case Domain::Kind::choice:
      return choose(domain, lower(value));
    case Domain::Kind::number: {
      const auto parsed = parse_integer(value);
      if (!parsed) {
        return errors::invalid("argument couldn't be parsed into an integer");
      }
      return between(domain, *parsed);
    }
    case Domain::Kind::memory: {
      const auto bytes = parse_memory(value);
      if (!bytes) {
        return errors::invalid("argument must be a memory value");
      }
      return between(domain, static_cast<std::int64_t>(std::min<std::uint64_t>(*bytes, long_max)));
    }
    case Domain::Kind::percentages: {
      const auto parsed = parse_percentages(value);
      if (!parsed) {
        return errors::invalid("the argument must be percentages between 0 and 100");
      }
      return as_redis_shows(*parsed);
    }
    case Domain::Kind::text:
      break;
  }
  constexpr std::size_t longest = 4096;
  if (value.size() > longest) {
    return errors::invalid("argument is longer than " + std::to_string(longest) + " bytes");
  }
  return std::string(value);
}

std::string_view RedisParameters::value(std::string_view name) const {
  const Parameter& parameter = *find(harmless, name);
  const auto changed = changed_.find(parameter.name);
  return changed == changed_.end() ? parameter.value : changed->second;
}

void RedisParameters::set(std::string_view name, std::string_view value) {
  changed_[find(harmless, name)->name] = *check(name, value);
}

std::string_view RedisParameters::reason(std::string_view name) {
  const FixedParameter* const found = find(fixed, name);
  return found == nullptr ? by_flags : found->reason;
}

}  // namespace starling::resp
