// Consumer groups in the core: on two nodes that do not know each other's latest writes.
#include <algorithm>
#include <functional>
#include <map>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/objects/types/consumer_group.h"
#include "tests/server/replica/test_group.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

using replica::ConsumerGroup;
using replica::Object;
using replica::Stream;
using replica::Transaction;

const ObjectKey shared_stream{0, "s"};

void add_to(TestGroup& node, const StreamId& id) {
  node.work([&](Transaction& tx) {
    Object object(tx, shared_stream);
    Stream stream(object);
    stream.add(id, std::vector<std::string_view>{"f", "v"}, stream.state());
  });
}

void on_group(TestGroup& node, const std::function<void(ConsumerGroup&)>& work) {
  node.work([&](Transaction& tx) {
    Object object(tx, shared_stream);
    ConsumerGroup group(object, "g");
    work(group);
  });
}

// The milliseconds of the delivered IDs.
std::string read(TestGroup& node, std::string_view consumer, std::uint64_t count = 0,
                 bool has_turn = true) {
  std::string text;
  on_group(node, [&](ConsumerGroup& group) {
    text.clear();
    const auto may = [&](const DottedCell&) { return has_turn; };
    (void)group.read({consumer, count, true, may}, [&](const StreamId& id, const DottedCell&) {
      text += std::to_string(id.ms) + " ";
      return true;
    });
  });
  return text;
}

std::string pending(TestGroup& node) {
  std::string text;
  on_group(node, [&](ConsumerGroup& group) {
    text.clear();
    group.for_each_pending({}, last_stream_id, [&](const StreamId& id, const PendingEntry& entry) {
      text += std::to_string(id.ms) + entry.consumer + " ";
      return true;
    });
  });
  return text;
}

TEST_CASE("an entry that arrives late is delivered like a new one") {
  TestGroup a(1);
  TestGroup b(2);
  add_to(a, {5, 0});
  add_to(a, {9, 0});
  on_group(a, [](ConsumerGroup& group) { group.create({}, StreamGroup::unknown); });
  add_to(b, {3, 0});
  add_to(b, {7, 0});
  add_to(b, {20, 0});
  CHECK(read(a, "c") == "5 9 ");
  a.pull_from(b);
  CHECK(read(a, "c", 1) == "3 ");
  CHECK(read(a, "c", 1) == "7 ");
  CHECK(read(a, "c") == "20 ");
  CHECK(read(a, "c").empty());
  b.pull_from(a);
  CHECK(read(b, "c").empty());
  CHECK(pending(b) == "3c 5c 7c 9c 20c ");
  a.restart();  // the first read looks at all entries again
  CHECK(read(a, "c").empty());
}

TEST_CASE("two nodes that take turns at a group deliver each entry once") {
  TestGroup a(1);
  TestGroup b(2);
  on_group(a, [](ConsumerGroup& group) { group.create({}, StreamGroup::unknown); });
  constexpr std::uint64_t entries = 40;
  for (std::uint64_t i = 1; i <= entries; ++i) {
    add_to(a, {i, 0});
  }
  b.pull_from(a);
  while (!read(a, "a", 3).empty()) {
    CHECK(read(b, "b", 2, false).empty());
    b.pull_from(a);
    (void)read(b, "b", 2);
    a.pull_from(b);
  }
  CHECK(read(a, "a").empty());
  CHECK(read(b, "b").empty());
  const std::string shared = pending(a);
  CHECK(std::ranges::count(shared, 'a') + std::ranges::count(shared, 'b') == entries);
  CHECK(std::ranges::count(shared, 'a') > 0);
  CHECK(std::ranges::count(shared, 'b') > 0);
  CHECK(pending(b) == shared);
}

TEST_CASE("nodes that were cut off may both deliver an entry, and one consumer keeps it") {
  TestGroup a(1);
  TestGroup b(2);
  add_to(a, {1, 0});
  on_group(a, [](ConsumerGroup& group) { group.create({}, StreamGroup::unknown); });
  b.pull_from(a);
  CHECK(read(a, "x") == "1 ");
  CHECK(read(b, "y") == "1 ");
  a.pull_from(b);
  b.pull_from(a);
  CHECK(pending(a) == pending(b));
  CHECK(pending(a).size() == 3);
  on_group(a, [](ConsumerGroup& group) { group.acknowledge({1, 0}); });
  b.pull_from(a);
  CHECK(pending(b).empty());
}

// The entries that a read of the group passes over, at most.
std::uint64_t steps_of_read(TestGroup& node) {
  for (std::uint64_t steps = 4;; steps *= 2) {
    bool too_long = false;
    (void)node->run(
        [&](Transaction& tx) {
          Object object(tx, shared_stream);
          const ConsumerGroup group(object, "g");
          tx.set_max_steps(steps);
          (void)group.delivered_upto();
          too_long = tx.too_long();
        },
        node.now_ms, static_cast<std::int64_t>(node.now_ms));
    if (!too_long) {
      return steps;
    }
  }
}

TEST_CASE("a group does not pass over the entries that it has delivered or skipped") {
  TestGroup a(1);
  for (std::uint64_t i = 1; i <= 200; ++i) {
    add_to(a, {i, 0});
  }
  on_group(a, [](ConsumerGroup& group) { group.create({100, 0}, StreamGroup::unknown); });
  CHECK(steps_of_read(a) <= 16);
  for (std::uint64_t i = 101; i <= 200; ++i) {
    on_group(a, [&](ConsumerGroup& group) {  // as MULTI, XACK, XREADGROUP, EXEC
      if (i > 101) {
        group.acknowledge({i - 1, 0});
      }
      CHECK(group
                .read({"c", 1, true, {}},
                      [&](const StreamId& id, const DottedCell&) { return id.ms == i; })
                .entries == 1);
    });
  }
  CHECK(steps_of_read(a) <= 16);
  a.work([](Transaction& tx) { tx.kill_all(ScopeLevel::database, 1); });
  CHECK(steps_of_read(a) <= 16);
  for (const bool creates : {true, false}) {
    a.work([&](Transaction& tx) {
      Object object(tx, shared_stream);
      ConsumerGroup other(object, "other");
      creates ? other.create({}, 0) : other.destroy();
    });
  }
  CHECK(steps_of_read(a) <= 16);
  a.restart();
  CHECK(steps_of_read(a) >= 200);
}

TEST_CASE("entries are left to deliver if the transaction that has read them is discarded") {
  TestGroup a(1);
  add_to(a, {1, 0});
  add_to(a, {2, 0});
  add_to(a, {3, 0});
  on_group(a, [](ConsumerGroup& group) { group.create({}, StreamGroup::unknown); });
  const auto ran = a->run(
      [](Transaction& tx) {
        Object object(tx, shared_stream);
        ConsumerGroup group(object, "g");
        for (int i = 0; i < 2; ++i) {
          (void)group.read({"c", 1, true, {}},
                           [](const StreamId&, const DottedCell&) { return true; });
        }
        tx.fail({StoreError::Code::stopped, "on purpose"});
      },
      a.now_ms, static_cast<std::int64_t>(a.now_ms));
  REQUIRE_FALSE(ran);
  CHECK(read(a, "c") == "1 2 3 ");
}

TEST_CASE("entries that a new group has skipped are delivered if a concurrent SETID wins") {
  TestGroup a(1);
  TestGroup b(2);
  for (std::uint64_t i = 1; i <= 3; ++i) {
    add_to(a, {i, 0});
  }
  on_group(a, [](ConsumerGroup& group) { group.create({3, 0}, StreamGroup::unknown); });
  b.pull_from(a);
  on_group(b, [](ConsumerGroup& group) { group.set({}, StreamGroup::unknown); });
  a.now_ms += 1000;
  on_group(a, [](ConsumerGroup& group) { group.destroy(); });
  on_group(a, [](ConsumerGroup& group) { group.create({3, 0}, StreamGroup::unknown); });
  a.pull_from(b);
  CHECK(read(a, "c") == "1 2 3 ");
}

std::vector<StreamId> pending_of(const ConsumerGroup& group, std::string_view consumer,
                                 const StreamId& first = {},
                                 const StreamId& last = last_stream_id) {
  std::vector<StreamId> ids;
  group.for_each_pending_of(consumer, first, last, [&](const StreamId& id, const PendingEntry&) {
    ids.push_back(id);
    return true;
  });
  return ids;
}

void check_consumers_against_walk(const ConsumerGroup& group) {
  std::map<std::string, std::vector<StreamId>> wanted;
  group.for_each_pending({}, last_stream_id, [&](const StreamId& id, const PendingEntry& entry) {
    wanted[entry.consumer].push_back(id);
    return true;
  });
  const auto consumers = group.consumers();
  REQUIRE(consumers.size() == wanted.size());
  for (const auto& consumer : consumers) {
    const std::vector<StreamId>& ids = wanted.at(consumer.name);
    REQUIRE(consumer.pending == ids.size());
    REQUIRE(consumer.first_pending == ids.front());
    REQUIRE(consumer.last_pending == ids.back());
    REQUIRE(pending_of(group, consumer.name) == ids);
  }
}

void change_pending_entries(Transaction& tx, std::mt19937& random) {
  Object object(tx, shared_stream);
  ConsumerGroup group(object, random() % 3 == 0 ? "other" : "g");
  const StreamId id{1 + random() % 12, 0};
  if (!group.exists()) {
    group.create({}, StreamGroup::unknown);
  } else if (random() % 60 == 0) {
    random() % 2 == 0 ? tx.kill(shared_stream) : tx.kill_all(ScopeLevel::group, 0);
  } else if (random() % 3 > 0) {
    group.keep(id, {std::to_string(random() % 3), 1, 1});
  } else if (group.pending(id)) {
    group.acknowledge(id);
    check_consumers_against_walk(group);
  }
}

TEST_CASE("the index of pending entries follows concurrent claims, XACK, kills and checkpoints") {
  int with_index = 0;
  for (std::uint32_t seed = 1; seed <= cases(40U); ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    TestGroup a(1, small_objects(4));
    TestGroup b(2);
    for (int step = 0; step < 600; ++step) {
      TestGroup& node = random() % 2 == 0 ? a : b;
      if (const auto choice = random() % 100; choice < 60) {
        node.work([&](Transaction& tx) { change_pending_entries(tx, random); });
      } else if (choice < 75) {
        a.step_checkpoint([&] { return random() % 4 == 0; });
      } else if (choice < 83) {
        node.pull_from(&node == &a ? b : a);
      } else if (choice < 85) {
        a.restart();
      } else {
        with_index += a->memtable().indexes().pending_entries.has(shared_stream) ? 1 : 0;
        on_group(a, check_consumers_against_walk);
      }
    }
  }
  CHECK(with_index > 20);
}

TEST_CASE("a consumer does not pass over the pending entries of others, if memory has room") {
  for (const bool has_room : {true, false}) {
    CAPTURE(has_room);
    TestGroup a(1, small_objects(8, has_room ? 1U << 30 : 400'000));
    on_group(a, [](ConsumerGroup& group) {
      group.create({}, StreamGroup::unknown);
      for (std::uint64_t i = 1; i <= 1000; ++i) {
        group.keep({i, 0}, {i % 400 == 0 ? "few" : "many", 1, 1});
      }
    });
    a.checkpoint();
    on_group(a, [](const ConsumerGroup& group) {
      check_consumers_against_walk(group);
      CHECK(pending_of(group, "many", {11, 0}, {20, 0}).size() == 10);
      CHECK(pending_of(group, "many", {11, 0}, {510, 0}).size() == 499);
    });
    REQUIRE(a->memtable().indexes().pending_entries.has(shared_stream) == has_room);
    a.work([&](Transaction& tx) {
      tx.set_max_steps(has_room ? 30 : 4000);
      Object object(tx, shared_stream);
      const ConsumerGroup group(object, "g");
      CHECK(group.consumers().size() == 2);
      CHECK(pending_of(group, "few").size() == 2);
      CHECK(pending_of(group, "none").empty());
    });
  }
}

TEST_CASE("a group that is created again delivers everything again") {
  TestGroup a(1);
  add_to(a, {1, 0});
  for (int i = 0; i < 2; ++i) {
    on_group(a, [](ConsumerGroup& group) { group.create({}, StreamGroup::unknown); });
    CHECK(read(a, "x") == "1 ");
    CHECK(read(a, "x").empty());
    on_group(a, [](ConsumerGroup& group) { group.destroy(); });
    CHECK(pending(a).empty());
  }
}

}  // namespace
}  // namespace starling::test
