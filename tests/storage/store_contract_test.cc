// The contract of storage/store.h. Both stores must pass these tests.
#include <algorithm>
#include <random>
#include <vector>

#include <doctest/doctest.h>

#include "tests/storage/every_store.h"

namespace starling::test {
namespace {

// Writes `count` synced records "r1", "r2", ... to a store.
template <typename Harness>
Store& with_records(Harness& harness, std::uint64_t count) {
  Store& store = harness.store();
  for (std::uint64_t position = 1; position <= count; ++position) {
    append(store, "r" + std::to_string(position));
  }
  must(store.sync());
  return store;
}

const std::string apple = member_key("fruit", "apple");
const std::string pear = member_key("fruit", "pear");
const std::string rose = member_key("flowers", "rose");

TEST_CASE_TEMPLATE("a new store is empty", Harness, EVERY_STORE) {
  Harness harness;
  Store& store = harness.store();
  CHECK(store.bounds().first == 1);
  CHECK(store.bounds().last == 0);
  CHECK(store.state_position() == 0);
  CHECK(must(store.sync()) == 0);
  CHECK(must(store.read_record(1)) == std::nullopt);
  CHECK(must(store.get(apple)) == std::nullopt);
  CHECK(must(store.get_fact("node id")) == std::nullopt);
  CHECK(rows_of(store).empty());
  CHECK(store.has_room(1 << 20));
  CHECK_FALSE(store.checkpoint_stalled());
}

TEST_CASE_TEMPLATE("records are read back at their positions, whatever bytes they hold", Harness,
                   EVERY_STORE) {
  Harness harness;
  Store& store = harness.store();
  const std::vector<std::string> records{"one", "", std::string("\0\xFF\n", 3),
                                         std::string(300'000, 'x')};
  for (const auto& record : records) {
    append(store, record);
  }
  CHECK(must(store.sync()) == records.size());
  for (std::uint64_t i = 0; i < records.size(); ++i) {
    const bool same = must(store.read_record(i + 1)) == records[i];
    CHECK(same);
  }
  CHECK(must(store.read_record(0)) == std::nullopt);
  CHECK(must(store.read_record(records.size() + 1)) == std::nullopt);
}

TEST_CASE_TEMPLATE("positions must be consecutive", Harness, EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 2);
  CHECK_FALSE(store.append(2, "again").has_value());
  CHECK_FALSE(store.append(4, "gap").has_value());
  CHECK(store.bounds().last == 2);
  must(store.append(3, "next"));
  CHECK(must(store.read_record(3)) == "next");
}

TEST_CASE_TEMPLATE("sync returns the position up to which the log is durable", Harness,
                   EVERY_STORE) {
  Harness harness;
  Store& store = harness.store();
  append(store, "a");
  append(store, "b");
  CHECK(must(store.sync()) == 2);
  append(store, "c");
  CHECK(must(store.sync()) == 3);
}

TEST_CASE_TEMPLATE("the log continues where it ended when the store is reopened", Harness,
                   EVERY_STORE) {
  Harness harness;
  with_records(harness, 3);
  harness.reopen();
  CHECK(harness.store().bounds().first == 1);
  CHECK(harness.store().bounds().last == 3);
  CHECK(must(harness.store().read_record(2)) == "r2");
  append(harness.store(), "r4");
  CHECK(must(harness.store().read_record(4)) == "r4");
}

TEST_CASE_TEMPLATE("truncation drops what the state has, and nothing more", Harness, EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 6);
  must(store.truncate(4));
  CHECK(store.bounds().first == 1);  // W is 0, so all records are needed

  checkpoint(store, 4, {{apple, "1"}});
  must(store.truncate(3));
  CHECK(store.bounds().first == 3);
  CHECK(must(store.read_record(2)) == std::nullopt);
  CHECK(must(store.read_record(3)) == "r3");
  must(store.truncate(2));
  CHECK(store.bounds().first == 3);  // the first position never goes back
  must(store.truncate(100));
  CHECK(store.bounds().first == 5);  // W + 1
  CHECK(store.bounds().last == 6);

  harness.reopen();
  CHECK(harness.store().bounds().first == 5);
  CHECK(harness.store().bounds().last == 6);
  CHECK(must(harness.store().read_record(4)) == std::nullopt);
  CHECK(must(harness.store().read_record(5)) == "r5");
}

TEST_CASE_TEMPLATE("a log truncated to nothing remembers its end", Harness, EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 5);
  checkpoint(store, 5, {{apple, "1"}});
  must(store.truncate(6));
  CHECK(store.bounds().first == 6);
  CHECK(store.bounds().last == 5);
  harness.reopen();
  CHECK(harness.store().bounds().first == 6);
  CHECK(harness.store().bounds().last == 5);
  append(harness.store(), "r6");
  CHECK(must(harness.store().read_record(6)) == "r6");
}

TEST_CASE_TEMPLATE("a checkpoint shows all its rows and its position at once", Harness,
                   EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 2);
  auto writer = written(store, 2, {{apple, "1"}, {pear, "2"}});
  CHECK(store.state_position() == 0);
  CHECK(must(store.get(apple)) == std::nullopt);
  must(writer->ingest());
  CHECK(store.state_position() == 2);
  CHECK(must(store.get(apple)) == "1");
  CHECK(must(store.get(pear)) == "2");
  writer.reset();
  harness.reopen();
  CHECK(harness.store().state_position() == 2);
  CHECK(rows_of(harness.store()) == Rows{{apple, "1"}, {pear, "2"}});
}

TEST_CASE_TEMPLATE("a finished checkpoint shows nothing until it is ingested", Harness,
                   EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 2);
  must(written(store, 1, {{apple, "1"}})->finish());
  auto writer = written(store, 2, {{pear, "2"}});
  must(writer->finish());
  CHECK(store.state_position() == 0);
  CHECK(rows_of(store).empty());
  must(writer->ingest());
  CHECK(store.state_position() == 2);
  CHECK(rows_of(store) == Rows{{pear, "2"}});
}

TEST_CASE_TEMPLATE("a checkpoint that is dropped leaves nothing behind", Harness, EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 2);
  (void)written(store, 1, {{apple, "1"}});
  CHECK(store.state_position() == 0);
  CHECK(rows_of(store).empty());
  checkpoint(store, 2, {{pear, "2"}});
  CHECK(rows_of(store) == Rows{{pear, "2"}});
}

TEST_CASE_TEMPLATE("later checkpoints replace and erase rows", Harness, EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 3);
  checkpoint(store, 1, {{apple, "1"}, {pear, "1"}});
  checkpoint(store, 2, {{apple, "2"}, {pear, std::nullopt}, {rose, std::nullopt}});
  CHECK(rows_of(store) == Rows{{apple, "2"}});
  CHECK(must(store.get(pear)) == std::nullopt);
  checkpoint(store, 3, {});
  CHECK(store.state_position() == 3);
  CHECK(rows_of(store) == Rows{{apple, "2"}});
}

TEST_CASE_TEMPLATE("rows out of order are refused", Harness, EVERY_STORE) {
  Harness harness;
  auto writer = must(harness.store().begin_checkpoint(0));
  must(writer->put("b", "1"));
  CHECK_FALSE(writer->put("a", "1").has_value());
  CHECK_FALSE(writer->put("b", "2").has_value());
  CHECK_FALSE(writer->erase("b").has_value());
}

TEST_CASE_TEMPLATE("meta rows live beside cells and sort after them", Harness, EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 1);
  const std::string meta = std::string(meta_prefix) + "\x01row";
  const std::string bare(meta_prefix);
  checkpoint(store, 1, {{apple, "1"}, {bare, "b"}, {meta, "m"}});
  CHECK(must(store.get(meta)) == "m");
  CHECK(rows_of(store) == Rows{{apple, "1"}, {bare, "b"}, {meta, "m"}});
  CHECK(rows_of(*store.snapshot(), meta_prefix) == Rows{{bare, "b"}, {meta, "m"}});
  CHECK(rows_of(*store.snapshot(), {}, meta_prefix) == Rows{{apple, "1"}});
}

TEST_CASE_TEMPLATE("a cut does not move while later checkpoints are ingested", Harness,
                   EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 4);
  const auto empty = store.snapshot();
  checkpoint(store, 1, {{apple, "1"}, {pear, "1"}});
  const auto first = store.snapshot();
  const auto walking = first->scan({}, {});  // opened before the next checkpoint and read after it
  checkpoint(store, 2, {{apple, std::nullopt}, {pear, "2"}, {rose, "2"}});
  const auto second = store.snapshot();
  checkpoint(store, 4, {{pear, std::nullopt}, {rose, std::nullopt}});

  CHECK(empty->position() == 0);
  CHECK(rows_of(*empty).empty());
  CHECK(first->position() == 1);
  CHECK(rows_of(*first) == Rows{{apple, "1"}, {pear, "1"}});
  CHECK(must(first->get(apple)) == "1");
  CHECK(must(first->get(rose)) == std::nullopt);
  CHECK(second->position() == 2);
  CHECK(rows_of(*second) == Rows{{pear, "2"}, {rose, "2"}});
  CHECK(store.snapshot()->position() == 4);
  CHECK(rows_of(store).empty());
  REQUIRE(walking->valid());
  CHECK(walking->value() == "1");
}

TEST_CASE_TEMPLATE("a walk seeks forward within its range, never back", Harness, EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 1);
  Changes changes;
  for (const std::string element : {"1", "2", "3"}) {
    changes[member_key("a", element)] = element;
    changes[member_key("b", element)] = element;
  }
  checkpoint(store, 1, changes);
  std::vector<std::string> keys;
  for (const auto& [key, value] : changes) {
    keys.push_back(key);
  }
  const auto snapshot = store.snapshot();
  const auto rows = snapshot->scan(keys[0], keys[5]);
  rows->seek(keys[2]);
  REQUIRE(rows->valid());
  CHECK(rows->key() == keys[2]);
  rows->seek(keys[0]);
  CHECK(rows->key() == keys[2]);
  rows->seek(keys[3] + "x");
  REQUIRE(rows->valid());
  CHECK(rows->key() == keys[4]);
  rows->seek(keys[5]);
  CHECK_FALSE(rows->valid());
  rows->seek(keys[5] + "x");
  CHECK_FALSE(rows->valid());
  must(rows->status());
}

TEST_CASE_TEMPLATE("the last keys of a range are told from its end", Harness, EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 2);
  Changes changes;
  std::vector<std::string> keys;
  for (const std::string object : {"a", "b", "c"}) {
    for (const std::string element : {"1", "2", "3"}) {
      changes[member_key(object, element)] = element;
    }
  }
  for (const auto& [key, value] : changes) {
    keys.push_back(key);
  }
  checkpoint(store, 1, changes);
  checkpoint(store, 2, {{keys[4], std::nullopt}});
  const auto snapshot = store.snapshot();
  CHECK(must(snapshot->last_keys(keys[0], keys[6], 3)) == std::vector{keys[5], keys[3], keys[2]});
  CHECK(must(snapshot->last_keys(keys[3], keys[6], 9)) == std::vector{keys[5], keys[3]});
  CHECK(must(snapshot->last_keys(keys[8] + "x", keys[8] + "y", 9)).empty());
  CHECK(must(snapshot->last_keys(keys[0], keys[0], 9)).empty());
}

TEST_CASE_TEMPLATE("a scan keeps to its bounds, inside one object and across objects", Harness,
                   EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 1);
  Changes changes;
  Rows rows;
  // Keys of "\xFF" bytes test the successor of a prefix.
  for (const std::string object : {"a", "ab", "b", "\xFF", "\xFF\xFF"}) {
    for (const std::string element : {"", "1", "2", "\xFF"}) {
      changes[member_key(object, element)] = object + element;
      rows[member_key(object, element)] = object + element;
    }
  }
  checkpoint(store, 1, changes);
  const auto snapshot = store.snapshot();
  CHECK(rows_of(*snapshot) == rows);
  std::vector<std::string> bounds{""};
  for (const auto& [key, value] : rows) {
    bounds.push_back(key);
    bounds.push_back(key + '\0');
    bounds.push_back(key.substr(0, key.size() - 1));
    auto next = key;
    next.back() = static_cast<char>(next.back() + 1);
    bounds.push_back(next);
  }
  for (const std::string object : {"a", "ab", "b", "\xFF", "\xFF\xFF", "none"}) {
    const std::string prefix = encode_object_prefix(0, {0, object});
    bounds.push_back(prefix);
    bounds.push_back(prefix + '\xFF');
    bounds.push_back(prefix.substr(0, prefix.size() - 1) + static_cast<char>(prefix.back() + 1));
  }
  for (const auto& from : bounds) {
    for (const auto& to : bounds) {
      if (!to.empty() && to < from) {
        continue;
      }
      const Rows expected(rows.lower_bound(from), to.empty() ? rows.end() : rows.lower_bound(to));
      const bool same = rows_of(*snapshot, from, to) == expected;
      REQUIRE(same);
    }
  }
}

TEST_CASE_TEMPLATE("rows put aside are read back in order, and are no part of the state", Harness,
                   EVERY_STORE) {
  Harness harness;
  Store& store = harness.store();
  const auto empty = must(store.begin_side_file());
  must(empty->finish());
  CHECK_FALSE(empty->rows()->valid());
  const auto file = must(store.begin_side_file());  // a second file at the same time
  must(file->put(pear, ""));
  must(file->put(apple < pear ? pear + "2" : apple, "2"));
  CHECK_FALSE(file->put(pear, "again"));
  must(file->finish());
  const auto rows = file->rows();
  REQUIRE(rows->valid());
  CHECK(rows->key() == pear);
  CHECK(rows->value().empty());
  rows->next();
  REQUIRE(rows->valid());
  CHECK(rows->value() == "2");
  rows->next();
  CHECK_FALSE(rows->valid());
  CHECK(rows->status());
  CHECK(rows_of(store).empty());
}

TEST_CASE_TEMPLATE("log_bytes estimates the size of the log behind any position", Harness,
                   EVERY_STORE) {
  Harness harness;
  Store& store = harness.store();
  CHECK(store.log_bytes(0) == 0);
  std::mt19937 random(1);
  for (int i = 0; i < 300; ++i) {
    std::string record(10'000, '\0');
    std::ranges::generate(record, [&] { return static_cast<char>(random()); });
    append(store, record);
  }
  const auto about = [&](std::uint64_t behind, std::uint64_t bytes) {
    const std::uint64_t told = harness.store().log_bytes(behind);
    CAPTURE(told);
    CHECK(told > bytes - bytes / 10);
    CHECK(told < bytes + bytes / 10);
  };
  about(0, 3'000'000);
  about(200, 1'000'000);
  CHECK(store.log_bytes(300) < 100'000);
  must(store.sync());
  harness.reopen();
  append(harness.store(), std::string(500'000, '!'));
  about(0, 3'500'000);
  about(200, 1'500'000);
  about(300, 500'000);
}

TEST_CASE_TEMPLATE("facts are durable when they are stored, even beside an unsynced log", Harness,
                   EVERY_STORE) {
  Harness harness;
  must(harness.store().put_fact("node id", "42"));
  must(harness.store().put_fact("epoch", std::string("\0\1", 2)));
  must(harness.store().put_fact("epoch", std::string("\0\2", 2)));
  harness.reopen();
  CHECK(must(harness.store().get_fact("node id")) == "42");
  CHECK(must(harness.store().get_fact("epoch")) == std::string("\0\2", 2));
  CHECK(must(harness.store().get_fact("none")) == std::nullopt);
  CHECK(harness.store().bounds().last == 0);
}

TEST_CASE_TEMPLATE("a new state takes the place of the present one, whole and over a restart",
                   Harness, EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 5);
  checkpoint(store, 4, {{apple, "old"}, {pear, "old"}});
  const auto next = must(store.begin_new_state(2));
  must(next->put(rose, "new"));
  auto reader = store.snapshot();
  if (const auto early = next->ingest(); !early) {
    REQUIRE(early.error().code == StoreError::Code::would_block);
    CHECK(must(reader->get(apple)) == "old");
    CHECK(store.state_position() == 4);
    reader.reset();
    must(next->ingest());
  }
  reader.reset();
  CHECK(store.state_position() == 2);
  CHECK(rows_of(store) == Rows{{rose, "new"}});
  checkpoint(store, 5, {{apple, "again"}});
  harness.reopen();
  CHECK(harness.store().state_position() == 5);
  CHECK(rows_of(harness.store()) == Rows{{apple, "again"}, {rose, "new"}});
}

TEST_CASE_TEMPLATE("a new state that is given up leaves the present one alone", Harness,
                   EVERY_STORE) {
  Harness harness;
  Store& store = with_records(harness, 5);
  checkpoint(store, 4, {{apple, "old"}});
  must(must(store.begin_new_state(4))->put(rose, "new"));
  harness.reopen();
  CHECK(harness.store().state_position() == 4);
  CHECK(rows_of(harness.store()) == Rows{{apple, "old"}});
}

}  // namespace
}  // namespace starling::test
