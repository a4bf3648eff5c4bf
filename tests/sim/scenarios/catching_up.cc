// A node has missed the writes of several others, which depend on each other in turn.
#include <array>
#include <string>
#include <vector>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

namespace starling::sim {
namespace {

constexpr std::size_t rounds = 200;
constexpr std::size_t entry_bytes = 2000;
constexpr std::size_t small_window_bytes = 64u << 10;

// Three nodes write 1.2 MB while a fourth one is down.
class InterleavedWrites {
 public:
  InterleavedWrites(Stage& stage, std::size_t hold_bytes) : stage_(stage) {
    const auto small_window = [](replica::Config& config) {
      config.window_bytes = small_window_bytes;
    };
    writers_ = {stage.node(small_window), stage.node(small_window), stage.node(small_window)};
    late_ = stage.node([&](replica::Config& config) {
      small_window(config);
      config.hold_bytes = hold_bytes;
    });
    stage.settle();
    stage.run(second);
    stage.kill(late_);
    for (std::size_t i = 0; i < rounds * writers_.size(); ++i) {
      stage.set(writers_[i % writers_.size()], "k", std::string(entry_bytes, 'x'));
      stage.run(5 * ms);
    }
    stage.set(writers_[0], "k", "last");
    stage.run(second);
  }

  void slow_one_writer() { stage_.cluster().network.slow(writers_[0], 20 * ms); }

  void restart_writers() {
    for (const NodeIndex writer : writers_) {
      stage_.kill(writer);
      stage_.start(writer);
    }
    stage_.run(3 * second);
  }

  // Starts the fourth node. `max_percent` compares the bytes on all links with those of the
  // values.
  void expect_catch_up(std::uint64_t max_us, std::uint64_t max_percent) {
    const std::uint64_t before = stage_.cluster().network.bytes();
    stage_.start(late_);
    std::uint64_t us = 0;
    for (; us < 60 * second && is_behind(); us += 10 * ms) {
      stage_.run(10 * ms);
    }
    const std::uint64_t percent = (stage_.cluster().network.bytes() - before) * 100 /
                                  (rounds * writers_.size() * entry_bytes);
    stage_.expect(us <= max_us && percent <= max_percent, "R6.1",
                  "the node needs " + std::to_string(us / ms) + " ms and " +
                      std::to_string(percent) + " % of the bytes to catch up");
    stage_.expect_value(late_, "k", "last");
  }

 private:
  bool is_behind() {
    return !stage_.cluster().failed() &&
           !stage_.view(writers_[0]).applied.leq(stage_.view(late_).applied);
  }

  Stage& stage_;
  std::vector<NodeIndex> writers_;
  NodeIndex late_ = 0;
};

// Two writers could push all their entries before the third has pushed a few.
void interleaved_pushes(Stage& stage) {
  InterleavedWrites writes(stage, 4 * small_window_bytes);
  writes.slow_one_writer();
  writes.expect_catch_up(200 * ms, 120);
}

// An answer to a pull is twice as large as the hold buffer, so most of it is dropped.
void interleaved_pulls(Stage& stage) {
  InterleavedWrites writes(stage, small_window_bytes);
  writes.restart_writers();
  writes.expect_catch_up(2 * second, 400);
}

constexpr std::array of_catching_up = {
    Scenario{"interleaved_pushes", "writers whose entries wait for each other push them once",
             interleaved_pushes},
    Scenario{"interleaved_pulls",
             "origins that wait for each other share the hold buffer, and no pull takes a timeout",
             interleaved_pulls},
};

}  // namespace

std::span<const Scenario> scenarios_of_catching_up() { return of_catching_up; }

}  // namespace starling::sim
