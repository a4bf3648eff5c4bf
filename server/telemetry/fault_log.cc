#include "server/telemetry/fault_log.h"

#include <algorithm>

#include "common/text/json_writer.h"

namespace starling {
namespace {

bool is_same(const replica::Problem& a, const replica::Problem& b) {
  return a.code == b.code && a.subject == b.subject;
}

}  // namespace

FaultLog::Changes FaultLog::note(const std::vector<replica::Problem>& problems,
                                 std::int64_t unix_ms) {
  Changes changes;
  for (const replica::Problem& problem : problems) {
    const auto found = std::ranges::find_if(faults_, [&](const Fault& fault) {
      return !fault.ended_ms && is_same(fault.problem, problem);
    });
    if (found != faults_.end()) {
      found->problem = problem;
    } else {
      faults_.push_front({.problem = problem, .began_ms = unix_ms});
      changes.begun.push_back(problem);
    }
  }
  for (Fault& fault : faults_) {
    const bool lasts = std::ranges::any_of(
        problems, [&](const auto& problem) { return is_same(fault.problem, problem); });
    if (!fault.ended_ms && !lasts) {
      fault.ended_ms = unix_ms;
      changes.ended.push_back(fault.problem);
    }
  }
  while (faults_.size() > max) {
    faults_.pop_back();
  }
  return changes;
}

std::string to_json(const std::deque<Fault>& faults) {
  JsonWriter json;
  json.begin_array();
  for (const Fault& fault : faults) {
    json.begin_object();
    json.key("text").value(fault.problem.text);
    json.key("began_ms").value(fault.began_ms);
    json.key("ended_ms");
    fault.ended_ms ? json.value(*fault.ended_ms) : json.null();
    json.end_object();
  }
  json.end_array();
  return json.take();
}

}  // namespace starling
