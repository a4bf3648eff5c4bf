#include "server/config/config.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <map>
#include <stdexcept>
#include <string_view>
#include <utility>

#include <CLI/CLI.hpp>

#include "common/try.h"
#include "crdt/types/string.h"
#include "server/config/config_file.h"
#include "server/resp/slow_log.h"
#include "wire/shard/routes.h"

namespace starling {
namespace {

constexpr std::size_t max_name_size = 64;
constexpr std::size_t max_join = 64;

struct Unit {
  std::string_view suffix;
  std::uint64_t bytes;
};
constexpr std::array units{Unit{"", 1}, Unit{"K", std::uint64_t{1} << 10},
                           Unit{"M", std::uint64_t{1} << 20}, Unit{"G", std::uint64_t{1} << 30},
                           Unit{"T", std::uint64_t{1} << 40}};

// " hours", for a flag whose number has that unit.
std::string unit_of(std::string_view name) {
  const auto flag = std::ranges::find(flags(), name, &Flag::name);
  const std::string_view value = flag == flags().end() ? "" : flag->value;
  return value == "HOURS" ? " hours" : value == "SECONDS" ? " seconds" : "";
}

// Keeps the first error: `--flag VALUE: sentence`.
class Reader {
 public:
  explicit Reader(const GivenValues& given) : given_(given) {}

  [[nodiscard]] const std::optional<std::string>& problem() const { return problem_; }

  void complain(const std::string& flag, std::string_view value, std::string_view sentence) {
    if (!problem_) {
      std::string printable;
      for (const char c : value.substr(0, 100)) {
        printable += c >= ' ' && c < 0x7F ? c : '?';
      }
      const auto given = given_.find(flag);
      problem_ = (given == given_.end() ? flag : given->second.place) + " \"" + printable + "\" " +
                 std::string(sentence);
    }
  }

  // True if CONFIG SET gives the value, which then has Redis's name.
  [[nodiscard]] bool is_appendfsync() const {
    const auto given = given_.find("--sync");
    return given != given_.end() && given->second.place == "appendfsync";
  }

  void address(const std::string& flag, std::optional<net::Address>& out, bool may_be_off) {
    const auto text = find_value(flag);
    if (!text) {
      return;
    }
    if (may_be_off && *text == "off") {
      out.reset();
      return;
    }
    auto parsed = net::parse_address(*text);
    if (!parsed) {
      complain(flag, *text, parsed.error().message + (may_be_off ? ", or off" : ""));
    } else if (!may_be_off && parsed->port == 0) {
      complain(flag, *text, "has port 0; allowed: 1 to 65535");
    } else {
      out = std::move(*parsed);
    }
  }

  void size(const std::string& flag, std::uint64_t& out, std::uint64_t min, std::uint64_t max) {
    if (const auto text = find_value(flag)) {
      if (const auto parsed = parse_size(*text, min, max)) {
        out = *parsed;
      } else {
        complain(flag, *text, parsed.error().message);
      }
    }
  }

  void number(const std::string& flag, std::uint64_t& out, std::uint64_t min, std::uint64_t max) {
    if (const auto text = find_value(flag)) {
      const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), out);
      if (text->empty() || error != std::errc() || end != text->data() + text->size() ||
          out < min || out > max) {
        complain(flag, *text,
                 "is not allowed; allowed: " + std::to_string(min) + " to " + std::to_string(max) +
                     unit_of(flag));
      }
    }
  }

  // A number of seconds, or one with the unit s, m, h or d.
  void seconds(const std::string& flag, std::uint64_t& out) {
    constexpr std::array<std::pair<std::string_view, std::uint64_t>, 5> units{
        {{"", 1}, {"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86'400}}};
    if (const auto text = find_value(flag)) {
      std::uint64_t count = 0;
      const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), count);
      const auto* const unit =
          std::ranges::find(units, std::string_view(end, text->data() + text->size()),
                            [](const auto& one) { return one.first; });
      if (error != std::errc() || unit == units.end() ||
          count > 3650 * units.back().second / unit->second) {
        complain(flag, *text, "is not a time; allowed: up to 3650d, such as 90s, 30m or 24h");
        return;
      }
      out = count * unit->second;
    }
  }

  void milliseconds(const std::string& flag, std::chrono::milliseconds& out, std::uint64_t min,
                    std::uint64_t max) {
    auto value = static_cast<std::uint64_t>(out.count());
    number(flag, value, min, max);
    out = std::chrono::milliseconds(value);
  }

  void name(const std::string& flag, std::string& out) {
    if (const auto text = find_value(flag)) {
      const bool fine =
          !text->empty() && text->size() <= max_name_size && std::ranges::all_of(*text, [](char c) {
            return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                   c == '.' || c == '-' || c == '_';
          });
      if (!fine) {
        complain(flag, *text,
                 "is not a name; allowed: 1 to 64 letters, digits, dots, dashes and underscores");
      }
      out = *text;
    }
  }

  [[nodiscard]] bool toggle(const std::string& flag) const { return find_value(flag) == "true"; }

  [[nodiscard]] std::optional<std::string> find_value(const std::string& flag) const {
    const auto given = given_.find(flag);
    return given == given_.end() ? std::nullopt : std::optional(given->second.text);
  }

 private:
  const GivenValues& given_;
  std::optional<std::string> problem_;
};

void read_peers(Reader& reader, const char* flag, std::vector<std::string>& peers) {
  const auto text = reader.find_value(flag);
  if (!text) {
    return;
  }
  for (std::string_view rest = *text;;) {
    const auto comma = rest.find(',');
    const std::string_view one = rest.substr(0, comma);
    const auto parsed = net::parse_address(one);
    if (!parsed) {
      reader.complain(flag, one, parsed.error().message + "; several are separated by commas");
      return;
    }
    if (parsed->port == 0) {
      reader.complain(flag, one, "has port 0; allowed: 1 to 65535");
      return;
    }
    peers.push_back(net::to_string(*parsed));
    if (comma == std::string_view::npos) {
      break;
    }
    rest.remove_prefix(comma + 1);
  }
  if (peers.size() > max_join) {
    reader.complain(flag, *text, "names too many members; allowed: 1 to 64");
  }
}

void read_unix_socket(Reader& reader, Config& config) {
  constexpr std::size_t longest_path = 107;
  config.unix_socket = reader.find_value("--unixsocket").value_or("");
  const std::string& path = config.unix_socket;
  if (!path.empty() &&
      (!path.starts_with('/') || path.size() > longest_path || path.contains('\0'))) {
    reader.complain("--unixsocket", path,
                    "is not allowed; allowed: an absolute path of up to 107 bytes");
  }
  if (const auto text = reader.find_value("--unixsocketperm")) {
    const char* const end = text->data() + text->size();
    const auto read = std::from_chars(text->data(), end, config.unix_socket_mode, 8);
    if (read.ec != std::errc() || read.ptr != end || config.unix_socket_mode > 0777) {
      reader.complain("--unixsocketperm", *text, "is not allowed; allowed: octal, such as 660");
    }
  }
}

// Splits at commas, and removes spaces around the elements.
std::vector<std::string> read_list(const Reader& reader, const std::string& flag) {
  std::vector<std::string> list = CLI::detail::split(reader.find_value(flag).value_or(""), ',');
  for (std::string& element : list) {
    CLI::detail::trim(element);
  }
  std::erase(list, "");
  return list;
}

// True for "https://shop.example:8443", as a browser writes it in the header Origin.
bool is_web_origin(std::string_view text) {
  const std::size_t host = text.find("://");
  return host != std::string_view::npos && host > 0 && host + 3 < text.size() &&
         text.find('/', host + 3) == std::string_view::npos &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_+:/[]") ==
             std::string_view::npos;
}

void read_rest(Reader& reader, RestConfig& rest) {
  reader.address("--rest", rest.address, true);
  rest.users = read_list(reader, "--rest-users");
  if (rest.address && rest.users.empty()) {
    reader.complain("--rest", net::to_string(*rest.address),
                    "needs --rest-users, the users that may log in there");
  }
  for (const std::string& user : rest.users) {
    if (user.find_first_of(": ") != std::string::npos) {
      reader.complain("--rest-users", user.substr(0, user.find(':')),
                      "is no list of names; write names without passwords, separated by commas");
    }
  }
  rest.origins = read_list(reader, "--rest-origin");
  for (const std::string& origin : rest.origins) {
    if (origin != "*" && !is_web_origin(origin)) {
      reader.complain("--rest-origin", origin,
                      "is no origin; allowed: SCHEME://HOST[:PORT] in lower case and without a "
                      "final slash, or *");
    }
  }
  for (const std::string& proxy : read_list(reader, "--rest-proxy")) {
    if (auto ip = net::canonical_ip(proxy)) {
      rest.proxies.push_back(std::move(*ip));
    } else {
      reader.complain("--rest-proxy", proxy, "is no IP address; write it without a port");
    }
  }
}

void read_zone(Reader& reader, Config& config) {
  reader.name("--zone", config.zone);
  config.compresses_zones = reader.toggle("--compress-zones");
  if (config.compresses_zones && config.zone.empty()) {
    reader.complain("--compress-zones", "true", "needs --zone, the zone of this node");
  }
}

void read_shard(Reader& reader, Config& config) {
  read_peers(reader, "--meet", config.meet);
  const auto name = reader.find_value("--shard");
  if (const auto text = reader.find_value("--slots")) {
    if (auto slots = shard::Slots::parse(*text); !slots) {
      reader.complain("--slots", *text, "is invalid: " + slots.error().message);
    } else if (!name) {
      reader.complain("--slots", *text, "needs --shard, the name of the new shard");
    } else {
      config.slots = std::move(*slots);
    }
  }
  if (name) {
    config.shard = *name;
    if (const std::string problem = shard::name_problem(*name); !problem.empty()) {
      reader.complain("--shard", *name, "is invalid: " + problem);
    }
  } else if (!config.meet.empty() && config.join.empty()) {
    reader.complain("--meet", config.meet.front(), "connects shards, and needs --shard or --join");
  }
}

void read_tls(Reader& reader, std::optional<TlsConfig>& tls) {
  TlsConfig config;
  std::size_t files = 0;
  for (const auto& [flag, path] :
       {std::pair{"--tls-cert", &config.certificate}, std::pair{"--tls-key", &config.key},
        std::pair{"--tls-ca", &config.authority}}) {
    *path = reader.find_value(flag).value_or("");
    files += path->empty() ? 0 : 1;
  }
  config.allow_plain = reader.toggle("--tls-allow-plain");
  const auto clients = reader.find_value("--tls-clients");
  if (clients == "ask") {
    config.clients = tls::Ask::optional;
  } else if (clients == "off") {
    config.clients = tls::Ask::never;
  } else if (clients && clients != "require") {
    reader.complain("--tls-clients", *clients, "is not a mode; allowed: require, ask, off");
  }
  if (files == 3) {
    tls = std::move(config);
  } else if (files > 0 || config.allow_plain || clients) {
    reader.complain("--tls-cert", config.certificate,
                    "is one of three: TLS needs --tls-cert, --tls-key and --tls-ca. `kvctl help "
                    "cert` says how to make the files");
  }
}

// The path of OTLP may be left out.
void read_traces(Reader& reader, Config& config) {
  if (const auto text = reader.find_value("--traces"); text && !text->empty()) {
    if (auto url = http::parse_url(*text)) {
      url->path = url->path == "/" ? "/v1/traces" : url->path;
      config.traces = std::move(*url);
    } else {
      reader.complain("--traces", *text, url.error().message);
    }
  }
  reader.number("--trace-one-in", config.trace_one_in, 0, 1'000'000'000);
  if (reader.find_value("--trace-one-in") && !config.traces) {
    reader.complain("--trace-one-in", std::to_string(config.trace_one_in),
                    "needs --traces, the URL of the collector");
  }
}

void read_redis_settings(Reader& reader, resp::LastingSettings& settings) {
  constexpr std::uint64_t no_limit = std::numeric_limits<std::int64_t>::max();
  if (const auto letters = reader.find_value("--notify-keyspace-events")) {
    settings.key_events = *letters;
    if (!resp::are_event_letters(*letters)) {
      reader.complain("--notify-keyspace-events", *letters,
                      "has another letter than A, g, $, l, s, h, z, x, e, K, E, t, m, d and n");
    }
  }
  if (const auto text = reader.find_value("--slowlog-log-slower-than")) {
    const auto us = parse_integer(*text);
    settings.slow_us = us.value_or(0);
    if (!us || *us < -1) {
      reader.complain("--slowlog-log-slower-than", *text,
                      "is no number of microseconds; -1 turns the log off");
    }
  }
  reader.number("--slowlog-max-len", settings.slow_commands, 0, resp::SlowLog::max_entries);
  reader.number("--latency-monitor-threshold", settings.delay_ms, 0, no_limit);
  reader.number("--busy-reply-threshold", settings.busy_after_ms, 0, no_limit);
  reader.number("--tracking-table-max-keys", settings.tracked_keys, 0, no_limit);
}

// The reason why a listener may not leave loopback without --insecure; empty if it may. Clients
// must need a certificate or a password. kvd knows the users only later, so the flags have to name
// it. Clients of --rest always need a password.
std::string_view exposure(const Config& config, std::string_view flag) {
  if (!config.tls) {
    return "is not a loopback address, and without TLS whoever reaches it reads and writes "
           "everything. Turn on TLS (--tls-cert, --tls-key, --tls-ca; docs/operate/tls.md). Add "
           "--insecure if only trusted hosts can reach it";
  }
  if (config.tls->allow_plain) {
    return "is not a loopback address, and --tls-allow-plain also lets in connections without TLS. "
           "Add --insecure for the time of the change-over, if only trusted hosts can reach it";
  }
  if (config.tls->clients != tls::Ask::required && config.default_password_file.empty() &&
      flag != "--peer" && flag != "--rest") {
    return "is not a loopback address, and clients need neither a certificate nor a password. Set "
           "--tls-clients to require, or --default-password-file. Add --insecure if only trusted "
           "hosts can reach it";
  }
  return {};
}

void read_memory_limits(Reader& reader, const Host& host, Config& config) {
  constexpr std::uint64_t mib = 1u << 20;
  constexpr std::uint64_t max_bytes = std::uint64_t{16} << 40;
  config.memory_bytes = std::max(host.memory_bytes / 2, 32 * mib);
  reader.size("--memory", config.memory_bytes, 32 * mib, max_bytes);
  reader.size("--max-value", config.max_value_bytes, 1024, largest_max_value_bytes);
  // The write of one value must fit. 256 MiB are enough for the largest entry.
  const std::uint64_t min_bytes = std::max(4 * config.max_value_bytes, 8 * mib);
  config.command_memory_bytes =
      std::max({config.memory_bytes / 4, std::min(config.memory_bytes, 256 * mib), min_bytes});
  reader.size("--command-memory", config.command_memory_bytes, min_bytes, max_bytes);
}

void read_data_bound(Reader& reader, replica::DataBound& bound) {
  if (reader.find_value("--max-data") != "0") {
    reader.size("--max-data", bound.max_bytes, replica::DataBound::min_allowed,
                replica::DataBound::max_allowed);
  }
  if (const auto name = reader.find_value("--maxmemory-policy")) {
    if (const auto policy = replica::find_policy(*name)) {
      bound.policy = *policy;
    } else {
      reader.complain("--maxmemory-policy", *name,
                      "is not a policy; allowed: " + replica::policy_list());
    }
  }
}

// Checks rules between several flags.
void check_ports(Reader& reader, const Config& config) {
  const std::array<std::pair<const char*, const std::optional<net::Address>*>, 5> ports{
      {{"--client", &config.client},
       {"--peer", &config.peer},
       {"--resp", &config.resp},
       {"--http", &config.http},
       {"--rest", &config.rest.address}}};
  for (const auto& [flag, address] : ports) {
    const std::string_view why = exposure(config, flag);
    if (*address && !config.insecure && !net::is_loopback((*address)->host) && !why.empty()) {
      reader.complain(flag, net::to_string(**address), why);
    }
  }
  for (std::size_t i = 0; i < ports.size(); ++i) {
    for (std::size_t j = i + 1; j < ports.size(); ++j) {
      const auto& a = *ports[i].second;
      const auto& b = *ports[j].second;
      if (a && b && *a == *b && a->port != 0) {
        reader.complain(ports[j].first, net::to_string(*b),
                        std::string("is already the address of ") + ports[i].first);
      }
    }
  }
  if (config.peer && net::is_wildcard(config.peer->host) && !config.advertise) {
    reader.complain("--peer", net::to_string(*config.peer),
                    "listens everywhere, so other nodes cannot know where to dial; name it with "
                    "--advertise HOST:PORT");
  }
  if (config.advertise && net::is_wildcard(config.advertise->host)) {
    reader.complain("--advertise", net::to_string(*config.advertise),
                    "is not an address that other nodes can dial");
  }
  if (!config.peer && !config.shard.empty()) {
    reader.complain("--shard", config.shard, "needs a peer port; --peer is off");
  }
  if (!config.peer && !config.join.empty()) {
    reader.complain("--join", config.join.front(), "needs a peer port; --peer is off");
  }
}

Farewell mistake(const std::string& sentence) {
  return {2, "kvd: " + sentence + "\nkvd --help lists all flags\n"};
}

std::expected<GivenValues, Farewell> read_command_line(std::vector<std::string> args) {
  CLI::App app("kvd, a node of Starling: a replicated key-value store that merges.", "kvd");
  app.set_version_flag("--version", std::string("kvd ") + version_text);
  std::map<std::string_view, std::string> ignored;  // CLI11 needs a variable for every value
  for (const Flag& flag : flags()) {
    const std::string name(flag.name);
    const std::string help(flag.help);
    CLI::Option* option = flag.value.empty() ? app.add_flag(name, help)
                                             : app.add_option(name, ignored[flag.name], help);
    if (!flag.value.empty()) {
      option->type_name(std::string(flag.value));
    }
    option->group(flag.kind == Flag::Kind::test ? "For tests" : "Options");
  }
  try {
    std::ranges::reverse(args);  // CLI11 takes arguments from the end
    app.parse(std::move(args));
    GivenValues given;
    for (const Flag& flag : flags()) {
      std::string name(flag.name);
      const CLI::Option* option = app.get_option(name);
      if (option->count() > 0) {
        std::string text = option->as<std::string>();
        if (flag.value.empty()) {
          text = CLI::detail::to_flag_value(text) > 0 ? "true" : "false";
        }
        given.emplace(name, GivenValue{std::move(text), name});
      }
    }
    return given;
  } catch (const CLI::CallForHelp&) {
    return std::unexpected(Farewell{0, app.help()});
  } catch (const CLI::CallForVersion& version) {
    return std::unexpected(Farewell{0, std::string(version.what()) + "\n"});
  } catch (const CLI::ParseError& error) {
    return std::unexpected(mistake(error.what()));
  } catch (const std::invalid_argument&) {
    return std::unexpected(mistake("a flag without a value allows only =true and =false"));
  }
}

}  // namespace

Expected<std::uint64_t> parse_size(std::string_view text, std::uint64_t min, std::uint64_t max) {
  const std::string range = "allowed: " + size_text(min) + " to " + size_text(max);
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (text.empty() || error != std::errc()) {
    return errors::invalid("is not a size such as 64M; " + range);
  }
  std::string suffix(text.substr(static_cast<std::size_t>(end - text.data())));
  std::ranges::transform(suffix, suffix.begin(), [](char c) {
    return 'a' <= c && c <= 'z' ? static_cast<char>(c - 32) : c;
  });
  for (const std::string_view ending : {"IB", "B"}) {
    if (suffix.ends_with(ending)) {
      suffix.resize(suffix.size() - ending.size());
      break;
    }
  }
  const auto unit = std::ranges::find(units, suffix, &Unit::suffix);
  if (unit == units.end()) {
    return errors::invalid("is not a size such as 64M; " + range);
  }
  if (number > UINT64_MAX / unit->bytes || number * unit->bytes < min ||
      number * unit->bytes > max) {
    return errors::invalid("is out of range; " + range);
  }
  return number * unit->bytes;
}

std::string size_text(std::uint64_t bytes) {
  std::size_t unit = 0;
  while (unit + 1 < units.size() && bytes != 0 && bytes % 1024 == 0) {
    bytes /= 1024;
    ++unit;
  }
  return std::to_string(bytes) + std::string(units[unit].suffix);
}

Expected<Config> configure(GivenValues given, const Host& host) {
  Config config;
  config.name = host.name;
  Reader reader(given);
  if (const auto data = reader.find_value("--data"); data && !data->empty()) {
    config.data = *data;
  } else {
    reader.complain("--data", data.value_or(""), "is required: name the directory of this node");
  }
  reader.name("--name", config.name);
  reader.name("--cluster", config.cluster);
  read_zone(reader, config);
  reader.address("--client", config.client, true);
  reader.address("--peer", config.peer, true);
  reader.address("--resp", config.resp, true);
  reader.address("--http", config.http, true);
  reader.address("--advertise", config.advertise, false);
  reader.address("--advertise-client", config.advertise_client, false);
  reader.address("--advertise-resp", config.advertise_resp, false);
  read_peers(reader, "--join", config.join);
  read_shard(reader, config);
  read_unix_socket(reader, config);
  read_rest(reader, config.rest);
  read_tls(reader, config.tls);
  read_traces(reader, config);
  if (const auto mode = reader.find_value("--sync")) {
    if (*mode == "os") {
      config.sync = replica::SyncMode::os;
    } else if (*mode == "always") {
      config.sync = replica::SyncMode::always;
    } else if (*mode != "everysec") {
      reader.complain(
          "--sync", *mode,
          "is not a mode; allowed: " + std::string(reader.is_appendfsync() ? "no" : "os") +
              ", everysec, always");
    }
  }
  constexpr std::uint64_t mib = 1u << 20;
  read_memory_limits(reader, host, config);
  config.preloads = !reader.toggle("--no-preload");
  reader.number("--conflict-lines", config.conflict_lines, 0, 100'000);
  reader.number("--max-clients", config.max_clients, 1, 1'000'000);
  reader.number("--io-threads", config.io_threads, 0, 64);
  reader.size("--output-limit", config.output_limit_bytes, mib, std::uint64_t{4} << 30);
  if (const auto mode = reader.find_value("--overload")) {
    config.refuse_overload = *mode == "refuse";
    if (!config.refuse_overload && *mode != "wait") {
      reader.complain("--overload", *mode, "is not a mode; allowed: refuse, wait");
    }
  }
  if (reader.find_value("--log-budget")) {
    reader.size("--log-budget", config.log_budget_bytes.emplace(), 0, std::uint64_t{1} << 60);
  }
  reader.number("--away-limit", config.away_limit_hours, 0, 100'000);
  reader.number("--expiry-wait", config.expiry_wait_seconds, 0, 10'000'000);
  reader.seconds("--feed-retention", config.feed_retention_seconds);
  read_data_bound(reader, config.data_bound);
  read_redis_settings(reader, config.redis);
  reader.size("--checkpoint-bytes", config.checkpoint_bytes, 4096, std::uint64_t{1} << 40);
  reader.size("--state-file-bytes", config.state_file_bytes, 4096, std::uint64_t{1} << 40);
  reader.number("--long-cells", config.long_cells, 1, std::uint64_t{1} << 32);
  reader.number("--turn-us", config.turn_us, 0, 1'000'000);
  reader.milliseconds("--checkpoint-age", config.checkpoint_age, 1, 86'400'000);
  reader.milliseconds("--heartbeat-ms", config.heartbeat, 1, 60'000);
  reader.milliseconds("--peer-timeout-ms", config.peer_timeout, 10, 600'000);
  reader.milliseconds("--hello-timeout-ms", config.hello_timeout, 10, 600'000);
  config.redis_cluster = reader.toggle("--redis-cluster");
  config.allow_faults = reader.toggle("--allow-faults");
  config.acl_file = reader.find_value("--acl-file").value_or("");
  config.default_password_file = reader.find_value("--default-password-file").value_or("");
  config.insecure = reader.toggle("--insecure");
  config.accept_loss = reader.toggle("--accept-loss");
  check_ports(reader, config);
  if (reader.problem()) {
    return errors::invalid(*reader.problem());
  }
  config.given = std::move(given);
  return config;
}

Expected<Config> configure(const std::vector<std::string>& args, GivenValues of_file,
                           const Host& host) {
  GivenValues given = read_command_line(args).value_or(GivenValues());
  given.erase("--config");
  given.merge(of_file);  // flags win
  return configure(std::move(given), host);
}

std::expected<Config, Farewell> parse_command_line(std::vector<std::string> args, const Host& host,
                                                   CheckFiles check_files) {
  auto line = TRY(read_command_line(args));
  GivenValues given = std::move(line);
  const auto take = [&](const char* flag) {
    auto node = given.extract(flag);
    return node ? std::optional(std::move(node.mapped().text)) : std::nullopt;
  };
  const auto file = take("--config");
  const bool only_check = take("--check-config") == "true";
  if (take("--convert-backup")) {  // main has taken it if it stands alone
    return std::unexpected(mistake("--convert-backup goes with no value and no other flag"));
  }
  if (file) {
    auto read = read_config_file(*file);
    if (!read) {
      return std::unexpected(mistake(read.error().message));
    }
    given.merge(*read);  // flags win
  }
  auto config = configure(std::move(given), host);
  if (!config) {
    return std::unexpected(mistake(config.error().message));
  }
  if (only_check) {
    if (const auto problem = check_files == nullptr ? std::nullopt : check_files(*config)) {
      return std::unexpected(mistake(*problem));
    }
    return std::unexpected(Farewell{0, file.value_or("the command line") + " is good\n"});
  }
  config->args = std::move(args);
  config->file = file.value_or("");
  return std::move(*config);
}

}  // namespace starling
