// Counters that are changed in their encoded form (Counter, append_counted), compared with the same
// counters as cells.
#include "server/replica/objects/types/counter.h"

#include <algorithm>
#include <array>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "crdt/run.h"
#include "server/replica/objects/object.h"
#include "tests/server/replica/test_group.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

using replica::CountedRegister;
using replica::Counter;
using replica::Object;
using replica::Transaction;

// The ops of the latest entry, decoded like a peer does it.
std::vector<Op> last_ops(TestGroup& group) {
  const Run& run = group.own().back();
  OriginStream before;
  before.n = run.first - 1;
  before.hash = run.hash_before;
  before.deps = run.deps_before;
  before.dictionary = group->streams().at(run.origin).dictionary;
  RunReader reader(run);
  REQUIRE(reader.next());
  const auto entry = decode_past_entry(reader.bytes(), run.origin, before);
  REQUIRE(entry);
  REQUIRE(reader.done());
  return entry->ops;
}

// INCRBY, by a Counter or a CountedRegister. nullopt if the value is no integer.
template <typename Number>
std::optional<std::int64_t> add(Transaction& transaction, const std::string& key,
                                std::int64_t delta, const Number& number_in) {
  Object object(transaction, {0, key});
  auto number = number_in(object);
  const auto before = number.integer();
  if (before) {
    object.create(ObjectType::string);
    number.add(Total::of(delta));
  }
  return before;
}

// Three nodes. The first reads its counters in place. The second has the same ones, and decodes
// them. Entries of the third one conflict
// with those of the first.
class CounterHistory {
 public:
  explicit CounterHistory(std::uint32_t seed) : random_(seed) {}

  void go(int steps) {
    for (int i = 0; i < steps; ++i) {
      step();
      second_.run(set("mine", std::to_string(i)));
      second_.pull_from(first_);
      if (below(3) == 0) {
        compare();
      }
    }
    compare();
  }

  [[nodiscard]] int read_in_place() const { return read_in_place_; }

 private:
  int below(int bound) { return std::uniform_int_distribution<int>(0, bound - 1)(random_); }

  void step() {
    constexpr std::array values{"0", "17", "-3", "2.5", "milk", "9223372036854775800"};
    const std::string key = "k" + std::to_string(below(key_names));
    switch (below(64)) {
      case 0:
        first_.run(set(key, values[static_cast<std::size_t>(below(values.size()))]));
        break;
      case 1:
        first_.run(del(key));
        break;
      case 2:
        first_.work([&](Transaction& transaction) {
          Object object(transaction, {0, key});
          if (object.exists()) {
            object.expire_at(transaction.now_ms() + below(20));
          }
        });
        break;
      case 3:
        first_.work([&](Transaction& transaction) {
          const Object object(transaction, {0, key});
          if (object.exists()) {
            CountedRegister::string(object).add(Total::of_real(0.25));
          }
        });
        break;
      case 4:
      case 5:
      case 6:
        first_.step_checkpoint([this] { return below(4) == 0; });
        break;
      case 7:
        first_.restart();
        break;
      case 8:
        (void)other_.execute({below(3) == 0
                                  ? set(key, "5")
                                  : incr(key, below(1000))});  // refused if the value is no integer
        break;
      case 9:
        first_.pull_from(other_);
        break;
      case 10:
        other_.pull_from(first_);
        break;
      default:
        count(key, below(2) == 0 ? 1 : below(100'000) - 50'000);
    }
  }

  // Compares the answer and the log entry with those that follow from the cells.
  void count(const std::string& key, std::int64_t delta) {
    const Origin self = first_->self();
    Transaction of_cells(second_->memtable(), self, first_->streams().at(self).n + 1, 0,
                         static_cast<std::int64_t>(first_.now_ms));
    const auto expected = add(of_cells, key, delta, CountedRegister::string);
    read_in_place_ +=
        plain_totals(
            first_->memtable().in_memory({0, key}).find({CellKind::string_totals, {}}).stored(),
            self, first_->memtable().origins())
            ? 1
            : 0;
    first_.work([&](Transaction& transaction) {
      const auto counter = [](const Object& object) { return Counter(object); };
      CHECK(add(transaction, key, delta, counter) == expected);
    });
    if (expected) {
      CHECK(std::ranges::equal(last_ops(first_), of_cells.ops()));
    }
  }

  void compare() {
    for (int i = 0; i < key_names; ++i) {
      const ObjectKey key{0, "k" + std::to_string(i)};
      CAPTURE(key.key);
      for (const CellKind kind :
           {CellKind::deadline, CellKind::string_register, CellKind::string_totals}) {
        const auto first = first_->memtable().read(key, {kind, {}});
        const auto second = second_->memtable().read(key, {kind, {}});
        REQUIRE(first);
        REQUIRE(second);
        CHECK(**first == **second);
      }
    }
  }

  static constexpr int key_names = 4;
  std::mt19937 random_;
  TestGroup first_{1};
  TestGroup second_{2};
  TestGroup other_{3};
  int read_in_place_ = 0;
};

TEST_CASE("a counter that is changed where it lies is what its cells would be, and so is the log") {
  int read_in_place = 0;
  for (std::uint32_t seed = 1; seed <= cases(100u); ++seed) {
    CAPTURE(seed);
    CounterHistory history(seed);
    history.go(300);
    read_in_place += history.read_in_place();
  }
  CHECK(read_in_place > cases(3'000));
}

TEST_CASE("an increment of a sum beyond 64 bits answers what is read then") {
  constexpr std::int64_t max = INT64_MAX;
  TestGroup a(1);
  TestGroup b(2);
  a.run({set("n", std::to_string(max - 10)), hash_set("h", {"f", std::to_string(max - 10)})});
  b.pull_from(a);
  for (TestGroup* group : {&a, &b}) {
    CHECK(group->number(incr("n", 10)) == max);
    CHECK(group->number(hash_incr("h", "f", 10)) == max);
  }
  a.pull_from(b);
  for (const auto& [delta, left] : {std::pair(-5, max), std::pair(-8, max - 3)}) {
    CHECK(a.number(incr("n", delta)) == left);
    CHECK(a.text(get("n")) == std::to_string(left));
    CHECK(a.number(hash_incr("h", "f", delta)) == left);
    CHECK(a.text(hash_get("h", "f")) == std::to_string(left));
  }
}

}  // namespace
}  // namespace starling::test
