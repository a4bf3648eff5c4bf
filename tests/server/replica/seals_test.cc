// Ended processes: their origins are closed, sealed, and removed from version vectors (R8.1).
#include "server/replica/replication/seals/seal_promises.h"
#include "server/replica/replication/seals/sealed_origins.h"
#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

using replica::SealedOrigins;
using replica::SealPromises;

const Origin first{1, 5, 7};
const Origin second{1, 6, 8};

VersionVector upto(std::initializer_list<Dot> dots) {
  VersionVector vector;
  for (const Dot& dot : dots) {
    vector.advance(dot);
  }
  return vector;
}

TEST_CASE("a promise lets in what was told, and nothing beyond it") {
  SealPromises promises;
  CHECK(promises.allows({first, 100}));
  CHECK(promises.close(1, 5, upto({{first, 3}, {second, 9}})));
  CHECK(promises.allows({first, 3}));
  CHECK_FALSE(promises.allows({first, 4}));
  CHECK_FALSE(promises.allows({{1, 4, 1}, 1}));  // no entry of this origin was reported
  CHECK(promises.allows({second, 100}));
  CHECK(promises.allows({{2, 5, 7}, 100}));
  CHECK_FALSE(promises.close(1, 5, upto({{first, 2}})));
  CHECK(promises.close(1, 5, upto({{first, 4}})));
  CHECK(promises.allows({first, 4}));
}

TEST_CASE("promises are the same after a restart") {
  SealPromises promises;
  promises.close(1, 5, upto({{first, 3}}));
  promises.close(1, 6, upto({{first, 3}, {second, 9}}));
  auto again = SealPromises::decode(promises.encode());
  REQUIRE(again);
  CHECK(again->allows({second, 9}));
  CHECK_FALSE(again->allows({second, 10}));
  CHECK_FALSE(SealPromises::decode(promises.encode() + "x"));
  CHECK_FALSE(SealPromises::decode(""));
}

TEST_CASE("a sealed origin needs no promise") {
  SealPromises promises;
  promises.close(1, 6, upto({{first, 3}, {second, 9}}));
  VersionVector sealed;
  sealed.seal(1, 5);
  promises.drop_sealed(1, sealed);
  CHECK(promises.find(1)->upto == upto({{second, 9}}));
  CHECK(promises.closed(first));
}

TEST_CASE("where origins ended is known of the latest, and of none from before this node came") {
  SealedOrigins ends;
  Seal seal{1, 100, {}};
  for (std::uint32_t epoch = 11; epoch <= 100; ++epoch) {
    seal.ends.push_back({{1, epoch, 7}, epoch, 0});
  }
  ends.note(seal, 10);
  ends.note({1, 200, {}}, 100);             // these origins had no entries
  ends.note({1, 100, {{first, 9, 0}}}, 0);  // a replayed seal
  CHECK(ends.of({1, 100, 7}) == 100);
  CHECK(ends.of({1, 85, 7}) == 85);
  CHECK_FALSE(ends.of({1, 84, 7}));
  CHECK(ends.of({1, 150, 7}) == 0);
  CHECK_FALSE(ends.of({1, 201, 7}));
  CHECK_FALSE(ends.of({2, 1, 7}));
  ends.note({2, 9, {}}, 5);
  CHECK_FALSE(ends.of({2, 5, 7}));
  CHECK(ends.of({2, 6, 7}) == 0);
  VersionVector applied;
  applied.seal(1, 200);
  applied.seal(3, 4);
  const VersionVector bound = ends.upper_bound(applied);
  CHECK(bound.covers({{1, 100, 7}, 100}));
  CHECK_FALSE(bound.covers({{1, 100, 7}, 101}));
  CHECK_FALSE(bound.covers({{1, 150, 7}, 1}));
  CHECK(bound.covers({{1, 84, 7}, 999}));  // forgotten
  CHECK(bound.covers({{3, 4, 7}, 999}));   // never known
  const auto again = SealedOrigins::decode(ends.encode());
  REQUIRE(again);
  CHECK(again->of({1, 150, 7}) == 0);
  CHECK_FALSE(again->of({2, 5, 7}));
  CHECK_FALSE(SealedOrigins::decode(""));
}

TEST_CASE("where origins ended is learned from others") {
  SealedOrigins ours;
  ours.note({1, 9, {{first, 3, 0}}}, 0);
  SealedOrigins theirs;
  theirs.note({1, 9, {{first, 3, 0}}}, 0);
  theirs.note({1, 20, {{{1, 15, 7}, 4, 0}}}, 9);
  CHECK(ours.join(theirs));
  CHECK_FALSE(ours.join(theirs));
  CHECK(ours.of(first) == 3);
  CHECK(ours.of({1, 15, 7}) == 4);
  SealedOrigins later;
  later.note({1, 40, {{{1, 35, 7}, 5, 0}}}, 30);
  CHECK(ours.join(later));
  CHECK_FALSE(ours.of({1, 25, 7}));
  CHECK(ours.of({1, 35, 7}) == 5);
  CHECK_FALSE(ours.join(theirs));
}

// The size of the message about the next write of a node.
std::size_t bytes_of_next(TestCluster& cluster, const std::string& name, const std::string& to) {
  cluster.sent.clear();
  cluster.ask(name, set("k", "v"));
  REQUIRE(cluster.converge());
  const auto pushes = cluster.messages<wire::Push>(name, to);
  REQUIRE_FALSE(pushes.empty());
  std::string bytes;
  put_run(bytes, pushes.back().run);
  return bytes.size();
}

#ifdef STARLING_SANITIZED
constexpr std::size_t restarts =
    200;  // each tick is slow with so many origins; a thousand took minutes
#else
constexpr std::size_t restarts = 1000;
#endif

TEST_CASE("after 1,000 restarts a version vector has one component for each node again") {
  TestCluster cluster;
  cluster.add("a");
  cluster.add("b", {"a"});
  cluster.add("c", {"a"});
  cluster.run_ms(1000);
  cluster.ask("a", set("k", "v"));
  cluster.ask("c", set("k", "v"));
  REQUIRE(cluster.converge());
  const std::size_t before = bytes_of_next(cluster, "b", "c");
  for (std::size_t i = 0; i < restarts; ++i) {
    cluster.restart("a");
    cluster.now.unix_ms += 1000;
    cluster.ask("a", set("k", std::to_string(i)));
    cluster.sent.clear();
    if (i % 100 == 99) {
      REQUIRE(cluster.converge());
    }
  }
  REQUIRE(cluster.converge());
  CHECK(cluster.view("b").applied.components().size() > restarts * 9 / 10);
  REQUIRE(cluster.within_ms(30'000, [&] {
    return cluster.view("c").applied.components().size() == 3 &&
           cluster.view("b").applied.components().size() == 3;
  }));
  CHECK(cluster.view("b").applied.seals().size() == 1);
  (void)bytes_of_next(cluster, "b", "c");  // this message also has the seal
  CHECK(bytes_of_next(cluster, "b", "c") <= before + 16);
  CHECK(cluster.text("b", get("k")) == "v");
  cluster.restart("b");
  REQUIRE(cluster.converge());
  CHECK(cluster.view("b").applied.components().size() <= 4);
}

TEST_CASE("nothing is sealed while a member is unreachable, and it is once that one is back") {
  TestCluster cluster;
  cluster.add("a");
  cluster.add("b", {"a"});
  cluster.add("c", {"a"});
  cluster.run_ms(1000);
  cluster.ask("a", set("k", "v"));
  REQUIRE(cluster.converge());
  cluster.kill("c");
  cluster.restart("a");
  cluster.ask("a", set("k", "w"));
  cluster.run_ms(30'000);
  CHECK(cluster.view("a").applied.seals().empty());
  cluster.restart("c");
  REQUIRE(cluster.within_ms(30'000, [&] { return !cluster.view("c").applied.seals().empty(); }));
  CHECK(cluster.text("c", get("k")) == "w");
}

TEST_CASE("a node that comes after a seal gets the state, whatever the logs still hold") {
  TestCluster cluster;
  cluster.add("a");
  cluster.ask("a", set("old", "v"));
  cluster.restart("a");
  cluster.ask("a", set("new", "w"));
  REQUIRE(cluster.within_ms(30'000, [&] { return !cluster.view("a").applied.seals().empty(); }));
  cluster.add("b", {"a"});
  REQUIRE(cluster.within_ms(10'000, [&] { return cluster.view("b").ready; }));
  CHECK(cluster.text("b", get("old")) == "v");
  CHECK(cluster.text("b", get("new")) == "w");
  CHECK(cluster.view("b").applied == cluster.view("a").applied);
}

}  // namespace
}  // namespace starling::test
