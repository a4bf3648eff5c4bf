// Processes that end, that run on unseen, or that return from a copy (R8.1).
#include <array>
#include <string>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

using enum wire::CommandCode;

constexpr std::uint64_t sealed_within_us = 30 * second;

void expect_sealed(Stage& stage, NodeIndex node, std::size_t origins) {
  const std::size_t left = stage.view(node).applied.components().size();
  stage.expect(left == origins, "R8.1",
               "the version vector of n" + std::to_string(node) + " names " + std::to_string(left) +
                   " processes, not " + std::to_string(origins));
}

// Each process of n1 writes, loses power in the middle, and has sent only a part of its writes to
// the other nodes.
void many_restarts(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  for (int i = 0; i < 12; ++i) {
    stage.set(n1, "a", std::to_string(i));
    stage.isolate(i % 2 == 0 ? n0 : n2);
    (void)stage.ask(n1, {incr, 0, "n", {}, 1});
    stage.run((i % 4) * 400 * ms);
    i % 3 == 0 ? stage.kill(n1) : stage.cut_power(n1);
    stage.heal();
    stage.start(n1);
    stage.run(i % 5 == 0 ? 12 * second : second);
  }
  stage.run(sealed_within_us);
  stage.settle();
  for (const NodeIndex node : {n0, n1, n2}) {
    expect_sealed(stage, node, 1);
    stage.expect_value(node, "a", "11");
  }
}

// n1 is cut off, and a copy of its directory runs as well. The copy asks all nodes to seal n1. n0
// promises. n2 has not heard of that, and accepts more entries from n1, which is reachable for a
// moment. Then the copy dies, and only n2 can tell that there are more entries.
void promised_too_little(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  stage.set(n1, "early", "x");
  stage.settle();
  const NodeIndex copy = stage.absent_copy(n1);
  stage.isolate(n1);
  stage.start(copy);
  bool promised = false;
  stage.cluster().network.drop(
      [&, n0, n2, copy](std::size_t from, std::size_t to, const wire::PeerMessage& message) {
        const auto* closed = std::get_if<wire::Closed>(&message);
        promised = promised || (from == n0 && closed != nullptr && closed->promised);
        return from == copy && to == n2 && closed != nullptr && closed->promised;
      });
  for (int i = 0; i < 40'000 && !promised && !stage.cluster().failed(); ++i) {
    stage.run(ms);
  }
  stage.expect(promised, "sim", "n0 has promised nothing: this scenario proves nothing");
  stage.kill(copy);
  stage.heal();
  stage.cluster().network.split({n0});
  stage.run(10 * second);
  stage.set(n1, "late", "y");
  stage.run(2 * second);
  stage.kill(n1);
  stage.cluster().network.drop({});
  stage.heal();
  stage.set(n2, "after", "z");
  stage.run(20 * second);
  stage.expect_value(n0, "late", "y");
  stage.expect_value(n0, "after", "z");
}

// The logs of the others still have all entries, but they begin with sealed origins, so a new node
// cannot use them.
void joins_after_a_seal(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.set(n0, "old", "x");
  stage.settle();
  stage.kill(n0);
  stage.start(n0);
  stage.set(n0, "new", "y");
  stage.run(sealed_within_us);
  expect_sealed(stage, n0, 1);
  const NodeIndex n2 = stage.node([](replica::Config& config) { config.hold_bytes = 0; });
  stage.settle();
  for (const NodeIndex node : {n1, n2}) {
    stage.expect_value(node, "old", "x");
    stage.expect_value(node, "new", "y");
  }
}

// A copy of n1's directory continues as n1, while the first process runs on, cut off from all. The
// others agree that the first process has ended. It must be told so when it returns, and so must
// its clients.
void copy_goes_unseen(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.set(n1, "a", "before");
  stage.settle();
  const NodeIndex copy = stage.absent_copy(n1);
  stage.isolate(n1);
  stage.start(copy);
  stage.set(copy, "a", "copy");
  stage.set(n1, "alone", "x");
  stage.run(sealed_within_us);
  stage.expect(!stage.view(n0).applied.seals().empty(), "R8.1",
               "a process that nobody sees keeps all others from sealing");
  stage.heal();
  stage.run(5 * second);
  stage.expect(contains_reason(stage.view(n0).degraded_reasons(), "refused for good"), "R8.1",
               "n0 does not tell that it refuses a process on a copied directory");
  stage.expect_value(n0, "a", "copy");
  const auto alone = stage.ask(n0, {get, 0, "alone", {}, 0});
  stage.expect(std::holds_alternative<wire::Nil>(alone), "R8.1",
               "an entry of an ended origin was let in");
}

// n1 last started with a clock that was ahead. Then an older copy replaces its directory. So the
// next process counts as an earlier one, and the one after that does not.
void restored_under_an_earlier_clock(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.settle();
  auto backup = stage.cluster().disk(n1).backup();
  stage.kill(n1);
  stage.cluster().clock(n1).skew_ms = 600'000;
  stage.start(n1);
  stage.set(n1, "a", "x");
  stage.settle();
  stage.kill(n1);
  stage.cluster().clock(n1).skew_ms = 0;
  stage.cluster().restore(n1, std::move(backup));
  stage.start(n1);
  stage.set(n1, "b", "y");
  stage.settle();
  stage.kill(n1);
  stage.start(n1);
  stage.run(sealed_within_us);
  expect_sealed(stage, n0, 1);
  stage.expect_value(n0, "a", "x");
  stage.expect_value(n0, "b", "y");
}

// The backup of n0 is older than all other members, so n0 takes itself for a sole member. It could
// seal its earlier origins at once, although n1 has more of their entries.
void restored_from_before_all_others(Stage& stage) {
  const NodeIndex n0 = stage.node();
  stage.set(n0, "a", "x");
  auto backup = stage.cluster().disk(n0).backup();
  const NodeIndex n1 = stage.node();
  stage.settle();
  stage.set(n0, "b", "y");
  stage.settle();
  stage.kill(n0);
  stage.cluster().restore(n0, std::move(backup));
  stage.start(n0);
  stage.set(n0, "c", "z");
  stage.run(sealed_within_us);
  stage.settle();
  expect_sealed(stage, n1, 1);
  for (const NodeIndex node : {n0, n1}) {
    stage.expect_value(node, "b", "y");
    stage.expect_value(node, "c", "z");
  }
}

// n0 has lost its disk, and continues on a copy of n1's directory. The copy lacks the last write of
// the lost n0, which n1 has. Neither node knows another member. Then n2 joins n0, and n1 must hear
// of it.
void newcomer_between_copies(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  stage.set(n0, "early", "x");
  stage.settle();
  auto copy = stage.cluster().disk(n1).backup();
  stage.set(n0, "late", "y");
  stage.settle();
  const std::string lost = std::to_string(stage.view(n0).node);
  stage.kill(n0);
  stage.cluster().restore(n0, std::move(copy));
  stage.start(n0);
  stage.run(second);
  stage.expect(stage.ask(n0, {forget, 0, "", {lost}, 0}) == wire::Result(wire::Ok{}), "R8.2",
               "n0 does not forget the node that it was before");
  stage.set(n0, "of n0", "1");
  stage.set(n1, "of n1", "2");
  stage.run(sealed_within_us);
  const NodeIndex n2 = stage.node();
  stage.run(sealed_within_us);
  for (const NodeIndex node : {n0, n1, n2}) {
    stage.expect_value(node, "late", "y");
    stage.expect_value(node, "of n0", "1");
    stage.expect_value(node, "of n1", "2");
  }
}

// n2 has lost its disk, and continues on a copy of n0's directory. Only n0 has the last write of
// the lost n2. The copy and n1 could agree on a seal without that write (seed 20261231001375).
void seal_between_copies(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  stage.set(n2, "early", "x");
  stage.settle();
  stage.run(2 * second);
  auto copy = stage.cluster().disk(n0).backup();
  const Origin lost = stage.view(n2).origin;
  stage.cluster().network.drop([=](std::size_t, std::size_t to, const wire::PeerMessage& message) {
    const auto* push = std::get_if<wire::Push>(&message);
    return to != n0 && push != nullptr && push->run.origin == lost;
  });
  stage.set(n2, "late", "y");
  stage.run(2 * second);
  stage.kill(n2);
  stage.cluster().restore(n2, std::move(copy));
  stage.cluster().judge().copied(n0, n2);
  stage.start(n2);
  stage.run(10 * second);  // n0 dials the address of n2, and meets its copy
  stage.isolate(n0);
  stage.run(10 * second);
  stage.expect(
      stage.ask(n1, {forget, 0, "", {std::to_string(lost.node)}, 0}) == wire::Result(wire::Ok{}),
      "R8.2", "n1 does not forget the lost node");
  stage.run(sealed_within_us);
  stage.cluster().network.drop({});
  stage.heal();
  stage.kill(n2);
  stage.kill(n0);
  stage.start(n0);
  stage.run(sealed_within_us);
  stage.expect_value(n1, "late", "y");
  stage.expect(stage.cluster().failed() || stage.view(n1).applied.sealed(lost), "R8.1",
               "the lost node is not sealed after the copy has ended");
}

struct LoneSeal {
  NodeIndex original;
  NodeIndex copy;
  NodeIndex member;
};
enum class SealComes : std::uint8_t { in_the_log, with_the_state };

// A copy of n0 from before it had other members runs alone, and seals the origin under which n0
// goes on writing. Then n2 joins n0, and the copy connects to n2. For some seconds the only peer of
// n2 is the copy, whose seal contradicts n2.
LoneSeal meet_lone_seal(Stage& stage, SealComes comes) {
  const NodeIndex n0 = stage.node();
  stage.set(n0, "before", "x");
  stage.run(2 * second);
  const NodeIndex copy =
      stage.absent_node([](replica::Config& config) { config.join = {"n2:7002"}; });
  stage.cluster().restore(copy, stage.cluster().disk(n0).backup());
  stage.cluster().judge().copied(n0, copy);
  stage.start(copy);
  stage.set(n0, "of n0", "y");
  const NodeIndex n2 = stage.absent_node();
  stage.run(sealed_within_us);
  if (comes == SealComes::with_the_state) {
    stage.fill(copy, 10);
    stage.checkpoint(copy);
    stage.run(sealed_within_us);
  }
  stage.isolate(copy);
  stage.start(n2);
  stage.run(second);
  stage.expect_value(n2, "of n0", "y");
  stage.heal();
  stage.isolate(n0);
  const char* const complaint =
      comes == SealComes::in_the_log ? "are not accepted" : "failed to take over";
  const auto has_met_seal = [&] {
    return stage.cluster().failed() ||
           contains_reason(stage.view(n2).degraded_reasons(), complaint);
  };
  for (int i = 0; i < 2000 && !has_met_seal(); ++i) {
    stage.run(10 * ms);
  }
  stage.expect(has_met_seal(), "R8.1", "n2 does not tell that a seal contradicts it");
  stage.run(2 * second);
  stage.heal();
  return {n0, copy, n2};
}

void expect_member(Stage& stage, const LoneSeal& nodes) {
  stage.run(sealed_within_us);
  stage.expect(stage.cluster().failed() || stage.view(nodes.member).ready, "R8.1",
               "n2 has given up for a seal that only a copy of n0 has");
  stage.set(nodes.original, "after", "z");
  stage.run(sealed_within_us);
  stage.expect_value(nodes.member, "after", "z");
}

void lone_seal(Stage& stage) { expect_member(stage, meet_lone_seal(stage, SealComes::in_the_log)); }

void lone_seal_in_a_state(Stage& stage) {
  expect_member(stage, meet_lone_seal(stage, SealComes::with_the_state));
}

// The operator stops the copy and restarts n0, which then seals its origin with the consent of n2.
void right_seal_after_lone_seal(Stage& stage) {
  const LoneSeal nodes = meet_lone_seal(stage, SealComes::in_the_log);
  stage.kill(nodes.copy);
  stage.kill(nodes.original);
  stage.start(nodes.original);
  stage.run(sealed_within_us);
  expect_member(stage, nodes);
  expect_sealed(stage, nodes.member, 1);
}

constexpr std::array of_origins = {
    Scenario{"many_restarts", "restarts do not make version vectors grow, whatever was lost",
             many_restarts},
    Scenario{"promised_too_little",
             "a promise to refuse new entries does not exclude those that another member has",
             promised_too_little},
    Scenario{"joins_after_a_seal", "a new node gets the entries that were sealed before it joined",
             joins_after_a_seal},
    Scenario{"restored_under_an_earlier_clock",
             "a restored node seals processes that ran with a later clock, after one more restart",
             restored_under_an_earlier_clock},
    Scenario{"restored_from_before_all_others",
             "a node on a copy from before it met others waits for them before it seals",
             restored_from_before_all_others},
    Scenario{"newcomer_between_copies",
             "two processes on copies of one directory both find the node that joins one of them",
             newcomer_between_copies},
    Scenario{"seal_between_copies", "nothing is sealed while two processes have one identity",
             seal_between_copies},
    Scenario{"copy_goes_unseen",
             "a process that runs unseen on a copied directory is refused when it returns",
             copy_goes_unseen},
    Scenario{"lone_seal", "a node does not give up for a seal that only a copy of a member has",
             lone_seal},
    Scenario{"lone_seal_in_a_state", "the same if the seal comes with the state of the copy",
             lone_seal_in_a_state},
    Scenario{"right_seal_after_lone_seal",
             "a node that has met the seal of a copy accepts the seal on which the members agree",
             right_seal_after_lone_seal},
};

}  // namespace

std::span<const Scenario> scenarios_of_origins() { return of_origins; }

}  // namespace starling::sim
