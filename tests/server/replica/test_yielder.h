// A Yielder for tests of long commands.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "server/replica/base/yielder.h"

namespace starling::test {

// Each turn ends at once. A function of the test runs between two turns, and decides whether the
// command goes on.
class TestTurns final : public replica::Yielder {
 public:
  explicit TestTurns(std::function<bool()> others) : others_(std::move(others)) {}

  [[nodiscard]] std::size_t ops_per_part() const override { return 1; }
  [[nodiscard]] bool should_yield() override { return true; }
  [[nodiscard]] std::optional<replica::Now> yield() override {
    return others_() ? std::optional(replica::Now{}) : std::nullopt;
  }
  [[nodiscard]] std::optional<replica::Now> yield_until_writable() override { return yield(); }
  [[nodiscard]] std::optional<replica::Now> run_off_thread(
      const std::function<void()>& work) override {
    work();
    return yield();
  }
  [[nodiscard]] bool ask_for_checkpoint() override { return has_checkpoints; }

  bool has_checkpoints = true;  // the function of the test runs them

 private:
  std::function<bool()> others_;
};

}  // namespace starling::test
