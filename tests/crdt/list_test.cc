#include "crdt/types/list.h"

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "crdt/version_vector.h"
#include "tests/crdt/replica.h"

namespace starling::test {
namespace {

std::string placed(std::string_view before, std::string_view after, const Dot& dot) {
  auto position = list_position(before, after, dot);
  REQUIRE(position);
  CHECK(is_new_position(*position, dot));
  CHECK_FALSE(is_new_position(*position, {dot.origin, dot.n + 1}));
  CHECK((before.empty() || before < *position));
  CHECK((after.empty() || *position < after));
  if (before.empty() || after.empty()) {
    const auto pushed = after.empty() ? pushed_list_position(before, ListEnd::right, dot)
                                      : pushed_list_position(after, ListEnd::left, dot);
    CHECK(pushed.value_or(Subkey()).view() == *position);
  }
  return std::move(*position);
}

TEST_CASE("two producers that take turns need no longer positions, at either end") {
  std::string first;
  std::string last;
  for (std::uint64_t n = 1; n < 2000; ++n) {
    const Dot dot{n % 2 == 0 ? a : b, n};
    last = placed(last, {}, dot);
    first = placed({}, first.empty() ? last : first, {dot.origin, n + 5000});
    REQUIRE(last.size() == list_step_size);
    REQUIRE(first.size() == list_step_size);
  }
}

TEST_CASE("consecutive insertions at one place, in either direction, need only one more step") {
  for (const bool backwards : {false, true}) {
    const std::string left = placed({}, {}, {a, 1});
    const std::string right = placed(left, {}, {a, 2});
    std::string near = backwards ? right : left;
    for (std::uint64_t n = 3; n < 500; ++n) {
      near = backwards ? placed(left, near, {b, n}) : placed(near, right, {b, n});
      REQUIRE(near.size() <= 2 * list_step_size);
    }
  }
}

TEST_CASE("a place that is halved for ever ends in a refusal, not in positions without end") {
  std::string left = placed({}, {}, {a, 1});
  std::string right = placed(left, {}, {a, 2});
  std::uint64_t n = 3;
  for (; n < 1000; ++n) {
    const auto middle = list_position(left, right, {a, n});
    if (!middle) {
      break;
    }
    REQUIRE(left < *middle);
    REQUIRE(*middle < right);
    (n % 2 == 0 ? left : right) = *middle;
  }
  CHECK(n > max_list_steps);
  CHECK(n < 1000);
}

TEST_CASE("an element that two nodes move to the same place ends there once") {
  const std::string one = placed({}, {}, {a, 1});
  const std::string two = placed(one, {}, {b, 1});
  const auto moved = moved_list_position(two, ListEnd::left, one);
  REQUIRE(moved);
  CHECK(*moved < one);
  CHECK(*moved != two);
  CHECK_FALSE(is_new_position(*moved, {b, 2}));
  CHECK(moved == moved_list_position(two, ListEnd::left, one));
  // The next push continues from the moved element.
  CHECK(placed({}, *moved, {b, 2}) < *moved);
  CHECK(*moved_list_position(*moved, ListEnd::right, two) > two);
}

TEST_CASE("positions that are none are sorted with the others") {
  std::mt19937 random(3);
  const auto bytes = [&] {
    std::string bytes(random() % 70, '\0');
    for (char& byte : bytes) {
      byte = static_cast<char>(random() % 4 == 0 ? random() : random() % 2 * 0xFF);
    }
    return bytes;
  };
  for (std::uint64_t n = 1; n < 20'000; ++n) {
    std::string before = bytes();
    std::string after = bytes();
    if (!after.empty() && after <= before) {
      std::swap(before, after);
    }
    if (before == after) {
      continue;
    }
    if (const auto position = list_position(before, after, {a, n})) {
      REQUIRE((before.empty() || before < *position));
      REQUIRE((after.empty() || *position < after));
    }
    if (!before.empty()) {
      (void)moved_list_position(before, ListEnd::left, after);
    }
  }
}

// ---------------------------------------------------------------- the specification

// The specification of a list: a function of the visible insertions and removals. The order follows
// from the times of the insertions.
struct ListOperation {
  Dot dot;
  VersionVector seen;
  std::string position;  // of the inserted or removed element
  bool inserts = false;
  std::size_t run = 0;  // number of a series of pushes by one node at one end, without another op
                        // of that node in between
};

class ListReplicas {
 public:
  explicit ListReplicas(std::uint32_t seed) : random_(seed) {}

  void run() {
    std::size_t runs = 0;
    for (int step = 0; step < 120; ++step) {
      Replica& replica = replicas_[random_() % replicas_.size()];
      if (random_() % 3 == 0) {
        hear(replica);
        replica.end = 2;
      } else if (random_() % 5 == 0 && !replica.shown.empty()) {
        auto gone = replica.shown.begin();
        std::advance(gone, static_cast<std::ptrdiff_t>(random_() % replica.shown.size()));
        write(replica, *gone, false, 0);
        replica.end = 2;
      } else {
        const unsigned end = random_() % 2;
        if (end != std::exchange(replica.end, end)) {
          replica.run = ++runs;
        }
        const std::string first = replica.shown.empty() ? "" : *replica.shown.begin();
        const std::string last = replica.shown.empty() ? "" : *replica.shown.rbegin();
        const Dot dot{replica.self, replica.seen.at(replica.self) + 1};
        write(replica, end == 0 ? placed({}, first, dot) : placed(last, {}, dot), true,
              replica.run);
      }
    }
    for (int round = 0; round < 3; ++round) {
      for (Replica& replica : replicas_) {
        hear(replica, true);
      }
    }
  }

  void check() const {
    const std::set<std::string> wanted = specified(replicas_[0].seen);
    for (const Replica& replica : replicas_) {
      REQUIRE(replica.shown == wanted);
    }
    // The elements of one series must be adjacent.
    std::map<std::string, std::size_t> run_at;
    std::set<std::string> names;
    for (const ListOperation& operation : all_) {
      if (operation.inserts) {
        REQUIRE(names.insert(operation.position).second);  // no position is used twice
        if (wanted.contains(operation.position)) {
          run_at.emplace(operation.position, operation.run);
        }
      }
    }
    std::set<std::size_t> ended;
    std::size_t current = 0;
    for (const auto& [position, run] : run_at) {
      if (run != current) {
        REQUIRE_MESSAGE(ended.insert(run).second, "a run was torn apart");
        current = run;
      }
    }
  }

 private:
  struct Replica {
    Origin self;
    VersionVector seen{};
    std::set<std::string> shown{};
    unsigned end = 2;  // the end of its latest push; 2 after another op
    std::size_t run = 0;
  };

  void write(Replica& replica, const std::string& position, bool inserts, std::size_t run) {
    const Dot dot{replica.self, replica.seen.at(replica.self) + 1};
    all_.push_back({dot, replica.seen, position, inserts, run});
    apply(replica, all_.back());
  }
  void apply(Replica& replica, const ListOperation& operation) {
    replica.seen.advance(operation.dot);
    if (operation.inserts) {
      replica.shown.insert(operation.position);
    } else {
      replica.shown.erase(operation.position);
    }
  }
  // Delivers some entries of the other replicas, in causal order.
  void hear(Replica& replica, bool everything = false) {
    for (const ListOperation& operation : std::vector(all_)) {
      const bool next = operation.dot.n == replica.seen.at(operation.dot.origin) + 1;
      if (next && operation.seen.leq(replica.seen) && (everything || random_() % 4 != 0)) {
        apply(replica, operation);
      }
    }
  }
  // The elements that the visible ops insert and do not remove.
  [[nodiscard]] std::set<std::string> specified(const VersionVector& seen) const {
    std::set<std::string> shown;
    for (const ListOperation& operation : all_) {
      if (operation.inserts && seen.covers(operation.dot)) {
        shown.insert(operation.position);
      }
    }
    for (const ListOperation& operation : all_) {
      if (!operation.inserts && seen.covers(operation.dot)) {
        shown.erase(operation.position);
      }
    }
    return shown;
  }

  std::mt19937 random_;
  std::vector<Replica> replicas_{Replica{a}, Replica{b}, Replica{{3, 2, 1}}};
  std::vector<ListOperation> all_;
};

TEST_CASE(
    "every replica shows the same list, in which what one node pushed in a row stays together") {
  for (std::uint32_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    ListReplicas replicas(seed);
    replicas.run();
    replicas.check();
  }
}

}  // namespace
}  // namespace starling::test
