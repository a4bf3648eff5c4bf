// Cells in layers over the state on disk: reads, checkpoints and evictions (R5.2, R5.3, R3.6).
#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>

#include "tests/server/replica/test_group.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

std::size_t stored_rows(TestGroup& group, const std::string& key) {
  const std::string from = encode_object_prefix(0, {0, key});
  const auto snapshot = group.store().snapshot();
  std::size_t count = 0;
  for (const auto rows = snapshot->scan(from, replica::prefix_end(from)); rows->valid();
       rows->next()) {
    ++count;
  }
  return count;
}

TEST_CASE("a read sees live over frozen over clean over the state") {
  TestGroup a(1);
  a.run(set("k", "state"));
  a.checkpoint();
  a.restart();
  CHECK(a.text(get("k")) == "state");
  a.run(set("k", "frozen"));
  a.freeze();
  CHECK(a.text(get("k")) == "frozen");
  a.run(set("k", "live"));
  CHECK(a.text(get("k")) == "live");
  a.write();
  CHECK(a.text(get("k")) == "live");
  a.told();
  CHECK(a.text(get("k")) == "live");
  a.restart();
  CHECK(a.text(get("k")) == "live");
}

TEST_CASE("a change of a cold cell waits as an operand, and every read joins it with its base") {
  TestGroup a(1);
  TestGroup b(2);
  b.run(set_add("s", {"mine"}));
  b.run(set("k", "mine"));
  b.checkpoint();
  b.restart();
  a.now_ms += 1000;  // the later timestamp wins
  a.run(set_add("s", {"theirs"}));
  a.run(set("k", "theirs"));
  b.store().reads = 0;
  b.pull_from(a);
  CHECK(b.store().reads == 0);  // entries of peers never wait for the disk (R4.2)
  CHECK(b.list(set_members("s")) == List{"mine", "theirs"});
  CHECK(b.text(get("k")) == "theirs");
}

TEST_CASE("eviction takes the clean cells of many objects of which each has one new field") {
  constexpr std::uint64_t memory = 256u << 10;
  constexpr int many = 300;
  TestGroup a(1, small_objects(4096, memory));
  List fields;
  for (int i = 0; i < 30; ++i) {
    fields.insert(fields.end(), {"f" + std::to_string(i), "1"});
  }
  for (int i = 0; i < many; ++i) {
    a.run(hash_set("h" + std::to_string(i), fields));
  }
  a.checkpoint();
  a.restart();
  for (int i = 0; i < many; ++i) {
    a.run(hash_set("h" + std::to_string(i), {"new", "1"}));
  }
  for (int i = 0; i < many; ++i) {
    REQUIRE(a->memtable().counts({0, "h" + std::to_string(i)}));  // reads the old fields again
    REQUIRE(a->memtable().bytes() < memory + memory / 8);
  }
  CHECK(a->memtable().eviction().evicted_bytes() > memory / 2);
  a->memtable().eviction().evict();
  CHECK(a->memtable().bytes() <= memory);
  CHECK(a.number(hash_size("h7")) == 31);
}

// A checkpoint still writes the change, and the disk has only the value from before it.
TEST_CASE("a cell that a read joined with a frozen change stays in memory until it is written") {
  TestGroup a(1);
  TestGroup b(2, small_objects(8, 12'000));
  const std::string text(100, 'x');
  for (int i = 0; i < 60; ++i) {
    b.run(hash_set("h", {"f" + std::to_string(i), text}));
  }
  b.checkpoint();
  b.restart();
  a.now_ms += 1000;
  a.run(hash_set("h", {"f5", "theirs"}));
  b.pull_from(a);
  b.freeze();
  CHECK(b.text(hash_get("h", "f5")) == "theirs");
  b.run(hash_set("h", {"new", "1"}));
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 60; ++i) {
      CHECK(b.text(hash_get("h", "f" + std::to_string(i))) == (i == 5 ? "theirs" : text));
    }
    b->memtable().eviction().evict();
  }
  b.write();
  b.told();
  CHECK(b.text(hash_get("h", "f5")) == "theirs");
}

TEST_CASE("a load never overwrites what is in memory") {
  TestGroup a(1);
  TestGroup b(2);
  a.run(set_add("s", {"x", "y"}));
  b.pull_from(a);
  b.checkpoint();
  b.restart();
  a.run(set_remove("s", {"x"}));
  b.pull_from(a);
  CHECK(b.list(set_members("s")) == List{"y"});
}

TEST_CASE("a base that is newer than the strand knows joins to the same value") {
  for (const auto& limits : {Group::Limits{}, small_objects(8)}) {
    TestGroup a(1);
    TestGroup b(2, limits);
    a.run(set_add("s", names(0, 12)));
    a.run(hash_incr("h", "n", 5));
    b.pull_from(a);
    b.checkpoint();
    b.restart();
    a.run(set_remove("s", {"e3"}));
    a.run(hash_incr("h", "n", 2));
    b.pull_from(a);
    b.freeze();
    a.run(set_add("s", {"e3", "new"}));
    a.run(hash_incr("h", "n", 1));
    b.pull_from(a);
    b.write();  // the checkpoint is ingested, and the strand does not know it yet (R5.3)
    CHECK(b.list(set_members("s")) == a.list(set_members("s")));
    CHECK(b.text(hash_get("h", "n")) == "8");
    b.told();
    CHECK(b.list(set_members("s")) == a.list(set_members("s")));
    CHECK(b.text(hash_get("h", "n")) == "8");
  }
}

TEST_CASE("an object in memory is killed in place, without a marker") {
  TestGroup a(1);
  a.run(set_add("s", names(0, 5)));
  a.checkpoint();
  a.run(del("s"));
  CHECK(a->memtable().generations().tombstones().empty());
  CHECK(a.list(set_members("s")).empty());
  a.checkpoint();
  CHECK(stored_rows(a, "s") == 0);
}

TEST_CASE("a marker hides what is cold, and ends when the checkpoint has swept it") {
  TestGroup a(1, small_objects(8));
  a.run(set_add("s", names(0, 100)));
  a.checkpoint();
  a.restart();
  a.store().reads = 0;
  a.run(del("s"));
  CHECK(a.store().reads < 20);
  CHECK(a->memtable().generations().tombstones().size() == 1);
  CHECK(a.list(set_members("s")).empty());
  CHECK(stored_rows(a, "s") == 101);
  a.run(set_add("s", {"reborn"}));
  a.freeze();
  CHECK(a.list(set_members("s")) == List{"reborn"});
  a.write();
  CHECK(a.list(set_members("s")) == List{"reborn"});
  a.told();
  CHECK(a->memtable().generations().tombstones().empty());
  CHECK(a.list(set_members("s")) == List{"reborn"});
  CHECK(stored_rows(a, "s") == 2);  // the element and the header
}

TEST_CASE("there is one marker for each key, however many, and each is found by its name") {
  TestGroup a(1, small_objects(2));
  for (int i = 0; i < 50; ++i) {
    a.run(set_add("s" + std::to_string(i), names(0, 10)));
  }
  a.checkpoint();
  a.restart();
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 50; i += 2) {
      a.run(del("s" + std::to_string(i)));
    }
  }
  CHECK(a->memtable().generations().tombstones().size() == 25);
  for (int i = 0; i < 50; ++i) {
    CHECK(a.number(set_size("s" + std::to_string(i))) == (i % 2 == 0 ? 0 : 10));
  }
  a.checkpoint();
  CHECK(a->memtable().generations().tombstones().empty());
  CHECK(stored_rows(a, "s2") == 0);
  CHECK(stored_rows(a, "s3") == 11);
}

TEST_CASE("a failed checkpoint goes back, under what was written since") {
  TestGroup a(1);
  TestGroup b(2);
  a.run(set("old", "1"));
  a.run(set("k", "1"));
  b.run(set_add("s", {"theirs"}));
  a.freeze();
  a.run(set("k", "2"));
  a.pull_from(b);
  a.store().fail_checkpoints = true;
  a.write();
  a.told();
  a.store().fail_checkpoints = false;
  CHECK(a->memtable().checkpoints().dirty());
  CHECK(a.text(get("old")) == "1");
  CHECK(a.text(get("k")) == "2");
  a.checkpoint();
  a.restart();
  // Everything is in the state, and nothing is left to replay.
  CHECK(a->memtable().checkpoints().dirty_bytes() == 0);
  CHECK(a.text(get("old")) == "1");
  CHECK(a.text(get("k")) == "2");
  CHECK(a.list(set_members("s")) == List{"theirs"});
}

TEST_CASE("a failed checkpoint keeps its markers") {
  TestGroup a(1, small_objects(8));
  a.run(set_add("s", names(0, 100)));
  a.checkpoint();
  a.restart();
  a.run(del("s"));
  CHECK(a.failed_checkpoint().error);
  CHECK(a->memtable().generations().tombstones().size() == 1);
  CHECK(a.list(set_members("s")).empty());
  a.checkpoint();
  CHECK(stored_rows(a, "s") == 0);
}

TEST_CASE("only clean cells leave memory") {
  constexpr std::uint64_t memory = 100'000;
  TestGroup a(1, small_objects(8, memory));
  for (int i = 0; i < 100; ++i) {
    a.run(set("k" + std::to_string(i), std::string(1000, 'x')));
  }
  a->memtable().eviction().evict();
  CHECK(a->memtable().checkpoints().dirty_bytes() > memory);
  CHECK(a.text(get("k0")).size() == 1000);
  a.checkpoint();
  CHECK(a->memtable().bytes() <= memory);
  for (int i = 0; i < 100; ++i) {
    CHECK(a.text(get("k" + std::to_string(i))).size() == 1000);
    a->memtable().eviction().evict();
    CHECK(a->memtable().bytes() <= memory);
  }
}

TEST_CASE("a cell of a large object that was read once is not read again") {
  TestGroup a(1, small_objects(8));
  a.run(hash_set("h", [] {
    List fields;
    for (const std::string& name : names(0, 100)) {
      fields.push_back(name);
      fields.push_back("value of " + name);
    }
    return fields;
  }()));
  a.checkpoint();
  a.restart();
  CHECK(a.text(hash_get("h", "e7")) == "value of e7");
  a.store().reads = 0;
  CHECK(a.text(hash_get("h", "e7")) == "value of e7");
  CHECK(a.store().reads == 0);
}

// A single group must always read the latest write, whatever happens in between.
TEST_CASE("reads are what was written, through any freeze, failure, eviction and restart") {
  for (std::uint32_t seed = 1; seed <= cases(60u); ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const auto below = [&](int bound) {
      return std::uniform_int_distribution<int>(0, bound - 1)(random);
    };
    TestGroup a(1, small_objects(8, 8'000));
    std::map<std::string, std::string> written;
    std::map<std::string, std::int64_t> sums;
    for (int step = 0; step < 400; ++step) {
      const std::string key = "k" + std::to_string(below(6));
      const std::string field = "e" + std::to_string(below(20));
      switch (below(10)) {
        case 0:
          a.step_checkpoint([&] { return below(3) == 0; });
          break;
        case 1:
          if (below(10) == 0) {
            a.restart();
          }
          break;
        case 2:
          a->memtable().eviction().evict();
          break;
        case 3:
          a.run(del(key));
          std::erase_if(written, [&](const auto& w) { return w.first.starts_with(key + '/'); });
          std::erase_if(sums, [&](const auto& w) { return w.first.starts_with(key + '/'); });
          break;
        case 4:
          REQUIRE(a.number(hash_incr(key, "sum" + field, 3)) == (sums[key + '/' + field] += 3));
          break;
        case 5:
          a.run(hash_del(key, {field}));
          written.erase(key + '/' + field);
          break;
        default: {
          const std::string value = std::to_string(step);
          a.run(hash_set(key, {field, value}));
          written[key + '/' + field] = value;
        }
      }
      const auto expected = written.find(key + '/' + field);
      const Result read = a.run(hash_get(key, field));
      if (expected == written.end()) {
        REQUIRE(std::holds_alternative<Nil>(read));
      } else {
        REQUIRE(std::get<std::string>(read) == expected->second);
      }
    }
  }
}

// Its checkpoints report each part of the key hashes.
Group::Limits with_all_reports(Group::Limits limits = {}) {
  limits.sort_bytes = 0;
  return limits;
}

TEST_CASE("a checkpoint frees copies as it passes them, and passed objects get none") {
  constexpr int keys = 1000;
  TestGroup a(2, with_all_reports());
  const auto write = [&](int first, char letter) {
    for (int i = first; i < keys; i += 2) {
      a.run(set("k" + std::to_string(i), std::string(400, letter)));
    }
  };
  const auto page_bytes = [&] { return a->memtable().pages().bytes(); };
  write(0, 'a');
  write(1, 'a');
  const std::size_t once = page_bytes();
  a.freeze();
  write(0, 'b');
  CHECK(page_bytes() == once + once / 2);
  std::vector<std::size_t> sizes;
  a.write([&] { sizes.push_back(page_bytes()); });
  REQUIRE(sizes.size() > 50);
  CHECK(sizes[sizes.size() / 2] > once + once / 8);
  CHECK(sizes[sizes.size() / 2] < once + once * 3 / 8);
  CHECK(page_bytes() == once);
  write(1, 'b');
  CHECK(page_bytes() == once);
}

TEST_CASE("writes in the middle of a checkpoint change neither its file nor the next one") {
  for (std::uint32_t seed = 1; seed <= cases(20u); ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    TestGroup a(2, with_all_reports(small_objects(8, seed % 2 == 0 ? 8'000 : 1u << 30)));
    TestGroup calm(2);  // gets the same writes, but none during a checkpoint
    std::vector<Command> commands;
    const auto change = [&] {
      const std::string key = "k" + std::to_string(random() % 20);
      const std::string field = "e" + std::to_string(random() % 20);
      const auto choice = random() % 16;
      commands.push_back(choice == 0  ? del(key)
                         : choice < 5 ? hash_del(key, {field})
                                      : hash_set(key, {field, std::string(random() % 700, 'v')}));
      a.run(commands.back());
      a->memtable().eviction().evict();
    };
    const auto change_many = [&](int count) {
      while (count-- > 0) {
        change();
      }
    };
    const auto catch_up = [&] {
      for (const Command& command : std::exchange(commands, {})) {
        calm.run(command);
      }
    };
    const auto keys_in = [](TestGroup& group) { return group->memtable().key_counts().exact(0); };
    for (int round = 0; round < 8; ++round) {
      change_many(40);
      catch_up();
      calm.checkpoint();
      a.freeze();
      const bool fails = a.store().fail_checkpoints = random() % 3 == 0;
      a.write([&] { change_many(5); });
      a.store().fail_checkpoints = false;
      REQUIRE_FALSE(commands.empty());
      catch_up();
      REQUIRE(keys_in(a).value() == keys_in(calm).value());
      a.told();
      if (!fails) {
        REQUIRE(a.page(replica::SnapshotJobKind::export_) ==
                calm.page(replica::SnapshotJobKind::export_));
      }
    }
  }
}

// Strings and counters have several forms in memory, depending on the last write or checkpoint.
TEST_CASE("reads of a string are what was written, whatever its size") {
  for (std::uint32_t seed = 1; seed <= cases(60u); ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const auto below = [&](int bound) {
      return std::uniform_int_distribution<int>(0, bound - 1)(random);
    };
    TestGroup a(1, small_objects(8, seed % 2 == 0 ? 4'000 : 1u << 30));
    std::map<std::string, std::int64_t> written;
    for (int step = 0; step < 400; ++step) {
      const std::string key = "key number " + std::to_string(below(12));
      switch (below(8)) {
        case 0:
          a.step_checkpoint([&] { return below(3) == 0; });
          break;
        case 1:
          a->memtable().checkpoints().thaw(static_cast<std::size_t>(below(20)));
          break;
        case 2:
          a->memtable().eviction().evict();
          break;
        case 3:
          a.run(del(key));
          written.erase(key);
          break;
        case 4:
          REQUIRE(a.number(incr(key, 3)) == (written[key] += 3));
          break;
        case 5:
          a.run(set(key, std::to_string(step)));
          written[key] = step;
          break;
        default:
          break;
      }
      const auto expected = written.find(key);
      const Result read = a.run(get(key));
      if (expected == written.end()) {
        REQUIRE(std::holds_alternative<Nil>(read));
      } else {
        REQUIRE(std::get<std::string>(read) == std::to_string(expected->second));
      }
    }
  }
}

TEST_CASE("elements that come and go between two checkpoints leave nothing in memory") {
  TestGroup a(1);
  TestGroup b(2);
  a.run({set_add("set", {"stays"}), hash_set("hash", {"stays", "1"}), hash_incr("hash", "sum")});
  const auto turn = [&](int from, int to) {
    for (const std::string& name : names(from, to)) {
      a.run({set_add("set", {name}), hash_set("hash", {name, "1"})});
      a.run({set_remove("set", {name}), hash_del("hash", {name})});
    }
    b.pull_from(a);
  };
  turn(0, 100);
  const std::size_t here = a->memtable().bytes();
  const std::size_t there = b->memtable().bytes();
  turn(100, 1100);
  CHECK(a->memtable().bytes() == here);
  CHECK(b->memtable().bytes() == there);
  for (TestGroup* group : {&a, &b}) {
    CHECK(group->list(set_members("set")) == List{"stays"});
    CHECK(group->number(hash_size("hash")) == 2);
  }
}

TEST_CASE("a string that is on disk takes little memory, and is read as it lies there") {
  TestGroup a(1);
  constexpr int many = 1000;
  const auto key = [](int i) { return "key:" + std::to_string(1'000'000'000'000 + i); };
  for (int i = 0; i < many; ++i) {
    a.run(set(key(i), std::string(64, 'x')));
  }
  a.checkpoint();
  a->memtable().checkpoints().thaw(SIZE_MAX);
  const std::size_t clean = a->memtable().bytes();
  CHECK(clean < many * 200);
  a.store().reads = 0;
  for (int i = 0; i < many; ++i) {
    CHECK(a.text(get(key(i))) == std::string(64, 'x'));
  }
  CHECK(a.store().reads == 0);
  CHECK(a->memtable().bytes() == clean);
}

TEST_CASE("a set takes little memory before and after its checkpoint, and needs no disk") {
  TestGroup a(1);
  constexpr int sets = 100;
  for (int i = 0; i < sets; ++i) {
    a.run(set_add("s" + std::to_string(i), names(0, 100)));
  }
  const std::size_t dirty = a->memtable().bytes();
  CHECK(dirty < sets * 100 * 25);
  a.checkpoint();
  a->memtable().checkpoints().thaw(SIZE_MAX);
  CHECK(a->memtable().bytes() < dirty);
  a.store().reads = a.store().scans = 0;
  for (int i = 0; i < sets; ++i) {
    CHECK(a.list(set_members("s" + std::to_string(i))).size() == 100);
  }
  CHECK(a.store().reads + a.store().scans == 0);
}

TEST_CASE("a walk reads its rows once if they fit, and stays within memory if they do not") {
  for (const std::uint64_t memory : {1u << 30, 100'000u}) {
    CAPTURE(memory);
    TestGroup a(1, small_objects(200, memory));
    a.run(set_add("s", names(0, 20'000)));
    a.checkpoint();
    a.restart();
    for (int round = 0; round < 2; ++round) {
      a.store().scanned_rows = 0;
      std::size_t cells = 0;
      std::size_t max_bytes = 0;
      REQUIRE(a->memtable().for_each({0, "s"}, CellName::first_at(CellKind::set_element),
                                     CellKind::set_element, [&](const CellName&, const CellValue&) {
                                       ++cells;
                                       max_bytes = std::max(max_bytes, a->memtable().bytes());
                                       return replica::MemTable::Walk::on;
                                     }));
      CHECK(cells == 20'000);
      CHECK(max_bytes < memory + memory / 5);
    }
    CHECK((a.store().scanned_rows == 0) == (memory > 100'000));
  }
}

TEST_CASE("a key in use stays in memory while a large set passes through it") {
  TestGroup a(1, small_objects(500, 100'000));
  a.run(set("hot", "v"));
  std::uint64_t misses = 0;
  for (int i = 0; i < 20'000; i += 100) {
    a.run(set_add("s", names(i, i + 100)));
    a.checkpoint();
    a.store().reads = 0;
    REQUIRE(a.text(get("hot")) == "v");
    misses += a.store().reads;
  }
  CHECK(a->memtable().eviction().evicted_bytes() > 200'000);
  CHECK(misses < 20);
}

TEST_CASE("a sweep over cold keys leaves the hot ones in memory, and keys that become hot enter") {
  constexpr int keys = 12'000;
  constexpr int hot_keys = 500;  // about half of the memory
  TestGroup a(1, small_objects(500, 300'000));
  for (int i = 0; i < keys; ++i) {
    a.run(set(std::to_string(i), std::string(200, 'v')));
    if (i % 200 == 199) {
      a.checkpoint();
    }
  }
  const auto reads_for = [&](int first, int count) {
    a.store().reads = 0;
    for (int i = first; i < first + count; ++i) {
      REQUIRE(a.text(get(std::to_string(i))).size() == 200);
    }
    return a.store().reads;
  };
  for (const int first_hot : {0, hot_keys}) {
    for (int round = 0; round < 10; ++round) {
      reads_for(first_hot, hot_keys);
    }
    CHECK(reads_for(first_hot, hot_keys) < hot_keys / 10);
    for (const int swept : {keys - 2 * hot_keys, 3 * hot_keys, 3 * hot_keys}) {
      CHECK(reads_for(2 * hot_keys, swept) > swept / 2);
      CHECK(reads_for(first_hot, hot_keys) < hot_keys / 10);
    }
  }
}

TEST_CASE("the tombstones of deleted counters are on disk and not in memory") {
  TestGroup a(1);
  TestGroup b(2);
  TestGroup away(3);
  b.run(set("other", "x"));  // a has not seen it, so b cannot copy a's values unchanged
  constexpr int many = 800;  // their keys fit the first part of the Bloom filters
  for (int i = 0; i < many; ++i) {
    const std::string n = std::to_string(i);
    a.run({incr("n" + n, 5), hash_incr("h" + n, "f", 5)});
  }
  b.pull_from(a);
  away.pull_from(a);
  away.run({incr("n7", 2), hash_incr("h7", "f", 2)});
  for (int i = 0; i < many; ++i) {
    a.run({del("n" + std::to_string(i)), del("h" + std::to_string(i))});
  }
  b.pull_from(a);
  for (TestGroup* group : {&a, &b}) {
    group->checkpoint();
    (*group)->memtable().checkpoints().thaw(SIZE_MAX);
    CHECK((*group)->memtable().bytes() < many * 20);
    group->pull_from(away);
    CHECK(group->text(get("n7")) == "2");
    CHECK(group->text(hash_get("h7", "f")) == "2");
  }
}

TEST_CASE("a small object comes back from eviction as it was") {
  TestGroup a(1, small_objects(1000, 60'000));
  for (int i = 0; i < 40; ++i) {
    a.run(hash_set("h" + std::to_string(i), {"a", "1", "b", std::to_string(i)}));
    a.run(hash_incr("h" + std::to_string(i), "b", 1000));
  }
  a.checkpoint();
  a->memtable().checkpoints().thaw(SIZE_MAX);
  a->memtable().eviction().evict();  // the cells were used lately
  a->memtable().eviction().evict();
  a.store().reads = 0;
  for (int i = 39; i >= 0; --i) {
    CHECK(a.text(hash_get("h" + std::to_string(i), "b")) == std::to_string(1000 + i));
    CHECK(a.number(hash_size("h" + std::to_string(i))) == 2);
  }
  CHECK(a.store().reads == 0);
}

std::set<std::string> members(TestGroup& group) {
  const auto list = group.list(set_members("s"));
  return {list.begin(), list.end()};
}

TEST_CASE(
    "a kill of a large object covers what a checkpoint is writing, and what it has just written") {
  for (const bool told_first : {false, true}) {
    CAPTURE(told_first);
    TestGroup a(1, small_objects(4));
    for (int i = 0; i < 30; ++i) {
      a.run(set_add("s", {"e" + std::to_string(i)}));
    }
    a.freeze();
    a.run(set_add("s", {"dirty"}));
    if (told_first) {
      a.write();
      a.told();  // only a few of the cells have moved to the clean ones
    }
    a.run(del("s"));
    CHECK(a.number(set_size("s")) == 0);
    CHECK(a.text(type("s")) == "none");
    a.run(set_add("s", {"e7", "new"}));
    CHECK(members(a) == std::set<std::string>{"e7", "new"});
    if (!told_first) {
      a.write();
      a.told();
    }
    CHECK(members(a) == std::set<std::string>{"e7", "new"});
    a.checkpoint();
    CHECK(a.number(set_size("s")) == 2);
    a.restart();
    CHECK(members(a) == std::set<std::string>{"e7", "new"});
  }
}

TEST_CASE("a large kill survives a checkpoint that fails") {
  TestGroup a(1, small_objects(4));
  for (int i = 0; i < 30; ++i) {
    a.run(set_add("s", {"e" + std::to_string(i)}));
  }
  a.checkpoint();
  a.run(del("s"));
  a.run(set_add("s", {"after"}));
  a.failed_checkpoint();
  CHECK(members(a) == std::set<std::string>{"after"});
  a.checkpoint();
  a.restart();
  CHECK(members(a) == std::set<std::string>{"after"});
}

TEST_CASE("a scan of the keys passes over the elements of a large collection") {
  TestGroup a(1);
  a.run(set_add("large", names(0, 2000)));
  a.run(set("k", "v"));
  a.checkpoint();
  a.store().scanned_rows = 0;
  const auto page = a.page(replica::SnapshotJobKind::scan);
  CHECK(std::ranges::count(page, "large") == 1);
  CHECK(std::ranges::count(page, "k") == 1);
  CHECK(a.store().scanned_rows < 50);
}

TEST_CASE("reads of small collections take neither memory nor the disk") {
  TestGroup a(1);
  a.run(hash_set("h", {"a", "1", "b", "2"}));
  a.run(set_add("s", {"x", "y", "z"}));
  a.checkpoint();
  a->memtable().checkpoints().thaw(SIZE_MAX);
  const std::size_t bytes = a->memtable().bytes();
  a.store().reads = 0;
  CHECK(a.text(hash_get("h", "b")) == "2");
  CHECK(std::holds_alternative<wire::Nil>(a.run(hash_get("h", "c"))));
  CHECK(a.number(hash_size("h")) == 2);
  CHECK(a.list(set_members("s")) == List{"x", "y", "z"});
  CHECK(a.refusal(get("s")) == ErrorCode::wrong_type);
  CHECK(a->memtable().bytes() == bytes);
  CHECK(a.number(hash_set("h", {"b", "3", "c", "4"})) == 1);
  CHECK(a.number(hash_size("h")) == 3);
  CHECK(a.store().reads == 0);
}

}  // namespace
}  // namespace starling::test
