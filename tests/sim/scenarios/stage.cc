#include "tests/sim/scenarios/stage.h"

#include <optional>
#include <utility>

#include "tests/sim/base/describe.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/checkers/final_checks.h"
#include "tests/sim/world/operator.h"

namespace starling::sim {

using wire::Command;
using wire::CommandCode;
using wire::Result;

Stage::Stage(bool keep_trace) : cluster_({.seed = 1, .keep_lines = keep_trace}) {
  cluster_.network.weather.delay_min_us = ms;
  cluster_.network.weather.delay_max_us = ms;
  cluster_.sync_max_us = 0;
  cluster_.checkpoint_max_us = 0;
}

NodeIndex Stage::absent_node(const Change& change) {
  replica::Config config;
  config.name = "n" + std::to_string(cluster_.size());
  config.peer_address = config.name + ":7002";
  config.client_address = config.name + ":7001";
  if (cluster_.size() > 0) {
    config.join = {"n0:7002"};
  }
  config.checkpoint_age = std::chrono::hours(1);  // checkpoints only on request
  if (change) {
    change(config);
  }
  return cluster_.add(std::move(config));
}

NodeIndex Stage::node(const Change& change) {
  const NodeIndex node = absent_node(change);
  start(node);
  return node;
}

NodeIndex Stage::absent_copy(NodeIndex of) {
  const NodeIndex copy = absent_node();
  cluster_.restore(copy, cluster_.disk(of).backup());
  return copy;
}

void Stage::settle() {
  const std::string why = sim::settle(cluster_);
  expect(why.empty(), "liveness", "nothing is wrong, and " + why);
}

Result Stage::ask(NodeIndex node, Command command) {
  const std::string what = describe(command);
  const auto answer = sim::ask(cluster_, node, std::move(command));
  expect(answer.has_value(), "liveness", cluster_.name(node) + " does not answer \"" + what + "\"");
  return answer ? answer->results.front() : wire::Nil{};
}

Result Stage::redis(NodeIndex node, std::string_view line) {
  return ask(node, redis_command(line));
}

std::shared_ptr<std::optional<wire::Response>> Stage::begin(NodeIndex node, std::string_view line) {
  wire::Request request;
  request.commands = {redis_command(line)};
  auto answer = std::make_shared<std::optional<wire::Response>>();
  cluster_.request(node, std::move(request),
                   [answer](const wire::Response& response) { *answer = response; });
  return answer;
}

std::vector<Result> Stage::redis(NodeIndex node, std::uint64_t connection,
                                 const std::vector<std::string>& lines, std::uint8_t db) {
  wire::Request request;
  request.id = connection;
  for (const std::string& line : lines) {
    request.commands.push_back(redis_command(line, db));
  }
  const auto answer = sim::ask(cluster_, node, std::move(request));
  expect(answer.has_value(), "liveness", cluster_.name(node) + " does not answer " + lines.front());
  return answer ? answer->results : std::vector<Result>{};
}

void Stage::set(NodeIndex node, const std::string& key, const std::string& value) {
  const Result result = ask(node, {CommandCode::set, 0, key, {value}, 0});
  expect(result == Result(wire::Ok{}), "spec",
         "a set at " + cluster_.name(node) + " is answered " + describe(result));
}

void Stage::fill(NodeIndex node, std::size_t entries) {
  for (std::size_t i = 0; i < entries; ++i) {
    set(node, "filler" + std::to_string(i), "x");
  }
}

// A digest needs a snapshot, which begins with a checkpoint.
void Stage::checkpoint(NodeIndex node) { (void)ask(node, {CommandCode::status, 0, "", {}, 1}); }

void Stage::flood_memory(NodeIndex node) {
  for (int i = 0; i < 25; ++i) {
    set(node, "flood" + std::to_string(i), std::string(4000, 'x'));
    checkpoint(node);
  }
}

void Stage::forget(NodeIndex by, NodeIndex whom, Force force) {
  const Result result =
      ask(by, {CommandCode::forget, 0, "", {cluster_.name(whom)}, force == Force::yes ? 1 : 0});
  expect(result == Result(wire::Ok{}), "R8.2",
         cluster_.name(by) + " does not forget " + cluster_.name(whom) + ": " + describe(result));
  cluster_.judge().forgotten(whom);
}

void Stage::salvage(NodeIndex from, NodeIndex to) {
  std::optional<std::string> problem;
  sim::salvage(cluster_, from, to, [&](const std::string& what) { problem = what; });
  while (!problem && !cluster_.failed()) {
    run(100 * ms);
  }
  expect(problem && problem->empty(), "R8.2",
         "what only " + cluster_.name(from) + " has cannot be saved: " + problem.value_or(""));
  cluster_.judge().saved(from, to);
}

void Stage::expect(bool holds, std::string rule, std::string sentence) {
  if (!holds) {
    cluster_.judge().complain(std::move(rule), std::move(sentence));
  }
}

void Stage::expect_value(NodeIndex node, const std::string& key, const std::string& value) {
  const Result result = ask(node, {CommandCode::get, 0, key, {}, 0});
  expect(result == Result(value), "spec",
         key + " is " + describe(result) + " at " + cluster_.name(node) + ", not " + value);
}

void Stage::expect_redis(NodeIndex node, std::string_view line, const Result& wanted) {
  const Result result = redis(node, line);
  expect(same(result, wanted), "spec",
         cluster_.name(node) + " answers \"" + std::string(line) + "\" with " + describe(result) +
             ", not " + describe(wanted));
}

void Stage::expect_not_ready(NodeIndex node) {
  const Result result = ask(node, {CommandCode::get, 0, "any", {}, 0});
  const auto* error = std::get_if<wire::Error>(&result);
  expect(error != nullptr && error->code == wire::ErrorCode::not_ready, "R5.7",
         cluster_.name(node) + " should not be ready, and answers " + describe(result));
}

}  // namespace starling::sim
