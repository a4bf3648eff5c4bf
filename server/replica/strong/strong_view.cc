#include "server/replica/strong/strong_view.h"

#include <algorithm>

#include "server/replica/base/bytes_json.h"
#include "server/replica/base/clock.h"

namespace starling::replica {

std::size_t StrongView::connected_voters() const {
  return static_cast<std::size_t>(std::ranges::count_if(voters, &Voter::is_connected));
}

std::vector<Problem> StrongView::problems() const {
  constexpr std::uint64_t election_us = 2 * second_us;
  std::vector<Problem> found;
  if (without_leader_us >= election_us) {
    const bool has_majority = 2 * connected_voters() > voters.size();
    found.push_back(
        {Problem::Code::no_quorum,
         "strong keys are unavailable: this node hears no leader, and reaches " +
             std::to_string(connected_voters()) + " of " + std::to_string(voters.size()) +
             " voters; " +
             (has_majority ? "run `kvctl doctor` at each voter"
                           : "start them or repair the network; if they are lost for good, see "
                             "`kvctl strong voters --accept-loss`")});
  } else if (is_stalled) {
    found.push_back({Problem::Code::no_quorum,
                     "strong keys are unavailable: the leader " + leader +
                         " cannot run requests; look for a long script, which SCRIPT KILL at that "
                         "node ends, or for a state transfer or a full disk at the voters",
                     "stalled"});
  }
  if (!abstention.empty()) {
    found.push_back({Problem::Code::corrupt,
                     "this voter abstains until the leader begins anew: " + abstention, "votes"});
  }
  if (!obstacle.empty()) {
    found.push_back({Problem::Code::rule_pending,
                     "the keys of a new strong rule are not served yet: " + obstacle});
  }
  return found;
}

void StrongView::write(JsonWriter& json) const {
  json.begin_object();
  json.key("quorum").value(!leader.empty());
  leader.empty() ? json.key("leader").null() : json.key("leader").value(leader);
  json.key("term").value(term);
  json.key("follows_callers").value(follows_callers);
  json.key("commit_us").value(recent_commit_us);
  json.key("voters").begin_array();
  for (const Voter& voter : voters) {
    json.begin_object();
    json.key("name").value(voter.name);
    json.key("node").value(std::to_string(voter.node));
    json.key("connected").value(voter.is_connected);
    json.end_object();
  }
  json.end_array();
  json.key("rules").begin_array();
  for (const strong::Rule& rule : rules) {
    json.begin_object();
    rule.db ? json.key("db").value(unsigned{*rule.db}) : json.key("db").null();
    write_bytes(json.key("prefix"), rule.prefix);
    json.key("in_force").value(!rule.is_pending);
    json.end_object();
  }
  json.end_array();
  json.key("problems").begin_array();
  for (const Problem& problem : problems()) {
    json.value(problem.text);
  }
  json.end_array();
  json.end_object();
}

}  // namespace starling::replica
