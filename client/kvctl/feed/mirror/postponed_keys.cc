#include "client/kvctl/feed/mirror/postponed_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/feed/mirror/mirror_start.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view copy_changes_again =
    "the copy changes after each repair: another client writes it, or the clocks differ";

// 4 s, 8 s, 16 s and so on
std::chrono::seconds retry_delay(int failures, std::chrono::seconds max_delay) {
  return std::min(2s * (1 << std::min(failures, 16)), max_delay);
}

}  // namespace

PostponedKeys::PostponedKeys(const Globals& globals, const MirrorPlan& plan, ServiceReport* report)
    : globals_(globals),
      plan_(plan),
      report_(report),
      set_key_(fmt::format("{}refused:{}", mirror_state_prefix, plan.id())) {}

Result<void> PostponedKeys::load(Client& edge) {
  const auto members = TRY(edge.command({"SMEMBERS", set_key_}, plan_.db));
  std::map<std::string, Postponed> known = std::exchange(keys_, {});
  for (const starling::RedisReply& member : members.list()) {
    const std::string key = member.text().value_or("");
    keys_.emplace(key, std::move(known[key]));
  }
  update_report();
  return {};
}

std::set<std::string> PostponedKeys::due() const {
  const auto now = Clock::now();
  std::set<std::string> keys;
  for (const auto& [key, postponed] : keys_) {
    if (postponed.retry_at <= now) {
      keys.insert(key);
    }
  }
  return keys;
}

void PostponedKeys::note_change_of_owner(const std::string& key) {
  repairs_.erase(key);
  if (const auto found = keys_.find(key); found != keys_.end()) {
    Postponed& postponed = found->second;
    postponed.retry_at =
        std::min(postponed.retry_at, postponed.tried_at + retry_delay(postponed.failures, 1min));
  }
}

Result<void> PostponedKeys::note_compared(Client& edge, const std::set<std::string>& keys,
                                          const RefusedKeys& refused,
                                          const std::set<std::string>& repaired) {
  for (const std::string& key : keys) {
    const auto refusal = refused.find(key);
    const auto before = keys_.find(key);
    Result<void> noted;
    if (refusal != refused.end()) {
      noted = postpone(edge, key, refusal->second);
    } else if (before != keys_.end()) {
      const bool goes_on = before->second.reason == copy_changes_again && repaired.contains(key);
      noted = goes_on ? postpone(edge, key, before->second.reason) : settle(edge, key);
    }
    if (!noted) {
      return noted;
    }
  }
  return {};
}

// Repairs within a second count once: that is the time by which two clocks may disagree on expiry.
Result<void> PostponedKeys::note_repaired(Client& edge, const std::string& key) {
  constexpr std::size_t max_keys = 10'000;
  const auto now = Clock::now();
  if (keys_.contains(key) || (repairs_.size() >= max_keys && !repairs_.contains(key))) {
    std::erase_if(repairs_, [&](const auto& entry) { return entry.second.last + 1min < now; });
    return {};
  }
  Repairs& repairs = repairs_[key];
  if (now >= repairs.last + 1s) {
    repairs = {now < repairs.last + 1min ? repairs.count + 1 : 1, now};
  }
  if (repairs.count < 3) {
    return {};
  }
  repairs_.erase(key);
  return postpone(edge, key, std::string(copy_changes_again));
}

Result<void> PostponedKeys::postpone(Client& edge, const std::string& key,
                                     const std::string& reason) {
  if (!keys_.contains(key)) {
    TRY(edge.command({"SADD", set_key_, key}, plan_.db));
  }
  Postponed& postponed = keys_[key];
  if (postponed.reason != reason) {
    postponed.reason = reason;
    print_note(globals_, mirror_subject(plan_),
               fmt::format("cannot copy {}: {}; the other keys follow", escaped_key(key),
                           escaped(reason)));
  }
  postponed.tried_at = Clock::now();
  postponed.retry_at = postponed.tried_at + retry_delay(++postponed.failures, 1h);
  update_report();
  return {};
}

Result<void> PostponedKeys::settle(Client& edge, const std::string& key) {
  TRY(edge.command({"SREM", set_key_, key}, plan_.db));
  keys_.erase(key);
  print_note(globals_, mirror_subject(plan_), escaped_key(key) + " is copied now");
  update_report();
  return {};
}

void PostponedKeys::update_report() const {
  constexpr std::size_t max_examples = 3;
  std::vector<std::string> examples;
  for (auto at = keys_.begin(); at != keys_.end() && examples.size() < max_examples; ++at) {
    examples.push_back(at->first + ": " + at->second.reason);
  }
  if (report_ != nullptr) {
    report_->set_failing_keys(keys_.size(), std::move(examples));
  }
}

}  // namespace starling::cli
