#include "server/config/config.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "server/config/config_file.h"
#include "server/config/config_rewrite.h"

namespace starling {
namespace {

const Host host{"host-1", std::uint64_t{4} << 30};

std::expected<Config, Farewell> parse(std::vector<std::string> args) {
  return parse_command_line(std::move(args), host);
}

struct Refused {
  std::vector<std::string> args;
  std::string sentence;  // a part of the error
};

TEST_CASE("defaults: loopback listeners, everysec, half of the memory, the name of the host") {
  const auto config = parse({"--data", "/d"});
  REQUIRE(config);
  CHECK(config->data == "/d");
  CHECK(config->name == "host-1");
  CHECK(config->cluster == "starling");
  CHECK(net::to_string(*config->client) == "127.0.0.1:7001");
  CHECK(net::to_string(*config->peer) == "127.0.0.1:7002");
  CHECK(net::to_string(*config->http) == "127.0.0.1:7080");
  CHECK(config->sync == replica::SyncMode::everysec);
  CHECK(config->memory_bytes == std::uint64_t{2} << 30);
  CHECK(config->max_value_bytes == 8u << 20);
  CHECK_FALSE(config->allow_faults);
  CHECK_FALSE(config->redis_cluster);
  CHECK_FALSE(config->insecure);
}

TEST_CASE("every flag arrives") {
  const auto config = parse({"--data=/d",
                             "--name",
                             "n1",
                             "--cluster",
                             "c",
                             "--client",
                             "0.0.0.0:1",
                             "--peer",
                             "[::]:2",
                             "--http",
                             "off",
                             "--resp",
                             "off",
                             "--advertise",
                             "n1.example:2",
                             "--advertise-client",
                             "n1.example:9",
                             "--advertise-resp",
                             "n1.example:8",
                             "--redis-cluster",
                             "--join",
                             "n2:7002,[::1]:7003",
                             "--sync",
                             "always",
                             "--memory",
                             "64M",
                             "--max-value",
                             "1MiB",
                             "--max-clients",
                             "7",
                             "--conflict-lines",
                             "9",
                             "--output-limit",
                             "2mb",
                             "--overload",
                             "wait",
                             "--insecure",
                             "--allow-faults",
                             "--accept-loss",
                             "--checkpoint-bytes",
                             "1M",
                             "--checkpoint-age",
                             "50",
                             "--heartbeat-ms",
                             "20",
                             "--peer-timeout-ms",
                             "400",
                             "--hello-timeout-ms",
                             "300",
                             "--away-limit",
                             "24",
                             "--feed-retention",
                             "24h",
                             "--expiry-wait",
                             "60",
                             "--log-budget",
                             "3G",
                             "--traces",
                             "http://collector:4318",
                             "--trace-one-in",
                             "100"});
  REQUIRE_MESSAGE(config, config.error().text);
  CHECK(config->name == "n1");
  CHECK_FALSE(config->http);
  CHECK(net::to_string(*config->peer) == "[::]:2");
  CHECK(net::to_string(*config->advertise) == "n1.example:2");
  CHECK(net::to_string(*config->advertise_resp) == "n1.example:8");
  CHECK(config->redis_cluster);
  CHECK(config->join == std::vector<std::string>{"n2:7002", "[::1]:7003"});
  CHECK(config->sync == replica::SyncMode::always);
  CHECK(config->memory_bytes == 64u << 20);
  CHECK(config->max_value_bytes == 1u << 20);
  CHECK(config->max_clients == 7);
  CHECK(config->conflict_lines == 9);
  CHECK(config->output_limit_bytes == 2u << 20);
  CHECK_FALSE(config->refuse_overload);
  CHECK(config->checkpoint_age.count() == 50);
  CHECK(config->heartbeat.count() == 20);
  CHECK(config->peer_timeout.count() == 400);
  CHECK(config->hello_timeout.count() == 300);
  CHECK((config->insecure && config->allow_faults && config->accept_loss));
  CHECK(config->log_budget_bytes == std::uint64_t{3} << 30);
  CHECK(config->away_limit_hours == 24);
  CHECK(config->expiry_wait_seconds == 60);
  CHECK(config->feed_retention_seconds == 86'400);
  CHECK(config->traces == http::Url{false, {"collector", 4318}, "/v1/traces"});
  CHECK(config->trace_one_in == 100);
}

TEST_CASE("a configuration error names the flag, the value and the allowed values") {
  const std::vector<Refused> table{
      {{}, "--data \"\" is required"},
      {{"--data", ""}, "--data \"\" is required"},
      {{"--data", "d", "--max-data", "100"}, "--max-data \"100\" is out of range; allowed: 1M"},
      {{"--data", "d", "--maxmemory-policy", "lru"}, "is not a policy; allowed: noeviction, "},
      {{"--data", "d", "--nonsense"}, "--nonsense"},
      {{"--data", "d", "stray"}, "stray"},
      {{"--data", "d", "--data", "e"}, "--data"},
      {{"--data", "d", "--name"}, "--name"},
      {{"--data", "d", "--name", "a b"}, "--name \"a b\" is not a name; allowed: 1 to 64 letters"},
      {{"--data", "d", "--name", std::string(65, 'x')}, "is not a name"},
      {{"--data", "d", "--name", "caf\xc3\xa9\n"}, "--name \"caf???\" is not a name"},
      {{"--data", "d", "--client", "7001"}, "--client \"7001\" has no port; write HOST:PORT"},
      {{"--data", "d", "--client", ":7001"}, "has no host"},
      {{"--data", "d", "--client", "127.0.0.1:70000"},
       "--client \"127.0.0.1:70000\" has no valid port; allowed: 0 to 65535"},
      {{"--data", "d", "--client", "127.0.0.1:-1"}, "allowed: 0 to 65535"},
      {{"--data", "d", "--client", "127.0.0.1:0x10"}, "allowed: 0 to 65535"},
      {{"--data", "d", "--client", "127.0.0.1:1e3"}, "allowed: 0 to 65535"},
      {{"--data", "d", "--client", "127.0.0.1: 1"}, "allowed: 0 to 65535"},
      {{"--data", "d", "--client", "::1:7001"}, "write [IPV6]:PORT"},
      {{"--data", "d", "--client", "[x]:7001"}, "has no IPv6 address"},
      {{"--data", "d", "--client", "a/b:7001"}, "has no valid host name"},
      {{"--data", "d", "--peer", "127.0.0.1:7001"}, "is already the address of --client"},
      {{"--data", "d", "--client", "0.0.0.0:7001"}, "Add --insecure"},
      {{"--data", "d", "--client", "0.0.0.0:7001"}, "Turn on TLS (--tls-cert"},
      {{"--data", "d", "--tls-cert", "c"}, "needs --tls-cert, --tls-key and --tls-ca"},
      {{"--data", "d", "--tls-allow-plain"}, "needs --tls-cert, --tls-key and --tls-ca"},
      {{"--data", "d", "--tls-clients", "yes"}, "allowed: require, ask, off"},
      {{"--data", "d", "--http", "example.org:80"}, "Add --insecure"},
      {{"--data", "d", "--resp", "0.0.0.0:6380"}, "Add --insecure"},
      {{"--data", "d", "--resp", "127.0.0.1:7001"}, "is already the address of --client"},
      {{"--data", "d", "--peer", "0.0.0.0:7002", "--insecure"}, "--advertise HOST:PORT"},
      {{"--data", "d", "--peer", "[::]:7002", "--insecure"}, "--advertise HOST:PORT"},
      {{"--data", "d", "--advertise", "0.0.0.0:1"}, "is not an address that other nodes can dial"},
      {{"--data", "d", "--advertise", "h:0"}, "has port 0; allowed: 1 to 65535"},
      {{"--data", "d", "--advertise", "off"}, "--advertise \"off\" has no port"},
      {{"--data", "d", "--resp", "6380"}, "--resp \"6380\" has no port; write HOST:PORT"},
      {{"--data", "d", "--join", ""}, "--join"},
      {{"--data", "d", "--join", "a:1,,b:2"}, "--join \"\" has no port"},
      {{"--data", "d", "--join", "a:0"}, "has port 0"},
      {{"--data", "d", "--join", "a:1", "--peer", "off"}, "needs a peer port"},
      {{"--data", "d", "--sync", "never"}, "allowed: os, everysec, always"},
      {{"--data", "d", "--overload", "off"}, "--overload \"off\" is not a mode; allowed: refuse"},
      {{"--data", "d", "--memory", "10 MB"}, "--memory \"10 MB\" is not a size such as 64M"},
      {{"--data", "d", "--memory", "0x10"}, "allowed: 32M to 16T"},
      {{"--data", "d", "--memory", "1"}, "is out of range; allowed: 32M to 16T"},
      {{"--data", "d", "--memory", "-1"}, "is not a size"},
      {{"--data", "d", "--memory", "99999999999999999999"}, "is not a size"},
      {{"--data", "d", "--memory", "18446744073709551615T"}, "is out of range"},
      {{"--data", "d", "--max-value", "33M"}, "allowed: 1K to 32M"},
      {{"--data", "d", "--max-clients", "0"}, "allowed: 1 to 1000000"},
      {{"--data", "d", "--heartbeat-ms", "1.5"}, "allowed: 1 to 60000"},
      {{"--data", "d", "--traces", "collector:4318"}, "is no URL; write http://HOST:PORT"},
      {{"--data", "d", "--traces", "http://u:p@c:4318"}, "has a user or a password"},
      {{"--data", "d", "--traces", "http://c:1", "--trace-one-in", "-1"}, "allowed: 0 to"},
      {{"--data", "d", "--trace-one-in", "5"}, "needs --traces"},
  };
  for (const Refused& row : table) {
    const auto config = parse(row.args);
    CAPTURE(row.sentence);
    REQUIRE_FALSE(config);
    CHECK(config.error().code == 2);
    CHECK_MESSAGE(config.error().text.contains(row.sentence), config.error().text);
    CHECK(config.error().text.starts_with("kvd: "));
  }
}

TEST_CASE("any address works with --insecure, loopback without") {
  CHECK(parse({"--data", "d", "--client", "10.0.0.1:1", "--insecure"}));
  CHECK(parse({"--data", "d", "--client", "127.8.8.8:1"}));
  CHECK(parse({"--data", "d", "--client", "[::1]:1"}));
  CHECK(parse({"--data", "d", "--client", "localhost:1"}));
}

TEST_CASE("with TLS a listener may leave loopback if its clients must show a certificate") {
  const auto with_tls = [](std::vector<std::string> more) {
    std::vector<std::string> args{"--data",    "d", "--tls-cert", "c",
                                  "--tls-key", "k", "--tls-ca",   "a"};
    args.insert(args.end(), more.begin(), more.end());
    return parse(args);
  };
  const auto config = with_tls({"--client", "10.0.0.1:1", "--resp", "10.0.0.1:2", "--peer",
                                "10.0.0.1:3", "--http", "10.0.0.1:4"});
  REQUIRE_MESSAGE(config, config.error().text);
  CHECK(config->tls->certificate == "c");
  CHECK(config->tls->key == "k");
  CHECK(config->tls->authority == "a");
  CHECK(config->tls->clients == tls::Ask::required);
  CHECK(with_tls({"--peer", "10.0.0.1:3", "--tls-clients", "off"}));  // nodes always show theirs
  for (const std::string mode : {"ask", "off"}) {
    const auto open = with_tls({"--resp", "10.0.0.1:2", "--tls-clients", mode});
    REQUIRE_FALSE(open);
    CHECK(open.error().text.contains("Set --tls-clients to require"));
    CHECK(
        with_tls({"--resp", "10.0.0.1:2", "--tls-clients", mode, "--default-password-file", "p"}));
  }
  const auto both = with_tls({"--resp", "10.0.0.1:2", "--tls-allow-plain"});
  REQUIRE_FALSE(both);
  CHECK(both.error().text.contains("--tls-allow-plain also lets in"));
  CHECK(with_tls({"--resp", "10.0.0.1:2", "--tls-allow-plain", "--insecure"}));
}

TEST_CASE("help and version are no errors") {
  const auto help = parse({"--help"});
  REQUIRE_FALSE(help);
  CHECK(help.error().code == 0);
  CHECK(help.error().text.contains("--advertise"));
  const auto version = parse({"--version"});
  REQUIRE_FALSE(version);
  CHECK(version.error().code == 0);
  CHECK(version.error().text == "kvd 0.4.0\n");
}

// The sample with each `#key = value` as a setting.
struct Sample {
  std::string text;
  std::set<std::string> keys;
  std::set<std::string> while_running;  // as its comments say
};

Sample read_sample() {
  std::ifstream file(STARLING_SAMPLE_CONFIG);
  REQUIRE(file);
  Sample sample;
  std::string line;
  bool while_running = false;
  while (std::getline(file, line)) {
    if (line.starts_with("# ")) {
      while_running = while_running || line.starts_with("# While running: ");
    } else if (line.empty()) {
      while_running = false;
    } else {
      const std::string setting = line.substr(line.starts_with("#") ? 1 : 0);
      if (const auto end = setting.find(" = "); end != std::string::npos) {
        const std::string key = setting.substr(0, end);
        CHECK_MESSAGE(sample.keys.insert(key).second, "the sample has this key twice: ", key);
        if (while_running) {
          sample.while_running.insert(key);
        }
      }
      line = setting;
    }
    sample.text += line + "\n";
  }
  return sample;
}

TEST_CASE("the sample of the configuration file shows every flag, with its default") {
  const Sample sample = read_sample();
  std::set<std::string> keys;
  std::set<std::string> while_running;
  for (const Flag& flag : flags()) {
    if (flag.kind == Flag::Kind::at_start || flag.kind == Flag::Kind::while_running) {
      keys.emplace(flag.name.substr(2));
    }
    if (flag.kind == Flag::Kind::while_running) {
      while_running.emplace(flag.name.substr(2));
    }
  }
  CHECK(sample.keys == keys);
  CHECK(sample.while_running == while_running);

  auto given = parse_config_text(sample.text, "kvd.toml");
  REQUIRE_MESSAGE(given, given.error().message);
  CHECK(given->size() == keys.size());
  const auto config = configure(std::move(*given), host);
  REQUIRE_MESSAGE(config, config.error().message);
  const Config usual;
  CHECK(config->data == "/var/lib/starling");
  CHECK(config->cluster == usual.cluster);
  CHECK(config->client == usual.client);
  CHECK(config->peer == usual.peer);
  CHECK(config->resp == usual.resp);
  CHECK(config->http == usual.http);
  CHECK(config->sync == usual.sync);
  CHECK(config->max_value_bytes == usual.max_value_bytes);
  CHECK(config->max_clients == usual.max_clients);
  CHECK(config->io_threads == usual.io_threads);
  CHECK(config->conflict_lines == usual.conflict_lines);
  CHECK(config->output_limit_bytes == usual.output_limit_bytes);
  CHECK(config->refuse_overload == usual.refuse_overload);
  CHECK(config->away_limit_hours == usual.away_limit_hours);
  CHECK(config->expiry_wait_seconds == usual.expiry_wait_seconds);
  CHECK_FALSE((config->allow_faults || config->insecure || config->accept_loss));
}

TEST_CASE("a value of the configuration file has the form that TOML has for it") {
  const auto given = parse_config_text(
      "join = ['a:1', 'b:2']\nmax-clients = 7\nmemory = 67108864\ninsecure = true\nsync = 'os'\n",
      "f");
  REQUIRE_MESSAGE(given, given.error().message);
  CHECK(given->at("--join").text == "a:1,b:2");
  CHECK(given->at("--max-clients").text == "7");
  CHECK(given->at("--memory").text == "67108864");
  CHECK(given->at("--insecure").text == "true");
  CHECK(given->at("--sync").place == "f, line 5: sync");
}

TEST_CASE("a mistake in the configuration file is named with its line") {
  const std::vector<std::pair<std::string, std::string>> table{
      {"data = 'd'\n\nmemmory = '1G'\n",
       "f, line 3: there is no key 'memmory'; did you mean memory?"},
      {"max_clients = 7", "f, line 1: there is no key 'max_clients'; did you mean max-clients?"},
      {"zzzzzzzzzzzzz = 7", "the keys are the flags of kvd without their dashes"},
      {"xx = 1\naa = 2", "f, line 1: there is no key 'xx'"},
      {"[server]\nname = 'a'", "f, line 1: there is no key 'server'"},
      {"config = 'g'", "there is no key 'config'"},
      {"check-config = true", "there is no key 'check-config'"},
      {"insecure = 'yes'", "f, line 1: insecure wants true or false"},
      {"memory = 1.5", "f, line 1: memory wants a text in quotes or a whole number"},
      {"memory = ['1G']", "f, line 1: memory wants a text in quotes or a whole number"},
      {"join = [1]", "f, line 1: join wants a list of addresses"},
      {"memory = 1G", "f, line 1: this is not TOML"},
      {"name = 'a'\nname = 'b'", "f, line 2: this is not TOML"},
      {"name = 'a", "this is not TOML"},
      {std::string("\0\xff\xfe", 3), "this is not TOML"},
      {std::string(100'000, '['), "this is not TOML"},
  };
  for (const auto& [text, sentence] : table) {
    const auto given = parse_config_text(text, "f");
    CAPTURE(sentence);
    REQUIRE_FALSE(given);
    CHECK_MESSAGE(given.error().message.contains(sentence), given.error().message);
  }
}

TEST_CASE("--config reads a file, flags win, and a wrong value is named with its line") {
  std::string pattern = (std::filesystem::temp_directory_path() / "starling-XXXXXX").string();
  REQUIRE(::mkdtemp(pattern.data()) != nullptr);
  const std::string file = pattern + "/kvd.toml";
  const auto write = [&](std::string_view text) { std::ofstream(file) << text; };

  write("data = '/d'\nname = 'a'\nmemory = '64M'\ninsecure = true\n");
  const auto config = parse({"--config", file, "--name", "b", "--insecure=false"});
  REQUIRE_MESSAGE(config, config.error().text);
  CHECK(config->data == "/d");
  CHECK(config->name == "b");
  CHECK(config->memory_bytes == 64u << 20);
  CHECK_FALSE(config->insecure);
  CHECK(config->file == file);

  const auto good = parse({"--check-config", "--config", file});
  REQUIRE_FALSE(good);
  CHECK(good.error().code == 0);
  CHECK(good.error().text == file + " is good\n");

  write("data = '/d'\nmemory = '1M'\n");
  const auto wrong = parse({"--check-config", "--config", file});
  REQUIRE_FALSE(wrong);
  CHECK(wrong.error().code == 2);
  CHECK_MESSAGE(wrong.error().text.contains(file + ", line 2: memory \"1M\" is out of range"),
                wrong.error().text);

  for (const std::string& path : {pattern + "/none", pattern}) {
    const auto unread = parse({"--config", path});
    REQUIRE_FALSE(unread);
    CHECK(unread.error().code == 2);
    CHECK_MESSAGE(unread.error().text.contains("cannot be read"), unread.error().text);
  }
  std::filesystem::remove_all(pattern);
}

TEST_CASE("changed settings are put into the file, and the rest of it stays") {
  const std::string before =
      "# our node\n"
      "data = \"/d\"\n"
      "max-clients = 500  # because of \"x\"\n"
      "#away-limit = 72\n"
      "sync = 'always'   # safe\n";
  GivenValues given = *parse_config_text(before, "kvd.toml");
  CHECK(rewritten_config(before, given) == before);
  given["--max-clients"].text = "7";
  given["--sync"].text = "everysec";
  given["--away-limit"].text = "24";
  given["--log-budget"].text = "3G";
  given["--memory"].text = "4G";  // cannot change while it runs
  const std::string after = rewritten_config(before, given);
  CHECK(after ==
        "# our node\n"
        "data = \"/d\"\n"
        "max-clients = 7  # because of \"x\"\n"
        "#away-limit = 72\n"
        "away-limit = 24\n"
        "sync = \"everysec\"   # safe\n"
        "log-budget = \"3G\"\n");
  given.erase("--memory");
  const auto read = parse_config_text(after, "kvd.toml");
  REQUIRE(read);
  for (const auto& [flag, value] : given) {
    CHECK_MESSAGE(read->at(flag).text == value.text, flag);
  }
}

}  // namespace
}  // namespace starling
