// Salvage: a member takes over the writes that only a refused node has (R8.2).
#include "server/replica/replication/seals/salvage.h"

#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

using Page = std::vector<std::string>;

// Does the same as `kvctl -n from salvage to`. Returns the number of runs.
std::size_t salvage(TestCluster& cluster, const std::string& from, const std::string& to) {
  Page args{cluster.text(to, command(CommandCode::taken, "", {}))};
  std::size_t runs = 0;
  for (;; args.clear()) {
    const Result page = cluster.ask(from, command(CommandCode::salvage, "", args));
    const auto* list = std::get_if<Page>(&page);
    REQUIRE_MESSAGE(list, std::get<wire::Error>(page).message);
    if (list->empty()) {
      return runs;
    }
    runs += list->size();
    REQUIRE(cluster.ask(to, command(CommandCode::adopt, "", *list)) == Result(wire::Ok{}));
  }
}

// c writes while it is cut off, is forgotten, and comes back.
struct Forgotten {
  TestCluster cluster;

  template <typename Alone>
  explicit Forgotten(const Alone& alone, const Config& config = {}) {
    for (const char* name : {"a", "b", "c"}) {
      cluster.add(name, {"a"}, config);
    }
    REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").peers.size() == 2; }));
    cluster.ask("c", set("k", "shared"));
    cluster.ask("c", incr("n", 10));
    cluster.ask("c", incr("reset", 10));
    cluster.ask("a", command(CommandCode::set_add, "basket", {"bread", "milk"}));
    REQUIRE(cluster.converge());
    cluster.ask("c", command(CommandCode::partition, "", {}));
    cluster.run_ms(500);
    alone(cluster);
    REQUIRE_FALSE(cluster.refusal("a", command(CommandCode::forget, "", {"c"})));
    cluster.run_ms(500);
    cluster.ask("c", command(CommandCode::heal, "", {}));
    REQUIRE(cluster.within_ms(20'000, [&] {
      return !cluster.view("c").ready && !cluster.view("b").applied.seals().empty();
    }));
  }
};

TEST_CASE("writes that only a forgotten node has are salvaged once, and merge as usual") {
  Forgotten forgotten([](TestCluster& cluster) {
    cluster.ask("c", incr("n", 5));
    cluster.ask("a", incr("n", 1));
    cluster.ask("c", incr("n", 5));
    cluster.ask("c", incr("reset", 5));
    cluster.ask("c", command(CommandCode::del, "reset", {}));
    cluster.ask("c", incr("short", 1));
    cluster.ask("c", command(CommandCode::del, "short", {}));
    cluster.ask("c", incr("short", 2));
    cluster.ask("c", command(CommandCode::set_add, "basket", {"eggs"}));
    cluster.ask("c", command(CommandCode::set_remove, "basket", {"milk"}));
    cluster.ask("b", command(CommandCode::set_add, "basket", {"milk"}));
    cluster.ask("c", set("k", "alone"));
  });
  TestCluster& cluster = forgotten.cluster;
  CHECK(cluster.text("a", get("n")) == "11");
  CHECK(salvage(cluster, "c", "a") > 0);
  CHECK(salvage(cluster, "c", "b") > 0);  // the same entries again have no effect
  REQUIRE(cluster.within_ms(
      5000, [&] { return cluster.view("a").applied == cluster.view("b").applied; }));
  for (const char* node : {"a", "b"}) {
    CHECK(cluster.text(node, get("n")) == "21");
    CHECK(cluster.text(node, get("reset")).empty());
    CHECK(cluster.text(node, get("short")) == "2");
    CHECK(cluster.text(node, get("k")) == "alone");
    CHECK(cluster.ask(node, command(CommandCode::set_members, "basket", {})) ==
          Result(Page{"bread", "eggs", "milk"}));
  }
}

TEST_CASE("a process that was restarted in between is saved as well") {
  Forgotten forgotten([](TestCluster& cluster) {
    cluster.ask("c", incr("n", 5));
    cluster.at("c").config.join.clear();
    cluster.restart("c");
    cluster.ask("c", command(CommandCode::partition, "", {}));
    cluster.ask("c", incr("n", 5));
    cluster.ask("c", command(CommandCode::del, "k", {}));
  });
  TestCluster& cluster = forgotten.cluster;
  CHECK(salvage(cluster, "c", "a") > 0);
  CHECK(cluster.text("a", get("n")) == "20");
  CHECK(cluster.text("a", get("k")).empty());
}

TEST_CASE("a node that has seen many ended processes is saved as well") {
  TestCluster cluster;
  for (const char* name : {"a", "b", "c"}) {
    cluster.add(name, {"a"});
  }
  REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").peers.size() == 2; }));
  for (int restart = 0; restart < 8; ++restart) {
    cluster.restart("a");
    cluster.now.unix_ms += 1000;
    cluster.ask("a", incr("n", 1));
  }
  cluster.ask("c", set("k", "v"));
  REQUIRE(cluster.converge());
  REQUIRE(cluster.within_ms(30'000, [&] { return !cluster.view("c").applied.seals().empty(); }));
  cluster.ask("c", command(CommandCode::partition, "", {}));
  cluster.run_ms(500);
  cluster.ask("c", incr("n", 5));
  REQUIRE_FALSE(cluster.refusal("a", command(CommandCode::forget, "", {"c"})));
  cluster.run_ms(500);
  cluster.ask("c", command(CommandCode::heal, "", {}));
  REQUIRE(cluster.within_ms(20'000, [&] { return !cluster.view("c").ready; }));
  cluster.run_ms(15'000);
  CHECK(salvage(cluster, "c", "a") > 0);
  CHECK(cluster.text("a", get("n")) == "13");
}

// Makes a checkpoint, so that the log can be truncated.
void checkpoint(TestCluster& cluster, const std::string& node) {
  (void)cluster.ask(node, command(CommandCode::status, "", {}, 1));
  cluster.run_ms(3000);
}

TEST_CASE("the log of a refused node keeps what only it has, whatever the budget") {
  Config config;
  config.log_budget_bytes = 0;
  config.checkpoint_age = std::chrono::hours(1);
  Forgotten forgotten([](TestCluster& cluster) { cluster.ask("c", incr("n", 5)); }, config);
  TestCluster& cluster = forgotten.cluster;
  checkpoint(cluster, "c");
  CHECK(salvage(cluster, "c", "a") > 0);
  CHECK(cluster.text("a", get("n")) == "15");
}

// c hears that the others have all its entries on their disks. It has not heard yet that they will
// seal fewer.
TEST_CASE("a node that is about to be refused keeps its writes beyond the seal") {
  Config config;
  config.checkpoint_age = std::chrono::hours(1);
  TestCluster cluster;
  for (const char* name : {"a", "b", "c"}) {
    cluster.add(name, {"a"}, config);
  }
  REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").peers.size() == 2; }));
  cluster.ask("c", incr("n", 10));
  REQUIRE(cluster.converge());
  cluster.ask("c", command(CommandCode::partition, "", {}));
  cluster.ask("c", incr("n", 5));
  cluster.run_ms(500);
  REQUIRE_FALSE(cluster.refusal("a", command(CommandCode::forget, "", {"c"})));
  REQUIRE(cluster.within_ms(20'000, [&] { return !cluster.view("b").applied.seals().empty(); }));
  bool refuses = false;
  cluster.network = [&](const std::string&, const std::string& to, wire::PeerMessage& message) {
    return refuses || to != "c" || !std::holds_alternative<wire::Goodbye>(message);
  };
  cluster.ask("c", command(CommandCode::heal, "", {}));
  cluster.run_ms(5000);
  REQUIRE(cluster.view("c").ready);
  checkpoint(cluster, "c");
  refuses = true;
  REQUIRE(cluster.within_ms(20'000, [&] { return !cluster.view("c").ready; }));
  CHECK(salvage(cluster, "c", "a") > 0);
  CHECK(cluster.text("a", get("n")) == "15");
}

// Nobody waits for the copy, because a process with its node id is connected. When it returns, no
// log has what it lacks, and a join of the states would take its writes for removed.
TEST_CASE("a node with unreplicated writes on a copied directory is refused and keeps them") {
  Config config;
  config.log_budget_bytes = 0;
  config.checkpoint_age = std::chrono::hours(1);
  TestCluster cluster;
  for (const char* name : {"a", "b", "c"}) {
    cluster.add(name, {"a"}, config);
  }
  REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").peers.size() == 2; }));
  std::string alone;
  cluster.network = [&](const std::string& from, const std::string& to, wire::PeerMessage&) {
    return from != alone && to != alone;
  };
  cluster.clone("b", "copy");
  cluster.run_ms(2000);
  cluster.ask("copy", incr("n", 5));
  REQUIRE(cluster.converge());
  alone = "copy";
  cluster.ask("copy", incr("n", 3));
  cluster.kill("copy");
  cluster.restart("b");
  cluster.ask("a", set("k", "v"));
  REQUIRE(cluster.within_ms(30'000, [&] { return !cluster.view("c").applied.seals().empty(); }));
  for (const char* name : {"a", "b", "c"}) {
    checkpoint(cluster, name);
    cluster.restart(name);
  }
  alone = "";
  cluster.start("copy");
  REQUIRE(cluster.within_ms(30'000, [&] { return !cluster.view("copy").ready; }));
  CHECK(cluster.view("copy").state_syncs == 0);
  CHECK(cluster.said("copy", "more of a process that has ended"));
  CHECK(salvage(cluster, "copy", "a") > 0);
  CHECK(cluster.text("a", get("n")) == "8");
}

TEST_CASE("a member that was forgotten before anybody had heard of its writes is saved") {
  TestCluster cluster;
  for (const char* name : {"a", "b", "c"}) {
    cluster.add(name, {"a"});
  }
  REQUIRE(cluster.within_ms(3000, [&] { return cluster.view("b").peers.size() == 2; }));
  cluster.ask("c", command(CommandCode::partition, "", {}));
  cluster.ask("c", incr("n", 5));
  cluster.run_ms(500);
  REQUIRE_FALSE(cluster.refusal("a", command(CommandCode::forget, "", {"c"})));
  cluster.run_ms(20'000);
  cluster.ask("c", command(CommandCode::heal, "", {}));
  REQUIRE(cluster.within_ms(20'000, [&] { return !cluster.view("c").ready; }));
  CHECK(salvage(cluster, "c", "b") > 0);
  cluster.run_ms(2000);
  for (const char* node : {"a", "b"}) {
    CHECK(cluster.text(node, get("n")) == "5");
  }
}

TEST_CASE("a member says that it has taken what was salvaged once it has taken all of it") {
  Config config;
  config.memory_bytes = 64u << 10;
  Forgotten forgotten(
      [](TestCluster& cluster) {
        for (int i = 0; i < 200; ++i) {
          cluster.ask("c", set("k" + std::to_string(i), std::string(1000, 'x')));
        }
      },
      config);
  TestCluster& cluster = forgotten.cluster;
  cluster.at("a").store->fail_checkpoints = true;
  const Result page = cluster.ask(
      "c",
      command(CommandCode::salvage, "", {cluster.text("a", command(CommandCode::taken, "", {}))}));
  REQUIRE(std::holds_alternative<Page>(page));
  const Command adopt = command(CommandCode::adopt, "", std::get<Page>(page));
  CHECK(cluster.refusal("a", adopt) == ErrorCode::busy);
  cluster.at("a").store->fail_checkpoints = false;
  CHECK(cluster.within_ms(20'000, [&] { return !cluster.refusal("a", adopt); }));
  CHECK(cluster.text("a", get("k199")) == std::string(1000, 'x'));
}

// Entries in the order of a log, as a salvage gives them to a member that has none of them.
class OldLog {
 public:
  void add(const Entry& entry) {
    OriginStream& stream = streams_[entry.origin];
    record_.begin_run(entry.origin, entry.first, stream);
    record_.add(entry.last(), encode_entry(entry, stream));
  }
  std::map<Origin, std::string> salvaged(std::uint64_t end = 0) {
    replica::MemberCoverage taken;
    for (const auto& [origin, stream] : streams_) {
      taken.ends.note({origin.node, UINT32_MAX, {{origin, end, 0}}}, 0);
      taken.applied.seal(origin.node, UINT32_MAX);
    }
    replica::Salvage salvage(taken);
    for (const Run& run : record_.runs()) {
      REQUIRE(salvage.take(run, streams_.at(run.origin).dictionary));
    }
    std::map<Origin, std::string> entries;
    for (const Run& run : salvage.take_runs()) {
      entries[run.origin] += run.entries;
    }
    return entries;
  }

 private:
  std::map<Origin, OriginStream> streams_;
  replica::Record record_;
};

const CellKey old_counter{{0, "n"}, {CellKind::string_totals, {}}};

Entry old_increment(const Origin& origin, std::uint64_t n) {
  Entry entry;
  entry.origin = origin;
  entry.first = n;
  entry.hlc = n;
  entry.deps.advance({origin, n - 1});
  entry.ops = {{old_counter, Increment{1, Total::of(static_cast<std::int64_t>(n)), Total::of(1)}}};
  return entry;
}

Entry old_reset(const Origin& origin, const Dot& seen) {
  Entry entry;
  entry.origin = origin;
  entry.first = 1;
  entry.hlc = 9;
  entry.deps.advance(seen);
  Reset reset;
  reset.observed.push_back({seen.origin, 1, seen.n, Total::of(static_cast<std::int64_t>(seen.n))});
  entry.ops = {{old_counter, reset}};
  return entry;
}

// One node is a copy of the other, and both have applied later entries in different orders.
TEST_CASE("two logs that hold the same entries give the same to be saved") {
  const Origin one{1, 5, 7};
  const Origin other{2, 5, 7};
  OldLog log;
  OldLog copy;
  for (OldLog* each : {&log, &copy}) {
    each->add(old_increment(one, 1));
    each->add(old_increment(one, 2));
  }
  log.add(old_reset(other, {one, 2}));
  log.add(old_increment(one, 3));
  copy.add(old_increment(one, 3));
  copy.add(old_reset(other, {one, 2}));
  CHECK(log.salvaged().size() == 2);
  CHECK(log.salvaged() == copy.salvaged());
}

TEST_CASE("salvages of different ranges of one origin have different names") {
  OldLog log;
  for (std::uint64_t n = 1; n <= 3; ++n) {
    log.add(old_increment({1, 5, 7}, n));
  }
  const auto all = log.salvaged(0);
  const auto last = log.salvaged(2);
  REQUIRE(all.size() == 1);
  REQUIRE(last.size() == 1);
  CHECK(all.begin()->first != last.begin()->first);
}

TEST_CASE("a node that wrote nothing alone has nothing to be saved") {
  Forgotten forgotten([](TestCluster&) {});
  CHECK(salvage(forgotten.cluster, "c", "a") == 0);
}

}  // namespace
}  // namespace starling::test
