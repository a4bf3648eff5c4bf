// Durations of commands: LATENCY and INFO latencystats.
#include "server/resp/latency_histogram.h"
#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

using resp::LatencyHistogram;

TEST_CASE("a histogram finds a percentile within a quarter, and counts to powers of two exactly") {
  LatencyHistogram histogram;
  CHECK(histogram.percentile(50) == 0);
  for (std::uint64_t us = 1; us <= 1000; ++us) {
    histogram.note(us);
  }
  CHECK(histogram.total() == 1000);
  for (const unsigned power : {0u, 1u, 2u, 5u, 9u}) {
    CHECK(histogram.within(power) == 1u << power);
  }
  CHECK(histogram.within(10) == 1000);
  for (const double percent : {0.1, 50.0, 99.0, 99.9, 100.0}) {
    const auto found = static_cast<double>(histogram.percentile(percent));
    CHECK(found >= percent * 10);
    CHECK(found <= percent * 10 * 1.25);
  }
}

TEST_CASE("a histogram takes any duration") {
  LatencyHistogram histogram;
  histogram.note(0);
  histogram.note(~std::uint64_t{0});
  CHECK(histogram.total() == 2);
  CHECK(histogram.within(0) == 1);
  CHECK(histogram.percentile(100) > std::uint64_t{86'400} * 1'000'000);
}

TEST_CASE("LATENCY HISTOGRAM and INFO latencystats show how long commands took") {
  TestServer redis;
  const auto slow = [&](std::uint64_t us, std::initializer_list<const char*> commands) {
    redis.backend.us_per_look = us;  // the clock is read once during a command
    redis.ask("PING");
    for (const char* const command : commands) {
      redis.ask(command);
    }
  };
  slow(20, {"SET k v", "SET k v"});
  slow(200, {"SET k v", "CONFIG GET port"});
  redis.backend.us_per_look = 0;
  const std::string of_set = "['set', ['calls', 3, 'histogram_usec', [33, 2, 264, 3]]]";
  CHECK(redis.ask("LATENCY HISTOGRAM SET") == of_set);
  CHECK(redis.ask("LATENCY HISTOGRAM nosuch set") == of_set);
  CHECK(redis.ask("LATENCY HISTOGRAM config").starts_with("['config|get', ['calls', 1, "));
  CHECK(redis.ask("LATENCY HISTOGRAM get") == "[]");
  CHECK(redis.ask("LATENCY HISTOGRAM").contains("'set', ['calls', 3, "));
  CHECK(redis.ask("INFO latencystats")
            .contains("latency_percentiles_usec_set:p50=20.000,p99=224.000,p99.9=224.000\r\n"));
  CHECK(redis.ask("INFO").find("# Latencystats") == std::string::npos);

  CHECK(redis.ask({"CONFIG", "SET", "latency-tracking-info-percentiles", "0.0 66.60 70"}) == "OK");
  CHECK(redis.ask("INFO latencystats").contains("_set:p0=20.000,p66.6=20.000,p70=224.000\r\n"));
  for (const char* const wrong : {"101", "-1", "x", "nan", "50  90"}) {
    CHECK(redis.ask({"CONFIG", "SET", "latency-tracking-info-percentiles", wrong})
              .starts_with("-ERR CONFIG SET failed"));
  }
  CHECK(redis.ask("CONFIG SET latency-tracking no") == "OK");
  CHECK(redis.ask("INFO latencystats") == "'# Latencystats\r\n'");
  CHECK(redis.ask("CONFIG RESETSTAT") == "OK");
  CHECK(redis.ask("LATENCY HISTOGRAM set") == "[]");
}

TEST_CASE("the latency monitor keeps the longest delay of each of the latest 160 seconds") {
  resp::LatencyMonitor monitor;
  const resp::CommandInfo& keys = *resp::find_command("keys");
  monitor.note(keys, 900'000, 0);
  CHECK(monitor.events().empty());
  monitor.threshold_ms = 10;
  monitor.note(keys, 9'999, 0);
  CHECK(monitor.events().empty());
  monitor.note(keys, 500'000, 0);
  for (std::uint64_t second = 1; second <= 160; ++second) {
    for (const std::uint64_t us : {10'000U, 30'000U, 20'000U}) {
      monitor.note(keys, us, second * 1000 + us / 1000);
    }
  }
  const auto& [samples, longest_ms] = monitor.events().at("command");
  CHECK(samples.size() == 160);
  CHECK(samples.front().unix_s == 1);
  CHECK(samples.back().ms == 30);
  CHECK(longest_ms == 500);
}

TEST_CASE("LATENCY LATEST, HISTORY and DOCTOR show slow commands until LATENCY RESET") {
  TestServer redis;
  CHECK(redis.ask("LATENCY DOCTOR").starts_with("'The monitor is off."));
  CHECK(redis.ask("CONFIG SET latency-monitor-threshold 2") == "OK");
  const std::string second = std::to_string(redis.backend.now().unix_ms / 1000);
  redis.backend.us_per_look = 3000;
  redis.ask("PING");
  redis.ask("CONFIG GET port");
  redis.backend.us_per_look = 0;
  CHECK(redis.ask("LATENCY LATEST") ==
        "[['command', " + second + ", 3, 3], ['fast-command', " + second + ", 3, 3]]");
  CHECK(redis.ask("LATENCY HISTORY command") == "[[" + second + ", 3]]");
  CHECK(redis.ask("LATENCY DOCTOR").contains("latest delay 3 ms"));
  CHECK(redis.ask("LATENCY RESET command fork") == "1");
  CHECK(redis.ask("LATENCY HISTORY command") == "[]");
  CHECK(redis.ask("LATENCY RESET") == "1");
  CHECK(redis.ask("LATENCY LATEST") == "[]");
}

TEST_CASE("SLOWLOG has DEBUG SLEEP with the time that it slept") {
  resp::Options options;
  options.allow_debug = true;
  TestServer redis({}, options);
  redis.session.received(request({"DEBUG", "SLEEP", "0.2"}));
  redis.backend.pass_ms(200);
  redis.server.resume();
  CHECK(std::exchange(redis.session.output(), {}) == "+OK\r\n");
  CHECK(redis.ask("SLOWLOG GET").contains(", 200000, ['DEBUG', 'SLEEP', '0.2']"));
}

}  // namespace
}  // namespace starling::test
