// A state transfer derives the same rows from its cells as checkpoints do.
#include <map>
#include <random>
#include <string>

#include <doctest/doctest.h>

#include "server/replica/checkpoint/transfer/row_copy.h"
#include "server/replica/checkpoint/transfer/state_comparison.h"
#include "tests/server/replica/keyspace_helpers.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

constexpr std::size_t few_sort_bytes = 100;

std::map<std::string, std::string> own_rows(const Store& store, std::string_view kinds) {
  std::map<std::string, std::string> found;
  const auto snapshot = store.snapshot();
  for (const char kind : kinds) {
    const std::string from = replica::meta_key(kind);
    for (const auto rows = snapshot->scan(from, replica::prefix_end(from)); rows->valid();
         rows->next()) {
      found[std::string(rows->key())] = rows->value();
    }
  }
  return found;
}

std::string rows_to_send(const Store& store) {
  std::string rows;
  REQUIRE(*replica::read_state_rows(*store.snapshot(), {}, {}, nullptr, SIZE_MAX, rows));
  return rows;
}

void join_into(Store& ours, const Store& theirs) {
  const auto comparison =
      replica::StateComparison::begin(ours, **theirs.get(replica::checkpoint_key())).value();
  REQUIRE(comparison->take(rows_to_send(theirs), true));
  REQUIRE(comparison->resolve(ours, few_sort_bytes).value()->ingest());
}

void change_some_hashes(TestGroup& group, std::mt19937& random) {
  for (int i = 0; i < 12; ++i) {
    const std::string key = std::to_string(random() % 4);
    const std::string field = std::to_string(random() % 3);
    const std::vector<Command> choices{hash_set(key, {field, "1"}), hash_incr(key, field),
                                       command(CommandCode::hash_del, key, {field}), del(key)};
    group.run(choices[random() % 7 % choices.size()]);
    if (random() % 4 == 0) {
      group.work([&](Transaction& transaction) {
        Object(transaction, {0, key}).expire_at(static_cast<std::int64_t>(group.now_ms) + 60'000);
      });
    }
  }
  group.checkpoint();
}

TEST_CASE("a copy has the counts, deadlines and counter tombstones of the original") {
  TestGroup group(1);
  group.run(set("text", "v"));
  group.run(incr("deleted"));
  group.run(del("deleted"));
  group.run(set_add("set", {"a", "b", "c"}));
  group.run(command(CommandCode::list_push, "list", {"a", "b"}));
  for (const std::string key : {"hash", "other hash"}) {
    group.run(hash_set(key, {"assigned", "1", key, "2"}));
    group.run(hash_incr(key, "hash"));  // beside a register only in the first
    group.run(hash_incr(key, "counted"));
  }
  Command elsewhere = set("text", "v");
  elsewhere.db = 3;
  group.run(elsewhere);
  group.work([&](Transaction& transaction) {
    const auto later = static_cast<std::int64_t>(group.now_ms) + 60'000;
    Object(transaction, {0, "text"}).expire_at(later);
    Object(transaction, {0, "hash"}).expire_field_at("assigned", later);
  });
  group.checkpoint();
  MemoryStore empty;
  const std::string about = **group.store().get(replica::checkpoint_key());
  const auto copy = replica::RowCopy::begin(empty, replica::StateMeaning::decode(about).value(), {},
                                            {}, few_sort_bytes)
                        .value();
  REQUIRE(copy->take(rows_to_send(group.store()), true));
  REQUIRE(copy->take_file()->ingest());
  for (const std::string kind : {"d", "g", "k", "n", "x"}) {
    CAPTURE(kind);
    CHECK_FALSE(own_rows(empty, kind).empty());
    CHECK(own_rows(empty, kind) == own_rows(group.store(), kind));
  }
}

TEST_CASE("a join of two states has the counts and deadlines that their logs give") {
  for (unsigned seed = 0; seed < cases(200u); ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    TestGroup a(1);
    TestGroup b(2);
    change_some_hashes(a, random);
    b.pull_from(a);
    change_some_hashes(a, random);
    change_some_hashes(b, random);
    const auto joined = a.store().restarted();
    join_into(*joined, b.store());
    a.pull_from(b);
    a.checkpoint();
    REQUIRE(own_rows(*joined, "dknx") == own_rows(a.store(), "dknx"));
  }
}

}  // namespace
}  // namespace starling::test
