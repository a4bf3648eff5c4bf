// Objects that nobody uses are packed again (decision 0046).
#include <cstdint>
#include <string>

#include "tests/server/replica/test_cluster.h"
#include "tests/server/replica/test_group.h"

namespace starling::test {
namespace {

constexpr int idle_rounds = replica::CleanEntries::idle_rounds;

class GroupWithRounds : public TestGroup {
 public:
  explicit GroupWithRounds(Group::Limits limits = {}) : TestGroup(1, limits) {}

  replica::MemTable& table() { return (*this)->memtable(); }
  void pass_rounds(int count) {
    for (int i = 0; i < count; ++i) {
      table().packer().set_round(++round_);
      table().packer().run(SIZE_MAX);
    }
  }
  void make_clean() {
    checkpoint();
    table().thaw(SIZE_MAX);
    table().packer().run(SIZE_MAX);
  }
  // Leaves a clean set whose cells are all unpacked.
  void load_and_read(const std::string& key, int size) {
    run(set_add(key, names(0, size)));
    make_clean();
    run(set_members(key));
  }
  std::size_t unpacked(const std::string& key) {
    const replica::Cells* const cells = table().glance({0, key}).cells;
    return cells == nullptr ? 0 : cells->unpacked_size();
  }

 private:
  std::uint64_t round_ = 0;
};

TEST_CASE("a set is packed again five rounds after each read, also while the rounds wrap around") {
  for (const int size : {100, 1000}) {
    CAPTURE(size);
    GroupWithRounds a;
    a.load_and_read("s", size);
    const List members = a.list(set_members("s"));
    for (int i = 0; i < 60; ++i) {
      a.pass_rounds(idle_rounds - 1);
      REQUIRE(a.unpacked("s") >= members.size());
      a.pass_rounds(1);
      REQUIRE(a.unpacked("s") == 0);
      REQUIRE(a.list(set_members("s")) == members);
    }
  }
}

TEST_CASE("a set in use stays unpacked, and does not hold up an idle one") {
  GroupWithRounds a;
  a.load_and_read("busy", 1000);
  a.load_and_read("idle", 1000);
  for (int i = 0; i < 10; ++i) {
    a.pass_rounds(idle_rounds - 1);
    a.run(set_has("busy", "e1"));
  }
  CHECK(a.unpacked("busy") == 1001);
  CHECK(a.unpacked("idle") == 0);
}

TEST_CASE("an idle set that is written waits for its checkpoint, and then for a long pause") {
  GroupWithRounds a;
  a.load_and_read("s", 1000);
  a.pass_rounds(idle_rounds);
  TestGroup b(2);
  b.pull_from(a);
  b.run(set_add("s", {"new"}));
  a.pull_from(b);
  a.run(set_members("s"));
  a.pass_rounds(3 * idle_rounds);
  CHECK(a.unpacked("s") == 1002);
  a.make_clean();
  a.pass_rounds(replica::CleanEntries::long_idle_rounds - 1);
  CHECK(a.unpacked("s") == 1002);
  a.pass_rounds(1);
  CHECK(a.unpacked("s") == 0);
  CHECK(a.list(set_members("s")).size() == 1001);
  a.pass_rounds(idle_rounds);  // a read needs only the short pause
  CHECK(a.unpacked("s") == 0);
}

TEST_CASE("a reader that undoes each packing exhausts the budget") {
  using replica::Packer;
  constexpr int size = 300'000;
  GroupWithRounds a;
  for (int from = 0; from < size; from += 1000) {
    a.run(set_add("s", names(from, from + 1000)));
  }
  a.make_clean();
  const auto rounds_until_packed = [&] {
    const replica::Cells& cells = *a.table().glance({0, "s"}).cells;
    REQUIRE(std::distance(cells.begin(), cells.end()) > size);  // unpacks them
    a.run(set_has("s", "e1"));
    int rounds = 0;
    for (; a.unpacked("s") > 0 && rounds < 100; ++rounds) {
      a.pass_rounds(1);
    }
    return rounds;
  };
  CHECK(rounds_until_packed() == idle_rounds);
  for (int i = 0; i < 11; ++i) {
    rounds_until_packed();
  }
  CHECK(rounds_until_packed() == size / Packer::budget_per_round);
}

TEST_CASE("a small idle sorted set loses its index, and a large one keeps it") {
  for (const int size : {100, 1000}) {
    GroupWithRounds a;
    const ObjectKey key{0, "z"};
    a.work([&](replica::Transaction& transaction) {
      for (const std::string& name : names(0, size)) {
        transaction.assign({key, {CellKind::scored_member, name}}, std::string(8, '\0'));
      }
    });
    a.make_clean();
    REQUIRE(a.table().scores().get(key));
    a.pass_rounds(idle_rounds);
    CHECK(a.unpacked("z") == 0);
    CHECK(a.table().scores().has(key) == (size == 1000));
  }
}

TEST_CASE("a flush reaches an idle set") {
  GroupWithRounds a;
  a.load_and_read("s", 1000);
  a.pass_rounds(idle_rounds);
  a.table().kill_scope(ScopeLevel::database, {0, ""}, a->applied(), true);
  CHECK(a.number(set_has("s", "e1")) == 0);
}

TEST_CASE("eviction takes an idle set before those in use") {
  GroupWithRounds a({.memtable = {.memory_bytes = 1U << 20U}});
  a.load_and_read("busy", 1000);
  a.load_and_read("idle", 1000);
  for (int i = 0; i < idle_rounds; ++i) {
    a.run(set_has("busy", "e1"));
    a.pass_rounds(1);
  }
  for (int i = 0; a.table().evicted_bytes() == 0; ++i) {
    a.run(set("k" + std::to_string(i), std::string(1000, 'x')));
    a.table().evict();
  }
  CHECK(a.table().glance({0, "idle"}).cells == nullptr);
  CHECK(a.unpacked("busy") == 1001);
}

TEST_CASE("a node without requests packs the strings that it has read after a restart") {
  TestCluster cluster;
  cluster.add("a");
  cluster.run_ms(1000);
  for (const std::string& key : names(0, 2000)) {
    cluster.ask("a", set(key, key));
  }
  cluster.run_ms(61'000);  // until the checkpoint
  cluster.restart("a");
  cluster.run_ms(1000);
  const auto read_all = [&] {
    for (const std::string& key : names(0, 2000)) {
      REQUIRE(cluster.text("a", get(key)) == key);
    }
  };
  read_all();
  const std::uint64_t unpacked_bytes = cluster.view("a").table_bytes;
  cluster.run_ms(7000);
  read_all();
  CHECK(cluster.view("a").table_bytes < unpacked_bytes / 3);
}

}  // namespace
}  // namespace starling::test
