// Counts and indexes that are built over many ticks, while their objects change (decision 0058).
#include "server/replica/memtable/indexes/backfills.h"

#include <array>
#include <optional>
#include <random>
#include <string>
#include <utility>

#include "server/replica/objects/types/counted_register.h"
#include "tests/server/replica/test_group.h"
#include "tests/support/cases.h"

namespace starling::test {
namespace {

using replica::Backfill;
using replica::Backfills;
using replica::BackfillStep;
using replica::BackfillWaits;
using replica::CountedRegister;
using replica::Object;
using replica::Transaction;

const ObjectKey ranking{0, "ranking"};
const ObjectKey sessions{0, "sessions"};

// A backfill with steps of ten cells, of which `backlog` are left.
struct Backlog {
  bool run(BackfillWaits& waits) {
    backfills.set_waits(&waits);
    const auto work = [this](BackfillStep& step) {
      backlog -= step.cells;
      return backlog <= 0;
    };
    return backfills.run(ranking, Backfill::Kind::scores, nullptr, work).has_value();
  }
  Backfills backfills{10};
  std::int64_t backlog = 100;
  BackfillWaits first;
  BackfillWaits second;
};

TEST_CASE_FIXTURE(Backlog, "requests share a backfill, and none waits for it twice in a row") {
  CHECK_FALSE(run(first));
  CHECK_FALSE(run(second));
  CHECK(backlog == 90);
  for (int i = 0; i < 9; ++i) {
    CHECK((backfills.hold_up(first) && backfills.hold_up(second)));
    backfills.tick();
  }
  backlog = 100;
  BackfillWaits third;
  CHECK_FALSE(run(third));
  CHECK_FALSE(backfills.hold_up(first));
  CHECK(run(first));
  CHECK(backlog == 0);
}

TEST_CASE_FIXTURE(Backlog, "a backfill overtakes writes that come faster than its first steps") {
  REQUIRE_FALSE(run(first));
  for (int i = 0; i < 2000; ++i) {
    backlog += 50;
    backfills.tick();
  }
  CHECK_FALSE(backfills.hold_up(first));
}

TEST_CASE("a large set comes into memory if it is in heavy use and fits") {
  for (const bool fits : {true, false}) {
    CAPTURE(fits);
    TestGroup group(1, small_objects(8, fits ? 1U << 30 : 80'000));
    group.run(set_add("s", names(0, 3000)));
    group.checkpoint();
    group.restart();
    const auto is_complete_after = [&](int lookups) {
      REQUIRE(group.number(set_size("s")) == 3000);
      for (const std::string& name : names(0, lookups)) {
        REQUIRE(group->memtable().read({0, "s"}, {CellKind::set_element, name}));
      }
      return group->memtable().in_memory({0, "s"}).is_complete();
    };
    CHECK_FALSE(is_complete_after(50));
    CHECK(is_complete_after(1500) == fits);
    CHECK(group.number(set_size("s")) == 3000);
    CHECK(group->memtable().in_memory({0, "s"}).size() < (fits ? 3020 : 1520));
  }
}

TEST_CASE("a count of many changes of a peer takes steps, also during a checkpoint") {
  for (const bool is_frozen : {false, true}) {
    CAPTURE(is_frozen);
    TestGroup cold(1, small_objects(8));
    TestGroup peer(2);
    peer.run(set_add("s", names(0, 300)));
    cold.pull_from(peer);
    cold.checkpoint();
    cold.restart();
    peer.run(set_add("s", names(200, 400)));
    cold.pull_from(peer);
    if (is_frozen) {
      cold.freeze();
    }
    Backfills& backfills = cold->memtable().backfills();
    BackfillWaits waits;
    backfills.set_waits(&waits);
    cold.store().snapshot_reads = 0;
    REQUIRE_FALSE(cold->memtable().counts({0, "s"}));
    backfills.set_waits(nullptr);
    for (int i = 0; i < 200; ++i) {
      REQUIRE(std::exchange(cold.store().snapshot_reads, 0) < 10);
      backfills.tick();
    }
    CHECK(cold->memtable().counts({0, "s"})->elements == 400);
    CHECK(cold.store().snapshot_reads == 0);
  }
}

void change_ranking_or_sessions(Transaction& tx, std::mt19937& random) {
  const bool is_hash = random() % 2 == 0;
  Object object(tx, is_hash ? sessions : ranking);
  if (random() % 150 == 0) {
    object.erase();
    return;
  }
  object.create(is_hash ? ObjectType::hash : ObjectType::sorted_set);
  const std::string name = std::to_string(random() % 20);
  auto item =
      is_hash ? CountedRegister::field(object, name) : CountedRegister::member(object, name);
  const auto number = static_cast<std::int64_t>(random() % 1000);
  if (const auto choice = random() % 8; choice < 2) {
    item.erase();
  } else if (choice == 2) {
    item.add(Total{number, {}});
  } else if (is_hash) {
    item.assign(std::to_string(number));
    object.expire_field_at(name, tx.now_ms() + 1'000'000 + number);
  } else {
    item.assign(encode_score({static_cast<double>(number)}));
  }
}

// The counts and indexes of both objects as text; nullopt if one of them needs a backfill.
std::optional<std::string> derived_data(TestGroup& group, BackfillWaits* waits) {
  replica::MemTable& memtable = group->memtable();
  memtable.backfills().set_waits(waits);
  const auto fields = memtable.counts(sessions);
  const auto members = memtable.counts(ranking);
  const auto deadlines = memtable.indexes().field_deadlines.all_ended(sessions, never_expires - 1);
  const auto scores = memtable.indexes().scores.get(ranking);
  memtable.backfills().set_waits(nullptr);
  if (!fields || !members || !deadlines || !scores) {
    return std::nullopt;
  }
  std::string text;
  for (const auto count :
       {fields->fields, fields->field_totals, members->members, members->member_totals}) {
    text += std::to_string(count) + " ";
  }
  for (const std::string& field : *deadlines) {
    text += field + ",";
  }
  (*scores)->for_each(0, 100, replica::ScoreIndex::Direction::up, [&](const auto& one) {
    text.append(" ").append(one.member.view()).append("=").append(std::to_string(one.score));
  });
  return text;
}

TEST_CASE("backfills give exact counts and indexes, whatever happens between their steps") {
  int deferrals = 0;
  int comparisons = 0;
  for (std::uint32_t seed = 1; seed <= cases(300U); ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    std::array groups{TestGroup(1, small_objects(4, seed % 2 == 0 ? 1U << 30 : 100 * seed)),
                      TestGroup(2), TestGroup(3)};
    TestGroup& cold = groups[0];
    TestGroup witness(4);
    const auto change = [&](Transaction& tx) { change_ranking_or_sessions(tx, random); };
    for (int step = 0; step < 800; ++step) {
      TestGroup& peer = groups[1 + random() % 2];
      if (const auto choice = random() % 100; choice < 35) {
        peer.work(change);
        cold.pull_from(peer);
      } else if (choice < 75) {
        cold->memtable().backfills().tick();
      } else if (choice < 83) {
        cold.step_checkpoint([&] { return random() % 4 == 0; });
      } else if (choice < 89) {
        peer.pull_from(cold);
      } else if (choice < 91) {
        random() % 2 == 0 ? cold.restart() : cold.work(change);
      } else if (BackfillWaits waits;
                 const auto found = derived_data(cold, choice < 98 ? &waits : nullptr)) {
        witness.pull_from(cold);
        witness->memtable().indexes().scores.drop(ranking);
        witness->memtable().indexes().field_deadlines.drop(sessions);
        REQUIRE(*found == derived_data(witness, nullptr).value());
        ++comparisons;
      } else {
        ++deferrals;
      }
    }
  }
  CHECK(deferrals > 100);
  CHECK(comparisons > 100);
}

}  // namespace
}  // namespace starling::test
