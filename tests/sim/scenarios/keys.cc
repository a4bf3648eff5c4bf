// Types, flushes and WATCH, where a scenario needs more than a row of semantics.txt can say.
#include <array>
#include <string>
#include <vector>

#include "server/replica/base/splitmix.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/two_sides.h"

namespace starling::sim {
namespace {

void string_beside_hyperloglog(Stage& stage) {
  TwoSides two(stage);
  two.a("SET k v");
  two.b("PFADD k x");
  const wire::Result as_string = two.b("GET k");
  two.agree("PFCOUNT k", 1);
  stage.expect_redis(two.node_a(), "GET k", as_string);
  stage.expect_redis(two.node_b(), "GET k", as_string);
}

std::string pfadd_of_many() {
  std::string many = "PFADD h";
  for (int i = 0; i < 400; ++i) {
    many += " x" + std::to_string(i);
  }
  return many;
}

std::string incompressible_text(std::size_t size) {
  std::string text;
  while (text.size() < size) {
    text += static_cast<char>('a' + replica::splitmix64(text.size()) % 26);
  }
  return text;
}

void pfadd_large(Stage& stage) {
  const std::string many = pfadd_of_many();
  TwoSides two(stage, {"PFADD h y1"});
  two.a(many);
  two.b("PFADD h y2");
  two.heal();
  two.a_answers("PFADD h y1 y2", 0);
  two.b_answers(many, 0);
  two.a("PFADD h y3");
  two.agree("PFADD h y1 y2 y3", 0);
}

// The concurrent PFADD keeps the key, and the delete is the only change that its node gets.
// The cells of the key have left memory by then, so the delete changes none of them.
void pfcount_after_delete(Stage& stage) {
  const NodeIndex deleter = stage.node();
  const NodeIndex reader =
      stage.node([](replica::Config& config) { config.memory_bytes = 128U << 10U; });
  stage.settle();
  for (const char* const removal : {"DEL h", "FLUSHDB"}) {
    (void)stage.redis(deleter, pfadd_of_many());
    stage.settle();
    stage.isolate(reader);
    (void)stage.redis(deleter, removal);
    stage.expect_redis(reader, std::string("PFADD h ") + removal, Wanted(1));
    const wire::Result before = stage.redis(reader, "PFCOUNT h");
    for (int i = 0; i < 60; ++i) {
      stage.checkpoint(reader);
      (void)stage.redis(reader,
                        "HSET other" + std::to_string(i) + " f " + incompressible_text(8000));
    }
    stage.heal();
    stage.settle();
    const wire::Result after = stage.redis(deleter, "PFCOUNT h");
    stage.expect(after != before, "spec", "the delete took no registers");
    stage.expect_redis(reader, "PFCOUNT h", after);
  }
}

void watch_sees_changes(Stage& stage) {
  TwoSides two(stage, {"SET k 1"});
  (void)stage.redis(two.node_a(), 7, {"WATCH k"});
  two.b("SET k unseen");  // this node is cut off and does not see the write
  auto done = stage.redis(two.node_a(), 7, {"SET k 2", "SET l 2"});
  stage.expect(done.size() == 2, "spec", "a WATCH saw what its node has not seen");
  (void)stage.redis(two.node_a(), 7, {"WATCH k"});
  two.heal();
  done = stage.redis(two.node_a(), 7, {"SET k 3", "SET l 3"});
  stage.expect(done.size() == 1, "spec", "a WATCH missed what came from another node");
  two.agree("GET l", "2");
}

void flushall_write(Stage& stage) {
  TwoSides two(stage, {"SET k v", "SADD s seen", "INCRBY n 5", "ZADD z 1 seen"});
  two.a("FLUSHALL");
  two.b("SET k unseen");
  two.b("SADD s unseen");
  two.b("INCRBY n 2");
  two.b("ZINCRBY z 2 seen");
  two.agree("GET k", "unseen");
  two.agree("SMEMBERS s", Lines{"unseen"});
  two.agree("GET n", "2");
  two.agree("ZSCORE z seen", "2");
  two.agree("DBSIZE", 4);
}

void flushdb_spares_others(Stage& stage) {
  TwoSides two(stage, {"SET k v"});
  (void)stage.ask(two.node_a(), redis_command("SET k w", 1));
  two.a("FLUSHDB");
  two.agree("DBSIZE", 0);
  stage.expect(stage.ask(two.node_b(), redis_command("GET k", 1)) == wire::Result("w"), "spec",
               "FLUSHDB took away what is in another database");
}

void removed_from_the_index(Stage& stage) {
  const NodeIndex node = stage.node();
  std::vector<std::string> members;
  for (int i = 0; i < 200; ++i) {
    members.push_back("m" + std::to_string(i));
    (void)stage.redis(node, "ZADD z " + std::to_string(i) + " " + members.back());
  }
  stage.expect_redis(node, "ZRANGE z 0 -1", members);
  (void)stage.redis(node, "ZREM z m199");
  members.pop_back();
  stage.expect_redis(node, "ZRANGE z 0 -1", members);
}

// Eight entries stay in memory after a checkpoint. The oracle checks each answer.
void group_behind_the_tail(Stage& stage) {
  constexpr int entries = 30;
  const NodeIndex node = stage.node([](replica::Config& config) { config.whole_object_rows = 2; });
  (void)stage.redis(node, "XGROUP CREATE s g 0 MKSTREAM");
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < entries; ++i) {
      (void)stage.redis(node, "XADD s * f v");
    }
    stage.checkpoint(node);
    stage.run(second);
    for (int i = 0; i < entries; ++i) {
      (void)stage.redis(node, "XREADGROUP GROUP g c COUNT 1 STREAMS s >");
    }
  }
}

// The element lies so far from both ends that the list gets an index.
void pop_beside_index(Stage& stage) {
  const NodeIndex node = stage.node();
  std::string line = "RPUSH l";
  for (int i = 0; i < 300; ++i) {
    line += " e" + std::to_string(i);
  }
  (void)stage.redis(node, line);
  stage.expect_redis(node, "LINDEX l 140", std::string("e140"));
  (void)stage.redis(node, "LPOP l");
  stage.expect_redis(node, "LINDEX l 140", std::string("e141"));
}

// The oracle checks each answer.
void walk_across_checkpoint(Stage& stage) {
  const NodeIndex node = stage.node([](replica::Config& config) { config.whole_object_rows = 2; });
  (void)stage.redis(node, "SADD s a b c d e");
  stage.checkpoint(node);
  stage.kill(node);
  stage.start(node);
  stage.run(second);
  (void)stage.redis(node, "SMEMBERS s");
  (void)stage.redis(node, "SREM s a b");
  stage.checkpoint(node);
  stage.run(second);
  (void)stage.redis(node, "SMEMBERS s");
}

// Both nodes deliver the entries. The XACK of n1 has not seen the delivery of n0, which is on disk
// there. The oracle checks each answer.
void pending_entry_on_disk(Stage& stage) {
  const NodeIndex n0 = stage.node([](replica::Config& config) {
    config.whole_object_rows = 2;
    config.memory_bytes = 32'000;
  });
  const NodeIndex n1 = stage.node();
  stage.settle();
  for (const char* const line :
       {"XGROUP CREATE s g 0 MKSTREAM", "XADD s 1-1 f v", "XADD s 2-1 f v"}) {
    (void)stage.redis(n0, line);
  }
  stage.settle();
  stage.isolate(n1);
  stage.run(15 * second);
  (void)stage.redis(n0, "XREADGROUP GROUP g c COUNT 2 STREAMS s >");
  (void)stage.redis(n1, "XREADGROUP GROUP g d COUNT 2 STREAMS s >");
  stage.expect_redis(n1, "XACK s g 1-1", Wanted(std::int64_t{1}));
  stage.checkpoint(n0);
  stage.kill(n0);
  stage.start(n0);
  stage.run(second);
  (void)stage.redis(n0, "XPENDING s g");
  stage.flood_memory(n0);
  stage.heal();
  stage.settle();
  (void)stage.redis(n0, "XPENDING s g");
}

void writes_during_backfill(Stage& stage) {
  const NodeIndex n0 = stage.node([](replica::Config& config) {
    config.whole_object_rows = 2;
    config.backfill_cells = 1;
  });
  const NodeIndex n1 = stage.node();
  const auto zadd = [](int members, int score) {
    std::string line = "ZADD z";
    for (int i = 0; i < members; ++i) {
      line += " " + std::to_string(score) + " m" + std::to_string(i);
    }
    return line;
  };
  stage.settle();
  (void)stage.redis(n0, zadd(70, 1));
  stage.checkpoint(n0);
  stage.kill(n0);
  stage.start(n0);
  stage.settle();
  (void)stage.redis(n1, zadd(75, 1));
  stage.settle();
  stage.expect_redis(n0, "ZCARD z", Wanted(std::int64_t{75}));
  const auto first_read = stage.begin(n0, "ZCOUNT z 1 1");
  (void)stage.redis(n0, zadd(75, 2));
  stage.run(second);
  stage.expect_redis(n0, "ZCOUNT z 2 2", Wanted(std::int64_t{75}));
}

// The page has both values of each field when the delete of the later one arrives.
void loser_in_large_hash(Stage& stage) {
  const NodeIndex loser = stage.node();
  const NodeIndex winner = stage.node();
  const NodeIndex deleter = stage.node();
  const auto write_fields = [&](NodeIndex node, const std::string& value) {
    std::string line = "HSET h";
    for (int i = 0; i < 200; ++i) {
      line += " f" + std::to_string(i) + " " + value;
    }
    (void)stage.redis(node, line);
    stage.run(second);
  };
  stage.settle();
  stage.isolate(loser);
  write_fields(loser, "early");
  write_fields(winner, "late");
  stage.heal();
  stage.isolate(deleter);
  stage.run(15 * second);
  stage.checkpoint(loser);
  stage.run(second);
  stage.expect_redis(loser, "HGET h f1", Wanted("late"));
  (void)stage.redis(deleter, "HDEL h f1 f2 f3");
  stage.heal();
  stage.settle();
  for (const char* const line : {"HGET h f1", "HGET h f2", "HGET h f3"}) {
    stage.expect_redis(loser, line, Wanted("early"));
  }
}

// A checkpoint between two pages moves keys from the memtable to the state.
void scan_across_checkpoint(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const auto page = [&](const std::string& arguments) {
    const wire::Result reply = stage.redis(n0, "SCAN " + arguments);
    const auto* words = std::get_if<std::vector<std::string>>(&reply);
    return words != nullptr ? *words : std::vector<std::string>{"0"};
  };
  for (std::size_t keys = 10; keys <= 50; keys += 10) {
    stage.fill(n0, keys);
    const auto first = page("0 COUNT 1");  // the cursor, then the keys
    // A native scan brings a checkpoint at once, before the iterator expires.
    (void)stage.ask(n0, {wire::CommandCode::scan, 0, "", {""}, 1});
    const auto rest = page(first.front() + " COUNT 100");
    stage.expect(first.size() + rest.size() - 2 == keys, "spec", "SCAN has left out keys");
  }
}

constexpr std::array rows_of_keys = {
    Scenario{"loser_in_large_hash",
             "a value that has lost in a large hash shows again when the winner is deleted",
             loser_in_large_hash},
    Scenario{"string_beside_hyperloglog",
             "GET shows the HyperLogLog if it is newer than the string", string_beside_hyperloglog},
    Scenario{"pfadd_large",
             "PFADD || PFADD: each element counts once, if one side has the large form, too",
             pfadd_large},
    Scenario{"pfcount_after_delete",
             "PFADD || DEL: PFCOUNT counts only the registers that are left", pfcount_after_delete},
    Scenario{"watch_sees_changes", "WATCH protects against the writes that this node has seen",
             watch_sees_changes},
    Scenario{"flushall_write", "FLUSHALL || write: only the values that FLUSHALL saw are deleted",
             flushall_write},
    Scenario{"scan_across_checkpoint",
             "SCAN returns every key, although a checkpoint lies between its pages",
             scan_across_checkpoint},
    Scenario{"flushdb_spares_others", "FLUSHDB deletes one database only", flushdb_spares_others},
    Scenario{"group_behind_the_tail",
             "a consumer group also gets the entries that have left memory", group_behind_the_tail},
    Scenario{"pop_beside_index", "the numbers of list elements follow a pop", pop_beside_index},
    Scenario{"walk_across_checkpoint",
             "removed members of a large set stay removed after a checkpoint",
             walk_across_checkpoint},
    Scenario{"writes_during_backfill", "counts and an index that take many ticks have all writes",
             writes_during_backfill},
    Scenario{"pending_entry_on_disk",
             "XPENDING counts a delivery that a concurrent XACK has not seen",
             pending_entry_on_disk},
    Scenario{"removed_from_the_index", "a removed member leaves the index of a large sorted set",
             removed_from_the_index},
};

}  // namespace

std::span<const Scenario> scenarios_of_keys() { return rows_of_keys; }

}  // namespace starling::sim
