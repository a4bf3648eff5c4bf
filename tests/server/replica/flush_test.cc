// FLUSHDB and FLUSHALL: deletes of a whole database.
#include "tests/server/replica/keyspace_helpers.h"

namespace starling::test {
namespace {

void bump(Transaction& transaction, const std::string& key) {
  Object object(transaction, {0, key});
  object.create(ObjectType::string);
  transaction.increment(object.cell(CellKind::string_totals), Total::of(1));
}

TEST_CASE("the checkpoint of a flush makes no point read for each key") {
  TestGroup a(1);
  for (const std::string& name : names(0, 500)) {
    a.run(set_add(name, {"element"}));
  }
  a.checkpoint();
  for (const std::uint8_t db : {std::uint8_t{1}, std::uint8_t{0}}) {
    a.work([&](Transaction& transaction) { replica::kill_database(transaction, db); });
    a.store().snapshot_reads = 0;
    a.checkpoint();
    CHECK(a.store().snapshot_reads < 10);
    CHECK(counted(a) == (db == 0 ? 0 : 500));
  }
}

TEST_CASE("a flush takes away what it sees, hot or cold, and nothing of other databases") {
  TestGroup a(1, small_objects(4));
  for (const bool cold : {false, true}) {
    a.work([&](Transaction& transaction) {
      for (const std::string& name : names(0, 20)) {
        put_string(transaction, name, "v");
      }
      bump(transaction, "sum");
      put_string(transaction, "elsewhere", "v", std::nullopt, 1);
    });
    a.run(set_add("s", names(0, 100)));
    a.run(hash_incr("h", "f"));
    if (cold) {
      a.checkpoint();
      a.restart();
    }
    a.work([&](Transaction& transaction) { replica::kill_database(transaction, 0); });
    CHECK(counted(a) == 0);
    CHECK(scanned(a).empty());
    CHECK(counted(a, 1) == 1);
    CHECK(a.number(exists("s")) == 0);
    CHECK(std::holds_alternative<Nil>(a.run(get("sum"))));
    a.work([&](Transaction& transaction) { bump(transaction, "sum"); });
    CHECK(a.text(get("sum")) == "1");
    CHECK(counted(a) == 1);
    a.checkpoint();
    CHECK(a->memtable().generations().tombstones().empty());
    CHECK(counted(a) == 1);
    CHECK(key_count_rows(a.store()) == stored_keys(a.store()));
    a.work([&](Transaction& transaction) { replica::kill_group(transaction); });
    CHECK(counted(a) == 0);
    CHECK(counted(a, 1) == 0);
    a.restart();
    CHECK(counted(a, 1) == 0);
    CHECK(scanned(a, 3, 1).empty());
  }
}

TEST_CASE("a flush of an empty database does not pass over the keys of others") {
  TestGroup a(1);
  a.work([&](Transaction& transaction) {
    for (const std::string& name : names(0, 100)) {
      put_string(transaction, name, "v");
    }
  });
  a.checkpoint();
  a.restart();
  a.store().scans = 0;
  a.work([&](Transaction& transaction) { replica::kill_database(transaction, 3); });
  CHECK(a.store().scans == 0);
  CHECK(counted(a) == 100);
}

TEST_CASE("a key that begins anew after a flush does not pass over its dead rows") {
  TestGroup a(1, small_objects(4));
  a.run(set_add("s", names(0, 100)));
  a.checkpoint();
  a.work([&](Transaction& transaction) { replica::kill_database(transaction, 0); });
  a.run(set_add("s", {"new"}));
  a.store().scanned_rows = 0;
  CHECK(a.list(set_members("s")) == List{"new"});
  a.freeze();
  CHECK(a.list(set_members("s")) == List{"new"});
  CHECK(a.store().scanned_rows == 0);
  a.write();
  CHECK(a.list(set_members("s")) == List{"new"});
  a.told();
  CHECK(a.list(set_members("s")) == List{"new"});
}

TEST_CASE("a walk finds the rows that a concurrent flush spares") {
  TestGroup a(1, small_objects(4));
  TestGroup b(2, small_objects(4));
  a.run(set_add("s", {"seen"}));
  b.pull_from(a);
  b.run(set_add("s", names(0, 100)));
  b.checkpoint();
  b.restart();
  a.work([&](Transaction& transaction) { replica::kill_database(transaction, 0); });
  b.pull_from(a);
  CHECK(b.list(set_members("s")).size() == 100);
}

TEST_CASE("later commands of the transaction that flushed find nothing, and may begin anew") {
  TestGroup a(1, small_objects(4));
  a.work([&](Transaction& transaction) {
    put_string(transaction, "x", "old");
    bump(transaction, "sum");
  });
  a.run(set_add("s", names(0, 100)));
  a.checkpoint();
  a.work([&](Transaction& transaction) {
    put_string(transaction, "y", "mine");
    bump(transaction, "sum");
    CHECK(key_count(transaction, 0) == 4);
    replica::kill_database(transaction, 0);
    CHECK(key_count(transaction, 0) == 0);
    CHECK(scanned(transaction, 0, 10).empty());
    for (const char* key : {"x", "y", "sum", "s"}) {
      CHECK_FALSE(Object(transaction, {0, key}).exists());
    }
    put_string(transaction, "x", "new");
    bump(transaction, "sum");
    Object set(transaction, {0, "s"});
    set.create(ObjectType::set);
    transaction.assign(set.cell(CellKind::set_element, "e1"), "");
    CHECK(set.size(ObjectType::set) == 1);
    CHECK(key_count(transaction, 0) == 3);
    CHECK(scanned(transaction, 0, 10).size() == 3);
  });
  CHECK(counted(a) == 3);
  CHECK(a.text(get("x")) == "new");
  CHECK(a.text(get("sum")) == "1");
  CHECK(a.list(set_members("s")) == List{"e1"});
}

TEST_CASE("a flush spares what it has not seen, and every node counts what is left") {
  TestGroup a(1, small_objects(4));
  TestGroup b(2, small_objects(4));
  a.work([&](Transaction& transaction) {
    put_string(transaction, "x", "v");
    bump(transaction, "sum");
  });
  b.pull_from(a);
  b.work([&](Transaction& transaction) {
    put_string(transaction, "y", "v");
    bump(transaction, "sum");
  });
  b.checkpoint();
  b.restart();
  a.work([&](Transaction& transaction) { replica::kill_database(transaction, 0); });
  b.pull_from(a);
  CHECK(counted(b) == 2);
  CHECK(b.text(get("sum")) == "1");
  b.freeze();
  CHECK(counted(b) == 2);
  b.write();
  b.told();
  CHECK(counted(b) == 2);
  CHECK(key_count_rows(b.store()) == stored_keys(b.store()));
  a.pull_from(b);
  CHECK(counted(a) == 2);
  CHECK(scanned(a).size() == 2);
}

}  // namespace
}  // namespace starling::test
