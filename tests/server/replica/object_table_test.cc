#include "server/replica/memtable/object_table.h"

#include <array>
#include <bit>
#include <map>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "server/replica/memtable/stored_filter.h"

namespace starling::replica {
namespace {

ObjectKey key_of(std::uint64_t i) { return {static_cast<std::uint8_t>(i % 3), std::to_string(i)}; }

TEST_CASE("what the table has of an object is found until it is erased, and stays in its place") {
  std::mt19937_64 random(3);
  ObjectTable table;
  std::map<std::uint64_t, ObjectEntry*> model;
  for (int step = 0; step < 200'000; ++step) {
    const std::uint64_t i = random() % 40'000;
    const ObjectKey key = key_of(i);
    ObjectEntry* const found = table.find(key, hash_key(key)).entry;
    const auto known = model.find(i);
    REQUIRE(found == (known == model.end() ? nullptr : known->second));
    if (found == nullptr) {
      model[i] = &table.add(key, hash_key(key));
    } else if (random() % 2 == 0) {
      table.erase(*found);
      model.erase(i);
    }
  }
  CHECK(table.size() == model.size());
  for (const auto& [i, entry] : model) {
    CHECK(entry->key == key_of(i));
    CHECK(table.find(key_of(i), hash_key(key_of(i))).entry == entry);
  }
  while (!model.empty()) {
    table.erase(*model.begin()->second);
    model.erase(model.begin());
  }
  CHECK(table.bytes() == 0);
}

TEST_CASE("objects whose places are equal are told apart by their keys") {
  ObjectTable table;
  ObjectEntry& a = table.add({0, "a"}, 42);
  ObjectEntry& b = table.add({0, "b"}, 42);
  CHECK(table.find({0, "a"}, 42).entry == &a);
  CHECK(table.find({0, "b"}, 42).entry == &b);
  CHECK(table.find({1, "a"}, 42).entry == nullptr);
  table.erase(a);
  CHECK(table.find({0, "a"}, 42).entry == nullptr);
  CHECK(table.find({0, "b"}, 42).entry == &b);
}

TEST_CASE("objects are listed by key hash, each once, from any key hash on") {
  std::mt19937_64 random(7);
  ObjectTable table;
  std::map<std::uint64_t, ObjectEntry*> model;
  for (const std::size_t size : {0u, 1u, 5u, 300u, 9'000u, 60'000u}) {
    CAPTURE(size);
    while (model.size() < size) {
      // Some hashes begin alike, and some are neighbours.
      const std::uint64_t any = random() >> (64 - key_hash_bits);
      const std::uint64_t key_hash = random() % 4 == 0 ? any % 5'000 : any;
      if (!model.contains(key_hash)) {
        model[key_hash] = &table.add({0, std::to_string(key_hash)}, key_hash);
      }
    }
    for (const std::uint64_t from :
         {std::uint64_t{0}, std::uint64_t{2'500}, std::uint64_t{1} << 46}) {
      std::vector<std::uint64_t> listed;
      for (std::uint64_t at = from; at >> key_hash_bits == 0;) {
        std::vector<ObjectTable::Slot> objects;
        const std::uint64_t next = table.list(at, objects);
        REQUIRE(next > at);
        for (const ObjectTable::Slot& slot : objects) {
          listed.push_back(slot.key_hash());
        }
        at = next;
      }
      std::vector<std::uint64_t> expected;
      for (auto it = model.lower_bound(from); it != model.end(); ++it) {
        expected.push_back(it->first);
      }
      CHECK(listed == expected);
    }
  }
}

TEST_CASE("a packed object takes the place of an entry, and gives it back") {
  std::mt19937_64 random(5);
  ObjectTable table;
  std::map<std::uint64_t, std::string> packed;  // the rows of each
  std::map<std::uint64_t, ObjectEntry*> entry;
  for (int step = 0; step < 100'000; ++step) {
    const std::uint64_t i = random() % 5'000;
    const ObjectKey key = key_of(i);
    const ObjectTable::Found found = table.find(key, hash_key(key));
    REQUIRE((found.entry != nullptr) == entry.contains(i));
    REQUIRE((found.packed != nullptr) == packed.contains(i));
    if (found.entry == nullptr && found.packed == nullptr) {
      entry[i] = &table.add(key, hash_key(key));
    } else if (random() % 4 == 0) {
      found.entry != nullptr ? table.erase(*found.entry) : (void)table.take(*found.packed);
      entry.erase(i);
      packed.erase(i);
    } else if (found.entry != nullptr) {
      const std::string cell = std::to_string(step);
      CHECK(
          table
              .replace(*found.entry, PackedObject::make(key, StringCells{std::string_view(), cell}))
              .object() == key);
      packed[i] = std::to_string(step);
      entry.erase(i);
    } else {
      CHECK(found.packed->cell(CellKind::string_register) == packed.at(i));
      CHECK(found.packed->cell(CellKind::deadline).empty());
      ObjectEntry& now = table.replace(*found.packed);
      const PackedObject::Ptr rows(found.packed);
      CHECK(now.key == key);
      entry[i] = &now;
      packed.erase(i);
    }
  }
  CHECK(table.size() == entry.size() + packed.size());
  CHECK(entry.size() > 100);
  CHECK(packed.size() > 100);
}

TEST_CASE("a packed object has its rows in their order") {
  std::string rows;
  PackedObject::put_row(rows, {CellKind::deadline, {}, "soon"});
  PackedObject::put_row(rows, {CellKind::hash_field, "name", std::string(300, 'x')});
  PackedObject::put_row(rows, {CellKind::hash_field, std::string("\0", 1), "1"});
  PackedObject::put_row(rows, {CellKind::hash_field, "removed", {}});
  const auto packed = PackedObject::make({7, "key"}, rows);
  CHECK(packed->object() == ObjectKey{7, "key"});
  CHECK(packed->is({7, "key"}));
  CHECK_FALSE(packed->is({6, "key"}));
  std::vector<std::string> seen;
  packed->for_each([&](const PackedObject::Row& row) {
    seen.push_back(std::string(row.subkey) + "=" + std::string(row.cell));
  });
  CHECK(seen ==
        std::vector<std::string>{"=soon", "name=" + std::string(300, 'x'), std::string("\0=1", 3)});
}

TEST_CASE("a packed string has each of its cells, whichever there are") {
  const std::array<std::string, 3> all{"soon", std::string(64, 'x'), "7"};
  for (unsigned some = 0; some < 8; ++some) {
    CAPTURE(some);
    StringCells cells;
    for (std::size_t i = 0; i < cells.size(); ++i) {
      cells[i] = (some >> i & 1u) != 0 ? std::string_view(all[i]) : std::string_view();
    }
    // With a key of this size, each allocation has a few bytes to spare.
    const auto packed = PackedObject::make({7, "a hit counter"}, cells);
    CHECK(packed->key() == "a hit counter");
    CHECK(packed->is_string());
    CHECK(packed->string_rows() == some);
    CHECK(packed->cells() == cells);
    std::vector<std::string_view> seen;
    packed->for_each([&](const PackedObject::Row& row) {
      CHECK(row.cell == packed->cell(row.kind));
      seen.push_back(row.cell);
    });
    CHECK(seen.size() == static_cast<std::size_t>(std::popcount(some)));

    StringCells others = cells;
    const std::string other(64, 'y');
    others[1] = !cells[1].empty() ? std::string_view(other) : std::string_view();
    CHECK(packed->rewrite(others));
    CHECK(packed->cells() == others);
    // The object gets a little longer, so the objects behind it must move.
    StringCells longer = packed->cells();
    longer[0] = cells[0].empty() ? "now" : "later";
    CHECK(packed->rewrite(longer));
    CHECK(packed->cells() == StringCells{longer[0], others[1], others[2]});
    longer = packed->cells();
    longer[0] = other;
    CHECK_FALSE(packed->rewrite(longer));
  }
}

TEST_CASE("a filter says yes for all that was added, and seldom for anything else") {
  StoredFilter filter(64u << 20);
  filter.begin_empty();
  constexpr std::uint64_t many = 300'000;
  for (std::uint64_t i = 0; i < many; ++i) {
    filter.add(hash_key(key_of(i)));
  }
  std::uint64_t wrong = 0;
  for (std::uint64_t i = 0; i < many; ++i) {
    REQUIRE(filter.may_hold(hash_key(key_of(i))));
    wrong += filter.may_hold(hash_key(key_of(many + i))) ? 1 : 0;
  }
  MESSAGE(wrong << " of " << many << " others are taken for stored");
  CHECK(wrong < many / 20);
  CHECK(filter.bytes() < 8 * many);
}

TEST_CASE("a filter becomes complete when it learns what was stored before") {
  StoredFilter filter(64u << 20);
  StoredFilter before(64u << 20);
  constexpr std::uint64_t many = 10'000;
  for (std::uint64_t i = 0; i < many; ++i) {
    (i % 3 == 0 ? filter : before).add(hash_key(key_of(i)));
  }
  before.add_beyond_text(hash_key(key_of(1)));
  CHECK(filter.may_hold(hash_key(key_of(many))));
  CHECK(filter.may_hold_beyond_text(hash_key(key_of(2))));
  filter.complete(std::move(before));
  std::uint64_t wrong = 0;
  for (std::uint64_t i = 0; i < many; ++i) {
    REQUIRE(filter.may_hold(hash_key(key_of(i))));
    wrong += filter.may_hold(hash_key(key_of(many + i))) ? 1 : 0;
  }
  CHECK(wrong < many / 20);
  CHECK(filter.may_hold_beyond_text(hash_key(key_of(1))));
  CHECK_FALSE(filter.may_hold_beyond_text(hash_key(key_of(2))));
}

TEST_CASE("a filter that does not know what is stored, or may not grow, says yes") {
  StoredFilter unknown(64u << 20);
  unknown.add(1);
  CHECK(unknown.may_hold(2));
  StoredFilter small(5000);
  small.begin_empty();
  CHECK_FALSE(small.may_hold(2));
  for (std::uint64_t i = 0; i < 100'000; ++i) {
    small.add(hash_key(key_of(i)));
  }
  CHECK(small.may_hold(hash_key(key_of(100'001))));
  CHECK(small.bytes() == 0);
}

}  // namespace
}  // namespace starling::replica
