// The changes of other nodes that keyspace notifications report (decision 0025).
#include "server/replica/state_machine/observers/keyspace_events.h"

#include <vector>

#include "tests/server/replica/test_cluster.h"
#include "tests/server/replica/test_group.h"

namespace starling::test {
namespace {

// Two groups with the same data. The first listens to the writes of the second.
struct ListenerAndPeer {
  ListenerAndPeer() {
    peer.run({set("text", "old"), incr("counter"), set_add("set", {"x", "y"}),
              hash_set("hash", {"f", "1"}), hash_incr("hash", "visits")});
    listener.pull_from(peer);
    listener->observers().keyspace_events().watch(true);
  }

  // For example "kill counter", "remove set".
  List heard_of(std::vector<Command> here, std::vector<Command> there) {
    listener.run(std::move(here));
    (void)listener->observers().keyspace_events().take();
    peer.run(std::move(there));
    listener.pull_from(peer);
    List heard;
    for (const auto& change : listener->observers().keyspace_events().take()) {
      heard.push_back(change.is_kill ? "kill " : change.added ? "add " : "remove ");
      heard.back() += change.key.key.view();
    }
    return heard;
  }

  TestGroup listener{1};
  TestGroup peer{2};
};

TEST_CASE_FIXTURE(ListenerAndPeer, "a key that both nodes delete is not reported again") {
  const std::vector deletes{del("text"), del("counter"), del("set"), del("hash")};
  CHECK(heard_of(deletes, deletes) == List{});
}

TEST_CASE_FIXTURE(ListenerAndPeer, "an element that both nodes remove is not reported again") {
  const std::vector removals{set_remove("set", {"x"}), hash_del("hash", {"visits"})};
  CHECK(heard_of(removals, removals) == List{});
}

TEST_CASE_FIXTURE(ListenerAndPeer, "a late delete of a key that was made anew is not reported") {
  const std::vector deletes{del("text"), del("counter"), del("set")};
  listener.run(deletes);
  CHECK(heard_of({set("text", "new"), incr("counter"), set_add("set", {"x"})}, deletes) == List{});
  CHECK(listener.text(get("counter")) == "1");
}

TEST_CASE_FIXTURE(ListenerAndPeer, "a concurrent delete is reported if it removes a value") {
  CHECK(heard_of({incr("counter"), set_add("set", {"z"})},
                 {del("text"), del("counter"), del("set"), hash_del("hash", {"visits"})}) ==
        List{"kill text", "kill counter", "remove counter", "kill set", "remove hash"});
}

TEST_CASE_FIXTURE(ListenerAndPeer, "a concurrent entry may remove what it has added itself") {
  CHECK(heard_of({incr("counter")}, {set("new", "v"), incr("counter"), del("new")}) ==
        List{"add new", "add counter", "kill new"});
}

TEST_CASE("the seal that follows a restart is reported as no change of a key") {
  TestCluster cluster;
  meet(cluster, {"b"});
  cluster.ask("a", set("k", "v"));
  REQUIRE(cluster.converge());
  cluster.restart("a");
  cluster.ask("a", set("k", "w"));
  REQUIRE(cluster.converge());
  for (const char* name : {"a", "b"}) {
    cluster.at(name).replica->keyspace_events().watch(true);
  }
  REQUIRE(cluster.within_ms(30'000, [&] { return !cluster.view("b").applied.seals().empty(); }));
  for (const char* name : {"a", "b"}) {
    CHECK(cluster.at(name).replica->keyspace_events().take().empty());
  }
}

}  // namespace
}  // namespace starling::test
