// The ends of lists, for elements in any layer of the memtable.
#include <deque>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/objects/types/list.h"
#include "tests/server/replica/test_group.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

using replica::Object;
using replica::Transaction;

const ObjectKey a_list{0, "l"};

std::vector<std::string_view> words_of(const std::vector<std::string>& words) {
  return {words.begin(), words.end()};
}

void push_words(TestGroup& group, ListEnd end, const std::vector<std::string>& values) {
  group.work([&](Transaction& tx) {
    Object object(tx, a_list);
    replica::List(object).push(end, words_of(values));
  });
}

std::vector<std::string> pop_words(TestGroup& group, ListEnd end, std::size_t count) {
  std::vector<std::string> popped;
  group.work([&](Transaction& tx) {
    Object object(tx, a_list);
    replica::List list(object);
    const auto elements = list.ends(end, count);
    list.remove(elements);
    for (const replica::List::Element& element : elements) {
      popped.push_back(element.value);
    }
  });
  return popped;
}

// A list and a std::deque that get the same changes.
class ListAndModel {
 public:
  explicit ListAndModel(std::uint32_t seed)
      : random_(seed), group_(1, seed % 2 == 0 ? Group::Limits{} : small_objects(8)) {}

  void step() {
    switch (random_() % 24) {
      case 0:
      case 1:
        if (!group_.writing() && !group_.written()) {
          group_.freeze();
        }
        return;
      case 2:
      case 3:
        if (group_.writing()) {
          group_.store().fail_checkpoints = random_() % 4 == 0;
          group_.write();
          group_.store().fail_checkpoints = false;
        }
        return;
      case 4:
      case 5:
        if (group_.written()) {
          group_.told();
        }
        return;
      case 6:
        if (random_() % 8 == 0) {
          group_.restart();
        }
        return;
      case 7:
        check();
        return;
      case 8:
        if (random_() % 4 == 0) {
          group_.work([](Transaction& tx) { Object(tx, a_list).erase(); });
          model_.clear();
        }
        return;
      default:
        break;
    }
    const ListEnd end = random_() % 2 == 0 ? ListEnd::left : ListEnd::right;
    const std::size_t count = random_() % 4 == 0 ? random_() % 40 : 1;
    // The list grows for a while and then shrinks.
    const bool grows = random_() % 4 != 0;
    if (step_++ / 100 % 2 == 0 ? grows : !grows) {
      push_some(end, count);
    } else {
      pop_some(end, count);
    }
  }

  void check() {
    group_.work([&](Transaction& tx) {
      Object object(tx, a_list);
      const replica::List list(object);
      REQUIRE(object.exists() == !model_.empty());
      REQUIRE(list.size() == model_.size());
      std::vector<std::string> all;
      for (const replica::List::Element& element : list.elements(0, model_.size())) {
        all.push_back(element.value);
      }
      REQUIRE(all == std::vector<std::string>(model_.begin(), model_.end()));
      if (!model_.empty()) {
        const std::size_t i = random_() % model_.size();
        REQUIRE(list.value(list.position(i)) == model_[i]);
      }
    });
  }

 private:
  void push_some(ListEnd end, std::size_t count) {
    std::vector<std::string> values;
    for (std::size_t i = 0; i < count; ++i) {
      values.push_back(std::to_string(++last_));
      end == ListEnd::left ? model_.push_front(values.back()) : model_.push_back(values.back());
    }
    if (!values.empty()) {
      push_words(group_, end, values);
    }
  }

  void pop_some(ListEnd end, std::size_t count) {
    std::vector<std::string> expected;
    for (; count > 0 && !model_.empty(); --count) {
      if (end == ListEnd::left) {
        expected.push_back(model_.front());
        model_.pop_front();
      } else {
        expected.push_back(model_.back());
        model_.pop_back();
      }
    }
    if (!expected.empty()) {
      REQUIRE(pop_words(group_, end, expected.size()) == expected);
    }
  }

  std::mt19937 random_;
  TestGroup group_;
  std::deque<std::string> model_;
  int last_ = 0;
  int step_ = 0;
};

TEST_CASE("a list has the same ends whatever layers its elements lie in") {
  for (std::uint32_t seed = 1; seed <= cases(60u); ++seed) {
    CAPTURE(seed);
    ListAndModel both(seed);
    for (int step = 0; step < 600; ++step) {
      CAPTURE(step);
      both.step();
    }
    both.check();
  }
}

TEST_CASE("elements pushed and popped between two checkpoints leave nothing in memory") {
  TestGroup a(1);
  TestGroup b(2);
  push_words(a, ListEnd::right, {"first", "again", "again"});
  const auto turn = [&](int times) {
    for (int i = 0; i < times; ++i) {
      push_words(a, ListEnd::right, {"again"});
      CHECK(pop_words(a, ListEnd::left, 1).size() == 1);
    }
    b.pull_from(a);
  };
  turn(100);
  const std::size_t here = a->memtable().bytes();
  const std::size_t there = b->memtable().bytes();
  turn(5000);
  CHECK(a->memtable().bytes() == here);
  CHECK(b->memtable().bytes() == there);
  CHECK(pop_words(b, ListEnd::right, 9) == std::vector<std::string>(3, "again"));
}

TEST_CASE("a queue on disk passes its popped elements once, even if its index is evicted") {
  constexpr int elements = 50'000;
  TestGroup a(1);
  push_words(a, ListEnd::right, std::vector<std::string>(elements, "job"));
  a.checkpoint();
  a.restart();
  for (int i = 0; i < elements; ++i) {
    REQUIRE(pop_words(a, ListEnd::left, 1).size() == 1);
    a->memtable().indexes().drop(a_list);
  }
  CHECK_FALSE(a->memtable().checkpoints().has_slow_walks());
}

}  // namespace
}  // namespace starling::test
