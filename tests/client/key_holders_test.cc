#include "client/kvctl/redis/replication/key_holders.h"

#include <algorithm>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace starling::migration {
namespace {

using Words = std::vector<std::string>;

// Two masters; the slot of "k" moves from a to b.
struct World {
  ClusterMap map;
  KeyHolders holders{[this] { return map; }};
  std::uint64_t reads = 0;
  KeyHolders::Takeover takeover;
  std::uint16_t slot = resp::key_slot("k");

  World() {
    map.owners.assign(cluster_slots, "a");
    holders.begin(map);
  }
  void open() { map.moves[slot] = "b"; }
  void close() {
    map.moves.clear();
    map.owners[slot] = "b";
  }
  Words filtered(const std::string& master, Words words, std::uint32_t db = 0) {
    takeover = holders.filter(master, db, words, ++reads);
    return words;
  }
};

TEST_CASE("changes of the old master do not count once the new one has the key") {
  World world;
  CHECK(world.filtered("a", {"INCR", "k"}) == Words{"INCR", "k"});
  world.open();
  CHECK(world.filtered("b", {"RESTORE", "k", "0", "bytes"}).size() == 4);
  CHECK(world.takeover.happened);
  CHECK(world.takeover.new_keys.empty());
  CHECK(world.filtered("a", {"INCR", "k"}).empty());  // older than the RESTORE
  CHECK(world.filtered("a", {"DEL", "k", "other"}) == Words{"DEL", "other"});
  CHECK(world.filtered("b", {"INCR", "k"}) == Words{"INCR", "k"});
  world.close();
  CHECK(world.filtered("a", {"DEL", "k"}).empty());
}

TEST_CASE("a DEL that comes before the RESTORE of the new master does no harm") {
  World world;
  world.open();
  CHECK(world.filtered("a", {"DEL", "k"}) == Words{"DEL", "k"});
  CHECK(world.filtered("b", {"RESTORE", "k", "0", "bytes"}).size() == 4);
}

TEST_CASE("keys that are new in a slot that moves or has moved count") {
  World world;
  CHECK(world.filtered("b", {"SET", "k", "1"}).empty());
  world.open();
  CHECK(world.filtered("b", {"INCR", "k"}).size() == 2);
  CHECK(world.takeover.new_keys ==
        std::vector<KeyName>{{0, "k"}});  // what the old master had is gone
  CHECK(world.filtered("a", {"DEL", "k"}).empty());
  World closed;
  closed.close();
  CHECK(closed.filtered("b", {"SET", "k", "1"}).size() == 3);
}

TEST_CASE("a key that is in two copies comes from its new master") {
  World world;
  world.open();
  world.holders.begin(world.map);
  CHECK(world.holders.accepts_copy("a", {0, "k"}, false));
  CHECK(world.holders.accepts_copy("b", {0, "k"}, false));
  CHECK_FALSE(world.holders.accepts_copy("a", {0, "k"}, false));
  World closed;
  closed.close();
  closed.holders.begin(closed.map);
  CHECK_FALSE(closed.holders.accepts_copy("a", {0, "k"}, false));
  CHECK(closed.holders.accepts_copy("b", {0, "k"}, false));
}

TEST_CASE("keys of one name move in each database by themselves") {
  World world;
  world.open();
  CHECK(world.filtered("b", {"RESTORE", "k", "0", "bytes"}, 2).size() == 4);
  CHECK(world.filtered("a", {"INCR", "k"}, 2).empty());
  CHECK(world.filtered("a", {"INCR", "k"}, 0).size() == 2);
}

TEST_CASE("the destination of a RENAME at the new master is not taken for a new key later") {
  World world;
  world.close();
  CHECK(world.filtered("b", {"RESTORE", "k", "0", "bytes"}).size() == 4);
  CHECK(world.filtered("b", {"RENAME", "k", "{k}2"}).size() == 3);
  CHECK(world.filtered("b", {"INCR", "{k}2"}).size() == 2);
  CHECK(world.takeover.new_keys.empty());
}

TEST_CASE("an old change of two keys does not touch the one that the new master has already") {
  World world;
  world.close();
  CHECK(world.filtered("b", {"RESTORE", "k", "0", "bytes"}).size() == 4);
  CHECK(world.filtered("a", {"LMOVE", "{k}2", "k", "LEFT", "LEFT"}).empty());
  CHECK(world.takeover.new_keys == std::vector<KeyName>{{0, "{k}2"}});
  CHECK(world.filtered("a", {"RPUSH", "{k}2", "old"}).empty());
  CHECK(world.filtered("b", {"RPUSH", "{k}2", "new"}).size() == 3);
}

TEST_CASE("a key that has moved once is not read again, in whatever order the streams come") {
  for (const bool old_master_first : {true, false}) {
    World world;
    world.close();
    if (old_master_first) {
      world.filtered("a", {"DEL", "k"});
    }
    world.filtered("b", {"RESTORE", "k", "0", "bytes"});
    if (!old_master_first) {
      world.filtered("a", {"DEL", "k"});
    }
    CHECK(world.holders.settle(world.map).empty());
    CHECK(world.filtered("b", {"INCR", "k"}).size() == 2);
    CHECK_FALSE(world.takeover.happened);  // b is the first master now
  }
}

TEST_CASE("a key that has moved there and back is read again, and so is a key made from it") {
  World world;
  world.filtered("a", {"DEL", "k"});
  world.filtered("a", {"RESTORE", "k", "0", "bytes"});
  world.filtered("b", {"RESTORE", "k", "0", "bytes"});
  world.filtered("b", {"DEL", "k"});
  world.filtered("a", {"RENAME", "k", "{k}2"});
  auto keys = world.holders.settle(world.map).at("a");
  std::ranges::sort(keys);
  CHECK(keys == std::vector<KeyName>{{0, "k"}, {0, "{k}2"}});
  CHECK(world.holders.settle(world.map).empty());
}

TEST_CASE("a resumed run reads keys again whose changes it cannot place") {
  World closed;
  closed.close();
  closed.holders.begin(closed.map, true);
  CHECK(closed.filtered("a", {"DEL", "k"}).empty());  // before the move, or because of it
  CHECK(closed.holders.settle(closed.map).at("b") == std::vector<KeyName>{{0, "k"}});
  World open;
  open.open();
  open.holders.begin(open.map, true);
  open.filtered("a", {"DEL", "k"});  // the last run may have applied the RESTORE
  open.close();
  CHECK(open.holders.settle(open.map).at("b") == std::vector<KeyName>{{0, "k"}});
}

TEST_CASE("a key in the copy of its new master is not read again when the old master goes on") {
  World world;
  world.close();
  world.holders.begin(world.map, true);
  CHECK(world.holders.accepts_copy("b", {0, "k"}, false));
  CHECK(world.filtered("a", {"DEL", "k"}).empty());
  CHECK(world.holders.settle(world.map).empty());
}

TEST_CASE("a flush at the new master of an open slot takes only the keys that have arrived") {
  World world;
  world.open();
  world.holders.refresh();
  world.filtered("b", {"RESTORE", "k", "0", "bytes"});
  CHECK(world.holders.holds("b", {0, "k"}));
  CHECK_FALSE(world.holders.holds("a", {0, "k"}));
  CHECK_FALSE(world.holders.holds("b", {0, "{k}2"}));
}

TEST_CASE("an import of slots does not count after that of their present master") {
  World world;
  world.map.owners[world.slot] = "c";  // from a to b, and on to c
  const SlotSet slots = SlotSet().set(world.slot);
  CHECK((world.holders.finish_import("b", slots, false) == slots));
  CHECK((world.holders.finish_import("c", slots, false) == slots));
  CHECK(world.holders.finish_import("b", slots, false).none());
  World resumed;
  resumed.close();
  CHECK(resumed.holders.finish_import("b", slots, true).none());  // a had it when the run began
}

TEST_CASE(
    "a key that was deleted between two moves of its slot goes, if the second is read first") {
  World world;
  world.map.owners[world.slot] = "c";  // from a to b, and on to c
  const SlotSet slots = SlotSet().set(world.slot);
  CHECK_FALSE(world.holders.give_up_if_gone({0, "k"}));
  REQUIRE((world.holders.finish_import("c", slots, false) == slots));
  world.holders.hand_over("c", {0, "{k}lives"});
  REQUIRE(world.holders.finish_import("b", slots, false).none());
  CHECK_FALSE(world.holders.give_up_if_gone({0, "{k}lives"}));
  CHECK(world.holders.give_up_if_gone({0, "k"}));
  CHECK(world.filtered("a", {"SET", "k", "old"}).empty());
  CHECK(world.filtered("c", {"SET", "k", "new"}).size() == 3);
  CHECK_FALSE(world.holders.give_up_if_gone({0, "k"}));
}

}  // namespace
}  // namespace starling::migration
