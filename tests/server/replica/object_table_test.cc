#include "server/replica/memtable/object_table.h"

#include <map>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "server/replica/memtable/stored/stored_filter.h"

namespace starling::replica {
namespace {

ObjectKey key_of(std::uint64_t i) { return {static_cast<std::uint8_t>(i % 3), std::to_string(i)}; }

TEST_CASE("an object entry is found until it is erased, and keeps its address") {
  std::mt19937_64 random(3);
  ObjectTable table;
  std::map<std::uint64_t, ObjectEntry*> model;
  for (int step = 0; step < 200'000; ++step) {
    const std::uint64_t i = random() % 40'000;
    const ObjectKey key = key_of(i);
    ObjectEntry* const found = table.find(key);
    const auto known = model.find(i);
    REQUIRE(found == (known == model.end() ? nullptr : known->second));
    if (found == nullptr) {
      model[i] = &table.add(key);
    } else if (random() % 2 == 0) {
      table.erase(*found);
      model.erase(i);
    }
  }
  CHECK(table.size() == model.size());
  for (const auto& [i, entry] : model) {
    CHECK(entry->object() == key_of(i));
    CHECK(table.find(key_of(i)) == entry);
  }
  while (!model.empty()) {
    table.erase(*model.begin()->second);
    model.erase(model.begin());
  }
  CHECK(table.bytes() == 0);
}

TEST_CASE("objects whose places are equal are told apart by their keys") {
  ObjectTable table;
  REQUIRE(hash_key(0, "k36693547") == hash_key(0, "k2855857"));
  ObjectEntry& a = table.add({0, "k36693547"});
  ObjectEntry& b = table.add({0, "k2855857"});
  CHECK(table.find({0, "k36693547"}) == &a);
  CHECK(table.find({0, "k2855857"}) == &b);
  CHECK(table.find({1, "k36693547"}) == nullptr);
  table.erase(a);
  CHECK(table.find({0, "k36693547"}) == nullptr);
  CHECK(table.find({0, "k2855857"}) == &b);
}

TEST_CASE("objects are listed by key hash, each once, from any key hash on") {
  std::mt19937_64 random(7);
  ObjectTable table;
  std::map<std::uint64_t, ObjectEntry*> model;
  for (const std::size_t size : {0u, 1u, 5u, 300u, 9'000u, 60'000u}) {
    CAPTURE(size);
    while (model.size() < size) {
      // Some hashes begin alike.
      const ObjectKey key = key_of(random());
      if (model.size() % 4 != 0 || hash_key(key) >> (key_hash_bits - 6) == 0) {
        model[hash_key(key)] = &table.add(key);
      }
    }
    for (const std::uint64_t from :
         {std::uint64_t{0}, std::uint64_t{1} << 40, std::uint64_t{1} << 46}) {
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

TEST_CASE("a round of the hand and a round of draws meet each entry once") {
  ObjectTable table;
  std::map<const ObjectEntry*, int> once;
  for (std::uint64_t i = 0; i < 10'000; ++i) {
    once[&table.add(key_of(i))] = 1;
  }
  std::map<const ObjectEntry*, int> met;
  for (ObjectTable::Hand hand; const ObjectEntry* const entry = table.seek(hand); ++hand.slot) {
    ++met[entry];
  }
  CHECK(met == once);
  met.clear();
  for (std::uint64_t i = 0; met.size() < once.size() && i < 100'000; ++i) {
    if (const ObjectEntry* const entry = table.draw(i)) {
      ++met[entry];
    }
  }
  CHECK(met == once);
}

TEST_CASE("an entry keeps the shape of its rows, or else does not know their time") {
  const auto entry = ObjectEntry::make({7, std::string(max_key_size, 'k')});
  CHECK(entry->key().size() == max_key_size);
  for (const std::int64_t time :
       {std::int64_t{1'800'000'000'000}, never_expires, StoredShape::unknown_ms}) {
    entry->set_shape({StoredShape::Form::key_row, time});
    CHECK(entry->shape().get() == StoredShape{StoredShape::Form::key_row, time});
  }
  for (const std::int64_t time : {std::int64_t{-5}, never_expires - 1}) {
    entry->set_shape({StoredShape::Form::cell_rows, time});
    CHECK(entry->shape().get() == StoredShape{StoredShape::Form::cell_rows});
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
