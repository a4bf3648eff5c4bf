// An operator chooses the leader of strong keys, or lets it follow the callers (R10.12, I16).
#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <numbers>
#include <set>
#include <string>
#include <vector>

#include "server/replica/strong/leader_placement.h"
#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/strong_stage.h"

namespace starling::sim {
namespace {

using replica::LeaderPlacement;
using RoundTripTable = std::array<std::array<std::uint64_t, 3>, 3>;

constexpr RoundTripTable three_regions{
    {{0, 70 * ms, 140 * ms}, {70 * ms, 0, 80 * ms}, {140 * ms, 80 * ms, 0}}};

// ---------------------------------------------------------------- whole nodes

wire::Command lead_command(std::vector<std::string> args) {
  return {wire::CommandCode::strong, 0, "", std::move(args), 0};
}

void voters_in_three_regions(Stage& stage, std::size_t nodes) {
  strong_cluster(stage, nodes);
  for (NodeIndex one = 0; one < 3; ++one) {
    for (NodeIndex other = 0; other < one; ++other) {
      stage.cluster().network.set_distance(one, other, three_regions[one][other] / 2);
    }
  }
  stage.run(3 * second);
}

// Draws IDs at these nodes, without waiting for the answers.
void draw_ids(Stage& stage, const std::vector<NodeIndex>& nodes, std::uint64_t for_us,
              std::uint64_t pause_us, std::vector<LaterAnswer>& answers) {
  for (std::uint64_t passed_us = 0; passed_us < for_us; passed_us += pause_us) {
    for (const NodeIndex node : nodes) {
      answers.push_back(stage.begin(node, "INCR s:id"));
    }
    stage.run(pause_us);
  }
}

void expect_each_id_once(Stage& stage, const std::vector<LaterAnswer>& answers) {
  stage.run(2 * second);
  std::set<std::int64_t> ids;
  for (const LaterAnswer& answer : answers) {
    const auto* id = *answer ? std::get_if<std::int64_t>(&(*answer)->results.back()) : nullptr;
    stage.expect(id != nullptr && ids.insert(*id).second && *id <= std::ssize(answers), "R10.12",
                 "a request beside a handover is answered " + text_of(answer));
  }
}

void expect_leader(Stage& stage, NodeIndex node, const std::string& when) {
  stage.expect(strong_leader(stage.cluster()) == node, "I16",
               "n" + std::to_string(node) + " does not lead " + when);
}

void chosen_leader(Stage& stage) {
  voters_in_three_regions(stage, 4);
  std::vector<LaterAnswer> answers;
  for (const NodeIndex chosen : {0U, 2U, 1U, 1U, 0U}) {
    wire::Request request;
    request.commands = {lead_command({"lead", stage.cluster().name(chosen)})};
    stage.cluster().request(3, request, [](const wire::Response&) {});
    draw_ids(stage, {0, 1, 2, 3}, 2 * second, 30 * ms, answers);
    expect_leader(stage, chosen, "2 s after it was chosen");
  }
  expect_each_id_once(stage, answers);
  expect_text(stage, stage.ask(1, lead_command({"lead", "n3"})), "is no voter", "R10.12");
  stage.cluster().disk(2).set_full(true);
  stage.run(3 * second);
  expect_text(stage, stage.ask(1, lead_command({"lead", "n2"})), "cannot lead now", "R10.12");
  stage.kill(2);
  stage.run(second);
  expect_text(stage, stage.ask(1, lead_command({"lead", "n2"})), "no connected", "R10.12");
  expect_leader(stage, 0, "after the refusals");
}

void leader_follows_callers(Stage& stage) {
  voters_in_three_regions(stage, 3);
  std::vector<LaterAnswer> answers;
  (void)stage.ask(0, lead_command({"lead", "n0"}));
  draw_ids(stage, {2}, 45 * second, second, answers);
  expect_leader(stage, 0, "although it was chosen");
  (void)stage.ask(1, lead_command({"follow"}));
  draw_ids(stage, {2}, 35 * second, 200 * ms, answers);
  expect_leader(stage, 2, "although all calls come from there");
  stage.kill(1);
  stage.start(1);
  stage.expect(stage.view(1).strong->follows_callers, "R10.12", "a restart forgets `lead auto`");
  draw_ids(stage, {0}, 280 * second, second, answers);
  expect_leader(stage, 2, "for five minutes");
  draw_ids(stage, {0}, 35 * second, 200 * ms, answers);
  expect_leader(stage, 0, "although all calls have come from there for five minutes");
  expect_each_id_once(stage, answers);
  (void)stage.ask(1, lead_command({"lead", "n0"}));
  stage.expect(!stage.view(1).strong->follows_callers, "R10.12", "`lead NODE` leaves `auto` on");
}

// ---------------------------------------------------------------- a day

// Whole nodes would need minutes for a day. So only the LeaderPlacement of each voter runs here,
// with clients that wait for each answer, and a handover takes no time.
struct Day {
  double mean_ms = 0;  // of a client
  std::size_t moves = 0;
};
// The number of clients in a region, in a window of the day.
using Demand = std::function<double(std::size_t region, std::uint64_t window)>;
constexpr std::uint64_t windows_per_day = 86'400 * second / LeaderPlacement::window_us;

double call_latency_us(const RoundTripTable& table, std::size_t caller, std::size_t leader) {
  auto to_voters_us = table[leader];
  std::ranges::sort(to_voters_us);
  return static_cast<double>(table[caller][leader] + to_voters_us[1]);
}

Day play_day(Stage& stage, const RoundTripTable& table, const Demand& demand, bool follows = true) {
  constexpr std::array<std::uint64_t, 3> voters{0, 1, 2};
  std::array placements{LeaderPlacement(0), LeaderPlacement(1), LeaderPlacement(2)};
  Random random(1);
  std::uint64_t leader = 0;
  std::uint64_t moved_us = 0;
  double total_us = 0;
  double total_clients = 0;
  Day day;
  for (std::uint64_t window = 0; window < windows_per_day; ++window) {
    for (const std::uint64_t region : voters) {
      const double clients =
          demand(region, window) * static_cast<double>(random.between(70, 130)) / 100;
      const double latency_us = call_latency_us(table, region, leader);
      total_us += clients * latency_us;
      total_clients += clients;
      // A tenth of the calls gives the same proportions.
      for (auto calls = std::lround(clients * 1e6 / std::max(latency_us, 5e4)); calls > 0;
           --calls) {
        placements[leader].note_call(region);
      }
      const auto& row = table[region];
      placements[leader].note_round_trips(region, {{{0, row[0]}, {1, row[1]}, {2, row[2]}}});
    }
    const replica::Now now{(window + 1) * LeaderPlacement::window_us, 0};
    const std::uint64_t before = leader;
    for (const std::uint64_t voter : voters) {
      const std::array others{(voter + 1) % 3, (voter + 2) % 3};
      leader = placements[voter]
                   .choose({follows, voter == before, voters, others}, now)
                   .value_or(leader);
    }
    if (leader != before) {
      stage.expect(day.moves++ == 0 || now.monotonic_us >= moved_us + 300 * second, "I16",
                   "the leader moves twice within five minutes");
      moved_us = now.monotonic_us;
    }
  }
  day.mean_ms = total_us / total_clients / 1000;
  return day;
}

void expect_moves(Stage& stage, const Day& day, std::size_t min, std::size_t max,
                  const std::string& workload) {
  const std::string outcome = workload + ": " + std::to_string(day.moves) + " moves in a day, " +
                              std::to_string(std::lround(day.mean_ms)) + " ms for a call";
  stage.cluster().note(outcome);
  stage.expect(day.moves >= min && day.moves <= max, "I16", outcome);
}

void day_in_three_regions(Stage& stage) {
  const Demand sun = [](std::size_t region, std::uint64_t window) {
    const double turn =
        static_cast<double>(window) / windows_per_day - static_cast<double>(region) / 3;
    return 1 + 10 * std::max(0.0, std::cos(2 * std::numbers::pi * turn));
  };
  const Day fixed = play_day(stage, three_regions, sun, false);
  const Day following = play_day(stage, three_regions, sun);
  expect_moves(stage, fixed, 0, 0, "a fixed leader");
  expect_moves(stage, following, 2, 4, "demand that follows the sun");
  stage.expect(following.mean_ms < 0.8 * fixed.mean_ms, "R10.12", "the moves gain less than 20 %");

  const auto expect_day = [&](const std::string& workload, std::size_t min, std::size_t max,
                              const Demand& demand, const RoundTripTable& table = three_regions) {
    expect_moves(stage, play_day(stage, table, demand), min, max, workload);
  };
  expect_day("90 % far away", 1, 1, [](auto region, auto) { return std::array{1, 0, 9}[region]; });
  expect_day("two equal regions", 0, 0, [](auto region, auto) { return region < 2 ? 5 : 0; });
  expect_day("a slight majority far away", 0, 0,
             [](auto region, auto) { return std::array{4, 9, 0}[region]; });
  expect_day("bursts of 20 s far away", 0, 0, [](auto region, auto window) {
    return region == (window % 60 >= 58 ? 2U : 0U) ? 5 : 0;
  });
  expect_day("demand that changes sides each minute", 1, 288,
             [](auto region, auto window) { return region == window / 6 % 2 * 2 ? 5 : 0; });
  expect_day("one data centre", 0, 0, [](auto region, auto) { return region == 2 ? 5 : 0; },
             {{{0, ms, ms}, {ms, 0, ms}, {ms, ms, 0}}});
}

constexpr std::array of_leaders{
    Scenario{"chosen_leader", "the chosen voter takes over, and every request runs once",
             chosen_leader},
    Scenario{"leader_follows_callers",
             "the leader moves to its callers, stays for five minutes, and loses no request",
             leader_follows_callers},
    Scenario{"day_in_three_regions", "the leader follows lasting demand, and ignores noise",
             day_in_three_regions},
};

}  // namespace

std::span<const Scenario> scenarios_of_leaders() { return of_leaders; }

}  // namespace starling::sim
