// Figures and scans of a whole database.
#include "server/replica/objects/keyspace.h"

#include <map>
#include <random>

#include "tests/server/replica/keyspace_helpers.h"

namespace starling::test {
namespace {

TEST_CASE("a scan meets every key once, wherever it lies") {
  TestGroup a(1, small_objects(4));
  Keys expected;
  for (const std::string& name : names(0, 40)) {
    a.run(set(name, "v"));
    expected[name] = ObjectType::string;
  }
  a.run(set_add("s", names(0, 100)));
  expected["s"] = ObjectType::set;
  CHECK(scanned(a) == expected);  // in the active layer
  a.freeze();
  a.run(hash_incr("h", "f"));
  expected["h"] = ObjectType::hash;
  CHECK(scanned(a) == expected);  // in the frozen and in the active layer
  a.write();
  CHECK(scanned(a) == expected);  // the checkpoint is ingested, and the group does not know it yet
  a.told();
  CHECK(scanned(a) == expected);  // clean
  a.restart();
  CHECK(scanned(a) == expected);  // partly cold, partly replayed
  CHECK(scanned(a, 1) == expected);
  CHECK(scanned(a, 1000) == expected);
  a.run(del("e7"));
  a.run(del("s"));  // the set is cold, so a range tombstone hides it
  expected.erase("e7");
  expected.erase("s");
  CHECK(scanned(a) == expected);
}

TEST_CASE("a scan loads nothing") {
  TestGroup a(1);
  for (const std::string& name : names(0, 200)) {
    a.run(set(name, "v"));
  }
  a.checkpoint();
  a.restart();
  const std::size_t before = a->memtable().bytes();
  CHECK(scanned(a, 10).size() == 200);
  CHECK(a->memtable().bytes() == before);
}

TEST_CASE("the pages of a scan share one iterator") {
  TestGroup a(1);
  for (const std::string& name : names(0, 200)) {
    a.run(set(name, "v"));
  }
  a.checkpoint();
  const std::uint64_t before = a.store().scans;
  CHECK(scanned(a, 10).size() == 200);
  CHECK(a.store().scans == before + 1);
}

TEST_CASE("a cursor is good whatever happens between two pages") {
  TestGroup a(1);
  for (const std::string& name : names(0, 100)) {
    a.run(set(name, "v"));
  }
  std::set<std::string> keys_seen;
  std::uint64_t cursor = 0;
  int page_number = 0;
  do {
    a.work([&](Transaction& transaction) {
      const KeyPage page = scan(transaction, 0, cursor, 7);
      for (const ListedKey& key : page.keys) {
        keys_seen.insert(key.key);
      }
      cursor = page.next;
    });
    ++page_number;
    a.run(del("e" + std::to_string(50 + page_number)));
    a.run(set("new" + std::to_string(page_number), "v"));
    if (page_number % 3 == 0) {
      a.checkpoint();
    }
    if (page_number % 5 == 0) {
      a.restart();
    }
  } while (cursor != 0);
  for (const std::string& name : names(0, 50)) {
    CHECK_MESSAGE(keys_seen.contains(name), name);
  }
}

TEST_CASE("expired keys are hidden, keys of other databases too, and any number is a cursor") {
  TestGroup a(1);
  const auto now = static_cast<std::int64_t>(a.now_ms);
  a.work([&](Transaction& transaction) {
    put_string(transaction, "gone", "v", now);
    put_string(transaction, "stays", "v", now + 1'000'000);
    put_string(transaction, "elsewhere", "v", std::nullopt, 1);
  });
  for (int cold = 0; cold < 2; ++cold) {
    CHECK(scanned(a) == Keys{{"stays", ObjectType::string}});
    CHECK(scanned(a, 3, 1) == Keys{{"elsewhere", ObjectType::string}});
    CHECK(scanned(a, 3, 2).empty());
    a.work([&](Transaction& transaction) {
      const KeyPage page = scan(transaction, 0, ~std::uint64_t{0}, 10);
      CHECK(page.keys.empty());
      CHECK(page.next == 0);
      CHECK(scan(transaction, 0, (std::uint64_t{1} << key_hash_bits) - 1, 10).next == 0);
    });
    a.checkpoint();
    a.restart();
  }
}

TEST_CASE("a small database among many keys of another is passed in bounded pages") {
  TestGroup a(1);
  a.work([&](Transaction& transaction) {
    for (const std::string& name : names(0, 2500)) {
      put_string(transaction, name, "v");
    }
    put_string(transaction, "here", "v", std::nullopt, 1);
  });
  a.checkpoint();
  a.work([&](Transaction& transaction) {
    int pages = 0;
    std::size_t found = 0;
    std::uint64_t cursor = 0;
    do {
      const KeyPage page = scan(transaction, 1, cursor, 10);
      found += page.keys.size();
      cursor = page.next;
      ++pages;
    } while (cursor != 0);
    CHECK(found == 1);
    CHECK(pages == 3);
    CHECK(scan(transaction, 1, 0, 10).keys.size() == 1);  // now there is a list of its keys
    CHECK(scan(transaction, 1, 0, 10).next == 0);
  });
}

TEST_CASE("many deleted keys in one place do not hide the others from a scan") {
  TestGroup a(1);
  List close;  // keys of database 1 in the first eighth of the hashes
  for (int i = 0; close.size() < 300; ++i) {
    const std::string name = "close" + std::to_string(i);
    if (hash_key(ObjectKey{1, name}) >> (key_hash_bits - 3) == 0) {
      close.push_back(name);
    }
  }
  a.work([&](Transaction& transaction) {
    for (const std::string& name : names(0, 6000)) {
      put_string(transaction, name, "v");
    }
    for (const std::string& name : close) {
      put_string(transaction, name, "v", std::nullopt, 1);
    }
  });
  a.checkpoint();
  for (std::size_t i = 0; i < close.size(); ++i) {
    if (i % 10 != 0) {
      Command gone = del(close[i]);
      gone.db = 1;
      a.run(gone);
    }
  }
  a.work([&](Transaction& transaction) {
    CHECK(random_key(transaction, 1, [] { return 1; }));  // may make a list of the keys
    std::size_t found = 0;
    std::uint64_t cursor = 0;
    do {
      const KeyPage page = scan(transaction, 1, cursor, 1000);
      found += page.keys.size();
      cursor = page.next;
    } while (cursor != 0);
    CHECK(found == 30);
  });
}

TEST_CASE("a scan of a small database among others finds its keys, whatever was written since") {
  TestGroup a(1);
  TestGroup b(2);
  a.work([&](Transaction& transaction) {
    for (const std::string& name : names(0, 2500)) {
      put_string(transaction, name, "v");
    }
  });
  const List all = names(0, 40);
  std::mt19937_64 random(7);  // NOLINT: the same numbers each time
  for (int step = 0; step < 500; ++step) {
    TestGroup& writer = random() % 2 == 0 ? a : b;
    const std::string& name = all[random() % all.size()];
    const std::uint64_t kind = random() % 100;
    Command write = kind < 40   ? set(name, "v")
                    : kind < 50 ? set_add(name + "s", {"v"})
                    : kind < 60 ? del(name + "s")
                                : del(name);
    write.db = 1;
    writer.run(write);
    if (kind == 99) {
      writer.work([&](Transaction& transaction) { kill_database(transaction, 1); });
    } else if (kind > 95) {
      writer.checkpoint();
    } else if (kind > 90) {
      a.pull_from(b);
      b.pull_from(a);
    }
    writer.work([&](Transaction& transaction) {
      std::set<std::string> expected;
      for (const std::string& key : all) {
        for (const std::string& either : {key, key + "s"}) {
          if (there(transaction, {1, either})) {
            expected.insert(either);
          }
        }
      }
      std::set<std::string> found;
      std::uint64_t cursor = 0;
      do {
        const KeyPage page = scan(transaction, 1, cursor, 1 + random() % 100);
        for (const ListedKey& key : page.keys) {
          found.insert(key.key);
        }
        cursor = page.next;
      } while (cursor != 0);
      CHECK(found == expected);
      const auto any = random_key(transaction, 1, [&] { return random(); });
      CHECK(any.has_value() == !expected.empty());
      CHECK((!any || expected.contains(any->key)));
    });
  }
}

TEST_CASE("keys are counted wherever they lie, and without a walk where possible") {
  TestGroup a(1, small_objects(4));
  for (const std::string& name : names(0, 40)) {
    a.run(set(name, "v"));
  }
  a.run(set("e0", "again"));
  a.run(set_add("s", names(0, 100)));
  CHECK(counted(a) == 41);
  a.freeze();
  a.run(hash_incr("h", "f"));
  a.run(del("e1"));
  CHECK(counted(a) == 41);
  a.write();
  CHECK(counted(a) == 41);
  a.told();
  CHECK(counted(a) == 41);
  a.checkpoint();
  a.restart();
  a.store().reads = 0;
  CHECK(counted(a) == 41);
  a.run(del("s"));  // the set is cold, so a range tombstone hides it
  a.run(set("e2", "v"));
  a.run(set("new", "v"));
  CHECK(counted(a) == 41);
  CHECK(a.store().reads < 40);
  a.failed_checkpoint();
  CHECK(counted(a) == 41);
  a.checkpoint();
  CHECK(counted(a) == 41);
  CHECK(key_count_rows(a.store()) == stored_keys(a.store()));
  CHECK(counted(a, 1) == 0);
}

TEST_CASE("a deadline is no key; an expired key is one until it is killed") {
  TestGroup a(1);
  const auto now = static_cast<std::int64_t>(a.now_ms);
  a.work([&](Transaction& transaction) {
    put_string(transaction, "gone", "v", now);
    CHECK(key_count(transaction, 0) == 1);
    Object(transaction, {0, "nothing"}).expire_at(now + 1000);
    CHECK(key_count(transaction, 0) == 1);
  });
  CHECK(counted(a) == 1);
  a.checkpoint();
  CHECK(counted(a) == 1);
  CHECK(scanned(a).empty());
  a.work([&](Transaction& transaction) { Object(transaction, {0, "gone"}).erase(); });
  CHECK(counted(a) == 0);
}

TEST_CASE("entries of others over cold keys are counted") {
  TestGroup a(1);
  TestGroup b(2);
  a.run(set("old", "v"));
  b.pull_from(a);
  b.checkpoint();
  b.restart();
  a.run(set("old", "w"));
  a.run(set("new", "v"));
  b.pull_from(a);
  CHECK(counted(b) == 2);
  a.run(del("old"));
  b.pull_from(a);
  CHECK(counted(b) == 1);
  b.checkpoint();
  CHECK(counted(b) == 1);
  CHECK(key_count_rows(b.store()) == stored_keys(b.store()));
}

TEST_CASE("a rough number of keys counts cold keys that others have written again") {
  constexpr int keys = 1'500;
  TestGroup a(1);
  TestGroup b(2);
  const auto write = [&](const std::string& value) {
    for (int i = 0; i < keys; ++i) {
      a.run(set("key" + std::to_string(i), value));
    }
  };
  const auto rough = [&] {
    std::int64_t count = 0;
    b.work([&](Transaction& transaction) { count = rough_key_count(transaction, 0); });
    return count;
  };
  write("v");
  b.pull_from(a);
  b.checkpoint();
  b.restart();
  CHECK(rough() == keys);
  write("w");
  a.run(set("new", "v"));
  a.run(del("key0"));
  b.pull_from(a);
  // Nobody has looked at the keys yet, so the new one and the deleted one are not told apart.
  CHECK(rough() == keys);
  CHECK(counted(b) == keys);
  a.run(del("key1"));
  b.pull_from(a);
  CHECK(rough() == keys - 1);
  write("x");
  b.pull_from(a);
  b.freeze();
  CHECK(rough() == keys + 1);
}

TEST_CASE("a random key is any key that is seen, each as likely as the others") {
  TestGroup a(1);
  const auto now = static_cast<std::int64_t>(a.now_ms);
  a.work([&](Transaction& transaction) {
    for (const std::string& name : names(0, 100)) {
      put_string(transaction, name, "v");
    }
    put_string(transaction, "gone", "v", now);
    put_string(transaction, "elsewhere", "v", std::nullopt, 1);
  });
  std::mt19937_64 random(1);
  const auto bits = [&] { return random(); };
  for (int cold = 0; cold < 2; ++cold) {
    std::map<std::string, int> times_chosen;
    constexpr int rounds = 20'000;
    a.work([&](Transaction& transaction) {
      for (int i = 0; i < rounds; ++i) {
        ++times_chosen[random_key(transaction, 0, bits)->key];
      }
      CHECK(random_key(transaction, 1, bits)->key == "elsewhere");
      const auto fresh = static_cast<std::uint8_t>(2 + cold);
      CHECK_FALSE(random_key(transaction, fresh, bits));
      put_string(transaction, "mine", "v", std::nullopt, fresh);
      CHECK(random_key(transaction, fresh, bits)->key == "mine");
    });
    CHECK(times_chosen.size() == 100);
    double squares = 0;  // chi-square with 99 degrees of freedom: above 160 once in 10,000 runs
    for (const auto& [key, times] : times_chosen) {
      const double off = times - rounds / 100.0;
      squares += off * off / (rounds / 100.0);
    }
    CHECK(squares < 160);
    a.checkpoint();
    a.restart();
  }
}

}  // namespace
}  // namespace starling::test
