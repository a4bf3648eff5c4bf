// Steps that the scenarios of state transfers share.
#pragma once

#include <cstddef>
#include <string>

#include "tests/sim/scenarios/stage.h"

namespace starling::sim {

// Truncates the log at every checkpoint, even if members lack its entries.
inline void forgetful(replica::Config& config) { config.log_budget_bytes = 0; }

// Truncates the log. The latest entries are also in memory, and a restart drops those.
inline void cut_log(Stage& stage, NodeIndex node) {
  stage.run(2 * second);  // until everything is synced
  stage.checkpoint(node);
  stage.run(2 * second);
  const auto view = stage.view(node);
  stage.expect(stage.cluster().disk(node).bounds().first > view.state_position, "R7.4",
               "n" + std::to_string(node) + " keeps a log for which it has no budget");
  stage.kill(node);
  stage.start(node);
}

inline void expect_taken_over(Stage& stage, NodeIndex node) {
  stage.expect(stage.cluster().up(node) && stage.view(node).state_syncs > 0, "sim",
               "n" + std::to_string(node) + " was healed by a log: this scenario proves nothing");
}

// A state is sent in many slices.
inline void small_slices(replica::Config& config) {
  forgetful(config);
  config.window_bytes = 200;
}

// Counts the slices of a state that reach a node, as long as it lives.
class SliceCounter {
 public:
  SliceCounter(Stage& stage, NodeIndex node) : stage_(stage) {
    stage.cluster().network.drop(
        [this, node](std::size_t, std::size_t to, const wire::PeerMessage& message) {
          slices_ += to == node && std::holds_alternative<wire::StateRows>(message) ? 1 : 0;
          return false;
        });
  }
  SliceCounter(const SliceCounter&) = delete;
  SliceCounter& operator=(const SliceCounter&) = delete;
  ~SliceCounter() { stage_.cluster().network.drop({}); }

  void run_until(std::size_t slices) {
    for (int turns = 0; slices_ < slices && turns < 60'000; ++turns) {
      stage_.run(ms);
    }
    expect_at_least(slices);
  }
  void expect_at_least(std::size_t slices) {
    stage_.expect(slices_ >= slices, "sim", "the state came in too few slices");
  }

 private:
  Stage& stage_;
  std::size_t slices_ = 0;
};

}  // namespace starling::sim
