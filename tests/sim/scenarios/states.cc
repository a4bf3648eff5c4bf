// Nodes that no log reaches: they get the state of another node (R5.5, R7.1, decision 0017).
#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include <zstd.h>

#include "crdt/object_record.h"
#include "crdt/varint.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/scenarios/state_transfers.h"
#include "wire/self_check.h"

namespace starling::sim {
namespace {

using enum wire::CommandCode;

// Each side has added, removed, counted and reset both data that the other had seen and data that
// it had not.
void both_forgot(Stage& stage) {
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node(forgetful);
  stage.settle();
  (void)stage.ask(n0, {set_add, 0, "basket", {"milk", "bread", "salt"}, 0});
  (void)stage.ask(n0, {incr, 0, "visits", {}, 10});
  (void)stage.ask(n0, {incr, 0, "reset", {}, 10});
  stage.set(n0, "gone", "soon");
  stage.settle();
  stage.isolate(n1);
  stage.set(n0, "text", "earlier");
  stage.set(n1, "text", "later");
  (void)stage.ask(n0, {set_remove, 0, "basket", {"milk"}, 0});
  (void)stage.ask(n0, {incr, 0, "visits", {}, 1});
  (void)stage.ask(n0, {del, 0, "gone", {}, 0});
  (void)stage.ask(n0, {del, 0, "reset", {}, 0});
  (void)stage.ask(n0, {incr, 0, "short", {}, 1});
  (void)stage.ask(n0, {del, 0, "short", {}, 0});
  (void)stage.ask(n1, {set_remove, 0, "basket", {"salt"}, 0});
  (void)stage.ask(n1, {set_add, 0, "basket", {"eggs"}, 0});
  (void)stage.ask(n1, {incr, 0, "visits", {}, 2});
  (void)stage.ask(n1, {incr, 0, "reset", {}, 5});
  cut_log(stage, n0);
  cut_log(stage, n1);
  stage.heal();
  stage.settle();
  expect_taken_over(stage, n0);
  expect_taken_over(stage, n1);
  for (const NodeIndex node : {n0, n1}) {
    stage.expect_redis(node, "SMEMBERS basket", std::vector<std::string>{"bread", "eggs"});
    stage.expect_value(node, "visits", "13");
    stage.expect_value(node, "reset", "5");
    stage.expect_redis(node, "GET gone", wire::Nil{});
    stage.expect_value(node, "text", "later");
    const auto noted = stage.ask(node, {conflicts, 0, "", {"text"}, 0});
    const auto* journal = std::get_if<std::string>(&noted);
    stage.expect(journal != nullptr && journal->contains("earlier"), "0007",
                 "what has met in the state of another node is in no journal");
  }
}

// n1 never saw the counter, and takes over its tombstone. n2 has not seen the delete, and
// increments the counter.
void takes_over_what_is_left(Stage& stage) {
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  stage.set(n1, "own", "x");  // a node that has nothing would copy the state, and not compare it
  stage.settle();
  stage.isolate(n1);
  (void)stage.ask(n2, {incr, 0, "n", {}, 5});
  stage.run(3 * second);
  stage.cluster().network.drop([=](std::size_t from, std::size_t to, const wire::PeerMessage&) {
    return from == n2 || to == n2;
  });
  (void)stage.ask(n0, {del, 0, "n", {}, 0});
  cut_log(stage, n0);
  stage.heal();
  stage.run(15 * second);
  expect_taken_over(stage, n1);
  (void)stage.ask(n2, {incr, 0, "n", {}, 2});
  stage.cluster().network.drop({});
  stage.settle();
  for (const NodeIndex node : {n0, n1, n2}) {
    stage.expect_value(node, "n", "2");
  }
}

// n1 reads the state of n0, which has seen an add by n2 and its remove. Meanwhile n2 sends the add
// to n1. If n1 accepted it then, the element would stay for ever.
void add_during_comparison(Stage& stage) {
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  stage.isolate(n1);
  (void)stage.ask(n2, {set_add, 0, "basket", {"milk"}, 0});
  stage.run(second);
  (void)stage.ask(n0, {set_remove, 0, "basket", {"milk"}, 0});
  cut_log(stage, n0);
  bool compares = false;
  stage.cluster().network.drop(
      [&](std::size_t from, std::size_t to, const wire::PeerMessage& sent) {
        compares = compares || (to == n1 && std::holds_alternative<wire::StateRows>(sent));
        return from + to == n1 + n2;
      });
  stage.heal();
  while (!compares && !stage.cluster().failed()) {
    stage.run(ms);
  }
  stage.cluster().delay_checkpoints(n1, 20 * second);  // the checkpoint before the comparison
  stage.set(n1, "own", "x");
  stage.run(200 * ms);  // until that checkpoint has begun
  stage.cluster().network.drop({});
  stage.run(30 * second);
  stage.settle();
  expect_taken_over(stage, n1);
  for (const NodeIndex node : {n0, n1, n2}) {
    stage.expect_redis(node, "SMEMBERS basket", std::vector<std::string>{});
  }
}

// The node crashes once at each step of a state transfer, and starts again each time.
void dies_while_taking_over(Stage& stage) {
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node(forgetful);
  stage.settle();
  stage.set(n0, "gone", "soon");
  stage.settle();
  stage.isolate(n1);
  stage.fill(n0, 10);
  (void)stage.ask(n0, {del, 0, "gone", {}, 0});
  stage.fill(n1, 3);
  cut_log(stage, n0);
  cut_log(stage, n1);
  stage.heal();
  for (std::uint64_t steps = 1; steps <= 60; steps += 3) {
    stage.cluster().crash_at_step(n1, steps, steps % 2 == 0);
    stage.run(2 * second);
    stage.start(n1);
  }
  for (std::uint64_t writes = 1; writes <= 40; writes += 2) {
    stage.cluster().disk(n1).die_in(writes);
    stage.run(2 * second);
    stage.start(n1);
  }
  stage.cluster().keep_alive(n1);
  stage.settle();
  for (const NodeIndex node : {n0, n1}) {
    stage.expect_value(node, "filler9", "x");
    stage.expect_redis(node, "GET gone", wire::Nil{});
  }
}

// A retry at a node that has the effect from a state transfer, not from the log.
void retry_after_takeover(Stage& stage) {
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.isolate(n1);
  wire::Request request;
  request.op_id = OpId{1, 1};
  request.commands = {{incr, 0, "n", {}, 5}};
  (void)ask(stage.cluster(), n0, request);
  cut_log(stage, n0);
  stage.heal();
  stage.settle();
  expect_taken_over(stage, n1);
  const auto again = ask(stage.cluster(), n1, request);
  stage.expect(again && again->repeated, "R6.3", "a retry had a second effect");
  stage.expect_value(n1, "n", "5");
}

// The index of deadlines is not part of a transferred state. A node without other writes once did
// not create it (seed 617).
void expires_after_transfer(Stage& stage, bool has_data) {
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node();
  stage.settle();
  if (has_data) {
    stage.set(n1, "own", "v");
    stage.settle();
  }
  stage.isolate(n1);
  (void)stage.redis(n0, "SET k v PX 60000");
  cut_log(stage, n0);
  stage.heal();
  stage.settle();
  expect_taken_over(stage, n1);
  stage.cluster().stop(n0);
  stage.run(120 * second);
  stage.expect_redis(n1, "DBSIZE", std::int64_t{has_data ? 1 : 0});
}
void expires_after_takeover(Stage& stage) { expires_after_transfer(stage, true); }
void expires_after_first_copy(Stage& stage) { expires_after_transfer(stage, false); }

// Damages the rows of `key` at a node. The node notices it in the next tick.
void spoil(Stage& stage, NodeIndex node, const std::string& key) {
  stage.checkpoint(node);
  stage.kill(node);  // otherwise the rows would be in memory
  stage.start(node);
  stage.run(second);
  FaultyStore& disk = stage.cluster().disk(node);
  const std::string rows = encode_object_prefix(0, {0, key});
  disk.spoil(rows);
  stage.expect(!disk.get(rows), "sim", "a corrupt row can be read: this scenario proves nothing");
}

void expect_unready(Stage& stage, NodeIndex node) {
  stage.expect(!stage.view(node).ready, "R7.1",
               "a node with a corrupt state says that it is ready");
}

// The only log with the entries that n1 lacks has a damaged record. Its node once left the pulls of
// n1 without an answer, so that n1 got none of its later writes either.
void damaged_log(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.isolate(n1);
  stage.set(n0, "k", "v");
  const std::uint64_t position = stage.cluster().disk(n0).bounds().last;
  stage.fill(n0, 20);
  stage.checkpoint(n0);
  stage.kill(n0);  // otherwise it would push the entries from memory
  stage.cluster().disk(n0).spoil_record(position);
  stage.start(n0);
  stage.heal();
  stage.set(n0, "later", "w");
  stage.run(30 * second);
  stage.expect_value(n1, "k", "v");
  stage.expect_value(n1, "later", "w");
  expect_taken_over(stage, n1);
}

// The damaged node has writes that the other one gets late. They must survive the repair.
void damaged_state(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.fill(n0, 20);
  stage.set(n0, "k", "v");
  stage.set(n0, "gone", "soon");
  stage.settle();
  stage.isolate(n1);
  stage.set(n1, "own", "x");
  (void)stage.ask(n1, {incr, 0, "n", {}, 3});
  (void)stage.ask(n0, {del, 0, "gone", {}, 0});
  spoil(stage, n1, "k");
  stage.run(2 * second);
  expect_unready(stage, n1);
  stage.cluster().network.drop([=](std::size_t from, std::size_t, const wire::PeerMessage& sent) {
    return from == n1 && std::holds_alternative<wire::Push>(sent);
  });
  stage.heal();
  stage.run(20 * second);
  expect_unready(stage, n1);
  stage.cluster().network.drop({});
  stage.settle();
  stage.run(60 * second);
  stage.expect(stage.view(n1).ready, "R7.1", "a corrupt state was not replaced");
  expect_taken_over(stage, n1);
  for (const NodeIndex node : {n0, n1}) {
    stage.expect_value(node, "k", "v");
    stage.expect_value(node, "own", "x");
    stage.expect_value(node, "n", "3");
    stage.expect_redis(node, "GET gone", wire::Nil{});
  }
}

// The new state is installed between two reads of the old one. Clients that read it page after page
// must neither hold that up nor wait for ever.
void damaged_state_in_use(Stage& stage) {
  struct Reader {
    wire::Command page;
    bool waits = false;
  };
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node([](replica::Config& config) { config.digest_rows = 1; });
  stage.fill(n0, 20);
  stage.set(n0, "k", "v");
  stage.settle();
  stage.set(n1, "own", "x");
  spoil(stage, n1, "k");
  std::array<Reader, 4> readers;
  for (std::size_t i = 0; i < readers.size(); ++i) {
    readers[i].page = {std::array{scan, export_, verify, status}[i], 0, "", {""}, 1};
  }
  const auto read_on = [&] {
    for (Reader& reader : readers) {
      if (!reader.waits) {
        reader.waits = true;
        wire::Request request;
        request.commands = {reader.page};
        stage.cluster().request(n1, std::move(request), [&](const wire::Response& response) {
          const auto* page = response.results.empty()
                                 ? nullptr
                                 : std::get_if<std::vector<std::string>>(&response.results.front());
          reader.page.args = {page == nullptr ? "" : page->front()};
          reader.waits = false;
        });
      }
    }
    stage.run(second / 100);
  };
  for (int round = 0; round < 6000; ++round) {
    read_on();
  }
  stage.expect(stage.view(n1).ready, "R5.8", "reads of a corrupt state kept it in use");
  expect_taken_over(stage, n1);
  stage.run(second);
  stage.expect(std::ranges::none_of(readers, &Reader::waits), "liveness",
               "a read waits for ever, because the state was replaced");
}

// A long write needs several checkpoints while the new state waits for its end.
void replaced_beside_long_write(Stage& stage) {
  constexpr std::int64_t elements = 600;
  stage.cluster().in_turns =
      InTurns{.long_cells = 2, .ops_per_part = 3, .longest_pause_us = 100 * ms};
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node([](replica::Config& config) { config.memory_bytes = 8'000; });
  stage.set(n0, "k", "v");
  stage.settle();
  stage.isolate(n1);
  stage.cluster().disk(n1).known_damage().note({}, "a row is corrupt");
  std::string line = "SADD basket";
  for (std::int64_t i = 0; i < elements; ++i) {
    line += " item" + std::to_string(i);
  }
  const auto answer = stage.begin(n1, line);
  stage.heal();
  stage.run(120 * second);
  stage.expect(answer->has_value(), "liveness", "a long write and a new state wait for each other");
  expect_taken_over(stage, n1);
  stage.expect_redis(n1, "SCARD basket", elements);
}

// A new node must not take over a damaged state. It would lack the damaged rows and still have the
// same V.
void damaged_source(Stage& stage) {
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.absent_node();
  stage.fill(n0, 5);
  stage.set(n0, "k", "v");
  cut_log(stage, n0);
  spoil(stage, n0, "k");
  stage.run(2 * second);
  stage.start(n1);
  stage.run(60 * second);
  stage.expect(stage.view(n1).state_syncs == 0, "R7.1", "a corrupt state was taken over");
}

// Requires the key "set" with the item "lost", in a row of its own.
void restart_without_row(Stage& stage, NodeIndex node, CellKind kind = CellKind::set_element) {
  stage.kill(node);
  stage.expect(
      stage.cluster().disk(node).lose_row(encode_cell_key(0, {{0, "set"}, {kind, "lost"}})), "sim",
      "no row is lost: this scenario proves nothing");
  stage.start(node);
}

// The disk of n0 loses a row without a trace, and n1 needs the state of n0.
void lost_row_at_source(Stage& stage) {
  stage.cluster().leave_data_unjudged();
  const NodeIndex n0 = stage.node(forgetful);
  const NodeIndex n1 = stage.node();
  stage.cluster().disk(n0).limit_key_rows(0);  // so that each cell has a row of its own
  stage.redis(n0, "SADD set kept lost");
  stage.settle();
  stage.isolate(n1);
  stage.set(n0, "later", "v");
  cut_log(stage, n0);
  restart_without_row(stage, n0);
  stage.heal();
  stage.run(30 * second);
  stage.expect_redis(n1, "SCARD set", std::int64_t{2});
  expect_unready(stage, n0);
}

// A sole member that has lost a row, and does not know it yet.
NodeIndex node_without_row(Stage& stage) {
  stage.cluster().leave_data_unjudged();
  const NodeIndex node = stage.node();
  stage.cluster().disk(node).limit_key_rows(0);
  stage.redis(node, "SADD set kept lost");
  stage.checkpoint(node);
  restart_without_row(stage, node);
  stage.run(5 * second);
  stage.expect(!stage.view(node).has_damaged_data, "sim", "the start has found the loss");
  return node;
}

void lost_row_in_backup(Stage& stage) {
  const NodeIndex node = node_without_row(stage);
  (void)stage.ask(node, {backup, 0, "", {""}, 1 << 20});
  stage.expect(stage.view(node).has_damaged_data, "R7.1", "a backup has missed a lost row");
}

void lost_row_at_edge(Stage& stage) {
  const NodeIndex node = node_without_row(stage);
  const wire::Command check{verify, 0, "", {std::string(wire::self_check_argument)}};
  stage.expect(stage.ask(node, check) == wire::Result(std::int64_t{0}), "R7.1",
               "a check has passed before it has read the state");
  stage.run(second);
  stage.expect(std::holds_alternative<wire::Error>(stage.ask(node, check)), "R7.1",
               "a check has missed a lost row");
}

void write_beside_lost_row(Stage& stage) {
  const NodeIndex node = node_without_row(stage);
  stage.redis(node, "SADD set new");
  stage.checkpoint(node);
  stage.expect(stage.view(node).has_damaged_data, "R7.1", "a write has hidden a lost row");
}

// The delete cannot reset a counter that it does not see, so other members would keep it.
void delete_of_lost_counter(Stage& stage) {
  stage.cluster().leave_data_unjudged();
  const NodeIndex node = stage.node();
  stage.cluster().disk(node).limit_key_rows(0);
  stage.redis(node, "HSET set kept v");
  stage.redis(node, "HINCRBY set lost 1");
  stage.checkpoint(node);
  restart_without_row(stage, node, CellKind::hash_totals);
  stage.redis(node, "FLUSHDB");
  stage.checkpoint(node);
  stage.expect(stage.view(node).has_damaged_data, "R7.1", "a delete has hidden a lost row");
}

// If checkpoints fail, data can leave neither memory nor the log. /readyz must report it.
void failed_checkpoint(Stage& stage) {
  const NodeIndex n0 =
      stage.node([](replica::Config& config) { config.checkpoint_age = std::chrono::seconds(1); });
  stage.settle();
  stage.cluster().disk(n0).leave_no_room_for_checkpoints(true);
  stage.set(n0, "k", "v");
  stage.run(90 * second);
  stage.expect(!stage.view(n0).ready, "R5.2", "a node without checkpoints says that it is ready");
  stage.cluster().disk(n0).leave_no_room_for_checkpoints(false);
  stage.run(10 * second);
  stage.expect(stage.view(n0).ready, "R5.2", "a checkpoint has succeeded, and the node is unready");
}

// The records of a backup that fits on one page.
std::vector<std::string> backup_of(Stage& stage, NodeIndex node) {
  const auto answer = stage.ask(node, {backup, 0, "", {""}, 1 << 20});
  const auto* page = std::get_if<std::vector<std::string>>(&answer);
  std::vector<std::string> records;
  for (std::size_t i = 2; page != nullptr && i < page->size(); ++i) {
    ByteReader in((*page)[i]);
    (void)in.take(24);  // hash and place
    std::string block(in.varint(), '\0');
    (void)in.varint();
    const std::size_t size =
        ZSTD_decompress(block.data(), block.size(), in.rest().data(), in.remaining());
    stage.expect(size == block.size(), "sim", "a block cannot be decompressed");
    for (std::string_view rest = block; !rest.empty();) {
      records.emplace_back(next_record(rest).value_or(""));
    }
  }
  return records;
}

// Both sides of a cut restore the same backup, after each has written something new.
void restored_on_both_sides(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  (void)stage.ask(n0, {set_add, 0, "basket", {"milk", "bread"}, 0});
  (void)stage.redis(n0, "RPUSH queue a b a");
  (void)stage.ask(n0, {incr, 0, "visits", {}, 10});
  stage.settle();
  const auto records = backup_of(stage, n0);
  stage.expect(records.size() == 3, "sim", "a backup of three keys has other records");
  (void)stage.redis(n1, "FLUSHALL");
  stage.settle();
  stage.isolate(n1);
  (void)stage.ask(n0, {set_add, 0, "basket", {"salt"}, 0});
  (void)stage.ask(n1, {set_add, 0, "basket", {"eggs"}, 0});
  for (const NodeIndex node : {n0, n1, n0}) {
    for (const std::string& bytes : records) {
      const auto record = decode_record(bytes);
      (void)stage.ask(node, {restore, record->db, std::string(record->key), {bytes}, 0});
    }
  }
  stage.heal();
  stage.settle();
  for (const NodeIndex node : {n0, n1}) {
    stage.expect_redis(node, "LRANGE queue 0 -1", std::vector<std::string>{"a", "b", "a"});
    stage.expect_redis(node, "SCARD basket", std::int64_t{4});
    stage.expect_value(node, "visits", "10");
  }
}

constexpr std::array of_states = {
    Scenario{"both_forgot",
             "both sides have truncated their logs: all writes are kept, and removed values stay "
             "removed",
             both_forgot},
    Scenario{"takes_over_what_is_left", "tombstones of counters are part of a transferred state",
             takes_over_what_is_left},
    Scenario{"add_during_comparison", "entries of others wait while two states are compared",
             add_during_comparison},
    Scenario{"dies_while_taking_over", "a crash at any step of a state transfer loses nothing",
             dies_while_taking_over},
    Scenario{"retry_after_takeover", "a retry counts once where its effect came by state transfer",
             retry_after_takeover},
    Scenario{"expires_after_takeover",
             "keys of a transferred state expire, even if nobody writes any more",
             expires_after_takeover},
    Scenario{"expires_after_first_copy", "keys expire on a node that has copied them",
             expires_after_first_copy},
    Scenario{"damaged_log", "a peer gets the state if a record that it needs cannot be read",
             damaged_log},
    Scenario{"damaged_state", "a corrupt state is replaced, and nothing that was written is lost",
             damaged_state},
    Scenario{"damaged_state_in_use", "a corrupt state is replaced while clients read all of it",
             damaged_state_in_use},
    Scenario{"failed_checkpoint", "a node is not ready while its checkpoints fail",
             failed_checkpoint},
    Scenario{"restored_on_both_sides",
             "two nodes restore one backup while they are apart, and have it once when they meet",
             restored_on_both_sides},
    Scenario{"replaced_beside_long_write",
             "a corrupt state is replaced although a long write fills the memory",
             replaced_beside_long_write},
    Scenario{"damaged_source", "nobody takes the state of a node that knows it to be corrupt",
             damaged_source},
    Scenario{"lost_row_at_source", "a row that one disk has lost is deleted at no other node",
             lost_row_at_source},
    Scenario{"write_beside_lost_row",
             "a write to a collection does not hide that it has lost a row", write_beside_lost_row},
    Scenario{"delete_of_lost_counter",
             "a delete does not hide that a collection has lost a counter", delete_of_lost_counter},
    Scenario{"lost_row_in_backup", "a backup finds a collection that has lost a row",
             lost_row_in_backup},
    Scenario{"lost_row_at_edge", "the check for a mirror finds a collection that has lost a row",
             lost_row_at_edge},
};

}  // namespace

std::span<const Scenario> scenarios_of_states() { return of_states; }

}  // namespace starling::sim
