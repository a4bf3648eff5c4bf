// The work of a command does not grow with the number of commands before it in its transaction.
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "crdt/types/sorted_set.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/list.h"
#include "server/replica/objects/types/set_elements.h"
#include "server/replica/objects/types/stream.h"
#include "tests/server/replica/allocations.h"
#include "tests/server/replica/test_group.h"

namespace starling::test {
namespace {

using replica::CountedRegister;
using replica::Object;
using replica::ScoreOrder;
using replica::Transaction;

constexpr std::size_t many = 5000;

std::string name_of(std::size_t i) { return "element " + std::to_string(10'000 + i); }

// Compares the memory that the first and the last hundred commands have allocated. A command that
// copied or merged all earlier changes would allocate for each of them.
void check_work(Transaction& transaction, const std::function<void(std::size_t i)>& command) {
  constexpr std::size_t some = 100;
  const auto work = [&](std::size_t from, std::size_t end) {
    const std::size_t before = bytes_allocated();
    for (std::size_t i = from; i < end; ++i) {
      command(i);
    }
    return bytes_allocated() - before;
  };
  (void)work(0, some);  // the first commands build an index
  const std::size_t first = work(some, 2 * some);
  (void)work(2 * some, many - some);
  const std::size_t last = work(many - some, many);
  REQUIRE_FALSE(transaction.error());
  CAPTURE(first);
  CAPTURE(last);
  CHECK(last < 2 * first + 100'000);
}

// `stored`: the elements are older than the transaction. Otherwise it adds them itself.
template <typename Fill, typename Take>
void check_taking(const Fill& fill, const Take& take) {
  for (const bool stored : {true, false}) {
    CAPTURE(stored);
    TestGroup a(1);
    if (stored) {
      a.work([&](Transaction& transaction) {
        for (std::size_t i = 0; i < many; ++i) {
          fill(transaction, i);
        }
      });
    }
    a.work([&](Transaction& transaction) {
      if (!stored) {
        check_work(transaction, [&](std::size_t i) { fill(transaction, i); });
      }
      check_work(transaction, [&](std::size_t i) { take(transaction, i); });
    });
  }
}

TEST_CASE("each pop from a list takes the same work in a transaction") {
  const auto push = [](Transaction& transaction, std::size_t i) {
    Object object(transaction, {0, "l"});
    const std::string value = name_of(i);
    const std::string_view values[] = {value};
    replica::List(object).push(ListEnd::right, values);
  };
  for (const auto end : {ListEnd::left, ListEnd::right}) {
    check_taking(push, [&](Transaction& transaction, std::size_t) {
      Object object(transaction, {0, "l"});
      REQUIRE(replica::List(object).pop(end, [](std::string_view) {}));
    });
  }
}

TEST_CASE("each pop from a sorted set takes the same work in a transaction") {
  const ObjectKey key{0, "z"};
  const auto add = [&](Transaction& transaction, std::size_t i) {
    Object object(transaction, key);
    object.create(ObjectType::sorted_set);
    CountedRegister::member(object, name_of(i))
        .assign(encode_score({.value = static_cast<double>(i)}));
  };
  check_taking(add, [&](Transaction& transaction, std::size_t i) {
    std::string lowest;
    transaction.by_score(key, [&](const ScoreOrder& order) {
      order.for_each(0, 1, ScoreOrder::Direction::up,
                     [&](const ScoreOrder::Entry& entry) { lowest = entry.member; });
    });
    REQUIRE(lowest == name_of(i));
    Object object(transaction, key);
    CountedRegister::member(object, lowest).erase();
    object.settle(ObjectType::sorted_set);
  });
}

TEST_CASE("each remove from a set or a hash takes the same work in a transaction") {
  const auto set = [](Transaction& transaction) { return Object(transaction, {0, "s"}); };
  check_taking(
      [&](Transaction& transaction, std::size_t i) {
        Object object = set(transaction);
        object.create(ObjectType::set);
        REQUIRE(replica::add(object, name_of(i)));
      },
      [&](Transaction& transaction, std::size_t i) {
        Object object = set(transaction);
        REQUIRE(replica::remove(object, name_of(i)));
        object.settle(ObjectType::set);
      });
  const auto hash = [](Transaction& transaction) { return Object(transaction, {0, "h"}); };
  check_taking(
      [&](Transaction& transaction, std::size_t i) {
        Object object = hash(transaction);
        object.create(ObjectType::hash);
        CountedRegister::assign_field(object, name_of(i), "value");
      },
      [&](Transaction& transaction, std::size_t i) {
        Object object = hash(transaction);
        CountedRegister::field(object, name_of(i)).erase();
        object.settle(ObjectType::hash);
      });
}

TEST_CASE("each remove at an end of a stream takes few steps in a transaction") {
  const auto add = [](Transaction& transaction, std::size_t i) {
    Object object(transaction, {0, "x"});
    replica::Stream stream(object);
    const std::string_view fields[] = {"field", "value"};
    stream.add({i + 1, 0}, fields, stream.state());
  };
  for (const bool backwards : {false, true}) {
    CAPTURE(backwards);
    check_taking(add, [&](Transaction& transaction, std::size_t i) {
      transaction.set_max_steps(100);
      Object object(transaction, {0, "x"});
      replica::Stream stream(object);
      StreamId outermost;
      const auto see = [&](const StreamId& id, const DottedCell&) {
        outermost = id;
        return false;
      };
      backwards ? stream.for_each_back({}, last_stream_id, see)
                : stream.for_each({}, last_stream_id, see);
      REQUIRE(outermost.ms == (backwards ? many - i : i + 1));
      REQUIRE(stream.remove({&outermost, 1}) == 1);
    });
  }
}

TEST_CASE("a key that is written and deleted again and again leaves no cells behind") {
  TestGroup a(1);
  a.work([&](Transaction& transaction) {
    check_work(transaction, [&](std::size_t i) {
      Object object(transaction, {0, "l"});
      const std::string value = name_of(i);
      const std::string_view values[] = {value};
      replica::List(object).push(ListEnd::right, values);
      object.erase();
    });
  });
}

}  // namespace
}  // namespace starling::test
