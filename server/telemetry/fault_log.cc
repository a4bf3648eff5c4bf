#include "server/telemetry/fault_log.h"

#include <algorithm>
#include <string_view>

#include "wire/text/json_writer.h"

namespace starling {
namespace {

// "b is away: 3 KiB of log wait for it" gives "b is away". "the clock of b is 5 s ahead of this
// node's" gives "the clock of b", because the seconds may change.
std::string_view first_clause(std::string_view text) {
  if (is_about_clock(text)) {
    return text.substr(0, text.find(" is "));
  }
  return text.substr(
      0, std::min({text.find(": "), text.find(", "), text.find("; "), text.find(" (")}));
}

}  // namespace

bool is_about_clock(std::string_view text) { return text.starts_with("the clock of "); }

FaultLog::Changes FaultLog::note(const std::vector<std::string>& reasons, std::int64_t unix_ms) {
  Changes changes;
  for (const std::string& reason : reasons) {
    const auto found = std::ranges::find_if(faults_, [&](const Fault& fault) {
      return !fault.ended_ms && first_clause(fault.text) == first_clause(reason);
    });
    if (found != faults_.end()) {
      found->text = reason;
    } else {
      faults_.push_front({.text = reason, .began_ms = unix_ms});
      changes.begun.push_back(reason);
    }
  }
  for (Fault& fault : faults_) {
    const bool lasts = std::ranges::find(reasons, fault.text) != reasons.end();
    if (!fault.ended_ms && !lasts) {
      fault.ended_ms = unix_ms;
      changes.ended.push_back(fault.text);
    }
  }
  while (faults_.size() > most) {
    faults_.pop_back();
  }
  return changes;
}

std::string to_json(const std::deque<Fault>& faults) {
  JsonWriter json;
  json.begin_array();
  for (const Fault& fault : faults) {
    json.begin_object();
    json.key("text").value(fault.text);
    json.key("began_ms").value(fault.began_ms);
    json.key("ended_ms");
    fault.ended_ms ? json.value(*fault.ended_ms) : json.null();
    json.end_object();
  }
  json.end_array();
  return json.take();
}

}  // namespace starling
