#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

using replica::TracedStep;

void write(TestCluster& cluster, const std::string& node, const std::string& trace) {
  wire::Request request;
  request.commands = {set("k", "v")};
  const auto response = cluster.ask(node, std::move(request), 1000, trace);
  REQUIRE(response);
  REQUIRE(std::holds_alternative<wire::Ok>(response->results.front()));
}

// For example "apply of a: one", in order. Forgets the steps.
std::vector<std::string> steps(TestCluster& cluster, const std::string& node) {
  std::vector<std::string> out;
  for (const TracedStep& step : std::exchange(cluster.at(node).traced, {})) {
    CHECK(step.begin_us > 0);
    CHECK(step.begin_us <= step.end_us);
    const char* kind = step.kind == TracedStep::Kind::sync   ? "sync"
                       : step.kind == TracedStep::Kind::send ? "send to "
                                                             : "apply of ";
    const char* end = step.end == TracedStep::End::done              ? ""
                      : step.end == TracedStep::End::connection_lost ? ", lost"
                                                                     : ", out of sight";
    out.push_back(kind + step.member + ": " + step.trace + end);
  }
  std::ranges::sort(out);
  return out;
}

using Steps = std::vector<std::string>;

TEST_CASE("a traced write is followed to the disk and to each member, others are not") {
  TestCluster cluster;
  meet(cluster, {"b", "c"});
  write(cluster, "a", "");
  cluster.run_ms(500);
  CHECK(steps(cluster, "a").empty());
  write(cluster, "a", "one");
  cluster.run_ms(500);
  CHECK(steps(cluster, "a") == Steps{"send to b: one", "send to c: one", "sync: one"});
  CHECK(steps(cluster, "b") == Steps{"apply of a: one"});
  CHECK(steps(cluster, "c") == Steps{"apply of a: one"});
  write(cluster, "b", "two");
  write(cluster, "a", "");
  cluster.run_ms(500);
  CHECK(steps(cluster, "a") == Steps{"apply of b: two"});
  CHECK(steps(cluster, "b") == Steps{"send to a: two", "send to c: two", "sync: two"});
}

TEST_CASE("a request that reads has no steps") {
  TestCluster cluster;
  meet(cluster, {"b"});
  wire::Request request;
  request.commands = {get("k")};
  REQUIRE(cluster.ask("a", std::move(request), 1000, "read"));
  cluster.run_ms(500);
  CHECK(steps(cluster, "a").empty());
}

TEST_CASE("a send ends with its connection, and the member gets the write with the next one") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage& message) {
    return !std::holds_alternative<wire::Push>(message);
  };
  write(cluster, "a", "one");
  cluster.run_ms(100);
  CHECK(steps(cluster, "a") == Steps{"sync: one"});
  cluster.restart("b");
  cluster.run_ms(100);
  CHECK(steps(cluster, "a") == Steps{"send to b: one, lost"});
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage&) { return true; };
  REQUIRE(cluster.converge());
  cluster.run_ms(2000);
  const Steps sent = steps(cluster, "a");
  REQUIRE_FALSE(sent.empty());
  CHECK(sent.back() == "send to b: one");
  CHECK(steps(cluster, "b") == Steps{"apply of a: one"});
}

TEST_CASE("a restart does not record the writes of the log again") {
  TestCluster cluster;
  meet(cluster, {"b"});
  write(cluster, "a", "one");
  cluster.run_ms(500);
  (void)steps(cluster, "a");
  (void)steps(cluster, "b");
  cluster.restart("a");
  cluster.restart("b");
  cluster.run_ms(2000);
  CHECK(steps(cluster, "a").empty());
  CHECK(steps(cluster, "b").empty());
  CHECK(cluster.text("b", get("k")) == "v");
}

TEST_CASE("the writes under way to a member are bounded, and the oldest go out of sight") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.network = [](const std::string&, const std::string&, wire::PeerMessage& message) {
    return !std::holds_alternative<wire::Push>(message) &&
           !std::holds_alternative<wire::Ack>(message);
  };
  constexpr std::size_t bound = 4096;
  for (std::size_t i = 0; i < bound + 10; ++i) {
    write(cluster, "a", std::to_string(i));
  }
  cluster.run_ms(3);  // the last ones have waited for more
  const Steps all = steps(cluster, "a");
  CHECK(std::ranges::count_if(
            all, [](const std::string& step) { return step.ends_with(", out of sight"); }) == 10);
  CHECK(std::ranges::find(all, "send to b: 0, out of sight") != all.end());
}

}  // namespace
}  // namespace starling::test
