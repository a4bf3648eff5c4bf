// The base class of random histories: two groups that exchange entries, with checkpoints, restarts
// and evictions. Derived classes add the writes and the checks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <random>
#include <utility>

#include <doctest/doctest.h>

#include "tests/server/replica/test_group.h"

namespace starling::test {

class TwoGroups {
 public:
  TwoGroups(const TwoGroups&) = delete;
  TwoGroups& operator=(const TwoGroups&) = delete;
  virtual ~TwoGroups() = default;

 protected:
  TwoGroups(std::uint32_t seed, const replica::Group::Limits& first,
            const replica::Group::Limits& second)
      : random_(seed), groups_{TestGroup(1, first), TestGroup(2, second)} {}

  // Checks that the derived rows match the cells.
  virtual void check_rows(TestGroup& at) = 0;

  int below(int bound) { return std::uniform_int_distribution<int>(0, bound - 1)(random_); }
  TestGroup& any_group() { return groups_[static_cast<std::size_t>(below(2))]; }

  // Choices 0 to 4 are: entries of the other group, a step of a checkpoint (1 and 2), a restart, an
  // eviction. False for any other choice, which belongs to the caller.
  bool disturb(int choice, TestGroup& at) {
    switch (choice) {
      case 0:
        any_group().pull_from(any_group());
        return true;
      case 1:
      case 2:
        step_checkpoint(at);
        return true;
      case 3:
        if (below(4) == 0) {
          at.restart();
        }
        return true;
      case 4:
        at->memtable().eviction().evict();
        return true;
      default:
        return false;
    }
  }

  static void end_checkpoint(TestGroup& at) {
    if (at.writing()) {
      at.write();
    }
    if (at.written()) {
      at.told();
    }
  }

  std::mt19937 random_;
  TestGroup groups_[2];

 private:
  void step_checkpoint(TestGroup& at) {
    if (at.written()) {
      at.told();
      if (at->memtable().checkpoints().freezing()) {
        FAIL("the checkpoint did not end");
      }
    } else if (at.writing()) {
      at.store().fail_checkpoints = below(4) == 0;
      at.write();
      if (!std::exchange(at.store().fail_checkpoints, false)) {
        check_rows(at);
      }
    } else {
      at.freeze();
    }
  }
};

}  // namespace starling::test
