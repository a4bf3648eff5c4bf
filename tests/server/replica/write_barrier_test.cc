// The barrier of `kvctl wait converged`.
#include "server/replica/write_barrier.h"

#include "tests/server/replica/test_cluster.h"

namespace starling::test {
namespace {

// Asks one node again and again, as kvctl does.
struct BarrierCaller {
  bool has_passed(const std::vector<const replica::Link*>& links) {
    now.monotonic_us += 1000;
    const std::string answer = replica::check_barrier(token, 1, applied, links, now);
    const std::size_t begin = answer.find(":\"") + 2;
    token = answer.substr(begin, answer.find('"', begin) - begin);
    return answer.contains(R"("passed":true)");
  }
  void hear_echo(replica::Link& link) const {
    link.timing.round_trip.heard({.sent_us = 1, .heard_us = now.monotonic_us + 1, .held_us = 0},
                                 now.monotonic_us + 2);
  }

  VersionVector applied;
  replica::Now now;
  std::string token;
};

TEST_CASE(
    "a barrier waits for the earlier writes of a member that connects late, and for no later "
    "ones") {
  const Origin writer{.node = 3};
  BarrierCaller caller;
  replica::Link early;
  early.node = 2;
  CHECK_FALSE(caller.has_passed({&early}));
  caller.hear_echo(early);
  CHECK(caller.has_passed({&early}));

  replica::Link late;
  late.node = 3;
  CHECK_FALSE(caller.has_passed({&early, &late}));
  late.applied.advance({writer, 5});
  caller.hear_echo(late);
  CHECK_FALSE(caller.has_passed({&early, &late}));

  late.applied.advance({writer, 9});
  caller.applied.advance({writer, 5});
  CHECK_FALSE(caller.has_passed({&early, &late}));
  early.applied.advance({writer, 5});
  CHECK(caller.has_passed({&early, &late}));
}

}  // namespace
}  // namespace starling::test
