// Streams in the core: in any layer of the memtable, on two nodes, and beside an older member.
#include <algorithm>
#include <iterator>
#include <map>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/objects/types/stream.h"
#include "tests/server/replica/test_cluster.h"
#include "tests/server/replica/test_group.h"
#include "tests/server/replica/test_yielder.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

using replica::Object;
using replica::Stream;
using replica::StreamTrim;
using replica::Transaction;

const ObjectKey a_stream{0, "s"};

void add(TestGroup& group, const StreamId& id, std::string_view value) {
  group.work([&](Transaction& tx) {
    Object object(tx, a_stream);
    Stream stream(object);
    const std::vector<std::string_view> fields{"f", value};
    stream.add(id, fields, stream.state());
  });
}

// The values, those under one ID with a "|" between them.
std::string shown(TestGroup& group) {
  std::string text;
  group.work([&](Transaction& tx) {
    Object object(tx, a_stream);
    Stream(object).for_each({}, last_stream_id, [&](const StreamId& id, const DottedCell& cell) {
      text += (text.empty() ? "" : " ") + stream_id_text(id) + ":";
      for (const StreamEntry& entry : stream_entries(cell)) {
        text += (text.back() == ':' ? "" : "|") + std::string(stream_fields(entry.fields)[1]);
      }
      return true;
    });
  });
  return text;
}

// ---------------------------------------------------------------- the memtable

TEST_CASE("entries that were flushed cost later ones nothing") {
  constexpr int flushed = 2000;
  TestGroup group(1, small_objects(8));
  for (std::uint64_t ms = 1; ms <= flushed; ++ms) {
    add(group, {ms, 0}, "old");
  }
  group.checkpoint();
  group.work([&](Transaction& tx) { tx.kill_all(ScopeLevel::group, 0); });
  group.work([&](Transaction& tx) {
    tx.set_max_steps(2 * flushed);  // the first entry looks for others, and passes all that are old
    const std::vector<std::string_view> fields{"f", "new"};
    for (std::uint64_t ms = 1; ms <= 100; ++ms) {
      Object object(tx, a_stream);
      Stream stream(object);
      stream.put({ms, 0},
                 decode_stream_entry(encode_stream_entry(stream.state().added + 1, fields)));
    }
    CHECK_FALSE(tx.too_long());
    Object object(tx, a_stream);
    CHECK(Stream(object).state().added == 100);
  });
}

TEST_CASE("a transaction that has written passes over no entries that earlier ones have trimmed") {
  TestGroup group(1, small_objects(8));
  for (std::uint64_t ms = 1; ms <= 1000; ++ms) {
    add(group, {ms, 0}, "old");
  }
  group.checkpoint();
  group.restart();
  const auto add_and_trim = [&](std::uint64_t ms) {
    group.work([&](Transaction& tx) {
      Object object(tx, a_stream);
      const std::vector<std::string_view> fields{"f", "new"};
      Stream(object).add({ms, 0}, fields, Stream(object).state());
      StreamTrim rule;
      rule.length = 2;
      (void)Stream(object).trim(rule);
    });
  };
  add_and_trim(1001);
  add_and_trim(1002);
  group.store().scanned_rows = 0;
  add_and_trim(1003);
  CHECK(group.store().scanned_rows < 10);
  CHECK(shown(group) == "1002-0:new 1003-0:new");
}

void remove_entries(TestGroup& group, std::uint64_t first_ms, std::uint64_t last_ms) {
  group.work([&](Transaction& tx) {
    Object object(tx, a_stream);
    for (std::uint64_t ms = first_ms; ms <= last_ms; ++ms) {
      REQUIRE(Stream(object).remove(std::vector<StreamId>{{ms, 0}}) == 1);
    }
  });
}

void store_thousand_entries(TestGroup& group) {
  for (std::uint64_t ms = 1; ms <= 1000; ++ms) {
    add(group, {ms, 0}, "old");
  }
  group.checkpoint();
  group.restart();
}

TEST_CASE("a queue that has drained its backlog does not pass over the removed entries") {
  for (const std::uint64_t stuck : {0U, 1U}) {
    CAPTURE(stuck);
    TestGroup group(1, small_objects(8));
    store_thousand_entries(group);
    remove_entries(group, 1 + stuck, 1000);
    group.store().scanned_rows = 0;
    for (std::uint64_t ms = 1001; ms < 1010; ++ms) {
      group.work([&](Transaction& tx) {
        tx.set_max_steps(50);
        Object object(tx, a_stream);
        Stream stream(object);
        stream.add({ms, 0}, std::vector<std::string_view>{"f", "new"}, stream.state());
        CHECK(stream.state().added == ms);
        CHECK_FALSE(stream.entry({2, 0}));
      });
      remove_entries(group, ms, ms);
      CHECK(shown(group) == (stuck > 0 ? "1-0:old" : ""));
    }
    CHECK(group.store().scanned_rows < 10);
  }
}

TEST_CASE("a peer counts the entries after a trim without a search for each") {
  for (const bool has_counted_before : {false, true}) {
    CAPTURE(has_counted_before);
    TestGroup a(1, {.memtable = {.whole_object_rows = 8}});  // with steps of the usual size
    TestGroup b(2);
    store_thousand_entries(a);
    b.pull_from(a);
    remove_entries(a, 300, 300);
    a.checkpoint();
    a.restart();
    if (has_counted_before) {
      REQUIRE(a->memtable().counts(a_stream)->stream_entries == 999);
    }
    remove_entries(b, 901, 950);
    remove_entries(b, 1, 600);
    a.pull_from(b);
    a.store().snapshot_reads = 0;
    CHECK(a->memtable().counts(a_stream)->stream_entries == 350);
    CHECK(a.store().snapshot_reads < 50);
  }
}

TEST_CASE("a long trim leaves no rows that the next command has to count") {
  TestGroup group(1, small_objects(8));
  store_thousand_entries(group);
  TestTurns turns([] { return true; });
  const auto trim = [](Transaction& tx) {
    Object object(tx, a_stream);
    CHECK(Stream(object).trim({.length = 1, .min_id = {}}) == 999);
  };
  REQUIRE(group->run_cooperatively(trim, {}, turns));
  group.store().snapshot_reads = group.store().scanned_rows = 0;
  CHECK(group->memtable().counts(a_stream)->stream_entries == 1);
  CHECK(group.store().snapshot_reads + group.store().scanned_rows < 5);
}

TEST_CASE("reads of missing entries leave no cells that each walk has to pass") {
  TestGroup group(1, small_objects(8));
  store_thousand_entries(group);
  const CellKey missing{a_stream, {CellKind::stream_entry, stream_subkey({500, 5})}};
  const auto has_cell = [&] {
    const replica::Cells cells = group->memtable().in_memory(a_stream);
    return cells.is_at(cells.lower_bound(missing.cell), missing.cell);
  };
  REQUIRE(group->memtable().read(missing));
  REQUIRE(has_cell());
  remove_entries(group, 6, 6);  // this empty cell hides a row, so it must stay
  const std::string before = shown(group);
  CHECK_FALSE(has_cell());
  CHECK(shown(group) == before);
}

// A stream and a std::map that get the same changes.
class StreamAndModel {
 public:
  explicit StreamAndModel(std::uint32_t seed)
      : random_(seed), group_(1, seed % 2 == 0 ? Group::Limits{} : small_objects(8)) {}

  void step() {
    switch (random_() % 20) {
      case 0:
      case 1:
      case 2:
        group_.step_checkpoint([&] { return random_() % 4 == 0; });
        return;
      case 3:
        group_->memtable().eviction().evict();
        return;
      case 4:
        if (random_() % 8 == 0) {
          group_.restart();
        }
        return;
      case 5:
        if (random_() % 6 == 0) {
          group_.work([](Transaction& tx) { Object(tx, a_stream).erase(); });
          model_.clear();
          state_ = {};
          exists_ = false;
        }
        return;
      case 6:
      case 7:
        check();
        return;
      case 8:
      case 9:
        remove_some();
        return;
      case 10:
        trim();
        return;
      default:
        add_one();
    }
  }

  void check() {
    group_.work([&](Transaction& tx) {
      Object object(tx, a_stream);
      const Stream stream(object);
      REQUIRE(object.exists() == exists_);
      REQUIRE(stream.size() == model_.size());
      REQUIRE(stream.state() == state_);
      REQUIRE(stream.last_entry() ==
              (model_.empty() ? std::nullopt : std::optional(model_.rbegin()->first)));
      const StreamId first{random_() % 40, random_() % 3};
      const StreamId last{first.ms + random_() % 40, random_() % 3};
      for (const auto& [from, to] :
           {std::pair(StreamId{}, last_stream_id), std::pair(first, last)}) {
        std::vector<StreamId> wanted;
        for (auto entry = model_.lower_bound(from); entry != model_.end() && entry->first <= to;
             ++entry) {
          wanted.push_back(entry->first);
        }
        std::vector<StreamId> got;
        const auto take = [&](const StreamId& id, const DottedCell& cell) {
          REQUIRE(stream_fields(stream_entries(cell).front().fields)[1] == model_.at(id));
          got.push_back(id);
          return true;
        };
        stream.for_each(from, to, take);
        REQUIRE(got == wanted);
        got.clear();
        stream.for_each_back(from, to, take);
        std::ranges::reverse(got);
        REQUIRE(got == wanted);
      }
    });
  }

 private:
  void add_one() {
    const StreamId id{state_.last.ms + random_() % 2, state_.last.seq + 1 + random_() % 2};
    const std::string value = std::to_string(random_());
    add(group_, id, value);
    model_[id] = value;
    state_.last = id;
    ++state_.added;
    exists_ = true;
  }
  void remove_some() {
    std::vector<StreamId> ids;
    for (std::size_t count = random_() % 4; count > 0 && !model_.empty(); --count) {
      // Often the last one, which decides whether the last ID must be written down.
      const std::size_t place = random_() % 3 == 0 ? model_.size() - 1 : random_() % model_.size();
      const auto entry = std::next(model_.begin(), static_cast<std::ptrdiff_t>(place));
      ids.push_back(entry->first);
      state_.deleted = std::max(state_.deleted, entry->first);
      model_.erase(entry);
    }
    group_.work([&](Transaction& tx) {
      Object object(tx, a_stream);
      REQUIRE(Stream(object).remove(ids) == ids.size());
    });
  }
  void trim() {
    const std::uint64_t length = random_() % 12;
    std::uint64_t removed = 0;
    for (; model_.size() > length; ++removed) {
      model_.erase(model_.begin());
    }
    group_.work([&](Transaction& tx) {
      Object object(tx, a_stream);
      REQUIRE(Stream(object).trim({.length = length, .min_id = {}}) == removed);
    });
  }

  std::mt19937 random_;
  TestGroup group_;
  std::map<StreamId, std::string> model_;
  StreamState state_;
  bool exists_ = false;
};

TEST_CASE("a stream reads the same in both directions whatever layers its entries lie in") {
  for (std::uint32_t seed = 1; seed <= cases(60u); ++seed) {
    CAPTURE(seed);
    StreamAndModel both(seed);
    for (int step = 0; step < 500; ++step) {
      CAPTURE(step);
      both.step();
    }
    both.check();
  }
}

TEST_CASE("a stream stays in memory until eviction needs the room") {
  constexpr std::uint64_t memory = 100'000;
  TestGroup a(1, small_objects(64, memory));
  for (std::uint64_t i = 1; i <= 4000; ++i) {
    add(a, {i, 1}, "v");
    if (i % 200 == 0) {
      a.checkpoint();
      CHECK((i > 1000 || a->memtable().in_memory(a_stream).is_complete()));
      CHECK(a->memtable().bytes() <= memory);
    }
  }
  CHECK_FALSE(a->memtable().in_memory(a_stream).is_complete());
  CHECK(a->memtable().counts(a_stream)->stream_entries == 4000);
}

TEST_CASE("the tail of a long stream is read without the disk, also after a restart") {
  TestGroup a(1, small_objects(8));
  const auto count_from = [&](std::uint64_t first) {
    int entries = 0;
    a.work([&](Transaction& tx) {
      Object object(tx, a_stream);
      const Stream stream(object);
      a.store().scanned_rows = 0;
      stream.for_each({first, 0}, last_stream_id,
                      [&](const StreamId&, const DottedCell&) { return ++entries > 0; });
    });
    return entries;
  };
  for (const std::uint64_t end : {100U, 200U}) {
    for (std::uint64_t i = end - 99; i <= end; ++i) {
      add(a, {i, 1}, "v");
    }
    a.checkpoint();
    a->memtable().checkpoints().thaw(SIZE_MAX);
    CHECK(count_from(end - 99) == 100);
    CHECK(a.store().scanned_rows == 0);
    CHECK(count_from(1) == end);
    CHECK((a.store().scanned_rows > 0) == (end == 200));
    a.restart();
  }
}

TEST_CASE("a stream that is kept short leaves nothing in memory") {
  TestGroup a(1);
  std::uint64_t next = 0;
  const auto turn = [&](int times) {
    for (int i = 0; i < times; ++i) {
      a.work([&](Transaction& tx) {
        Object object(tx, a_stream);
        Stream stream(object);
        const std::vector<std::string_view> fields{"f", "v"};
        stream.add({1000 + ++next, 0}, fields, stream.state());
        (void)stream.trim({.length = 10, .min_id = {}});
      });
    }
  };
  turn(200);
  const std::size_t before = a->memtable().bytes();
  turn(5000);
  CHECK(a->memtable().bytes() <= before + 1000);
}

// ---------------------------------------------------------------- two nodes

TEST_CASE("two entries under one ID are both kept, are one conflict, and go together") {
  TestGroup a(1);
  TestGroup b(2);
  add(a, {5, 1}, "x");
  add(b, {5, 1}, "y");
  add(b, {6, 0}, "z");
  a.pull_from(b);
  b.pull_from(a);
  CHECK(shown(a) == "5-1:x|y 6-0:z");
  CHECK(shown(b) == shown(a));
  for (TestGroup* at : {&a, &b}) {
    std::vector<replica::Conflict> lines;
    (*at)->conflicts().journal().for_each([&](const replica::Conflict& line) {
      lines.push_back(line);
      return true;
    });
    REQUIRE(lines.size() == 1);
    CHECK(lines[0].kind == replica::ConflictKind::same_id);
    CHECK(lines[0].lost.preview == "f x");
    CHECK(lines[0].won.preview == "f y");
  }
  a.work([&](Transaction& tx) {
    Object object(tx, a_stream);
    const std::vector<StreamId> ids{{5, 1}};
    CHECK(Stream(object).remove(ids) == 1);
  });
  b.pull_from(a);
  CHECK(shown(b) == "6-0:z");
}

TEST_CASE("a copy gives each of two entries under one ID an ID of its own") {
  TestGroup a(1);
  TestGroup b(2);
  add(a, {5, 1}, "x");
  add(b, {5, 1}, "y");
  add(b, {5, 2}, "z");
  a.pull_from(b);
  std::string copied;
  a.work([&](Transaction& tx) {
    Object object(tx, a_stream);
    replica::for_each_apart(
        Stream(object), {}, last_stream_id, [&](const StreamId& id, const StreamEntry& entry) {
          copied += stream_id_text(id) + std::string(stream_fields(entry.fields)[1]) + " ";
        });
  });
  CHECK(copied == "5-1x 5-2y 5-3z ");
}

// ---------------------------------------------------------------- an older member

wire::Command put(const std::string& id) {
  return command(CommandCode::stream_put, "s", {id, "f", "v"});
}

TEST_CASE("nobody writes a stream before every member knows streams") {
  TestCluster cluster;
  bool b_is_old = true;
  cluster.network = [&](const std::string& from, const std::string&, wire::PeerMessage& message) {
    if (auto* hello = std::get_if<wire::Hello>(&message); hello != nullptr && from == "b") {
      hello->feature_level = b_is_old ? 0 : wire::feature_level;
    }
    return true;
  };
  cluster.add("a");
  cluster.add("b", {"a"});
  cluster.run_ms(1000);  // until they know each other
  const Result refused = cluster.ask("a", put("1-1"));
  REQUIRE(std::holds_alternative<wire::Error>(refused));
  CHECK(std::get<wire::Error>(refused).message.contains("b has not said so: upgrade it"));
  CHECK(std::holds_alternative<Ok>(cluster.ask("a", set("k", "v"))));

  cluster.restart("a");  // it still knows that b is old, also while b is away
  cluster.kill("b");
  CHECK(std::holds_alternative<wire::Error>(cluster.ask("a", put("1-1"))));

  b_is_old = false;
  cluster.restart("b");
  REQUIRE(cluster.within_ms(
      10'000, [&] { return std::holds_alternative<Ok>(cluster.ask("a", put("1-1"))); }));
  REQUIRE(cluster.converge());
  CHECK(cluster.text("b", type("s")) == "stream");
}

TEST_CASE("the horizon passes an entry once every member has been heard since") {
  TestCluster cluster;
  cluster.add("a");
  cluster.add("b", {"a"});
  cluster.add("c", {"a"});
  REQUIRE(cluster.converge());
  cluster.run_ms(1000);
  const auto horizon = [&](const std::string& at) {
    return cluster.at(at).replica->horizon_ms(cluster.now);
  };
  const std::uint64_t then = cluster.now.unix_ms;
  CHECK(horizon("a") <= then);
  CHECK(cluster.within_ms(1000, [&] { return horizon("a") > then && horizon("c") > then; }));

  // c writes while it is cut off. Until that has arrived, the horizon of a stays below it.
  bool c_is_cut = true;
  cluster.network = [&](const std::string& from, const std::string& to, wire::PeerMessage&) {
    return !c_is_cut || (from != "c" && to != "c");
  };
  const std::uint64_t cut = cluster.now.unix_ms;
  cluster.run_ms(300);
  CHECK(std::holds_alternative<Ok>(cluster.ask("c", set("late", "x"))));
  cluster.run_ms(8000);
  CHECK(horizon("a") <= cut);
  c_is_cut = false;
  CHECK(cluster.within_ms(20'000, [&] { return horizon("a") > cut + 8000; }));
  CHECK(cluster.text("a", get("late")) == "x");
}

}  // namespace
}  // namespace starling::test
