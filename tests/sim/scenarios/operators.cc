// Forgotten members, the salvage of their writes (R8.2, decision 0027), and traces (decision 0053).
#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "crdt/varint.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

using enum wire::CommandCode;

constexpr std::uint64_t refused_within_us = 20 * second;

// n2 writes while it is cut off, is forgotten, and comes back.
struct Refused {
  NodeIndex n0, n1, n2;

  explicit Refused(Stage& stage, const Stage::Change& change = {})
      : n0(stage.node(change)), n1(stage.node(change)), n2(stage.node(change)) {
    stage.settle();
    (void)stage.ask(n2, {incr, 0, "n", {}, 10});
    stage.settle();
    stage.isolate(n2);
    (void)stage.ask(n2, {incr, 0, "n", {}, 5});
    stage.run(7 * second);  // until n2 counts as away
    stage.forget(n0, n2);
    stage.run(refused_within_us);
    stage.heal();
    stage.run(refused_within_us);
    stage.expect_not_ready(n2);
  }
};

void refused_keeps_its_log(Stage& stage) {
  const Refused nodes(stage, [](replica::Config& config) { config.log_budget_bytes = 0; });
  stage.checkpoint(nodes.n2);
  stage.run(3 * second);
  stage.salvage(nodes.n2, nodes.n1);
  stage.expect_value(nodes.n1, "n", "15");
}

// The forgotten node has joined, and was cut off before it wrote anything.
void never_heard_of(Stage& stage) {
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  stage.isolate(n2);
  (void)stage.ask(n2, {incr, 0, "n", {}, 5});
  stage.run(7 * second);
  stage.forget(n0, n2);
  stage.run(refused_within_us);
  stage.heal();
  stage.run(refused_within_us);
  stage.salvage(n2, n1);
  stage.expect_value(n1, "n", "5");
}

// n3 joins n2, which the others take for dead, and takes over the writes of n2.
void forget_who_is_joined(Stage& stage, NodeIndex n0, NodeIndex n2, NodeIndex n3) {
  stage.cluster().network.split({n2, n3});
  stage.set(n0, "k", "v");
  (void)stage.ask(n2, {incr, 0, "n", {}, 5});
  stage.start(n3);
  stage.run(7 * second);  // until n2 counts as away
  stage.forget(n0, n2);
  stage.run(refused_within_us);
}

// A new node joins a member that the others have forgotten, and takes over its latest writes. It
// may now be the only node that has them.
void joins_who_is_forgotten(Stage& stage) {
  const auto short_log = [](replica::Config& config) { config.log_budget_bytes = 0; };
  const NodeIndex n0 = stage.node(short_log);
  const NodeIndex n1 = stage.node(short_log);
  const NodeIndex n2 = stage.node();
  stage.settle();
  const NodeIndex n3 =
      stage.absent_node([](replica::Config& config) { config.join = {"n2:7002"}; });
  forget_who_is_joined(stage, n0, n2, n3);
  stage.checkpoint(n0);
  stage.checkpoint(n1);
  stage.run(3 * second);
  stage.heal();
  stage.run(refused_within_us);
  stage.expect_not_ready(n3);
  stage.salvage(n3, n1);
  stage.expect_value(n1, "n", "5");
}

// The same, but n3 first meets a node that joined after the others had agreed on the end of n2. The
// log of that node does not show where the end is.
void meets_who_came_later(Stage& stage) {
  const auto short_log = [](replica::Config& config) { config.log_budget_bytes = 0; };
  const NodeIndex n0 = stage.node(short_log);
  const NodeIndex n1 = stage.node(short_log);
  const NodeIndex n2 = stage.node();
  stage.settle();
  const NodeIndex n3 =
      stage.absent_node([](replica::Config& config) { config.join = {"n2:7002"}; });
  const NodeIndex n4 =
      stage.absent_node([](replica::Config& config) { config.join = {"n0:7002", "n3:7002"}; });
  forget_who_is_joined(stage, n0, n2, n3);
  for (const NodeIndex node : {n0, n1}) {
    stage.checkpoint(node);
    stage.run(3 * second);
    stage.kill(node);  // otherwise it would push truncated entries from memory
    stage.start(node);
  }
  stage.run(3 * second);
  stage.start(n4);
  stage.run(3 * second);
  stage.expect(stage.view(n4).state_syncs > 0, "sim", "n4 got it by logs: this proves nothing");
  stage.set(n4, "k", "w");
  stage.checkpoint(n4);
  stage.kill(n2);
  stage.heal();
  stage.cluster().network.split({n3, n4});
  stage.run(refused_within_us);
  stage.expect_not_ready(n3);
  stage.heal();
  stage.run(refused_within_us);
  stage.salvage(n3, n1);
  stage.expect_value(n1, "n", "5");
}

// The member that gets the salvaged writes loses power right after it has confirmed them, and no
// other node has them.
void saved_and_lost_power(Stage& stage) {
  const Refused nodes(stage);
  stage.isolate(nodes.n1);
  stage.hold_syncs(nodes.n1);
  stage.salvage(nodes.n2, nodes.n1);
  stage.cut_power(nodes.n1);
  stage.start(nodes.n1);
  stage.expect_value(nodes.n1, "n", "15");
}

void set_traced(Stage& stage, NodeIndex node, const std::string& trace) {
  wire::Request request;
  request.commands = {{wire::CommandCode::set, 0, "k", {trace}, 0}};
  request.trace = wire::Trace{.traceparent = trace, .baggage = {}, .begins = false};
  (void)stage.cluster().request(node, std::move(request), {});
  stage.run(10 * ms);
}

void expect_steps(Stage& stage, NodeIndex node, replica::TracedStep::Kind kind,
                  const std::string& trace, std::ptrdiff_t count) {
  const auto steps = stage.cluster().take_traced(node);
  const bool are_of_trace = std::ranges::all_of(steps, [&](const replica::TracedStep& step) {
    return step.trace == trace && step.begin_us <= step.end_us;
  });
  const auto found = std::ranges::count(steps, kind, &replica::TracedStep::kind);
  stage.expect(are_of_trace && found == count, "traces",
               stage.cluster().name(node) + " has " + std::to_string(found) + " such steps of " +
                   trace + " among " + std::to_string(steps.size()));
}

// The second write reaches n2 only after its writer has gone, from the log of n1.
void traced_write(Stage& stage) {
  using Kind = replica::TracedStep::Kind;
  const NodeIndex n0 = stage.node();
  const NodeIndex n1 = stage.node();
  const NodeIndex n2 = stage.node();
  stage.settle();
  stage.set(n0, "untraced", "1");
  set_traced(stage, n0, "first");
  stage.run(2 * second);
  expect_steps(stage, n0, Kind::send, "first", 2);
  expect_steps(stage, n1, Kind::apply, "first", 1);
  expect_steps(stage, n2, Kind::apply, "first", 1);
  stage.isolate(n2);
  set_traced(stage, n0, "second");
  stage.run(2 * second);
  expect_steps(stage, n1, Kind::apply, "second", 1);
  expect_steps(stage, n2, Kind::apply, "second", 0);
  stage.kill(n0);
  stage.kill(n1);
  stage.start(n1);
  stage.heal();
  stage.run(10 * second);
  expect_steps(stage, n2, Kind::apply, "second", 1);
  expect_steps(stage, n1, Kind::apply, "second", 0);
  stage.start(n0);
}

void one_link_is_down(Stage& stage) {
  (void)stage.node();
  const NodeIndex alive = stage.node();
  const NodeIndex here = stage.node();
  stage.settle();
  stage.cluster().network.block(alive, here);
  stage.cluster().network.block(here, alive);
  stage.run(20 * second);
  const wire::Result result =
      stage.ask(here, {wire::CommandCode::forget, 0, "", {stage.cluster().name(alive)}, 0});
  stage.expect(std::holds_alternative<wire::Error>(result), "R8.2",
               "a member that another one hears was forgotten");
  stage.heal();
  stage.settle();
}

void predecessor_returns(Stage& stage) {
  const NodeIndex rebuilt = stage.absent_node();
  const NodeIndex member = stage.absent_node();
  const NodeIndex old = stage.node([](replica::Config& config) { config.join.clear(); });
  stage.set(old, "k", "old");
  std::string cut;
  put_version_vector(cut, stage.view(old).applied);
  const NodeIndex later =
      stage.node([](replica::Config& config) { config.join = {"n2:7002", "n1:7002"}; });
  stage.run(5 * second);
  stage.kill(later);
  stage.start(rebuilt);
  stage.start(member);
  stage.run(5 * second);
  (void)stage.ask(rebuilt, {wire::CommandCode::begin_restore, 0, "", {cut, ""}, 0});
  stage.run(second);
  stage.kill(rebuilt);
  stage.cut_power(member);
  stage.start(member);
  stage.start(later);
  stage.run(10 * second);
  stage.expect(stage.view(member).peers.size() == 1 && stage.view(later).peers.size() == 1, "R8.3",
               "a cluster has merged with its predecessor");
}

constexpr std::array of_operators = {
    Scenario{"predecessor_returns",
             "a restored cluster refuses even a node that joined the old one after the backup",
             predecessor_returns},
    Scenario{"one_link_is_down", "a member that another one hears is not forgotten without --force",
             one_link_is_down},
    Scenario{"refused_keeps_its_log",
             "a refused node keeps the writes that only it has, whatever its log budget",
             refused_keeps_its_log},
    Scenario{"never_heard_of",
             "the writes of a forgotten member can be salvaged, even if no other has any of them",
             never_heard_of},
    Scenario{"joins_who_is_forgotten",
             "a node that joined a forgotten member gives the writes that it got there",
             joins_who_is_forgotten},
    Scenario{"meets_who_came_later",
             "a node that joined after a seal knows the sealed origins as the others do",
             meets_who_came_later},
    Scenario{"traced_write",
             "each node records a traced write once, also from the log of another node",
             traced_write},
    Scenario{"saved_and_lost_power", "salvaged writes are on disk before a member confirms them",
             saved_and_lost_power},
};

}  // namespace

std::span<const Scenario> scenarios_of_operators() { return of_operators; }

}  // namespace starling::sim
