// Lists and sorted sets by order, inside a transaction that changes them.
#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/types/sorted_set.h"
#include "server/replica/objects/merged_order.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/list.h"
#include "tests/server/replica/test_group.h"

namespace starling::test {
namespace {

using replica::CountedRegister;
using replica::MergedOrder;
using replica::MergedPlace;
using replica::Object;
using replica::ScoreOrder;
using replica::Transaction;

TEST_CASE("a merged order gives each element its place, and looks at few") {
  std::mt19937 random(1);
  const auto below = [&](std::size_t bound) { return random() % bound; };
  for (int round = 0; round < 300; ++round) {
    std::set<int> all;
    std::vector<int> stored;
    std::vector<int> removed;
    std::vector<int> added;
    const std::size_t kinds = 2 + below(5);
    for (int i = 0; i < 1000; ++i) {
      switch (below(kinds)) {
        case 0:
          added.push_back(i);
          all.insert(i);
          break;
        case 1:
          stored.push_back(i);
          all.insert(i);
          break;
        case 2:
          stored.push_back(i);
          removed.push_back(i);
          break;
        default:
          break;
      }
    }
    std::size_t looks = 0;
    const auto in = [&looks](const std::vector<int>& elements) {
      return [&](std::size_t i) {
        ++looks;
        return i < elements.size() ? std::optional(elements[i]) : std::nullopt;
      };
    };
    const auto surely_in = [&in](const std::vector<int>& elements) {
      return [of = in(elements)](std::size_t i) { return *of(i); };
    };
    const MergedOrder order(in(stored), surely_in(removed), removed.size(), surely_in(added),
                            added.size(), std::less<>());
    std::size_t n = 0;
    for (const int element : all) {
      looks = 0;
      const MergedPlace place = order.place(n++);
      REQUIRE(looks < 300);
      const int old = place.stored < stored.size() ? stored[place.stored] : 1000;
      const int own = place.added < added.size() ? added[place.added] : 1000;
      REQUIRE(std::min(old, own) == element);
    }
  }
}

TEST_CASE("a transaction finds list elements by number while it changes the list") {
  std::mt19937 random(2);
  const auto below = [&](std::size_t bound) { return random() % bound; };
  for (const std::size_t stored : {0, 3, 40, 600}) {
    CAPTURE(stored);
    TestGroup a(1, small_objects(50));
    std::vector<std::string> model;
    const auto push = [&](Transaction& transaction, ListEnd end, std::size_t i) {
      Object object(transaction, {0, "l"});
      const std::string value = std::to_string(i);
      const std::string_view values[] = {value};
      replica::List(object).push(end, values);
      model.insert(end == ListEnd::left ? model.begin() : model.end(), value);
    };
    a.work([&](Transaction& transaction) {
      for (std::size_t i = 0; i < stored; ++i) {
        push(transaction, ListEnd::right, i);
      }
    });
    a.checkpoint();
    for (int round = 0; round < 5; ++round) {
      a.work([&](Transaction& transaction) {
        for (std::size_t i = 1000; i < 1400; ++i) {
          const auto end = below(2) == 0 ? ListEnd::left : ListEnd::right;
          Object object(transaction, {0, "l"});
          replica::List list(object);
          switch (below(12)) {
            case 0:
            case 1:
            case 2:
              push(transaction, end, i);
              break;
            case 3:
              if (!model.empty()) {
                const std::size_t place = below(model.size());
                list.set(list.position(place), "set");
                model[place] = "set";
              }
              break;
            case 4:
              if (!model.empty()) {
                const std::size_t place = below(model.size());
                list.remove(list.elements(place, 1));
                model.erase(model.begin() + static_cast<std::ptrdiff_t>(place));
              }
              break;
            case 5:
              if (below(30) == 0) {
                object.erase();
                model.clear();
              }
              break;
            default: {
              const bool any = list.pop(end, [&](std::string_view value) {
                REQUIRE(value == (end == ListEnd::left ? model.front() : model.back()));
              });
              REQUIRE(any == !model.empty());
              if (any) {
                model.erase(end == ListEnd::left ? model.begin() : model.end() - 1);
              }
            }
          }
          REQUIRE_FALSE(transaction.error());
        }
        Object object(transaction, {0, "l"});
        const replica::List list(object);
        REQUIRE(list.size() == model.size());
        for (std::size_t i = 0; i < model.size(); ++i) {
          REQUIRE(list.value(list.position(i)) == model[i]);
        }
      });
    }
  }
}

TEST_CASE("a transaction finds members by score while it changes the sorted set") {
  std::mt19937 random(3);
  const auto below = [&](std::size_t bound) { return random() % bound; };
  const ObjectKey key{0, "z"};
  for (const std::size_t stored : {0, 10, 500}) {
    CAPTURE(stored);
    TestGroup a(1, small_objects(50));
    std::map<std::string, double> model;
    const auto set = [&](Transaction& transaction, const std::string& member, double score) {
      Object object(transaction, key);
      object.create(ObjectType::sorted_set);
      CountedRegister::member(object, member).assign(encode_score({.value = score}));
      model[member] = score;
    };
    const auto check = [&](Transaction& transaction) {
      std::vector<std::pair<double, std::string>> wanted;
      for (const auto& [member, score] : model) {
        wanted.emplace_back(score, member);
      }
      std::ranges::sort(wanted);
      transaction.by_score(key, [&](const ScoreOrder& order) {
        REQUIRE(order.size() == wanted.size());
        std::vector<std::pair<double, std::string>> found;
        const auto note = [&](const ScoreOrder::Entry& entry) {
          found.emplace_back(entry.score, entry.member);
        };
        order.for_each(0, wanted.size(), ScoreOrder::Direction::up, note);
        REQUIRE(found == wanted);
        found.clear();
        order.for_each(0, wanted.size() + 5, ScoreOrder::Direction::down, note);
        std::ranges::reverse(found);
        REQUIRE(found == wanted);
        for (std::size_t i = 0; i < wanted.size(); i += 1 + below(20)) {
          found.clear();
          order.for_each(i, 1, ScoreOrder::Direction::up, note);
          REQUIRE(found.front() == wanted[i]);
          REQUIRE(order.rank(wanted[i].second) == i);
          REQUIRE(order.score(wanted[i].second) == wanted[i].first);
          REQUIRE(order.count_before([&](const ScoreOrder::Entry& entry) {
            return std::pair(entry.score, std::string(entry.member)) < wanted[i];
          }) == i);
        }
        REQUIRE_FALSE(order.rank("nobody"));
      });
      REQUIRE_FALSE(transaction.error());
    };
    a.work([&](Transaction& transaction) {
      for (std::size_t i = 0; i < stored; ++i) {
        set(transaction, "m" + std::to_string(i), static_cast<double>(below(100)));
      }
    });
    a.checkpoint();
    for (int round = 0; round < 5; ++round) {
      a.work([&](Transaction& transaction) {
        check(transaction);
        for (int i = 0; i < 60; ++i) {
          for (std::size_t left = below(20); left > 0; --left) {
            const std::string member = "m" + std::to_string(below(600));
            if (below(2) == 0) {
              set(transaction, member, static_cast<double>(below(100)));
            } else if (model.erase(member) > 0) {
              Object object(transaction, key);
              CountedRegister::member(object, member).erase();
              object.settle(ObjectType::sorted_set);
            }
          }
          if (below(60) == 0) {
            Object(transaction, key).erase();
            model.clear();
          }
          check(transaction);
        }
      });
    }
  }
}

}  // namespace
}  // namespace starling::test
