// The transaction of one entry (R2.3).
#include "server/replica/objects/transaction.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "crdt/entry.h"
#include "tests/server/replica/test_group.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

using replica::MemTable;
using replica::Transaction;

const ObjectKey key{0, "k"};
const CellKey text{key, {CellKind::string_register, ""}};
const CellKey sum{key, {CellKind::string_totals, ""}};

CellKey element(const std::string& name) { return {key, {CellKind::set_element, name}}; }

Transaction begin(TestGroup& group) {
  return {group->memtable(), group->self(), group->streams().at(group->self()).n + 1, 1};
}

bool is_visible(Transaction& transaction, const CellKey& cell) {
  return is_present(transaction.read(cell));
}

List elements(Transaction& transaction) {
  List names;
  transaction.for_each(key, CellName::first_at(CellKind::set_element), CellKind::set_element,
                       [&](const CellName& name, const CellValue&) {
                         names.emplace_back(name.subkey());
                         return MemTable::Walk::on;
                       });
  REQUIRE_FALSE(transaction.error());
  std::ranges::sort(names);  // they come in the order of their hashes
  return names;
}

TEST_CASE("later reads see earlier writes; nobody else sees any of them") {
  TestGroup a(1);
  Transaction transaction = begin(a);
  transaction.assign(text, "v");
  CHECK(is_visible(transaction, text));
  transaction.remove(text);
  CHECK_FALSE(is_visible(transaction, text));
  transaction.assign(element("x"), "");
  CHECK(elements(transaction) == List{"x"});
  CHECK_FALSE(a->memtable().checkpoints().dirty());
  CHECK(a.number(exists("k")) == 0);
}

// The ops of a long transaction wait in a list before they reach the overlay.
TEST_CASE("a read sees the newest write, however many others came between") {
  constexpr int keys = 3000;
  TestGroup a(1);
  Transaction transaction = begin(a);
  const auto cell = [](int i, CellKind kind) {
    return CellKey{{0, "key" + std::to_string(i)},
                   {kind, kind == CellKind::set_element ? "e" : ""}};
  };
  for (int i = 0; i < keys; ++i) {
    transaction.assign(cell(i, CellKind::string_register), "v");
    transaction.assign(cell(i, CellKind::set_element), "", {.base = replica::Presence::absent});
    if (i % 50 == 0) {  // read at once, or after up to `keys` other writes
      CHECK(is_visible(transaction, cell(i, CellKind::string_register)));
      transaction.remove(cell(i, CellKind::string_register));
      CHECK_FALSE(is_visible(transaction, cell(i / 2, CellKind::flag)));
    }
  }
  for (int i = 0; i < keys; ++i) {
    CAPTURE(i);
    REQUIRE(is_visible(transaction, cell(i, CellKind::string_register)) == (i % 50 != 0));
    REQUIRE(transaction.counts(cell(i, CellKind::set_element).object).elements == 1);
    REQUIRE(transaction.look({0, "key" + std::to_string(i)}).types != 0);
  }
  REQUIRE(transaction.look({0, "another"}).types == 0);
}

// The list of ops that wait knows where those of the newest object begin.
TEST_CASE("an object counts its new elements, also after writes to other objects") {
  TestGroup a(1);
  Transaction transaction = begin(a);
  std::map<std::string, std::uint64_t> added;
  int next = 0;
  const std::pair<const char*, int> turns[] = {{"a", 3},  {"b", 2}, {"a", 1}, {"a", 40}, {"c", 20},
                                               {"b", 33}, {"c", 1}, {"d", 5}, {"a", 2},  {"d", 1}};
  for (const auto& [name, count] : turns) {
    for (int i = 0; i < count; ++i) {
      const std::string element = "e" + std::to_string(++next);
      transaction.assign({{0, name}, {CellKind::set_element, element}}, "",
                         {.base = replica::Presence::absent});
      ++added[name];
      CAPTURE(next);
      REQUIRE(transaction.counts({0, name}).elements == added[name]);
    }
    for (const auto& [other, elements] : added) {
      CAPTURE(other);
      REQUIRE(transaction.counts({0, other}).elements == elements);
    }
  }
}

// Found by seed 751 of the simulator: a cooperative SET was stopped after its first part, and went
// on.
TEST_CASE("a transaction whose operations were taken may still be read from and written to") {
  TestGroup a(1);
  Transaction transaction = begin(a);
  transaction.assign(text, "v");
  transaction.increment(sum, Total::of(1));
  CHECK(transaction.take_ops().size() == 2);
  CHECK_FALSE(is_visible(transaction, sum));
  transaction.reset(sum);
  transaction.assign(text, "w");
  CHECK(is_visible(transaction, text));
  CHECK(transaction.take_ops().size() == 1);
}

TEST_CASE("the size estimate of a transaction is at least the size of its entry") {
  TestGroup group(1);
  const auto check = [&](const std::function<void(Transaction&)>& work) {
    Transaction transaction = begin(group);
    work(transaction);
    const std::size_t size = transaction.bytes();
    Entry entry;
    entry.origin = group->self();
    entry.first = group->streams().at(group->self()).n + 1;
    entry.deps = group->applied();
    entry.ops = transaction.take_ops();
    OriginStream stream = group->streams().at(group->self());
    constexpr std::size_t header = 200;
    CHECK(encode_entry(entry, stream).size() <= size + header);
  };
  const auto total = [](int i) { return CellKey{{0, "n" + std::to_string(i)}, sum.cell}; };
  const auto increments = [&](Transaction& transaction) {
    for (int i = 0; i < 100; ++i) {
      Total large{(Int128{1} << 126) + i, {0.1 * i, 1e-20}};
      transaction.increment(total(i), large);
    }
  };
  check(increments);
  group.work(increments);
  check([&](Transaction& transaction) {
    for (int i = 0; i < 100; ++i) {
      transaction.reset(total(i));
    }
  });
  check([&](Transaction& transaction) {
    for (int i = 0; i < 100; ++i) {
      transaction.assign(element(std::to_string(i)), std::string(200, 'v'));
      transaction.remove(element(std::to_string(i)));
    }
  });
}

TEST_CASE("every change takes the next dot of the entry") {
  TestGroup a(1);
  Transaction transaction = begin(a);
  CHECK(transaction.empty());
  transaction.assign(text, "v");
  transaction.increment(sum, Total::of(2));
  transaction.kill(key);
  const auto ops = transaction.take_ops();
  REQUIRE(ops.size() == 4);  // the fourth op is the reset of the counter, by name (R3.6)
  CHECK(std::holds_alternative<Assign>(ops[0].change));
  CHECK(std::get<Increment>(ops[1].change).life == 2);
  CHECK(std::holds_alternative<Kill>(ops[2].change));
  CHECK(std::get<Reset>(ops[3].change).observed.front().n == 2);
}

TEST_CASE("a walk shows the overlay and what is below it in one order") {
  TestGroup a(1);
  a.run(set_add("k", {"b", "d", "f"}));
  Transaction transaction = begin(a);
  transaction.assign(element("a"), "");
  transaction.assign(element("d"), "");
  transaction.assign(element("e"), "");
  transaction.assign(element("z"), "");
  transaction.remove(element("f"));
  CHECK(elements(transaction) == List{"a", "b", "d", "e", "z"});
}

TEST_CASE("walks from any name find all cells while the transaction adds and removes them") {
  const ObjectKey key{0, "x"};
  constexpr CellKind kind = CellKind::stream_entry;
  for (std::uint32_t seed = 1; seed <= cases(200u); ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const auto any_name = [&] { return stream_subkey({random() % 12, 0}); };
    std::set<std::string> names;
    const auto change = [&](replica::Transaction& transaction) {
      const std::string name = any_name();
      if (names.erase(name) > 0) {
        transaction.remove({key, {kind, name}});
      } else if (random() % 3 == 0) {
        names.insert(name);
        transaction.assign({key, {kind, name}}, "value");
      }
    };
    const auto check_walks = [&](replica::Transaction& transaction) {
      std::vector<std::string> found;
      const auto see = [&](const CellName& name, const CellValue&) {
        found.emplace_back(name.subkey());
        return replica::MemTable::Walk::on;
      };
      const std::string from = random() % 3 == 0 ? "" : any_name();
      transaction.for_each(key, {kind, from}, kind, see);
      REQUIRE(std::exchange(found, {}) == std::vector(names.lower_bound(from), names.end()));
      const std::string before = random() % 3 == 0 ? "" : any_name();
      transaction.for_each_back(key, kind, before, see);
      std::ranges::reverse(found);
      REQUIRE(found ==
              std::vector(names.begin(), before.empty() ? names.end() : names.lower_bound(before)));
    };
    TestGroup a(1);
    for (int entry = 0; entry < 3; ++entry) {
      a.work([&](replica::Transaction& transaction) {
        for (int step = 0; step < 100; ++step) {
          random() % 2 == 0 ? change(transaction) : check_walks(transaction);
        }
      });
    }
  }
}

TEST_CASE("after a kill only what is written later shows") {
  TestGroup a(1);
  a.run(set_add("k", {"old"}));
  Transaction transaction = begin(a);
  transaction.assign(element("older than the kill"), "");
  transaction.kill(key);
  CHECK(elements(transaction).empty());
  CHECK_FALSE(is_visible(transaction, element("old")));
  transaction.assign(element("new"), "");
  CHECK(elements(transaction) == List{"new"});
  CHECK(transaction.counts(key).elements == 1);
}

TEST_CASE("a reset takes what is seen, and writes nothing if nothing is") {
  TestGroup a(1);
  Transaction nothing = begin(a);
  nothing.reset(sum);
  CHECK(nothing.empty());
  a.run(incr("k", 5));
  Transaction transaction = begin(a);
  transaction.reset(sum);
  CHECK_FALSE(is_visible(transaction, sum));
  transaction.increment(sum, Total::of(1));
  CHECK(is_visible(transaction, sum));
}

TEST_CASE("a refused request leaves nothing behind, not even a dot") {
  TestGroup a(1);
  const auto refused = a.execute({set("x", "1"), set("text", "v"), incr("text")});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == ErrorCode::not_a_number);
  CHECK(std::holds_alternative<Nil>(a.run(get("x"))));
  CHECK(a.own().empty());
  CHECK(a->applied().empty());
}

TEST_CASE("one entry kills what it wrote itself, and only that (named in architecture.md)") {
  TestGroup a(1);
  TestGroup b(2);
  a.run({set_add("s", {"e"}), set_remove("s", {"e"}), set_add("s", {"e"})});
  a.run({incr("n"), del("n"), incr("n")});
  a.run({set_add("t", {"e"}), del("t"), set_add("t", {"e"})});
  b.pull_from(a);
  for (TestGroup* group : {&a, &b}) {
    CHECK(group->list(set_members("s")) == List{"e"});
    CHECK(group->text(get("n")) == "1");
    CHECK(group->list(set_members("t")) == List{"e"});
  }
  a.checkpoint();
  b.checkpoint();
  CHECK(a.digest().digest == b.digest().digest);
}

}  // namespace
}  // namespace starling::test
