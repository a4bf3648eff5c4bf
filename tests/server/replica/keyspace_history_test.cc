// Random histories of a database, each compared with a look at every key.
#include <memory>
#include <optional>
#include <random>
#include <utility>

#include "crdt/deadline.h"
#include "server/replica/memtable/stored/stored_filter.h"
#include "tests/server/replica/keyspace_helpers.h"
#include "tests/server/replica/two_groups.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

// Two groups with everything that can change a key. Then the test looks at every key.
class KeyHistory final : public TwoGroups {
 public:
  explicit KeyHistory(std::uint32_t seed, bool renews_filter = false)
      : TwoGroups(seed, small_objects(4, 20'000), small_objects(4)),
        renews_filter_(renews_filter),
        job_random_(seed) {}

  void go(int steps) {
    for (int i = 0; i < steps; ++i) {
      step_job(job_random_() % 2);
      TestGroup& at = any_group();
      const int choice = below(16);
      if (disturb(choice, at)) {
        continue;
      }
      switch (choice) {
        case 5:
        case 6:
        case 7:
          at.work([&](Transaction& transaction) { check(transaction); });
          break;
        case 8:
          at.now_ms += static_cast<std::uint64_t>(below(5));
          break;
        default:
          at.work([&](Transaction& transaction) {
            for (int n = 1 + below(4); n > 0; --n) {
              if (below(60) == 0) {
                replica::kill_database(transaction, any_db());
              } else if (below(120) == 0) {
                replica::kill_group(transaction);
              } else {
                change(transaction);
              }
            }
            if (below(8) == 0) {
              check(transaction);
            }
          });
      }
    }
    for (TestGroup& at : groups_) {
      end_checkpoint(at);
      at.work([&](Transaction& transaction) { check(transaction); });
      at.checkpoint();
      check_rows(at);
      at.work([&](Transaction& transaction) { check(transaction); });
      at.restart();
      at.work([&](Transaction& transaction) { check(transaction); });
    }
  }

 private:
  static constexpr int key_names = 12;

  // A job that reads which keys the disk has (FilterWalk).
  struct Job {
    Origin process;
    replica::SnapshotJob::Params params;
  };

  // Begins the job after a restart or for a renewal, or ends it. Anything may have happened
  // meanwhile. Jobs have a source of chance of their own, so that the histories of known seeds stay
  // as they were.
  void step_job(std::size_t group) {
    if (job_random_() % 8 != 0) {
      return;
    }
    TestGroup& at = groups_[group];
    if (renews_filter_ && !jobs_[group] && at->memtable().filter().is_complete()) {
      end_checkpoint(at);
      at.checkpoint();
      at->memtable().filter().begin_renewal();
    }
    if (const auto job = std::exchange(jobs_[group], std::nullopt)) {
      if (job->process == at->self()) {
        REQUIRE_FALSE(replica::SnapshotJob(job->params).run(at.store()).error);
        at->memtable().filter().complete(std::move(*job->params.filter));
      }
    } else if (!at->memtable().filter().is_complete()) {
      jobs_[group].emplace();
      jobs_[group]->process = at->self();
      replica::SnapshotJob::Params& params = jobs_[group]->params;
      params.kind = replica::SnapshotJobKind::keys;
      params.snapshot = at.store().snapshot();
      params.filter = std::make_shared<replica::StoredFilter>(1u << 20);
    }
  }

  std::uint8_t any_db() { return below(4) == 0 ? 1 : 0; }

  void change(Transaction& transaction) {
    const ObjectKey key{any_db(), "k" + std::to_string(below(key_names))};
    const std::string item = "e" + std::to_string(below(12));
    Object object(transaction, key);
    const auto element = [&](CellKind kind) { return object.cell(kind, item); };
    switch (below(14)) {
      case 0:
      case 1:
        put_string(transaction, std::string(key.key), "v", std::nullopt, key.db);
        break;
      case 2:
        put_string(transaction, std::string(key.key), "v",
                   static_cast<std::int64_t>(transaction.now_ms()) + below(10), key.db);
        break;
      case 3:
        object.create(ObjectType::string);
        transaction.increment(object.cell(CellKind::string_totals), Total::of(1));
        break;
      case 4:
      case 5:
        object.erase();
        break;
      case 6:
        object.create(ObjectType::set);
        for (int i = 0; i < 12; ++i) {
          transaction.assign(object.cell(CellKind::set_element, "e" + std::to_string(i)), "");
        }
        break;
      case 7:
        object.create(ObjectType::set);
        transaction.assign(element(CellKind::set_element), "");
        break;
      case 8:
      case 9:
        if (object.holds(ObjectType::set)) {
          for (int i = below(12); i < 12; ++i) {
            transaction.remove(object.cell(CellKind::set_element, "e" + std::to_string(i)));
          }
          object.settle(ObjectType::set);
        }
        break;
      case 10:
        object.create(ObjectType::hash);
        transaction.assign(element(CellKind::hash_field), "v");
        break;
      case 11:
        object.create(ObjectType::hash);
        transaction.increment(element(CellKind::hash_totals), Total::of(1));
        break;
      case 12:
        if (object.holds(ObjectType::hash)) {
          transaction.remove(element(CellKind::hash_field));
          transaction.reset(element(CellKind::hash_totals));
          object.settle(ObjectType::hash);
        }
        break;
      default:
        if (object.exists()) {
          object.expire_at(below(3) == 0
                               ? never_expires
                               : static_cast<std::int64_t>(transaction.now_ms()) + below(10));
        }
    }
  }

  void check_rows(TestGroup& at) override {
    REQUIRE(key_count_rows(at.store()) == stored_keys(at.store()));
    const replica::StoredFilter& filter = at->memtable().filter();
    for (const auto rows = at.store().snapshot()->scan({}, meta_prefix); rows->valid();
         rows->next()) {
      const CellKey key = decode_cell_key(rows->key()).value();
      REQUIRE(filter.may_hold(hash_key(key.object)));
      REQUIRE((key.cell.kind() == CellKind::string_register ||
               filter.may_hold_beyond_text(hash_key(key.object))));
    }
  }

  // The order of the two reads varies, because each may load cells that the other then finds.
  void check(Transaction& transaction) {
    const std::uint8_t db = any_db();
    const std::size_t count = 1 + static_cast<std::size_t>(below(20));
    Keys looked_first;
    const bool look_first = below(2) == 0;
    if (look_first) {
      looked_first = looked(transaction, db);
    }
    const Keys keys = scanned(transaction, db, count);
    const Keys there = looked(transaction, db);
    REQUIRE(keys == there);
    REQUIRE((!look_first || looked_first == there));
    std::int64_t counted_first = 0;
    const bool count_first = below(2) == 0;
    if (count_first) {
      counted_first = key_count(transaction, db);
    }
    std::int64_t each = 0;
    for (int i = 0; i < key_names; ++i) {
      each += test::there(transaction, {db, "k" + std::to_string(i)}) ? 1 : 0;
    }
    REQUIRE((!count_first || counted_first == each));
    REQUIRE(key_count(transaction, db) == each);
    const auto any = random_key(transaction, db, [&] { return random_(); });
    REQUIRE(any.has_value() == !there.empty());
  }

  static Keys looked(Transaction& transaction, std::uint8_t db) {
    Keys keys;
    for (int i = 0; i < key_names; ++i) {
      const std::string key = "k" + std::to_string(i);
      if (const ObjectType type = Object(transaction, {db, key}).type(); type != ObjectType::none) {
        keys[key] = type;
      }
    }
    REQUIRE_FALSE(transaction.error());
    return keys;
  }

  bool renews_filter_;
  std::mt19937 job_random_;
  std::optional<Job> jobs_[2];
};

TEST_CASE("keys are exact after any history") {
  for (std::uint32_t seed = 1; seed <= cases(150u); ++seed) {
    CAPTURE(seed);
    KeyHistory(seed).go(300);
  }
}

TEST_CASE("the filter has every stored object after any history with renewals") {
  for (std::uint32_t seed = 1; seed <= cases(150u); ++seed) {
    CAPTURE(seed);
    KeyHistory(seed, /*renews_filter=*/true).go(300);
  }
}

// A read loaded the register of a field from an older layer, although a newer layer had it. A hash
// that SCAN listed then had no fields.
TEST_CASE("keys are exact after the history of seed 1714") { KeyHistory(1714).go(300); }

// A FLUSHDB of a peer killed a counter that was in a running checkpoint. The next write took the
// key for existing, because the checkpoint had it, so DBSIZE was one too low.
TEST_CASE("keys are exact after the history of seed 5656") { KeyHistory(5656).go(300); }

TEST_CASE("a scan omits a string that a running checkpoint deletes, after a set came and went") {
  TestGroup group(1);
  SUBCASE("a text") { group.run(set("key", "v")); }
  SUBCASE("a counter") { group.run(incr("key")); }
  group.checkpoint();
  group.run(del("key"));
  group.freeze();
  group.run(set_add("key", {"a"}));
  group.run(del("key"));
  CHECK(scanned(group).empty());
  group.store().fail_checkpoints = true;
  group.write();
  group.told();
  CHECK(scanned(group).empty());
}

}  // namespace
}  // namespace starling::test
