#include "server/replica/base/rank_tree.h"

#include <map>
#include <memory>
#include <random>

#include <doctest/doctest.h>

namespace starling::test {
namespace {

// The use count shows whether the tree has a copy.
struct SharedNumber {
  std::shared_ptr<const unsigned> value;
  bool operator<(const SharedNumber& other) const { return *value < *other.value; }
};

// Small nodes make a deep tree.
class TreeAndMap {
 public:
  void insert(unsigned value) {
    const auto [at, is_new] = map_.emplace(value, std::make_shared<const unsigned>(value));
    if (is_new) {
      tree_.insert(at->second);
    }
  }
  void erase(unsigned value) {
    if (const auto node = map_.extract(value)) {
      tree_.erase(node.mapped());
      REQUIRE(node.mapped().value.use_count() == 1);
    }
  }
  void compare() const {
    std::size_t rank = 0;
    for (const auto& [value, item] : map_) {
      const auto [leaf, index] = tree_.find(rank);
      REQUIRE(*leaf[index].value == value);
      REQUIRE(tree_.count_before([&](const SharedNumber& other) { return other < item; }) == rank);
      ++rank;
    }
    REQUIRE(tree_.count_before([](const SharedNumber&) { return true; }) == rank);
  }

 private:
  replica::RankTree<SharedNumber, 4> tree_;
  std::map<unsigned, SharedNumber> map_;
};

TEST_CASE("a rank tree agrees with a map while it grows and shrinks") {
  constexpr unsigned values = 400;
  TreeAndMap both;
  std::mt19937 random(1);
  for (const unsigned percent_inserts : {100U, 50U, 10U, 90U, 0U, 60U}) {
    for (unsigned step = 0; step < 10 * values; ++step) {
      const auto value = static_cast<unsigned>(random() % values);
      random() % 100 < percent_inserts ? both.insert(value) : both.erase(value);
      if (step % 100 == 0) {
        both.compare();
      }
    }
  }
}

TEST_CASE("a rank tree follows a window that slides up or down") {
  for (const bool up : {true, false}) {
    TreeAndMap both;
    for (unsigned step = 100; step < 500; ++step) {
      both.insert(up ? step : 1000 - step);
      both.erase(up ? step - 70 : 1070 - step);
      both.compare();
    }
  }
}

TEST_CASE("the leaves of a rank tree are full after a load in order, and merge when items go") {
  constexpr int items = 6400;
  replica::RankTree<int> tree;
  for (int i = 0; i < items; ++i) {
    tree.insert(i);
  }
  CHECK(tree.find(items / 2).leaf.size() == 63);
  for (int i = 0; i < items; ++i) {
    if (i % 16 != 0) {
      tree.erase(i);
    }
  }
  CHECK(tree.find(items / 32).leaf.size() >= 24);
}

}  // namespace
}  // namespace starling::test
