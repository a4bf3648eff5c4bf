// A copy of a state derives the same rows from its cells as checkpoints do.
#include "server/replica/checkpoint/copy_indexer.h"

#include <string>

#include <doctest/doctest.h>

#include "server/replica/checkpoint/state_comparison.h"
#include "tests/server/replica/keyspace_helpers.h"

namespace starling::test {
namespace {

using Rows = replica::DerivedRows::Rows;

Rows indexed(TestGroup& group) {
  const auto snapshot = group.store().snapshot();
  const auto state = replica::StateMeaning::decode(**snapshot->get(replica::checkpoint_key()));
  replica::CopyIndexer indexer;
  for (const auto rows = snapshot->scan({}, meta_prefix); rows->valid(); rows->next()) {
    const CellKey key = decode_cell_key(rows->key()).value();
    indexer.see(rows->key(), key, *decode_stored(key.cell.kind(), rows->value(), state->origins));
  }
  return indexer.take_rows();
}

Rows stored(TestGroup& group) {
  Rows found;
  const auto snapshot = group.store().snapshot();
  for (const char kind : {'d', 'g', 'k', 'n', 'x'}) {
    const std::string from = replica::meta_key(kind);
    const auto rows = snapshot->scan(from, replica::prefix_end(from));
    CHECK_MESSAGE(rows->valid(), "the test has no row of kind ", kind);
    for (; rows->valid(); rows->next()) {
      found[std::string(rows->key())] = rows->value();
    }
  }
  return found;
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
  CHECK(indexed(group) == stored(group));
}

TEST_CASE("a copy leaves the counts to a checkpoint if a very large hash has increments") {
  TestGroup group(1);
  for (std::size_t i = 0; i <= replica::CopyIndexer::most_registers; i += 1'000) {
    List fields;
    for (std::size_t field = i; field < i + 1'000; ++field) {
      fields.insert(fields.end(), {std::to_string(field), "1"});
    }
    group.run(hash_set("large", fields));
  }
  group.checkpoint();
  CHECK(indexed(group).at(replica::derived_version_key()).has_value());
  group.run(hash_incr("large", "7"));
  group.checkpoint();
  CHECK_FALSE(indexed(group).at(replica::derived_version_key()).has_value());
}

}  // namespace
}  // namespace starling::test
