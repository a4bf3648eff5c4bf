// A node reads small objects into memory after a start, and no answer shows it (R5.3).
#include <array>
#include <cstdint>
#include <string_view>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

// Returns a node that has restarted after this write. Its first page is read, and on its way.
NodeIndex begin_preload(Stage& stage, std::string_view write) {
  const NodeIndex node = stage.node([](replica::Config& config) {
    config.preloads = true;
    config.whole_object_rows = 4;
  });
  stage.settle();
  (void)stage.redis(node, write);
  stage.checkpoint(node);
  stage.kill(node);
  stage.cluster().delay_preloads(5 * second);
  stage.start(node);
  stage.run(second);
  return node;
}

void expect_after_preload(Stage& stage, NodeIndex node, std::string_view read, std::int64_t n) {
  stage.run(11 * second);
  stage.expect_redis(node, read, wire::Result(n));
}

void delete_during_preload(Stage& stage) {
  const NodeIndex node = begin_preload(stage, "SADD s a");
  (void)stage.redis(node, "DEL s");
  stage.checkpoint(node);
  expect_after_preload(stage, node, "SCARD s", 0);
}

void flush_during_preload(Stage& stage) {
  const NodeIndex node = begin_preload(stage, "SADD s a");
  stage.cluster().delay_checkpoints(node, 60 * second);
  (void)stage.redis(node, "FLUSHALL");
  expect_after_preload(stage, node, "SCARD s", 0);
}

void preload_of_large_set(Stage& stage) {
  expect_after_preload(stage, begin_preload(stage, "SADD s a b c d e f"), "SCARD s", 6);
}

constexpr std::array of_preloads{
    Scenario{"delete_during_preload", "a preload does not bring back a key that was deleted",
             delete_during_preload},
    Scenario{"flush_during_preload", "a preload does not bring back a key that was flushed",
             flush_during_preload},
    Scenario{"preload_of_large_set", "a set that is too large for the preload keeps all members",
             preload_of_large_set},
};

}  // namespace

std::span<const Scenario> scenarios_of_preloads() { return of_preloads; }

}  // namespace starling::sim
