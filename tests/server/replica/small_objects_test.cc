// Small objects between memory and their checkpoints (decision 0046).
#include <algorithm>
#include <array>
#include <random>
#include <set>
#include <string>

#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/stored/stored_object.h"
#include "server/replica/objects/types/list.h"
#include "tests/server/replica/keyspace_helpers.h"
#include "tests/server/replica/test_group.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

// The number in the derived row of a set.
std::int64_t stored_size(TestGroup& group, const std::string& key) {
  return replica::stored_counts(*group.store().snapshot(), encode_object_prefix(0, {0, key}))
      ->value()
      .elements;
}

List sorted_members(TestGroup& group, const std::string& key) {
  List members = group.list(set_members(key));
  std::ranges::sort(members);
  return members;
}

TEST_CASE("a checkpoint writes only the changed fields of a small hash") {
  TestGroup a(1);
  a.run(hash_set("user", {"name", "Ada", "city", "Lisbon", "visits", "1"}));
  CHECK(a.checkpoint().cells == 4);  // with the header
  a.run(hash_set("user", {"visits", "2"}));
  a.run(hash_del("user", {"city"}));
  CHECK(a.number(hash_size("user")) == 2);
  CHECK(a.checkpoint().cells == 2);
  a.run(hash_set("user", {"visits", "3"}));
  CHECK(a.checkpoint().cells == 1);
  a.restart();
  CHECK(a.number(hash_size("user")) == 2);
  CHECK(a.text(hash_get("user", "name")) == "Ada");
  CHECK(a.text(hash_get("user", "visits")) == "3");
}

TEST_CASE("a small set that comes and goes between two checkpoints costs no row") {
  TestGroup a(1);
  a.run(set_add("jobs", names(0, 5)));
  a.run(del("jobs"));
  CHECK(scanned(a).empty());
  CHECK(a.checkpoint().cells == 0);
}

TEST_CASE("a command may outgrow a page in its middle") {
  const std::string long_text(450, 'x');
  TestGroup a(1);
  TestGroup b(2);
  a.run(hash_set("user", {"name", "Ada"}));
  a.run(set_add("tags", names(0, 20)));
  a.checkpoint();
  a.run(hash_set("user", {"name", "Bo", "one", long_text, "two", long_text, "x", long_text, "y",
                          long_text, "z", long_text, "name", "Cy"}));
  a.run(set_add("tags", names(18, 30)));
  b.pull_from(a);
  for (TestGroup* group : {&a, &b}) {
    group->checkpoint();
    group->restart();
    CHECK(group->list(hash_get_all("user")) == List{"name", "Cy", "one", long_text, "two",
                                                    long_text, "x", long_text, "y", long_text, "z",
                                                    long_text});
    CHECK(group->number(hash_size("user")) == 6);
    CHECK(stored_size(*group, "tags") == 30);
    CHECK(sorted_members(*group, "tags").size() == 30);
  }
}

TEST_CASE("a text and its deadline leave the concurrent ones of another node in place") {
  TestGroup a(1);
  TestGroup b(2);
  const auto lasting = [](const std::string& text, std::int64_t ms) {
    return std::vector{set("k", text), command(CommandCode::expire, "k", {}, ms)};
  };
  b.now_ms += 100;
  b.run(lasting("later", 60'000));
  a.run(lasting("earlier", 1'000));
  b.pull_from(a);
  b.checkpoint();
  b.restart();
  b.now_ms += 2'000;
  CHECK(b.text(get("k")) == "later");
  b.now_ms += 60'000;
  CHECK(b.number(exists("k")) == 0);
}

TEST_CASE("a clean text is overwritten where it lies, unless a checkpoint reads it") {
  TestGroup a(1);
  const auto address = [&]() -> const void* {
    return a->memtable().cell({0, "k"}, {CellKind::string_register, {}})->bytes.data();
  };
  a.run(set("k", "one"));
  a.checkpoint();
  const void* const first = address();
  a.run(set("k", "two"));
  CHECK(address() == first);
  CHECK(counted(a) == 1);
  a.freeze();
  a.run({set("a", ""), set("b", ""), set("c", ""), set("k", "six")});
  const void* const second = address();
  CHECK(second != first);
  a.write();
  a.told();
  a.freeze();
  a.write();
  a.told();  // thaws few keys, so the text is still in the list of its checkpoint
  a.run(set("k", "ten"));
  CHECK(address() == second);
  CHECK(a.checkpoint().cells == 1);
  CHECK(key_count_rows(a.store()).at(0) == 4);
  a.restart();
  CHECK(a.text(get("k")) == "ten");
}

TEST_CASE("a removal covers all adds of its own entry, and none that it has not seen") {
  TestGroup a(1);
  TestGroup b(2);
  b.run(set_add("tags", {"x", "of b"}));
  a.run({set_add("tags", {"x", "y", "z"}), set_remove("tags", {"z", "x"})});
  b.pull_from(a);
  CHECK(sorted_members(b, "tags") == List{"of b", "x", "y"});
}

TEST_CASE("a hash keeps its count with many cells, a long value or a counter tombstone") {
  TestGroup a(1);
  for (const char* key : {"many", "long", "counted"}) {
    a.run(hash_set(key, {"f", "1"}));
  }
  for (const std::string& field : names(0, 23)) {
    a.run(hash_set("many", {field, "1"}));
  }
  a.run(hash_set("long", {"g", std::string(2048, 'x')}));
  a.run(hash_incr("counted", "f"));
  a.run(hash_incr("counted", "g"));
  CHECK(a.number(hash_size("counted")) == 2);
  a.run(hash_del("counted", {"g"}));
  a.checkpoint();
  a.restart();
  CHECK(a.number(hash_size("many")) == 24);
  CHECK(a.number(hash_size("long")) == 2);
  CHECK(a.number(hash_size("counted")) == 1);
  CHECK(a.text(hash_get("counted", "f")) == "2");
}

TEST_CASE("a short list is pushed, read and popped") {
  TestGroup a(1);
  const auto with_list = [&](const auto& use) {
    a.work([&](Transaction& transaction) {
      Object object(transaction, {0, "l"});
      replica::List list(object);
      use(list);
    });
  };
  const std::array<std::string_view, 3> values{"a", "b", "c"};
  with_list([&](auto& list) { list.push(ListEnd::right, values); });
  a.checkpoint();
  with_list([&](auto& list) { list.push(ListEnd::left, values); });
  std::string seen;
  const auto see = [&](std::string_view value) { seen += value; };
  with_list([&](auto& list) { list.pop(ListEnd::right, see); });
  with_list([&](auto& list) { list.pop(ListEnd::right, see); });
  with_list([&](auto& list) { list.pop(ListEnd::left, see); });
  with_list([&](auto& list) { see(list.value(list.position(1))); });
  CHECK(seen == "cbca");
  CHECK(a.checkpoint().cells == 4);  // two new rows and two deletes
}

TEST_CASE("the next checkpoint writes the rows of a small set that a failed one had") {
  TestGroup a(1);
  a.run(set_add("s", {"stays", "goes"}));
  a.checkpoint();
  a.run(set_remove("s", {"goes"}));
  a.freeze();
  List members{"stays"};
  SUBCASE("no write follows") {}
  SUBCASE("the set stays small") { a.run(set_add("s", members)); }
  SUBCASE("the set grows") {
    members = names(0, 40);
    a.run(set_add("s", members));
    members.emplace_back("stays");
    std::ranges::sort(members);
  }
  a.store().fail_checkpoints = true;
  a.write();
  a.told();
  a.store().fail_checkpoints = false;
  a.checkpoint();
  CHECK(stored_size(a, "s") == std::ssize(members));
  a.restart();
  CHECK(sorted_members(a, "s") == members);
}

TEST_CASE("rows that a checkpoint writes count once after the set has grown large") {
  TestGroup a(1, small_objects(24, 1000));  // room for little more than the dirty cells
  TestGroup b(2);
  a.run(set_add("s", names(0, 20)));
  a.checkpoint();
  a.run(set_add("s", names(20, 22)));
  a.freeze();
  a.run(set_add("s", names(22, 30)));
  a->memtable().eviction().evict();
  REQUIRE_FALSE(a->memtable().in_memory({0, "s"}).is_complete());
  b.pull_from(a);
  b.run(set_add("s", {"x", "y"}));
  b.run(set_remove("s", {"e29"}));
  a.pull_from(b);
  CHECK(a.number(set_size("s")) == 31);
  a.write();
  a.told();
  a.checkpoint();
  CHECK(stored_size(a, "s") == 31);
}

TEST_CASE("a set that is evicted and loaded again and again equals its model, also on disk") {
  const List elements = names(0, 9);
  for (std::uint32_t seed = 1; seed <= cases(200u); ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    TestGroup a(1, small_objects(8, seed % 2 == 0 ? 1 : 1u << 30));
    std::set<std::string> model;
    for (int step = 0; step < 100; ++step) {
      const std::string& element = elements[random() % elements.size()];
      if (const auto choice = random() % 20; choice < 7) {
        a.run(set_add("s", {element}));
        model.insert(element);
      } else if (choice < 11) {
        a.run(set_remove("s", {element}));
        model.erase(element);
      } else if (choice == 11) {
        a.run(del("s"));
        model.clear();
      } else {
        a.step_checkpoint([&] { return random() % 4 == 0; });
      }
      REQUIRE(sorted_members(a, "s") == List(model.begin(), model.end()));
      REQUIRE(counted(a) == (model.empty() ? 0 : 1));
      REQUIRE(std::ssize(scanned(a)) == counted(a));
    }
    while (a.writing() || a.written()) {
      a.step_checkpoint([] { return false; });
    }
    a.checkpoint();
    REQUIRE(stored_size(a, "s") == std::ssize(model));
    REQUIRE(key_count_rows(a.store()) == stored_keys(a.store()));
    a.restart();
    REQUIRE(sorted_members(a, "s") == List(model.begin(), model.end()));
  }
}

}  // namespace
}  // namespace starling::test
