// A cluster in which a member runs an older program (R6.2).
#include <string>

#include "crdt/internal_db.h"
#include "server/replica/state_machine/disk_format.h"
#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

wire::Command new_entry() { return command(CommandCode::stream_put, "s", {"1-1", "f", "v"}); }

Config of_older_directory() {
  Config config;
  config.creates_format_1 = true;
  return config;
}

// Three members with a log so short that a member that was away takes over a state.
struct MixedCluster : TestCluster {
  explicit MixedCluster(bool is_old) : c_is_old(is_old) {
    network = [this](const std::string& from, const std::string&, wire::PeerMessage& message) {
      if (auto* hello = std::get_if<wire::Hello>(&message); hello != nullptr && from == "c") {
        hello->feature_level = c_is_old ? 0 : wire::feature_level;
      }
      return true;
    };
    Config config = of_older_directory();
    config.log_budget_bytes = 0;
    config.checkpoint_bytes = 1u << 10;
    meet(*this, {"b", "c"}, config);
  }

  void let_b_take_over_a_state() {
    for (int i = 0; i < 200; ++i) {
      ask("a", set("k" + std::to_string(i), std::string(100, 'x')));
      run_ms(20);
    }
    restart("b");
    REQUIRE(converge(60'000));
    REQUIRE(messages<wire::StatePull>("b", "a").size() +
                messages<wire::StatePull>("b", "c").size() >
            0);
  }

  bool c_is_old;
};

TEST_CASE("a state transfer during an upgrade leaves the directory to the older program") {
  MixedCluster cluster(true);
  cluster.kill("b");
  cluster.let_b_take_over_a_state();
  CHECK(cluster.at("b").store->format() == 1);
  cluster.restart("b");
  cluster.run_ms(1000);
  CHECK(cluster.refusal("b", new_entry()) == ErrorCode::refused);
}

TEST_CASE("an older member gets evictions as deletes, hears of no bound, and is reported") {
  MixedCluster cluster(true);
  for (const char* name : {"a", "b"}) {
    cluster.at(name).replica->change({.data_bound = {4000, replica::EvictionPolicy::allkeys_lru}});
  }
  for (int i = 0; i < 100; ++i) {
    cluster.ask("c", set("k" + std::to_string(i), std::string(100, 'x')));
    cluster.run_ms(20);
  }
  REQUIRE(cluster.converge(60'000));
  CHECK(cluster.view("c").data.evicted_keys > 60);
  CHECK_FALSE(cluster.messages<wire::Usage>("a", "b").empty());
  CHECK(cluster.messages<wire::Usage>("a", "c").empty());
  CHECK(cluster.view("a").degraded_reasons().at(0).starts_with("c has no --max-data"));
}

TEST_CASE("a state with a stream raises the format of the node that takes it over") {
  MixedCluster cluster(false);
  cluster.kill("b");
  REQUIRE_FALSE(cluster.refusal("a", new_entry()));
  cluster.let_b_take_over_a_state();
  CHECK(cluster.at("b").store->format() == 2);
}

TEST_CASE("a member that goes back to the older program is refused once there are new data") {
  MixedCluster cluster(false);
  cluster.kill("c");
  REQUIRE_FALSE(cluster.refusal("a", new_entry()));
  cluster.c_is_old = true;
  cluster.restart("c");
  cluster.ask("c", set("k", "of c"));
  cluster.run_ms(3000);
  CHECK(cluster.said("a", "node c is refused: its program is too old"));
  CHECK(cluster.said("c", "refused this node: its program is too old"));
  CHECK(cluster.text("a", get("k")).empty());
  CHECK(cluster.text("c", type("s")) == "none");

  cluster.c_is_old = false;
  cluster.restart("c");
  REQUIRE(cluster.converge(60'000));
  CHECK(cluster.text("a", get("k")) == "of c");
}

const CellKey alice{{internal_db, users_key}, {CellKind::hash_field, "alice"}};

// Writes as the older program does, which raises no format.
void write_in_format_1(TestCluster& cluster, const Replica::CommandFn& work) {
  TestCluster::Node& node = cluster.at("a");
  REQUIRE_FALSE(node.replica->run(work, {.writes = true}, cluster.now).refusal);
  const auto record = node.replica->end_tick(cluster.now).record;
  REQUIRE(record);
  REQUIRE(node.store->append(record->position, record->record));
}

TEST_CASE("a key `users` that an application has deleted is no new data, also for a new member") {
  TestCluster cluster;
  cluster.add("a", {}, of_older_directory());
  write_in_format_1(cluster, [](replica::Transaction& tx) { tx.assign(alice, "42"); });
  write_in_format_1(cluster, [](replica::Transaction& tx) { tx.remove(alice); });
  cluster.restart("a");
  cluster.add("b", {"a"});
  REQUIRE(cluster.converge());
  CHECK(cluster.at("a").store->format() == 1);
  CHECK(cluster.at("b").store->format() == 1);
}

TEST_CASE("users raise the format of every member, also of one that pulls them") {
  TestCluster cluster;
  meet(cluster, {"b"}, of_older_directory());
  const auto make_user = [](replica::Transaction& tx) { tx.assign(alice, "on"); };
  REQUIRE_FALSE(cluster.at("a").replica->run(make_user, {.writes = true}, cluster.now).refusal);
  cluster.settle();
  cluster.kill("a");
  cluster.add("c", {"b"});
  REQUIRE(cluster.converge());
  for (const char* name : {"a", "b", "c"}) {
    CHECK(cluster.at(name).store->format() == 2);
  }
}

TEST_CASE("a node does not take the key `users` of an application for the users of the cluster") {
  TestCluster cluster;
  TestCluster::Node& node = cluster.add("a", {}, of_older_directory());
  write_in_format_1(cluster, [](replica::Transaction& tx) { tx.assign(alice, "42"); });
  cluster.kill("a");
  const auto opened = Replica::open(*node.store, node.config, cluster.now);
  REQUIRE_FALSE(opened);
  CHECK(opened.error().message.contains("database 255 has the key `users`"));
  CHECK(node.store->format() == 1);
}

bool may_write_format_4(TestCluster& cluster, const std::string& name) {
  bool may = false;
  const auto look = [&](replica::Transaction& tx) { may = tx.may_write_format_4(); };
  REQUIRE_FALSE(cluster.at(name).replica->run(look, {.writes = true}, cluster.now).refusal);
  return may;
}

TEST_CASE("format 4 waits for the last upgrade, reaches a member that was down, and is final") {
  MixedCluster cluster(true);
  const wire::Command upgrade = command(CommandCode::raise_format, "");
  CHECK(std::get<wire::Error>(cluster.ask("a", upgrade)).message.contains("c has not said so"));
  cluster.c_is_old = false;
  cluster.restart("c");
  cluster.run_ms(1000);
  CHECK(cluster.at("a").store->format() == 1);
  CHECK_FALSE(may_write_format_4(cluster, "a"));

  cluster.kill("c");
  REQUIRE_FALSE(cluster.refusal("a", upgrade));
  CHECK(may_write_format_4(cluster, "b"));
  cluster.kill("a");
  cluster.restart("b");
  cluster.c_is_old = true;
  cluster.restart("c");
  cluster.run_ms(3000);
  CHECK(cluster.said("b", "too old for this cluster, which has disk format 4"));
  cluster.c_is_old = false;
  cluster.restart("c");
  cluster.run_ms(3000);
  for (const char* name : {"a", "b", "c"}) {
    CHECK(cluster.at(name).store->format() == key_row_format);
  }
}

TEST_CASE("the types of level 6 wait for the last upgrade, and then not for an unknown member") {
  MixedCluster cluster(true);
  const wire::Command revoke = command(CommandCode::rw_set_remove, "s", {"x"});
  for (const wire::Command& write : {revoke, command(CommandCode::dw_flag_enable, "f")}) {
    CHECK(std::get<wire::Error>(cluster.ask("a", write)).message.contains("c has not said so"));
  }
  cluster.c_is_old = false;
  cluster.restart("c");
  cluster.run_ms(1000);
  CHECK(cluster.at("a").store->format() == 1);
  REQUIRE_FALSE(cluster.refusal("a", revoke));
  REQUIRE(cluster.converge());
  CHECK(cluster.at("b").store->format() == key_row_format);

  cluster.kill("c");
  cluster.add("d", {"a"});
  cluster.run_ms(3000);
  CHECK_FALSE(cluster.refusal("d", revoke));
}

TEST_CASE("a new cluster has format 4") {
  TestCluster cluster;
  SUBCASE("with a first node") { cluster.add("a"); }
  SUBCASE("of nodes that join each other") { cluster.add("a", {"b"}); }
  cluster.add("b", {"a"});
  cluster.run_ms(2000);
  for (const char* name : {"a", "b"}) {
    CHECK(cluster.at(name).store->format() == key_row_format);
    CHECK(may_write_format_4(cluster, name));
  }
}

TEST_CASE("a node that has started alone does not upgrade the older members that connect to it") {
  TestCluster cluster;
  cluster.add("a");
  cluster.add("b", {"a"}, of_older_directory());
  cluster.ask("a", set("k", "v"));
  REQUIRE(cluster.converge());
  CHECK(cluster.at("b").store->format() == 1);
  CHECK_FALSE(may_write_format_4(cluster, "a"));
}

TEST_CASE("a directory of format 4 remembers which kinds of data it has") {
  TestCluster cluster;
  const TestCluster::Node& node = cluster.add("a");
  CHECK(replica::DiskFormat(*node.store).of_data() == 1);
  REQUIRE_FALSE(cluster.refusal("a", new_entry()));
  CHECK(replica::DiskFormat(*node.store).of_data() == 2);
}

}  // namespace
}  // namespace starling::test
