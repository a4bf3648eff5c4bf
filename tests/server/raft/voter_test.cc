// A voter by itself. The simulator runs several (tests/sim/scenarios/voters.cc).
#include "server/raft/voter.h"

#include <doctest/doctest.h>

#include "tests/sim/base/random.h"

namespace starling::strong {
namespace {

constexpr Dot instance{{.node = 99, .epoch = 1}, 0};

// Numbers near those of the voter reach more of the library than large ones.
RaftMessage random_message(sim::Random& random, const RaftState& state) {
  const auto near = [&](std::uint64_t n) {
    return random.chance(0.01) ? UINT64_MAX : std::max<std::uint64_t>(n + random.below(5), 3) - 3;
  };
  const auto term = [&] { return random.chance(0.6) ? state.term() : near(state.term()); };
  const auto index = [&] { return near(state.last_index()); };
  const auto point = [&] { return LogPoint{index(), term()}; };
  const auto coin = [&] { return random.chance(0.5); };
  switch (random.below(8)) {
    case 0:
      return {instance, term(), VoteRequest{point(), coin(), coin()}};
    case 1:
    case 2:
      return {instance, term(), VoteReply{coin(), coin()}};
    case 3:
      return {instance, term(),
              Append{point(), index(),
                     coin() ? std::optional(RaftEntry{term(), nullptr}) : std::nullopt}};
    case 4:
      return {instance, term(), RaftSnapshot{point(), 0}};
    case 5:
      return {instance, term(), Handover{point()}};
    default:
      return {instance, term(), AppendReply{coin() ? 0 : index(), index()}};
  }
}

void win_election(Voter& voter, std::uint64_t now_ms) {
  voter.advance({}, now_ms);
  voter.receive(2, {instance, voter.state().term() + 1, VoteReply{true, true}}, {}, now_ms);
  voter.receive(2, {instance, voter.state().term(), VoteReply{true, false}}, {}, now_ms);
}

TEST_CASE("no message reaches an assertion of libraft, and the writes rebuild the state") {
  int ticks_as_leader = 0;
  std::uint64_t invalid = 0;
  for (std::uint64_t seed = 1; seed <= 2'000; ++seed) {
    CAPTURE(seed);
    sim::Random random(seed);
    RaftState disk(instance);
    Voter voter({1, {1, 2, 3}}, disk, 0);
    VersionVector applied;
    std::uint64_t now_ms = 0;
    for (std::uint64_t tick = 1; tick <= 200; ++tick) {
      now_ms += random.below(30);
      if (random.chance(0.03)) {
        win_election(voter, now_ms += 1'300);
      }
      voter.receive(random.below(5), random_message(random, voter.state()), applied, now_ms);
      voter.advance(applied, now_ms);
      const std::uint64_t base = voter.state().last_dot(voter.state().last_index());
      (void)voter.propose({base, base + 1, {}, "batch"}, now_ms);
      applied.advance({instance.origin, base});
      voter.trim(applied, random.below(1'000));
      if (const auto write = voter.end_tick(tick)) {
        disk.apply(*write);
      }
      voter.synced(tick);
      (void)voter.take_messages();
      ticks_as_leader += voter.leader() == 1 ? 1 : 0;
    }
    invalid += voter.invalid_messages();
    const RaftState& state = voter.state();
    REQUIRE(disk.term() == state.term());
    REQUIRE(disk.voted_for() == state.voted_for());
    REQUIRE(disk.last_index() == state.last_index());
    for (auto index = state.snapshot().end.index + 1; index <= state.last_index(); ++index) {
      REQUIRE(disk.at(index).term == state.at(index).term);
      REQUIRE(disk.at(index).batch == state.at(index).batch);
    }
  }
  CHECK(ticks_as_leader > 1'000);
  CHECK(invalid > 1'000);
}

TEST_CASE("a sole voter commits a batch at its sync, also after a restart") {
  RaftState disk(instance);
  Voter voter({1, {1}}, disk, 0);
  REQUIRE(voter.propose({0, 3, {}, "batch"}, 0));
  disk.apply(voter.end_tick(7).value());
  voter.synced(6);
  CHECK(voter.committed({}).empty());
  voter.synced(7);
  CHECK(voter.committed({}).size() == 1);

  Voter restarted({1, {1}}, disk, 0);
  CHECK(restarted.end_tick(8).has_value());
  restarted.synced(8);
  REQUIRE(restarted.committed({}).size() == 1);
  CHECK(restarted.committed({}).front()->entry == "batch");
}

TEST_CASE("messages behind a sync that never ends take bounded memory") {
  Voter voter({1, {1, 2, 3}}, RaftState(instance), 0);
  for (std::uint64_t tick = 1; tick <= 10'000; ++tick) {
    voter.receive(2, {instance, 1, Append{{1, 1}, 1}}, {}, tick);
    (void)voter.end_tick(tick);
  }
  CHECK(voter.take_messages().empty());
  voter.synced(1);
  CHECK(voter.take_messages().size() == 256);
}

}  // namespace
}  // namespace starling::strong
