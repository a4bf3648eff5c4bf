#include "server/replica/base/deadline_clocks.h"

#include <cstdlib>

#include <doctest/doctest.h>

#include "crdt/deadline.h"

namespace starling::test {
namespace {

using replica::DeadlineClocks;
using replica::Now;

constexpr std::uint64_t second_us = 1'000'000;
constexpr Origin us{1, 5, 1};
constexpr Origin peer{2, 5, 1};

Now at(std::uint64_t seconds, std::int64_t wall_ahead_ms = 0) {
  return {seconds * second_us,
          static_cast<std::uint64_t>(static_cast<std::int64_t>(1'800'000'000'000 + seconds * 1000) +
                                     wall_ahead_ms)};
}

DeadlineClocks started(std::string_view remembered = {}) {
  DeadlineClocks clocks;
  clocks.recover(remembered, at(0));
  clocks.begin(us);
  return clocks;
}

DottedCell deadline_by(const Origin& writer, std::uint64_t unix_ms) {
  DottedCell cell;
  cell.assign({{writer, 1}, 0, encode_deadline(static_cast<std::int64_t>(unix_ms))});
  return cell;
}

}  // namespace

TEST_CASE("clocks that agree need no offsets") {
  DeadlineClocks clocks = started();
  clocks.heard(peer, at(1, 50).unix_ms, at(1));
  clocks.agree(0);
  CHECK(clocks.offsets() == nullptr);
  CHECK(clocks.to_send(at(1)).empty());
}

TEST_CASE("a deadline is read on the clock of the process that wrote it") {
  DeadlineClocks clocks = started();
  clocks.heard(peer, at(1, -60'000).unix_ms, at(1));
  REQUIRE(clocks.offsets() != nullptr);
  const std::uint64_t written = at(1, -60'000).unix_ms + 30'000;
  CHECK(deadline_of(deadline_by(peer, written), clocks.offsets()) == at(31).unix_ms);
  CHECK(deadline_of(deadline_by(us, written), clocks.offsets()) == written);
}

TEST_CASE("a value outlives a deadline if it was clearly written after it") {
  constexpr std::int64_t ends_ms = 1'800'000'000'000;
  const auto outlives = [](std::int64_t written_ms, std::int64_t set_ms, std::int64_t now_ms,
                           std::uint64_t writer = us.node) {
    const auto stamp = [](std::int64_t after_ms) {
      return hlc_at(static_cast<std::uint64_t>(ends_ms + after_ms));
    };
    DottedCell deadline;
    deadline.assign({{peer, 1}, stamp(set_ms), encode_deadline(ends_ms)});
    return replica::outlives(stamp(written_ms), writer, deadline, ends_ms + now_ms, nullptr);
  };
  CHECK(outlives(2001, -10'000, 5000));
  CHECK_FALSE(outlives(3000, -10'000, 5000, peer.node));  // its clock was set back before
  CHECK_FALSE(outlives(2000, -10'000, 5000));             // within the doubt about timestamps
  CHECK_FALSE(outlives(3000, 4000, 5000));       // the deadline was set later, for a past time
  CHECK_FALSE(outlives(60'000, -10'000, 5000));  // stamped by a clock that is ahead
}

TEST_CASE("our clock goes on when somebody sets the wall clock") {
  DeadlineClocks clocks = started();
  for (std::uint64_t s = 1; s <= 100; ++s) {
    clocks.follow(at(s, 3'600'000));
  }
  const std::int64_t gained = clocks.now_ms(at(100)) - static_cast<std::int64_t>(at(100).unix_ms);
  CHECK(gained >= 0);
  CHECK(gained <= 50);  // 0.5 ms per second
}

TEST_CASE("a later reading of a clock that seems to be behind is a slow message") {
  DeadlineClocks clocks = started();
  clocks.heard(peer, at(1, 5000).unix_ms, at(1));
  clocks.heard(peer, at(2, 4300).unix_ms, at(2));
  CHECK(clocks.offsets()->ahead_ms(peer) >= 4990);
}

TEST_CASE("members tell each other of clocks that only they have heard") {
  DeadlineClocks clocks = started();
  clocks.heard(peer, at(1, -60'000).unix_ms, at(1));
  const auto message = clocks.to_send(at(5));
  REQUIRE(message.size() == 1);
  CHECK(message.front() == wire::ProcessClock{peer, at(5, -60'000).unix_ms});
  DeadlineClocks other;
  other.recover({}, at(5));
  other.begin({3, 5, 1});
  other.merge_reported(message, at(5));
  CHECK(other.offsets()->ahead_ms(peer) == -60'000);
}

TEST_CASE("a clock that agrees is told only while some wall clocks differ") {
  DeadlineClocks clocks = started();
  clocks.heard(peer, at(1).unix_ms, at(1));
  clocks.agree(0, 300);
  CHECK(clocks.to_send(at(5)).empty());
  const std::uint64_t revision = clocks.revision();
  clocks.agree(0, 60'000);
  CHECK(clocks.revision() > revision);
  CHECK(clocks.to_send(at(5)) == std::vector{wire::ProcessClock{peer, at(5).unix_ms}});
  CHECK(clocks.offsets() == nullptr);
}

TEST_CASE("a node remembers over a restart how far clocks were off") {
  DeadlineClocks clocks = started();
  CHECK(clocks.changed());  // the clock has just begun
  clocks.heard(peer, at(1, -60'000).unix_ms, at(1));
  clocks.follow(at(2, 30'000));
  CHECK(clocks.changed());
  clocks.follow(at(4, 30'000));
  CHECK_FALSE(clocks.changed());
  DeadlineClocks later;
  later.recover(clocks.encode(), at(10, 30'000));
  later.begin({1, 6, 1});
  CHECK(std::abs(later.offsets()->ahead_ms(us) + 30'000) <= 2);
  CHECK(std::abs(later.offsets()->ahead_ms(peer) + 90'000) <= 2);
  CHECK(started("damaged").offsets() == nullptr);
}

TEST_CASE("a report of a slow clock counts only for a process that was not heard") {
  constexpr Origin ended{2, 4, 1};
  DeadlineClocks clocks = started();
  clocks.heard(peer, at(1).unix_ms, at(1));
  clocks.merge_slow({{us, 5000}, {peer, 5000}, {ended, 60'000}, {ended, 30'000}});
  CHECK(clocks.slow().to_send() == std::vector{wire::SlowClock{ended, 60'000}});
  CHECK(clocks.offsets()->ahead_ms(ended) == -60'000);

  clocks.merge_reported({{ended, at(1).unix_ms}}, at(1));
  clocks.follow(at(2));
  CHECK(clocks.slow().to_send().empty());
}

TEST_CASE("a start with a wall clock that was never set makes no earlier process slow") {
  constexpr Origin next{1, 6, 1};
  DeadlineClocks clocks;
  clocks.recover(started().encode(), {0, 1000});
  clocks.begin(next);
  clocks.agree(clocks.ahead_ms(at(2).unix_ms, at(2)));
  clocks.follow(at(2));
  REQUIRE(clocks.slow().behind_ms().size() == 1);
  CHECK(clocks.slow().behind_ms().contains(next));
}

TEST_CASE("the errors of slow starts do not add up") {
  std::string remembered;
  std::string slow;
  for (std::uint32_t epoch = 1; epoch <= 4; ++epoch) {
    DeadlineClocks clocks;
    clocks.recover(remembered, at(0, -600'000), slow);
    clocks.begin({1, epoch, 1});
    clocks.agree(clocks.ahead_ms(at(2).unix_ms, at(2)));
    clocks.follow(at(2));
    CHECK(clocks.offsets()->ahead_ms({1, 1, 1}) > -601'000);
    remembered = clocks.encode();
    slow = clocks.slow().encode();
  }
}

TEST_CASE("the list of slow clocks is bounded, and drops the oldest process") {
  replica::SlowClocks clocks;
  for (std::uint32_t epoch = 0; epoch <= wire::max_process_clocks; ++epoch) {
    CHECK(clocks.note_measured({1, epoch, 1}, 5000));
  }
  CHECK_FALSE(clocks.note_reported({{1, 0, 1}, UINT64_MAX}));
  replica::SlowClocks later;
  later.recover(clocks.encode());
  CHECK(later.behind_ms().size() == wire::max_process_clocks);
  CHECK(later.behind_ms().begin()->first.epoch == 1);
}

TEST_CASE("entries are stamped by the time that members agree on") {
  DeadlineClocks clocks = started();
  clocks.agree(0);
  CHECK(clocks.stamp_ms(at(5, 400)) == at(5, 400).unix_ms);
  CHECK(clocks.stamp_ms(at(5, 3'600'000)) == at(5).unix_ms);
  clocks.agree(-60'000);
  CHECK(clocks.stamp_ms(at(5)) == at(5, -60'000).unix_ms);
}

TEST_CASE("no offset makes a key expire that is persistent") {
  DeadlineClocks clocks = started();
  clocks.heard(peer, at(1, 60'000).unix_ms, at(1));
  CHECK_FALSE(
      deadline_of(deadline_by(peer, static_cast<std::uint64_t>(never_expires)), clocks.offsets()));
}

}  // namespace starling::test
