// The number of keys where memory does not know it: after blind writes, and without derived rows.
#include <string>

#include <doctest/doctest.h>

#include "tests/server/replica/keyspace_helpers.h"
#include "tests/server/replica/test_yielder.h"

namespace starling::test {
namespace {

std::string key(int i) { return "key" + std::to_string(i); }

void write(TestGroup& group, int from, int to, const std::string& value) {
  for (int i = from; i < to; ++i) {
    group.run(set(key(i), value));
  }
}

// A group whose first keys are only on its disk. "key0" was deleted there, "tags" is a set, and
// "hits" a counter.
struct BeyondMemory {
  static constexpr int keys = 3'000;
  static constexpr int existing = keys + 1;

  BeyondMemory() {
    group.run(set_add("tags", {"red"}));
    group.run(incr("hits", 5));
    for (int i = 0; i < keys; i += 100) {
      write(group, i, i + 100, std::string(100, 'v'));
      group.checkpoint();
      if (i == 0) {
        group.run(del(key(0)));
      }
    }
    REQUIRE(counted(group) == existing);
  }

  [[nodiscard]] std::uint64_t reads_of(const Command& command) {
    const auto reads = [&] {
      return group.store().reads + group.store().snapshot_reads + group.store().scans;
    };
    const std::uint64_t before = reads();
    group.run(command);
    return reads() - before;
  }
  void check_keys(std::int64_t wanted) {
    CHECK(counted(group) == wanted);
    group.checkpoint();
    CHECK(counted(group) == wanted);
    CHECK(key_count_rows(group.store()) == stored_keys(group.store()));
  }

  TestGroup group{1, small_objects(4096, 200'000)};
};

TEST_CASE_FIXTURE(BeyondMemory, "a blind write reads nothing, and its key counts once") {
  CHECK(reads_of(set(key(0), "again")) == 0);
  CHECK(reads_of(set(key(1), "new")) == 0);
  CHECK(group.text(get(key(1))) == "new");
  SUBCASE("counted before the checkpoint") {}
  SUBCASE("counted while a checkpoint runs") {
    group.freeze();
    group.run(set(key(0), "and again"));
    CHECK(counted(group) == existing + 1);
    group.write();
    group.told();
  }
  SUBCASE("counted by the checkpoint") { group.checkpoint(); }
  SUBCASE("written again while a checkpoint fails") {
    group.freeze();
    group.run(set(key(0), "and again"));
    group.step_checkpoint([] { return true; });
    group.told();
  }
  SUBCASE("turned into a set") {
    group.run(del(key(0)));
    group.run(set_add(key(0), {"x"}));
  }
  check_keys(existing + 1);
}

TEST_CASE_FIXTURE(BeyondMemory, "a delete after a blind write removes the old row") {
  CHECK(reads_of(set(key(1), "new")) == 0);
  group.run(del(key(1)));
  check_keys(existing - 1);
  group.restart();
  CHECK(group.run(get(key(1))) == Result(Nil{}));
}

TEST_CASE_FIXTURE(BeyondMemory,
                  "SET reads a key that may have more than a text, and before a long text") {
  CHECK(reads_of(set("tags", "text")) > 0);
  CHECK(reads_of(set("hits", "1")) > 0);
  CHECK(reads_of(set(key(1), std::string(5'000, 'v'))) > 0);
  CHECK(group.text(get("hits")) == "1");
  check_keys(existing);
}

TEST_CASE("a string that was written before and after a flush counts once if a checkpoint fails") {
  TestGroup group(1);
  group.run(set("a", "1"));
  group.checkpoint();
  group.run(set("a", "2"));
  group.freeze();
  group.work([](Transaction& transaction) { kill_database(transaction, 0); });
  group.run(set("a", "3"));
  group.step_checkpoint([] { return true; });
  group.told();
  CHECK(counted(group) == 1);
}

TEST_CASE("a rough number of keys is exact before the first checkpoint") {
  TestGroup group(1);
  write(group, 0, 2'000, "v");
  group.work([](Transaction& transaction) {
    CHECK(rough_key_count(transaction, 0) == 2'000);
    CHECK(rough_key_count(transaction, 1) == 0);
  });
}

// A group with many keys and without derived rows, as an older version leaves it after a state
// transfer.
struct Underived {
  static constexpr int keys = 12'000;

  Underived() {
    write(group, 0, keys, "v");
    group.checkpoint();
    auto file = group.store().begin_checkpoint(group.store().state_position()).value();
    REQUIRE(file->erase(replica::derived_version_key()));
    REQUIRE(file->ingest());
    group.restart();
  }

  [[nodiscard]] std::int64_t count_in(TestTurns& turns) {
    std::int64_t count = -1;
    const auto work = [&](Transaction& transaction) { count = patient_key_count(transaction, 0); };
    return group->run_cooperatively(work, {}, turns) ? count : -1;
  }

  TestGroup group{1};
};

TEST_CASE_FIXTURE(Underived, "without a stored count a rough number of keys comes from a sample") {
  group.work([](Transaction& transaction) {
    CHECK(rough_key_count(transaction, 0) == doctest::Approx(keys).epsilon(0.2));
    CHECK(rough_key_count(transaction, 1) == 1);  // the sample may have missed its keys
  });
  CHECK(group->memtable().key_counts().estimate(0)->reads > 5'000);  // nobody has walked
}

TEST_CASE_FIXTURE(Underived, "DBSIZE lets others run until a checkpoint has counted the keys") {
  int pauses = 0;
  bool is_wanted = true;
  TestTurns turns([&] {
    ++pauses;
    group.step_checkpoint([] { return false; });
    return is_wanted;
  });
  SUBCASE("the checkpoint comes") {
    CHECK(count_in(turns) == keys);
    CHECK(pauses == 3);
  }
  SUBCASE("no checkpoint can begin") {
    turns.has_checkpoints = false;
    CHECK(count_in(turns) == keys);
    CHECK(pauses == 0);
  }
  SUBCASE("the client leaves") {
    is_wanted = false;
    CHECK(count_in(turns) == -1);
  }
}

TEST_CASE_FIXTURE(Underived, "DBSIZE ends although a peer writes to cold keys all the time") {
  TestGroup peer(2);
  TestTurns turns([&] {
    group.checkpoint();
    write(peer, keys, 2 * keys, "new");
    group.pull_from(peer);
    return true;
  });
  CHECK(count_in(turns) == keys);
  CHECK(counted(group) == 2 * keys);
}

}  // namespace
}  // namespace starling::test
