// An expired key is deleted by one node, wherever its data is (merge-rules.md).
#include "server/replica/state_machine/expiry.h"

#include <random>
#include <set>

#include "crdt/deadline.h"
#include "server/replica/memtable/deadlines.h"
#include "server/replica/objects/flush.h"
#include "server/replica/objects/keyspace.h"
#include "server/replica/objects/object.h"
#include "tests/server/replica/test_cluster.h"
#include "tests/server/replica/test_group.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

using replica::Object;
using replica::Transaction;

void put(Transaction& transaction, const std::string& key,
         std::optional<std::int64_t> deadline = {}) {
  Object object(transaction, {0, key});
  object.clear_for(ObjectType::string);
  transaction.assign(object.cell(CellKind::string_register), "v");
  if (deadline) {
    object.expire_at(*deadline);
  }
}

TEST_CASE("a row of the index names its key, and rows lie in the order of time") {
  const ObjectKey key{3, std::string("a\0b", 3)};
  const auto row = replica::decode_deadline_row(replica::deadline_row(5, key));
  REQUIRE(row);
  CHECK(row->unix_ms == 5);
  CHECK(row->object == key);
  CHECK(replica::deadline_row(5, key) < replica::deadline_row(256, {0, ""}));
  CHECK_FALSE(replica::decode_deadline_row("x"));
}

TEST_CASE("an expired key is in no scan and no export, even before it is deleted") {
  TestGroup group(1);
  const auto now = static_cast<std::int64_t>(group.now_ms);
  group.work([&](Transaction& transaction) {
    put(transaction, "goes", now + 1000);
    put(transaction, "late", now + 5000);
    put(transaction, "stays");
  });
  REQUIRE_FALSE(group.checkpoint().error);
  const auto keys = [&] {
    auto page = group.page(replica::SnapshotJobKind::scan);
    return std::set<std::string>(page.begin(), page.end());
  };
  const auto exported = [&] {
    auto page = group.page(replica::SnapshotJobKind::export_);
    return std::set<std::string>(page.begin(), page.end());
  };
  CHECK(keys() == std::set<std::string>{"goes", "late", "stays"});
  group.now_ms = static_cast<std::uint64_t>(now + 1000);
  CHECK(keys() == std::set<std::string>{"late", "stays"});
  CHECK(exported() ==
        std::set<std::string>{R"({"db":0,"key":"late","type":"string","value":"v","ttl_ms":4000})",
                              R"({"db":0,"key":"stays","type":"string","value":"v"})"});
}

// Checks that every expired key is reported, whatever happened to its deadline: dirty, frozen,
// indexed, replayed, or in a failed checkpoint.
class DeadlineHistory {
 public:
  // Times are in units of so many milliseconds.
  DeadlineHistory(std::uint32_t seed, int unit_ms) : random_(seed), unit_ms_(unit_ms) {}

  void go(int steps) {
    for (int i = 0; i < steps; ++i) {
      switch (below(10)) {
        case 0:
        case 1:
          group_.step_checkpoint([this] { return below(4) == 0; });
          break;
        case 2:
          if (below(4) == 0) {
            group_.restart();
            owed_.clear();
          }
          break;
        case 3:
          group_.now_ms += static_cast<std::uint64_t>(below(20 * unit_ms_));
          break;
        case 4:
        case 5:
          check();
          break;
        default:
          group_.work([&](Transaction& transaction) { change(transaction); });
      }
    }
    group_.now_ms += static_cast<std::uint64_t>(1000 * unit_ms_);
    check();
  }

 private:
  int below(int bound) { return std::uniform_int_distribution<int>(0, bound - 1)(random_); }

  void change(Transaction& transaction) {
    const std::string key = "k" + std::to_string(below(10));
    const std::int64_t at = transaction.now_ms() + below(60 * unit_ms_) - 2;
    Object object(transaction, {0, key});
    const int what = below(5);
    if (what != 2 || object.exists()) {
      owed_.erase(key);
    }
    switch (what) {
      case 0:
        object.erase();
        break;
      case 1:
        put(transaction, key);
        break;
      case 2:
        if (object.exists()) {
          object.expire_at(below(4) == 0 ? never_expires : at);
        }
        break;
      default:
        put(transaction, key, at);
    }
  }

  void check() {
    const auto now = static_cast<std::int64_t>(group_.now_ms);
    for (bool more = true; more;) {
      const auto due = group_->memtable().expiry_queue().take_due(now, 3);
      REQUIRE(due);
      more = !due->empty();
      for (const auto& key : *due) {
        owed_.emplace(key.key.key);
      }
    }
    group_.work([&](Transaction& transaction) {
      for (int i = 0; i < 10; ++i) {
        const std::string key = "k" + std::to_string(i);
        if (Object(transaction, {0, key}).expired()) {
          REQUIRE_MESSAGE(owed_.contains(key), key);
        }
      }
    });
  }

  std::mt19937 random_;
  int unit_ms_;
  TestGroup group_{1};
  std::set<std::string> owed_;  // keys that were reported and have not changed since
};

TEST_CASE("every key whose time is over is named, after any history") {
  for (std::uint32_t seed = 1; seed <= cases(100u); ++seed) {
    CAPTURE(seed);
    DeadlineHistory(seed, 1).go(300);
    DeadlineHistory(seed, 300).go(300);  // most deadlines lie beyond the hint limit
  }
}

std::set<std::string> due_keys(TestGroup& group, std::int64_t now_ms) {
  std::set<std::string> keys;
  replica::ExpiryQueue& queue = group->memtable().expiry_queue();
  do {
    for (const auto due = queue.take_due(now_ms, 200); const auto& one : due.value()) {
      keys.emplace(one.key.key);
    }
  } while (queue.next_deadline().value_or(never_expires) <= now_ms);
  return keys;
}

TEST_CASE("a far deadline takes no memory until it is near, and is due although checkpoints fail") {
  constexpr std::size_t keys = 10'000;  // several steps of a walk
  TestGroup a(2);
  const auto at = static_cast<std::int64_t>(a.now_ms) + 60'000;
  a.work([&](Transaction& transaction) {
    for (std::size_t i = 0; i < keys; ++i) {
      put(transaction, std::to_string(i), at);
    }
  });
  const replica::ExpiryQueue& queue = a->memtable().expiry_queue();
  CHECK(due_keys(a, at - 10'000).empty());
  CHECK(queue.bytes() == 0);
  CHECK_FALSE(queue.sample(0, *a.store().snapshot()).value().empty());
  REQUIRE(a.failed_checkpoint().error);
  a.freeze();
  CHECK(due_keys(a, at - 1000).empty());
  CHECK(queue.bytes() > 0);
  CHECK(due_keys(a, at).size() == keys);
}

TEST_CASE("a deadline is due although its row is written behind the cursor after a clock jump") {
  TestGroup a(2);
  const auto at = static_cast<std::int64_t>(a.now_ms) + 60'000;
  a.work([&](Transaction& transaction) { put(transaction, "stored", at + 1000); });
  a.checkpoint();
  a.work([&](Transaction& transaction) {
    for (int i = 0; i < 10'000; ++i) {
      put(transaction, std::to_string(i));
    }
    put(transaction, "last", at);
  });
  REQUIRE(a->memtable().expiry_queue().take_due(at + 2000, 200).value().size() == 1);
  a.checkpoint();
  CHECK(due_keys(a, at + 2000).contains("last"));
}

TEST_CASE("index rows follow the deadlines of the stored keys") {
  TestGroup a(1);
  const auto now = static_cast<std::int64_t>(a.now_ms);
  const auto rows = [&] {
    std::map<std::string, std::int64_t> rows;
    const auto snapshot = a.store().snapshot();
    const auto it = snapshot->scan(replica::deadline_rows_from(0), replica::deadline_rows_end());
    for (; it->valid(); it->next()) {
      const auto row = replica::decode_deadline_row(it->key());
      REQUIRE(row);
      CHECK(rows.emplace(row->object.key, row->unix_ms).second);
    }
    return rows;
  };
  using Rows = std::map<std::string, std::int64_t>;
  a.work([&](Transaction& transaction) {
    put(transaction, "a", now + 1000);
    put(transaction, "b", now + 2000);
    put(transaction, "c", now + 3000);
    put(transaction, "d", now + 4000);
    put(transaction, "e");
  });
  a.checkpoint();
  CHECK(rows() == Rows{{"a", now + 1000}, {"b", now + 2000}, {"c", now + 3000}, {"d", now + 4000}});
  a.restart();
  a.work([&](Transaction& transaction) {
    Object(transaction, {0, "a"}).expire_at(now + 5000);
    Object(transaction, {0, "b"}).expire_at(never_expires);
    Object(transaction, {0, "c"}).erase();
  });
  a.checkpoint();
  CHECK(rows() == Rows{{"a", now + 5000}, {"d", now + 4000}});
  a.work([&](Transaction& transaction) { replica::kill_database(transaction, 0); });
  a.checkpoint();
  CHECK(rows().empty());
}

std::vector<std::int64_t> index_times(TestGroup& group) {
  std::vector<std::int64_t> times;
  const auto snapshot = group.store().snapshot();
  const auto rows = snapshot->scan(replica::deadline_rows_from(0), replica::deadline_rows_end());
  for (; rows->valid(); rows->next()) {
    times.push_back(replica::decode_deadline_row(rows->key()).value().unix_ms);
  }
  return times;
}

TEST_CASE("a checkpoint reads neither deadlines nor counts of keys that are in memory") {
  TestGroup a(1);
  const auto later = static_cast<std::int64_t>(a.now_ms) + 100'000;
  constexpr int keys = 100;
  for (int round = 1; round <= 3; ++round) {
    for (int i = 0; i < keys; ++i) {
      const std::string hash = "h" + std::to_string(i);
      a.run(hash_set(hash, {"f" + std::to_string(round), "v"}));
      a.work([&](Transaction& transaction) {
        put(transaction, "s" + std::to_string(i), later + round);
        Object(transaction, {0, hash}).expire_at(later + round);
      });
    }
    a.store().reads = 0;
    a.checkpoint();
    CHECK(a.store().reads < keys / 4);
    CHECK(index_times(a) == std::vector<std::int64_t>(std::size_t{2} * keys, later + round));
  }
}

TEST_CASE("a failed checkpoint leaves no index row of an old deadline, and no wrong count") {
  TestGroup a(1);
  const auto later = static_cast<std::int64_t>(a.now_ms) + 100'000;
  const auto write = [&](int round) {
    a.run(hash_set("h", {"f" + std::to_string(round), "v"}));
    a.work([&](Transaction& transaction) {
      put(transaction, "s", later + round);
      Object(transaction, {0, "h"}).expire_at(later + round);
    });
  };
  write(1);
  a.checkpoint();
  write(2);
  a.freeze();
  write(3);
  while (a.writing() || a.written()) {
    a.step_checkpoint([] { return true; });
  }
  REQUIRE(index_times(a) == std::vector{later + 1, later + 1});
  a.checkpoint();
  CHECK(index_times(a) == std::vector{later + 3, later + 3});
  const auto counts = a.store().get(replica::counts_key(encode_object_prefix(0, {0, "h"})));
  CHECK(replica::decode_counts(counts.value().value()).value().fields == 3);
}

// No command writes such a cell, but the format of entries allows it.
TEST_CASE("a deadline cell with a name stops no checkpoint") {
  TestGroup a(1);
  const auto at = static_cast<std::int64_t>(a.now_ms) + 1000;
  a.run(hash_set("h", {"a", "v"}));
  a.work([&](Transaction& transaction) {
    transaction.assign({{0, "h"}, {CellKind::deadline, "z"}}, encode_deadline(at));
    transaction.assign({{0, "h"}, {CellKind::field_deadline, "a"}}, encode_deadline(at));
  });
  CHECK_FALSE(a.checkpoint().error);
  CHECK(index_times(a) == std::vector{at, at});
}

TEST_CASE("a string with a deadline stays sound beside the concurrent deadline of a field") {
  TestGroup a(1);
  TestGroup b(2);
  const auto at = static_cast<std::int64_t>(a.now_ms) + 100'000;
  a.run(hash_set("k", {"f", "v"}));
  b.pull_from(a);
  b.work([&](Transaction& transaction) { Object(transaction, {0, "k"}).expire_field_at("f", at); });
  a.run(set("k", "text"));
  a.work([&](Transaction& transaction) { Object(transaction, {0, "k"}).expire_at(at); });
  a.pull_from(b);
  a.checkpoint();
  a->memtable().checkpoints().thaw(SIZE_MAX);
  CHECK(a.text(get("k")) == "text");
  a.run(set("k", "next"));
  CHECK(a.text(get("k")) == "next");
}

// -- a cluster --

template <typename CommandFn>
void run(TestCluster& cluster, const std::string& name, const CommandFn& work) {
  const auto outcome = cluster.at(name).replica->run(work, {true, 1000}, cluster.now);
  REQUIRE(outcome.ran == Replica::ExecStatus::done);
  cluster.settle();
}

std::int64_t keys_at(TestCluster& cluster, const std::string& name) {
  std::int64_t count = -1;
  run(cluster, name, [&](Transaction& transaction) { count = replica::key_count(transaction, 0); });
  return count;
}

TEST_CASE("the indexes of field deadlines count as memory, and the least recently used one goes") {
  constexpr std::uint64_t memory = 200'000;
  TestGroup group(1, small_objects(8, memory));
  const auto now = static_cast<std::int64_t>(group.now_ms);
  replica::FieldDeadlines& indexes = group->memtable().indexes().field_deadlines;
  const std::vector<std::string> keys = names(0, 20);
  for (const std::string& key : keys) {
    for (const std::string& field : names(0, 100)) {
      group.run(hash_set(key, {field, "v"}));
      group.work([&](Transaction& transaction) {
        transaction.assign({{0, key}, {CellKind::field_deadline, field}},
                           encode_deadline(now + 1'000'000));
      });
    }
    group.checkpoint();
    CHECK(group.number(hash_size(keys.front())) == 100);
    group->memtable().eviction().evict();
    CHECK(group->memtable().bytes() <= memory);
    CHECK(indexes.has({0, key}));
  }
  CHECK(indexes.has({0, keys.front()}));
  CHECK_FALSE(indexes.has({0, keys.at(1)}));
  CHECK(indexes.first_end({0, keys.at(1)}) == now + 1'000'000);
}

TEST_CASE("a hash with more deadlines than its index may keep hides each field in time") {
  TestGroup group(1, small_objects(8, 16'000));  // room for six deadlines
  const std::uint64_t begin = group.now_ms + 10'000;
  constexpr std::int64_t fields = 60;
  const auto expire = [&](std::int64_t field, std::uint64_t at_ms) {
    group.work([&](Transaction& transaction) {
      transaction.assign({{0, "h"}, {CellKind::field_deadline, std::to_string(field)}},
                         encode_deadline(static_cast<std::int64_t>(at_ms)));
    });
  };
  for (std::int64_t i = 0; i < fields; ++i) {
    const std::int64_t field = i * 7 % fields;
    group.run(hash_set("h", {std::to_string(field), "v"}));
    expire(field, begin + 100 * static_cast<std::uint64_t>(field / 10));  // ten at a time
  }
  CHECK(group->memtable().indexes().field_deadlines.bytes() < 2'000);
  expire(fields - 1, begin - 100);
  for (std::int64_t left = fields - 1; left >= 0; left -= 10) {
    group.now_ms = begin - 100 + 10 * static_cast<std::uint64_t>(fields - 1 - left);
    CHECK(group.number(hash_size("h")) == left);
  }
}

TEST_CASE("many fields that end together do not make each step read all deadlines") {
  TestGroup group(1, small_objects(8, 160'000));  // room for 69 deadlines
  const auto end = static_cast<std::int64_t>(group.now_ms) + 10'000;
  for (const std::string& field : names(0, 1000)) {
    group.run(hash_set("h", {field, "v"}));
    group.work([&](Transaction& transaction) {
      transaction.assign({{0, "h"}, {CellKind::field_deadline, field}}, encode_deadline(end));
    });
  }
  group.checkpoint();
  replica::FieldDeadlines& indexes = group->memtable().indexes().field_deadlines;
  CHECK(indexes.some_ended({0, "h"}, end, 500)->size() == 69);
  CHECK(indexes.all_ended({0, "h"}, end)->size() == 1000);
  group->memtable().eviction().evict();
  group.store().scans = 0;
  CHECK(indexes.some_ended({0, "h"}, end, 500)->size() == 500);
  CHECK(group.store().scans == 0);
}

TEST_CASE("one node takes an expired key away; the others find nothing left to do") {
  TestCluster cluster;
  cluster.add("a");
  cluster.add("b", {"a"});
  cluster.add("c", {"a"});
  REQUIRE(cluster.within_ms(5000, [&] {
    return cluster.view("a").ready && cluster.view("b").ready && cluster.view("c").ready;
  }));
  cluster.run_ms(1000);
  const auto now = static_cast<std::int64_t>(cluster.now.unix_ms);
  constexpr int keys = 90;
  run(cluster, "a", [&](Transaction& transaction) {
    for (int i = 0; i < keys; ++i) {
      put(transaction, "k" + std::to_string(i), now + 500);
    }
    put(transaction, "later", now + 100'000);
    put(transaction, "stays");
  });
  REQUIRE(cluster.converge());
  CHECK(keys_at(cluster, "b") == keys + 2);
  cluster.run_ms(2500);
  REQUIRE(cluster.converge());
  std::uint64_t sum = 0;
  for (const std::string name : {"a", "b", "c"}) {
    CHECK(keys_at(cluster, name) == 2);
    const std::uint64_t expired = cluster.view(name).expired_keys;
    CHECK_MESSAGE(expired > keys / 6, name);  // each node deletes its share
    sum += expired;
  }
  CHECK(sum == keys);
}

TEST_CASE("a key that expires soon does not wait for the next look at all keys") {
  TestCluster cluster;
  cluster.add("a");
  REQUIRE(cluster.within_ms(5000, [&] { return cluster.view("a").ready; }));
  for (int i = 0; i < 20; ++i) {
    cluster.run_ms(137);
    run(cluster, "a", [&](Transaction& transaction) {
      put(transaction, "k", static_cast<std::int64_t>(cluster.now.unix_ms) + 100);
    });
    const std::uint64_t before = cluster.view("a").expired_keys;
    cluster.run_ms(110);
    REQUIRE(cluster.view("a").expired_keys == before + 1);
  }
}

TEST_CASE("keys of a node that is unreachable are taken away by those that are left") {
  TestCluster cluster;
  Config config;
  config.expiry_wait = std::chrono::seconds(4);
  cluster.add("a");
  cluster.add("b", {"a"}, config);
  REQUIRE(cluster.within_ms(5000, [&] { return cluster.view("b").ready; }));
  const auto now = static_cast<std::int64_t>(cluster.now.unix_ms);
  run(cluster, "a", [&](Transaction& transaction) {
    for (const std::string& name : names(0, 40)) {
      put(transaction, name, now + 3000);
    }
  });
  REQUIRE(cluster.converge());
  cluster.kill("a");
  cluster.run_ms(6000);
  CHECK(cluster.view("b").expired_keys == 40);
  CHECK(keys_at(cluster, "b") == 0);
}

TEST_CASE("keys that expired while every node was down are taken away after the start") {
  TestCluster cluster;
  cluster.add("a");
  const auto now = static_cast<std::int64_t>(cluster.now.unix_ms);
  run(cluster, "a", [&](Transaction& transaction) {
    for (const std::string& name : names(0, 500)) {
      put(transaction, name, now + 50);
    }
  });
  cluster.kill("a");
  cluster.now.unix_ms += 10'000;
  cluster.restart("a");
  CHECK(keys_at(cluster, "a") == 500);
  cluster.run_ms(2000);
  CHECK(keys_at(cluster, "a") == 0);
  CHECK(cluster.view("a").expired_keys == 500);
}

TEST_CASE("a deadline that was moved or lifted takes nothing away") {
  TestCluster cluster;
  cluster.add("a");
  const auto now = static_cast<std::int64_t>(cluster.now.unix_ms);
  run(cluster, "a", [&](Transaction& transaction) {
    put(transaction, "moved", now + 100);
    put(transaction, "lifted", now + 100);
  });
  run(cluster, "a", [&](Transaction& transaction) {
    Object(transaction, {0, "moved"}).expire_at(now + 1500);
    Object(transaction, {0, "lifted"}).expire_at(never_expires);
  });
  cluster.run_ms(1000);
  CHECK(keys_at(cluster, "a") == 2);
  cluster.run_ms(1500);
  CHECK(keys_at(cluster, "a") == 1);
}

}  // namespace
TEST_CASE("a large collection of counters expires in parts, and holds up no other key") {
  constexpr int counters = 10'000;
  const std::string padding(500, 'x');
  TestGroup group(1);
  const auto deadline = static_cast<std::int64_t>(group.now_ms) + 1000;
  for (int i = 0; i < counters; i += 1000) {
    group.work([&](Transaction& transaction) {
      Object board(transaction, {0, "board"});
      board.create(ObjectType::sorted_set);
      for (int k = i; k < i + 1000; ++k) {
        transaction.increment(board.cell(CellKind::scored_totals, std::to_string(k) + padding),
                              Total::of_real(1));
      }
      board.expire_at(deadline);
    });
  }
  group.work([&](Transaction& transaction) { put(transaction, "session", deadline); });
  group.checkpoint();

  replica::Expiry expiry;
  const auto rank = [](const ObjectKey&) { return std::uint64_t{0}; };
  const auto is_there = [&](const std::string& key) {
    bool there = false;
    group.work([&](Transaction& transaction) {
      const Object object(transaction, {0, key});
      there = object.exists() || object.expired();
    });
    return there;
  };
  std::size_t largest = 0;
  int steps = 0;
  int session_gone = 0;
  for (; expiry.expired() < 2 && steps < 1000; ++steps) {
    const std::size_t before = group->record_bytes();
    const replica::Now now{static_cast<std::uint64_t>(steps + 1) * 2'000'000, group.now_ms};
    REQUIRE(expiry.step(*group, rank, {now, deadline + 1, deadline + 1}));
    largest = std::max(largest, group->record_bytes() - before);
    group.tick();
    session_gone = session_gone == 0 && !is_there("session") ? steps : session_gone;
  }
  CHECK(expiry.expired() == 2);
  CHECK_FALSE(is_there("board"));
  CHECK(session_gone <= 5);
  CHECK(steps > 10);
  CHECK(largest < 1u << 20);
}

}  // namespace starling::test
