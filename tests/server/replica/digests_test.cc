// Digests for several requesters, and the rows that are read for them (R7.2).
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

constexpr std::size_t rows_per_job = 10;

// Clients that request a status with digests without blocking the test.
class DigestClients {
 public:
  explicit DigestClients(TestCluster& cluster) : cluster_(cluster) {}

  replica::RequestId ask(const std::string& node, std::uint32_t wait_ms) {
    wire::Request request;
    request.deadline_ms = wait_ms;
    request.commands = {command(CommandCode::status, "", {}, 1)};
    cluster_.at(node).replica->step(replica::ClientRequest{++last_, std::move(request)},
                                    cluster_.now);
    cluster_.settle();
    return last_;
  }
  void leave(const std::string& node, replica::RequestId id) {
    cluster_.at(node).replica->step(replica::ClientGone{{id}}, cluster_.now);
    cluster_.settle();
  }
  std::optional<std::string> answer(const std::string& node, replica::RequestId id) {
    const auto& responses = cluster_.at(node).responses;
    const auto found = responses.find(id);
    return found == responses.end()
               ? std::nullopt
               : std::optional(std::get<std::string>(found->second.results.front()));
  }

 private:
  TestCluster& cluster_;
  replica::RequestId last_ = 1'000'000;
};

void add_with_keys(TestCluster& cluster, const std::string& name, int keys) {
  replica::Config config;
  config.digest_rows = rows_per_job;
  cluster.add(name, {}, config);
  for (int i = 0; i < keys; ++i) {
    cluster.ask(name, set("key" + std::to_string(i), "v"));
  }
}

// Returns how many jobs there were.
std::size_t run_snapshot_jobs(TestCluster& cluster, std::size_t max = 100) {
  std::size_t jobs = 0;
  for (; !cluster.snapshot_jobs.empty() && jobs < max; ++jobs) {
    cluster.run_snapshot_job();
  }
  return jobs;
}

TEST_CASE("one digest serves all who ask for it") {
  TestCluster cluster;
  add_with_keys(cluster, "a", 95);
  DigestClients clients(cluster);
  cluster.keeps_snapshot_jobs = true;
  const auto first = clients.ask("a", 60'000);
  std::vector<replica::RequestId> others;
  for (int i = 0; i < 20; ++i) {
    others.push_back(clients.ask("a", 60'000));
    CHECK(cluster.snapshot_jobs.size() == 1);
  }
  const std::size_t jobs = run_snapshot_jobs(cluster);
  CHECK(jobs >= 95 / rows_per_job);
  CHECK(jobs <= 95 / rows_per_job + 2);
  const auto answer = clients.answer("a", first);
  REQUIRE(answer);
  CHECK_MESSAGE(answer->contains("\"digest\""), *answer);
  CHECK_MESSAGE(answer->contains("\"cells\":95"), *answer);
  for (const auto id : others) {
    CHECK(clients.answer("a", id) == answer);
  }
}

TEST_CASE("a digest has every write from before the question") {
  TestCluster cluster;
  add_with_keys(cluster, "a", 25);
  DigestClients clients(cluster);
  cluster.keeps_snapshot_jobs = true;
  const auto early = clients.ask("a", 60'000);
  cluster.run_snapshot_job();  // takes the snapshot for the first digest
  cluster.ask("a", set("new", "v"));
  const auto late = clients.ask("a", 60'000);
  run_snapshot_jobs(cluster);
  REQUIRE(clients.answer("a", early));
  CHECK(clients.answer("a", early)->contains("\"cells\":25"));
  REQUIRE(clients.answer("a", late));
  CHECK(clients.answer("a", late)->contains("\"cells\":26"));
}

TEST_CASE("a digest that nobody waits for ends, and goes on for the next who asks") {
  TestCluster cluster;
  add_with_keys(cluster, "a", 95);
  DigestClients clients(cluster);
  cluster.keeps_snapshot_jobs = true;
  const auto leaves = clients.ask("a", 60'000);
  cluster.run_snapshot_job();
  REQUIRE(cluster.snapshot_jobs.size() == 1);
  clients.leave("a", leaves);
  cluster.run_snapshot_job();
  CHECK(cluster.snapshot_jobs.empty());
  CHECK_FALSE(clients.answer("a", leaves));

  clients.ask("a", 1000);
  cluster.run_snapshot_job();
  cluster.run_ms(1000);  // the timeout of this request has passed
  cluster.run_snapshot_job();
  CHECK(cluster.snapshot_jobs.empty());

  const auto stays = clients.ask("a", 60'000);
  const std::size_t jobs = run_snapshot_jobs(cluster);
  CHECK(jobs <= 95 / rows_per_job + 2 - 4);  // four parts had been read
  REQUIRE(clients.answer("a", stays));
  CHECK(clients.answer("a", stays)->contains("\"cells\":95"));
}

TEST_CASE("another node's question ends with the time of the client behind it") {
  TestCluster cluster;
  add_with_keys(cluster, "a", 95);
  replica::Config config;
  config.digest_rows = rows_per_job;
  cluster.add("b", {"a"}, config);
  REQUIRE(cluster.converge());
  cluster.run_ms(1000);
  DigestClients clients(cluster);
  cluster.keeps_snapshot_jobs = true;
  clients.ask("b", 1000);
  CHECK(cluster.snapshot_jobs.size() == 2);  // one on each node
  cluster.run_ms(1000);
  run_snapshot_jobs(cluster, 2);
  CHECK(cluster.snapshot_jobs.empty());
}

TEST_CASE("a question that has ended with its connection is asked on the next one") {
  TestCluster cluster;
  add_with_keys(cluster, "a", 95);
  cluster.add("b", {"a"});
  REQUIRE(cluster.converge());
  DigestClients clients(cluster);
  int questions = 0;
  cluster.network = [&](const std::string&, const std::string&, wire::PeerMessage& message) {
    return !std::holds_alternative<wire::DigestRequest>(message) || ++questions > 1;
  };
  cluster.keeps_snapshot_jobs = true;
  const auto status = clients.ask("a", 60'000);
  cluster.restart("b");
  cluster.run_ms(3000);
  run_snapshot_jobs(cluster);
  CHECK(questions == 2);
  CHECK(clients.answer("a", status));
}

TEST_CASE("a node that connects after the question is not equal until it has answered") {
  TestCluster cluster;
  add_with_keys(cluster, "a", 95);
  DigestClients clients(cluster);
  cluster.keeps_snapshot_jobs = true;
  const auto alone = clients.ask("a", 60'000);
  run_snapshot_jobs(cluster);
  CHECK_MESSAGE(clients.answer("a", alone)->contains("\"converged\":true"), "nobody else is there");

  const auto early = clients.ask("a", 60'000);
  cluster.add("b", {"a"});
  REQUIRE(cluster.within_ms(
      2000, [&] { return !cluster.at("a").replica->view(cluster.now).peers.empty(); }));
  REQUIRE(cluster.view("a").peers.front().connected);
  run_snapshot_jobs(cluster);
  REQUIRE(clients.answer("a", early));
  CHECK_MESSAGE(clients.answer("a", early)->contains("],\"converged\":false"),
                *clients.answer("a", early));

  cluster.keeps_snapshot_jobs = false;
  REQUIRE(cluster.converge());
  const auto late = clients.ask("a", 60'000);
  REQUIRE(clients.answer("a", late));
  CHECK_MESSAGE(clients.answer("a", late)->contains("],\"converged\":true"),
                *clients.answer("a", late));
}

}  // namespace
}  // namespace starling::test
