// Commands about the node, such as INFO and CONFIG, and commands that are refused.
#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <vector>

#include "server/resp/commands/families.h"
#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

// The name:value lines of INFO.
std::map<std::string, std::string> info(TestServer& redis, const std::string& section = "all") {
  std::map<std::string, std::string> lines;
  std::string text = redis.ask({"INFO", section});
  text = text.substr(1, text.size() - 2);
  while (!text.empty()) {
    const std::size_t end = text.find("\r\n");
    REQUIRE(end != std::string::npos);
    const std::string line = text.substr(0, end);
    text.erase(0, end + 2);
    if (const std::size_t colon = line.find(':'); colon != std::string::npos) {
      lines[line.substr(0, colon)] = line.substr(colon + 1);
    }
  }
  return lines;
}

TEST_CASE("INFO has Redis's sections, alone or together") {
  TestServer redis;
  CHECK(info(redis, "server").at("redis_version") == "7.4.0");
  CHECK(info(redis, "server").count("role") == 0);
  CHECK(info(redis, "replication").at("role") == "master");
  CHECK(info(redis, "Clients").at("connected_clients") == "1");
  CHECK(redis.ask("INFO nosuch") == "''");
  CHECK(redis.ask("INFO").find("# Crdt\r\n") != std::string::npos);
  CHECK(redis.ask("INFO").find("# Commandstats\r\n") == std::string::npos);
  CHECK(redis.ask("INFO cpu errorstats").starts_with("'# CPU\r\n"));
}

TEST_CASE("calls and errors are counted by command, and forgotten on demand") {
  TestServer redis;
  redis.ask("SET k v");
  redis.ask("INCR k");
  redis.ask("INCR");
  redis.ask("SADD k a");
  redis.ask("MULTI");
  redis.ask("SET k w");
  redis.ask("EXEC");
  const auto lines = info(redis);
  CHECK(lines.at("cmdstat_set").starts_with("calls=2,"));
  CHECK(lines.at("cmdstat_incr") ==
        "calls=1,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=1");
  CHECK(lines.at("errorstat_ERR") == "count=2");
  CHECK(lines.at("errorstat_WRONGTYPE") == "count=1");
  CHECK(lines.at("total_error_replies") == "3");
  CHECK(redis.ask("CONFIG RESETSTAT") == "OK");
  CHECK(info(redis).count("cmdstat_set") == 0);
  CHECK(info(redis).at("total_error_replies") == "0");
}

TEST_CASE("INFO counts the keys of each database that has any") {
  TestServer redis;
  CHECK(info(redis, "keyspace").empty());
  redis.ask("MSET a 1 b 2");
  redis.ask("SELECT 3");
  redis.ask("SET c 3");
  CHECK(info(redis, "keyspace") ==
        std::map<std::string, std::string>{{"db0", "keys=2,expires=0,avg_ttl=0"},
                                           {"db3", "keys=1,expires=0,avg_ttl=0"}});
}

TEST_CASE(
    "INFO tells how many keys expire, exactly where there are few and about where there are many") {
  TestServer redis;
  redis.ask("MSET stays 1 a 1 b 1");
  redis.ask("PEXPIRE a 1000");
  redis.ask("PEXPIRE b 3000");
  CHECK(info(redis, "keyspace").at("db0") == "keys=3,expires=2,avg_ttl=2000");
  redis.ask("SELECT 1");
  for (int i = 0; i < 4000; ++i) {
    const std::string key = "k" + std::to_string(i);
    i % 2 == 0 ? redis.ask({"SET", key, "v"}) : redis.ask({"SET", key, "v", "PX", "8000"});
  }
  const std::string line = info(redis, "keyspace").at("db1");
  CAPTURE(line);
  REQUIRE(line.starts_with("keys=4000,expires="));
  const int expires = std::stoi(line.substr(std::string("keys=4000,expires=").size()));
  CHECK(expires > 1400);
  CHECK(expires < 2600);
  CHECK(line.ends_with(",avg_ttl=8000"));
}

TEST_CASE("INFO looks at a few keys only where that takes long") {
  TestServer redis;
  for (int i = 0; i < 200; ++i) {
    redis.ask({"SET", "k" + std::to_string(i), "v"});
  }
  redis.ask("PEXPIRE k7 1000");
  CHECK(info(redis, "keyspace").at("db0") == "keys=200,expires=1,avg_ttl=1000");
  redis.backend.us_per_look = 1000;
  CHECK(info(redis, "keyspace").at("db0") == "keys=200,expires=1,avg_ttl=998");
  redis.ask("PERSIST k7");
  CHECK(info(redis, "keyspace").at("db0") == "keys=200,expires=0,avg_ttl=0");
}

TEST_CASE("INFO takes a new sample of a large database once a second") {
  TestServer redis;
  const auto to_all_keys = [&](const std::string& command, const std::string& more) {
    for (int i = 0; i < 1000; ++i) {
      redis.ask(command + " k" + std::to_string(i) + more);
    }
  };
  to_all_keys("SET", " v PX 8000");
  CHECK(info(redis, "keyspace").at("db0") == "keys=1000,expires=1000,avg_ttl=8000");
  to_all_keys("PERSIST", "");
  CHECK(info(redis, "keyspace").at("db0") == "keys=1000,expires=1000,avg_ttl=8000");
  redis.backend.pass_ms(1000);
  CHECK(info(redis, "keyspace").at("db0") == "keys=1000,expires=0,avg_ttl=0");
}

TEST_CASE("INFO never says that no key expires where one does") {
  TestServer redis;
  for (int i = 0; i < 3000; ++i) {
    redis.ask({"SET", "k" + std::to_string(i), "v"});
  }
  for (int i = 0; i < 20; ++i) {
    const std::string key = "k" + std::to_string(i);
    redis.ask({"PEXPIRE", key, "1000"});
    const std::string line = info(redis, "keyspace").at("db0");
    CHECK_MESSAGE(!line.contains("expires=0"), line);
    redis.ask({"PERSIST", key});
  }
}

TEST_CASE("exactly the commands that are always refused are documented as such") {
  TestServer redis;
  redis.ask("SET 1 x");
  for (const resp::CommandInfo& row : resp::refused_commands()) {
    if (row.run == nullptr) {
      continue;
    }
    CAPTURE(row.name);
    const std::size_t bar = std::min(row.name.find('|'), row.name.size());
    Words request{std::string(row.name.substr(0, bar))};
    if (bar < row.name.size()) {
      request.emplace_back(row.name.substr(bar + 1));
    }
    request.resize(static_cast<std::size_t>(std::abs(row.arity)), "1");
    const std::string reply = redis.ask(request);
    const bool refused = reply.starts_with("-ERR") && reply != "-ERR Library not found";
    CHECK_MESSAGE(row.summary.starts_with("Refused here") == refused, reply);
  }
}

TEST_CASE("CONFIG shows the options there are, by patterns") {
  TestServer redis;
  CHECK(redis.ask("CONFIG GET maxclients nosuch") == "['maxclients', '10000']");
  CHECK(redis.ask("CONFIG GET MAXMEMORY-P*") == "['maxmemory-policy', 'noeviction']");
  CHECK(redis.ask("CONFIG GET save appendonly") == "['appendonly', 'yes', 'save', '']");
  CHECK(redis.ask("CONFIG GET nosuch") == "[]");
}

TEST_CASE("CONFIG SET passes the options of the node on, all or none") {
  TestServer redis;
  redis.backend.told.options = {{"log-budget", "5"}, {"appendfsync", "everysec"}};
  CHECK(redis.ask("CONFIG SET slowlog-max-len 5 log-budget 7 appendfsync no") == "OK");
  CHECK(redis.backend.changed == resp::Backend::NewOptions{{"slowlog-max-len", "5"},
                                                           {"log-budget", "7"},
                                                           {"appendfsync", "no"}});
  CHECK(redis.ask("CONFIG SET slowlog-max-len 6 log-budget wrong") ==
        "-ERR CONFIG SET failed - log-budget is wrong");
  CHECK(redis.ask("CONFIG GET slowlog-max-len") == "['slowlog-max-len', '5']");
}

TEST_CASE("CONFIG SET changes all it is told to, or nothing") {
  TestServer redis;
  CHECK(redis.ask("CONFIG SET slowlog-max-len 5 foo bar") ==
        "-ERR Unknown option or number of arguments for CONFIG SET - 'foo'");
  CHECK(
      redis.ask("CONFIG SET slowlog-max-len 5 SLOWLOG-LOG-SLOWER-THAN abc") ==
      "-ERR CONFIG SET failed (possibly related to argument 'slowlog-log-slower-than') - argument "
      "couldn't be parsed into an integer");
  CHECK(redis.ask("CONFIG SET slowlog-max-len 5 slowlog-max-len 6") ==
        "-ERR CONFIG SET failed (possibly related to argument 'slowlog-max-len') - duplicate "
        "parameter");
  CHECK(redis.ask("CONFIG GET slowlog-max-len") == "['slowlog-max-len', '128']");
  CHECK(redis.ask("CONFIG SET slowlog-max-len 5 appendonly yes") == "OK");
  CHECK(redis.ask("CONFIG GET slowlog-max-len") == "['slowlog-max-len', '5']");
  CHECK(
      redis.ask("CONFIG SET appendonly no") ==
      "-ERR CONFIG SET failed (possibly related to argument 'appendonly') - it is 'yes' as long as "
      "the node runs; every write goes to the log, as kvd --sync says");
}

TEST_CASE("CONFIG keeps Redis's parameters that have no effect here, under each of their names") {
  TestServer redis;
  CHECK(redis.ask("CONFIG GET hash-max-*-value") ==
        "['hash-max-listpack-value', '64', 'hash-max-ziplist-value', '64']");
  CHECK(redis.ask("CONFIG SET hash-max-ziplist-value 1kb LAZYFREE-lazy-expire YES") == "OK");
  CHECK(redis.ask("CONFIG GET hash-max-listpack-value lazyfree-lazy-expire") ==
        "['hash-max-listpack-value', '1024', 'lazyfree-lazy-expire', 'yes']");
  const auto refusal = [&](const std::string& name, const std::string& value) {
    const std::string failed =
        "-ERR CONFIG SET failed (possibly related to argument '" + name + "') - ";
    const std::string reply = redis.ask({"CONFIG", "SET", "hz", "50", name, value});
    CHECK(reply.starts_with(failed));
    CHECK(redis.ask("CONFIG GET hz") == "['hz', '10']");
    return reply.substr(std::min(failed.size(), reply.size()));
  };
  CHECK(refusal("repl-timeout", "0") == "argument must be between 1 and 2147483647 inclusive");
  CHECK(refusal("repl-timeout", "x") == "argument couldn't be parsed into an integer");
  CHECK(refusal("zset-max-ziplist-value", "-1") == "argument must be a memory value");
  CHECK(refusal("activedefrag", "perhaps") == "argument must be 'yes' or 'no'");
  CHECK(refusal("repl-diskless-load", "swap") ==
        "argument(s) must be one of the following: disabled, on-empty-db, swapdb");
  CHECK(refusal("proc-title-template", std::string(4097, 't')) ==
        "argument is longer than 4096 bytes");
}

TEST_CASE("CONFIG refuses with a reason what a user would rely on") {
  TestServer redis;
  CHECK(
      redis.ask("CONFIG SET min-slaves-to-write 1") ==
      "-ERR CONFIG SET failed (possibly related to argument 'min-slaves-to-write') - it is '0' as "
      "long as the node runs; a write never waits for other nodes; a client waits for them with "
      "WAIT");
  CHECK(redis.ask("CONFIG SET min-replicas-to-write 0") == "OK");
}

TEST_CASE("CONFIG takes maxmemory in Redis's units, and sets --max-data") {
  using Options = resp::Backend::NewOptions;
  TestServer redis;
  const std::string failed = "-ERR CONFIG SET failed (possibly related to argument 'maxmemory') - ";
  for (const auto& [given, bytes] :
       Options{{"256m", "256000000"}, {"1GB", "1073741824"}, {"0", "0"}}) {
    redis.backend.told.memory_limit = 256 << 20;
    CHECK(redis.ask({"CONFIG", "SET", "maxmemory", given}) == "OK");
    CHECK(redis.backend.changed == Options{{"max-data", bytes}});
  }
  for (const char* out_of_range : {"100", "1k", "18446744073709551616", "99999999999gb"}) {
    CAPTURE(out_of_range);
    CHECK(redis.ask({"CONFIG", "SET", "maxmemory", out_of_range}) ==
          failed + "argument must be 0, or between 1mb and 1073741824gb");
  }
  for (const char* wrong : {"abc", "-1", "1.5gb", "5tb", "100 mb", "0x10", "mb100"}) {
    CAPTURE(wrong);
    CHECK(redis.ask({"CONFIG", "SET", "maxmemory", wrong}) ==
          failed + "argument must be a memory value");
  }
}

TEST_CASE("the value of --memory as maxmemory becomes a bound only with a policy that evicts") {
  using Options = resp::Backend::NewOptions;
  TestServer redis;
  redis.backend.told.memory_limit = 256 << 20;
  CHECK(redis.ask("CONFIG GET maxmemory") == "['maxmemory', '268435456']");
  CHECK(redis.ask("CONFIG SET maxmemory-policy AllKeys-LRU") == "OK");
  CHECK(redis.backend.changed == Options{{"maxmemory-policy", "allkeys-lru"}});
  CHECK(redis.ask("CONFIG SET maxmemory 256mb maxmemory-policy noeviction") == "OK");
  CHECK(redis.backend.changed == Options{{"maxmemory-policy", "noeviction"}});
  CHECK(redis.ask("CONFIG SET maxmemory-policy volatile-ttl") == "OK");
  CHECK(redis.backend.changed ==
        Options{{"maxmemory-policy", "volatile-ttl"}, {"max-data", "268435456"}});
  CHECK(redis.ask("CONFIG SET maxmemory-policy none")
            .contains("argument(s) must be one of the following: noeviction, allkeys-lru, "));
}

TEST_CASE("INFO memory tells what the process takes, of what, and what it is bound to") {
  TestServer redis;
  redis.backend.told.memory_bytes = 300 << 20;
  redis.backend.told.memory_peak_bytes = 400 << 20;
  redis.backend.told.memory_limit = 256 << 20;
  redis.backend.told.system_memory_bytes = std::uint64_t{2} << 30;
  const auto lines = info(redis, "memory");
  CHECK(lines.at("used_memory") == "314572800");
  CHECK(lines.at("used_memory_human") == "300.00M");
  CHECK(lines.at("used_memory_peak_perc") == "75.00%");
  CHECK(lines.at("total_system_memory_human") == "2.00G");
  CHECK(lines.at("maxmemory") == "268435456");
  CHECK(lines.at("maxmemory_human") == "256.00M");
  CHECK(lines.at("maxmemory_policy") == "noeviction");
}

TEST_CASE("the slow log keeps the latest commands, cut short") {
  TestServer redis;
  redis.ask("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 3");
  redis.ask("SLOWLOG RESET");
  redis.ask({"SET", "k", std::string(200, 'v')});
  Words many{"DEL"};
  many.resize(40, "k");
  redis.ask(many);
  const std::string log = redis.ask("SLOWLOG GET 2");
  CHECK(log.find("'... (9 more arguments)'") != std::string::npos);
  CHECK(log.find(std::string(128, 'v') + "... (72 more bytes)") != std::string::npos);
  CHECK(log.find("'client', '']") != std::string::npos);
  CHECK(redis.ask("SLOWLOG LEN") == "3");
  CHECK(redis.ask("SLOWLOG GET -2") == "-ERR count should be greater than or equal to -1");
  CHECK(redis.ask("SLOWLOG GET 0") == "[]");
  redis.ask("CONFIG SET slowlog-log-slower-than -1");
  redis.ask("SLOWLOG RESET");
  redis.ask("PING");
  CHECK(redis.ask("SLOWLOG GET") == "[]");
}

TEST_CASE("TIME is the node's clock, ROLE and LASTSAVE fit INFO") {
  TestServer redis;
  redis.backend.time.unix_ms = 1'790'000'000'123;
  CHECK(redis.ask("TIME") == "['1790000000', '123000']");
  CHECK(redis.ask("ROLE") == "['master', " + info(redis).at("master_repl_offset") + ", []]");
  CHECK(redis.ask("LASTSAVE") == info(redis).at("rdb_last_save_time"));
}

TEST_CASE("WAIT counts the nodes that have this one's writes, and waits until its deadline") {
  TestServer redis;
  redis.ask("SET k v");
  CHECK(redis.ask("WAIT 0 0") == "0");
  redis.session.received(request({"WAIT", "1", "100"}) + request({"PING"}));
  CHECK(redis.session.output().empty());
  redis.backend.pass_ms(99);
  redis.server.resume();
  CHECK(redis.session.output().empty());
  redis.backend.pass_ms(1);
  redis.server.resume();
  CHECK(std::exchange(redis.session.output(), {}) == ":0\r\n+PONG\r\n");
  CHECK(redis.ask("WAIT 1 -1") == "-ERR timeout is negative");
  CHECK(redis.ask("WAIT a 1") == "-ERR value is not an integer or out of range");
  redis.ask("MULTI");
  redis.ask("WAIT 1 0");
  CHECK(redis.ask("EXEC") == "[0]");
}

TEST_CASE("SHUTDOWN ends the node, unless it is asked for nonsense") {
  TestServer redis;
  CHECK(redis.ask("SHUTDOWN FOO") == "-ERR syntax error");
  CHECK(redis.ask("SHUTDOWN SAVE NOSAVE") == "-ERR syntax error");
  CHECK(redis.ask("SHUTDOWN ABORT NOW") == "-ERR syntax error");
  CHECK(redis.ask("SHUTDOWN ABORT") == "-ERR No shutdown in progress.");
  CHECK(redis.backend.shut_downs == 0);
  redis.session.received(request({"SHUTDOWN", "NOSAVE"}));
  CHECK(redis.session.output().empty());
  CHECK(redis.session.closing());
  CHECK(redis.backend.shut_downs == 1);
}

TEST_CASE("MEMORY USAGE grows with what a key holds") {
  TestServer redis;
  CHECK(redis.ask("MEMORY USAGE k") == "nil");
  redis.ask("SET k v");
  const int small = std::stoi(redis.ask("MEMORY USAGE k"));
  redis.ask({"SET", "k", std::string(10'000, 'v')});
  CHECK(std::stoi(redis.ask("MEMORY USAGE k")) > small + 9'000);
  Words many{"SADD", "s"};
  for (int i = 0; i < 1000; ++i) {
    many.push_back("member" + std::to_string(i));
  }
  redis.ask(many);
  const int all = std::stoi(redis.ask("MEMORY USAGE s SAMPLES 0"));
  const int sampled = std::stoi(redis.ask("MEMORY USAGE s"));
  CHECK(all > 1000 * 64);
  CHECK(sampled > all * 9 / 10);
  CHECK(sampled < all * 11 / 10);
  CHECK(redis.ask("MEMORY USAGE s SAMPLES -1") == "-ERR syntax error");
  CHECK(redis.ask("MEMORY USAGE s SAMPLES x") == "-ERR value is not an integer or out of range");
  CHECK(redis.ask("MEMORY STATS").starts_with("['total.allocated', "));
}

TEST_CASE("unsupported features are refused with a reason") {
  TestServer redis;
  const std::string no_cluster = "-ERR This instance has cluster support disabled";
  CHECK(redis.ask("CLUSTER INFO") == no_cluster);
  CHECK(redis.ask("CLUSTER KEYSLOT a") == no_cluster);
  CHECK(redis.ask("READONLY") == no_cluster);
  CHECK(redis.ask("SCRIPT DEBUG YES").starts_with("-ERR there is no debugger"));
  CHECK(redis.ask("MODULE LOAD x").starts_with("-ERR there are no modules"));
  CHECK(redis.ask("REPLICAOF NO ONE").starts_with("-ERR nodes do not follow one another"));
  CHECK(redis.ask("SWAPDB 0 1").starts_with("-ERR SWAPDB is not supported"));
  CHECK(redis.ask("DEBUG SLEEP 0").starts_with("-ERR DEBUG is for tests"));
}

TEST_CASE("MONITOR shows a blocking command once, when it begins to wait") {
  TestServer redis;
  resp::Session worker(redis.server, "worker", "server");
  resp::Session producer(redis.server, "producer", "server");
  CHECK(redis.ask("MONITOR") == "OK");
  const auto hears = [&](resp::Session& session, std::string_view command) {
    session.received(request(words(command)));
    redis.backend.end_tick();
    redis.server.resume();
    return std::exchange(redis.session.output(), {});
  };
  CHECK(hears(worker, "BLPOP jobs 0").contains("BLPOP"));
  CHECK_FALSE(hears(producer, "RPUSH jobs one").contains("BLPOP"));
  CHECK(worker.output().contains("one"));
  CHECK(hears(worker, "LLEN jobs").contains("LLEN"));
}

TEST_CASE("MONITOR shows what others run, but no password") {
  TestServer redis;
  resp::Session other(redis.server, "other", "server");
  CHECK(redis.ask("MONITOR") == "OK");
  const auto hears = [&](const Words& command) {
    other.received(request(command));
    redis.backend.end_tick();
    redis.server.resume();
    const std::string lines = std::exchange(redis.session.output(), {});
    return lines.substr(std::min(lines.find('['), lines.size()));
  };
  CHECK(hears({"SET", "k", "a \"b\"\r\n\x01"}) ==
        "[0 other] \"SET\" \"k\" \"a \\\"b\\\"\\r\\n\\x01\"\r\n");
  CHECK(hears({"AUTH", "default", "secret"}) ==
        "[0 other] \"AUTH\" \"(redacted)\" \"(redacted)\"\r\n");
  CHECK(hears({"HELLO", "2", "AUTH", "default", "secret"}) ==
        "[0 other] \"HELLO\" \"2\" \"AUTH\" \"(redacted)\" \"(redacted)\"\r\n");
  CHECK(hears({"CONFIG", "GET", "save"}).empty());  // commands that change the server are not shown
  CHECK(hears({"SET", "k", std::string(1 << 20, 'x')}).size() < 5000);
  // There is a limit for all monitors together in one tick.
  std::vector<std::unique_ptr<resp::Session>> more;
  for (int i = 0; i < 50; ++i) {
    more.push_back(std::make_unique<resp::Session>(redis.server, "more", "server"));
    more.back()->received(request({"MONITOR"}));
  }
  for (int i = 0; i < 150; ++i) {
    other.received(request({"ECHO", std::string(5000, 'x')}));
  }
  CHECK(std::ranges::any_of(more, [](const auto& session) { return session->closing(); }));
}

TEST_CASE("RESET ends MONITOR") {
  TestServer redis;
  CHECK(redis.ask("MONITOR") == "OK");
  redis.raw({"RESET"});
  CHECK(redis.raw({"PING"}) == "+PONG\r\n");
}

TEST_CASE("DEBUG has to be allowed: then SLEEP holds everybody up") {
  resp::Options options = usual_options();
  options.allow_debug = true;
  TestServer redis({}, options);
  resp::Session other(redis.server, "other", "server");
  redis.ask("SET k value");
  CHECK(redis.ask("DEBUG OBJECT k").starts_with("Value at:0x0 refcount:1 encoding:embstr"));
  CHECK(redis.ask("DEBUG SEGFAULT").starts_with("-ERR DEBUG knows"));
  redis.session.received(request({"DEBUG", "SLEEP", "0.5"}));
  other.received(request({"PING"}));
  const auto after_ms = [&](std::uint64_t ms) {
    redis.backend.pass_ms(ms);
    redis.server.resume();
    return redis.session.output() + other.output();
  };
  CHECK(after_ms(400).empty());
  CHECK(after_ms(200) == "+OK\r\n+PONG\r\n");
}

TEST_CASE("WAITAOF says whether writes are on this disk, and on how many others") {
  TestServer redis;
  redis.ask("SET k v");
  CHECK(redis.ask("WAITAOF 1 0 0") == "[1, 0]");
  redis.session.received(request({"WAITAOF", "1", "1", "100"}));
  redis.backend.end_tick();
  CHECK(redis.session.output().empty());
  redis.backend.pass_ms(200);
  redis.server.resume();
  CHECK(std::exchange(redis.session.output(), {}) == "*2\r\n:1\r\n:0\r\n");
  CHECK(redis.ask("WAITAOF 2 0 0").starts_with("-ERR value is out of range"));
}

TEST_CASE("commands of Redis that are not here say what to do instead") {
  TestServer redis;
  const auto error_has = [&](const char* line, const char* part) {
    const std::string answer = redis.ask(line);
    CHECK_MESSAGE((answer.starts_with("-ERR ") && answer.contains(part)), line, ": ", answer);
  };
  error_has("PSYNC ? -1", "kvd with --join");
  error_has("TS.ADD k * 1", "no time series");
  error_has("ft.search i x", "no search index");
  error_has("VADD k VALUES 1 1 e", "no vector sets");
  error_has("LATENCY GRAPH command", "LATENCY HISTORY");
  error_has("CLUSTER MEET h 1", "--join");
  error_has("MEMORY PURGE", "MEMORY STATS");
  error_has("CONFIG REWRITE", "without a config file");
  CHECK(redis.ask("NOSUCH x").starts_with("-ERR unknown command 'NOSUCH'"));
  CHECK(redis.ask("CLIENT NOSUCH").starts_with("-ERR unknown subcommand 'NOSUCH'"));
}

TEST_CASE("INFO shows a checkpoint from BGSAVE until its end") {
  TestServer redis;
  CHECK(redis.ask("SET k v") == "OK");
  CHECK(redis.ask("INFO persistence").contains("rdb_bgsave_in_progress:0"));
  redis.backend.hold_checkpoints = true;
  CHECK(redis.ask("BGSAVE") == "Background saving started");
  CHECK(redis.ask("INFO persistence").contains("rdb_bgsave_in_progress:1"));
  redis.backend.hold_checkpoints = false;
  redis.backend.end_tick();
  CHECK(redis.ask("INFO persistence").contains("rdb_bgsave_in_progress:0"));
}

TEST_CASE("SAVE answers when all is on disk; clients name their library") {
  TestServer redis;
  CHECK(redis.ask("SET k v") == "OK");
  CHECK(redis.ask("SAVE") == "OK");
  CHECK(redis.backend.replica().has_synced(redis.backend.replica().applied()));
  CHECK(redis.ask("BGSAVE") == "Background saving started");
  CHECK(redis.ask("BGREWRITEAOF") == "Background append only file rewriting started");
  CHECK(redis.ask("CLIENT SETINFO LIB-NAME my-lib") == "OK");
  CHECK(redis.ask("CLIENT SETINFO LIB-VER 1.2") == "OK");
  CHECK(redis.ask("CLIENT INFO").contains(" lib-name=my-lib lib-ver=1.2\n"));
  CHECK(redis.ask(Words{"CLIENT", "SETINFO", "LIB-NAME", "my lib"}).starts_with("-ERR lib-name"));
  CHECK(redis.ask("CLIENT SETINFO LIB x") == "-ERR Unrecognized option 'LIB'");
}

TEST_CASE("CONFIG RESETSTAT also clears the figures of the node") {
  TestServer redis;
  redis.backend.told.bytes_received = 500;
  redis.backend.told.connections_rejected = 3;
  CHECK(redis.ask("INFO stats").contains("total_net_input_bytes:500\r\n"));
  CHECK(redis.ask("CONFIG RESETSTAT") == "OK");
  redis.backend.told.bytes_received = 510;
  const std::string stats = redis.ask("INFO stats");
  CHECK(stats.contains("total_net_input_bytes:10\r\n"));
  CHECK(stats.contains("rejected_connections:0\r\n"));
}

TEST_CASE("INFO has every field that exporters read") {
  TestServer redis;
  const std::string all = redis.ask("INFO everything");
  for (const char* field : {"uptime_in_seconds",
                            "connected_clients",
                            "blocked_clients",
                            "used_memory",
                            "maxmemory",
                            "mem_fragmentation_ratio",
                            "loading",
                            "rdb_changes_since_last_save",
                            "rdb_bgsave_in_progress",
                            "rdb_last_save_time",
                            "rdb_last_bgsave_status",
                            "aof_enabled",
                            "aof_rewrite_in_progress",
                            "aof_last_bgrewrite_status",
                            "aof_last_write_status",
                            "total_connections_received",
                            "total_commands_processed",
                            "instantaneous_ops_per_sec",
                            "total_net_input_bytes",
                            "rejected_connections",
                            "sync_full",
                            "expired_keys",
                            "evicted_keys",
                            "keyspace_hits",
                            "keyspace_misses",
                            "pubsub_channels",
                            "latest_fork_usec",
                            "role",
                            "connected_slaves",
                            "master_repl_offset",
                            "repl_backlog_size",
                            "used_cpu_sys",
                            "used_cpu_user_children",
                            "cluster_enabled",
                            "tracking_total_keys"}) {
    CHECK_MESSAGE(all.contains("\n" + std::string(field) + ":"), field);
  }
}

TEST_CASE("deleted keys cost a scan nothing") {
  TestServer redis;
  for (int i = 0; i < 3000; ++i) {
    CHECK(redis.ask("SADD t" + std::to_string(i) + " x") == "1");
    CHECK(redis.ask("DEL t" + std::to_string(i)) == "1");
  }
  CHECK(redis.ask("SET k v") == "OK");
  CHECK(redis.ask("SCAN 0") == "['0', ['k']]");
}

TEST_CASE("a string that was changed in place is raw") {
  TestServer redis;
  CHECK(redis.ask("SET k hello") == "OK");
  CHECK(redis.ask("OBJECT ENCODING k") == "'embstr'");
  CHECK(redis.ask("SETRANGE k 1 a") == "5");
  CHECK(redis.ask("OBJECT ENCODING k") == "'raw'");
  CHECK(redis.ask("SET k other") == "OK");
  CHECK(redis.ask("OBJECT ENCODING k") == "'embstr'");
  CHECK(redis.ask("APPEND new x") == "1");
  CHECK(redis.ask("OBJECT ENCODING new") == "'embstr'");
}

}  // namespace
}  // namespace starling::test
