// The keys that clients have copied into caches of their own, and what makes the copies old.
#include "server/replica/state_machine/observers/tracked_keys.h"

#include <string>
#include <vector>

#include "server/replica/objects/flush.h"
#include "server/replica/objects/keyspace.h"
#include "server/replica/objects/object.h"
#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

using replica::TrackedKeys;
using Texts = std::vector<std::string>;

ObjectKey tracked_key(std::string_view name, std::uint8_t db = 0) { return {db, name}; }

// "k: 1 2" for a key and its readers, "+k" for a written key, "everything".
Texts changes(TrackedKeys& keys) {
  const auto changes = keys.take();
  Texts texts;
  for (const auto& [key, readers] : changes.read) {
    std::string text = std::string(key.key.view()) + ":";
    for (const TrackedKeys::Reader reader : readers) {
      text += " " + std::to_string(reader);
    }
    texts.push_back(text);
  }
  for (const ObjectKey& key : changes.written) {
    texts.push_back("+" + std::string(key.key.view()));
  }
  if (changes.everything) {
    texts.emplace_back("everything");
  }
  return texts;
}

TEST_CASE("a changed key is reported once, to all who have read it") {
  TrackedKeys keys;
  keys.remember(tracked_key("a"), 2);
  keys.remember(tracked_key("a"), 1);
  keys.remember(tracked_key("a"), 2);
  keys.remember(tracked_key("b"), 1);
  CHECK((keys.keys() == 2 && keys.readers() == 3));
  keys.wrote(tracked_key("a"));
  keys.wrote(tracked_key("a"));
  keys.wrote(tracked_key("c"));
  keys.wrote(tracked_key("b", 1));
  CHECK(keys.has_changes());
  CHECK(changes(keys) == Texts{"a: 1 2"});
  CHECK_FALSE(keys.has_changes());
  CHECK((keys.keys() == 1 && keys.readers() == 1));
}

TEST_CASE("a key is reported at its deadline, unless it has changed before") {
  TrackedKeys keys;
  keys.remember(tracked_key("a"), 1, 100);
  keys.remember(tracked_key("a"), 2, 100);
  keys.remember(tracked_key("b"), 1, 150);
  keys.remember(tracked_key("c"), 1, 400);
  CHECK(keys.report_ended(90) == 10);
  CHECK_FALSE(keys.has_changes());
  keys.wrote(tracked_key("b"));
  keys.remember(tracked_key("b"), 1);
  CHECK(keys.report_ended(200) == 200);
  CHECK(changes(keys) == Texts{"b: 1", "a: 1 2"});
  keys.wrote_everything();
  CHECK_FALSE(keys.has_deadlines());
}

TEST_CASE("a key that has to leave the table is reported as changed") {
  TrackedKeys keys;
  keys.limit({.keys = 10});
  for (int i = 0; i < 50; ++i) {
    keys.remember(tracked_key("k" + std::to_string(i)), 1);
  }
  CHECK((keys.keys() == 10 && keys.readers() == 10));
  CHECK(changes(keys).size() == 40);
  constexpr std::size_t name = 1000;
  TrackedKeys large;
  large.limit({.keys = 10, .bytes = 2 * (name + TrackedKeys::bytes_of_key + 8)});
  for (const char letter : {'a', 'b', 'c'}) {
    large.remember(tracked_key(std::string(name, letter)), 1);
  }
  CHECK(large.keys() == 2);
}

TEST_CASE("all written keys are listed on request, and too many of them count as everything") {
  TrackedKeys keys;
  keys.set_lists_all(true);
  keys.wrote(tracked_key("a"));
  keys.wrote(tracked_key("a"));
  keys.wrote(tracked_key("b"));
  CHECK(changes(keys) == Texts{"+a", "+b"});
  for (std::size_t i = 0; i <= TrackedKeys::max_written; ++i) {
    keys.wrote(tracked_key(std::to_string(i)));
  }
  CHECK(changes(keys) == Texts{"everything"});
}

TEST_CASE("writes of other nodes, expiry and a flush make copies old") {
  TestCluster cluster;
  meet(cluster, {"b"});
  TrackedKeys& keys = cluster.at("b").replica->tracked_keys();
  (void)cluster.ask("a", set("mine", "1"));
  (void)cluster.ask("a", set("other", "1"));
  REQUIRE(cluster.converge());
  (void)changes(keys);
  for (const char* name : {"mine", "other", "brief", "absent"}) {
    keys.remember(tracked_key(name), 7);
  }
  (void)cluster.ask("a", set("mine", "2"));
  REQUIRE(cluster.converge());
  CHECK(changes(keys) == Texts{"mine: 7"});
  const auto deadline = static_cast<std::int64_t>(cluster.now.unix_ms) + 500;
  const auto put = [&](replica::Transaction& transaction) {
    replica::Object object(transaction, tracked_key("brief"));
    object.clear_for(ObjectType::string);
    transaction.assign(object.cell(CellKind::string_register), "v");
    object.expire_at(deadline);
  };
  (void)cluster.at("a").replica->run(put, {true, 1000}, cluster.now);
  REQUIRE(cluster.converge());
  CHECK(changes(keys) == Texts{"brief: 7"});
  keys.remember(tracked_key("brief"), 7);
  cluster.run_ms(400);
  CHECK(changes(keys).empty());
  cluster.run_ms(1200);
  CHECK(changes(keys) == Texts{"brief: 7"});
  CHECK(keys.keys() == 2);
  const auto flush = [](replica::Transaction& transaction) { kill_database(transaction, 0); };
  (void)cluster.at("a").replica->run(flush, {true, 1000}, cluster.now);
  REQUIRE(cluster.converge());
  CHECK(changes(keys) == Texts{"everything"});
}

}  // namespace
}  // namespace starling::test
