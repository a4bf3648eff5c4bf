// The keys that a mirror cannot copy now. It names them, and tries them again ever more slowly.
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>

#include <starling/client.h>

#include "client/kvctl/feed/mirror/key_copier.h"
#include "client/kvctl/feed/mirror/mirror_plan.h"
#include "client/kvctl/feed/service_report.h"

namespace starling::cli {

// The cursors pass such a key, so only a set at the edge brings it back after a restart.
class PostponedKeys {
 public:
  // Keeps references to all. `report` may be null.
  PostponedKeys(const Globals& globals, const MirrorPlan& plan, ServiceReport* report);

  [[nodiscard]] Result<void> load(Client& edge);
  [[nodiscard]] std::size_t size() const { return keys_.size(); }
  [[nodiscard]] bool contains(const std::string& key) const { return keys_.contains(key); }
  [[nodiscard]] std::set<std::string> due() const;

  // The change may remove the cause, and is no sign of a copy that undoes its repairs.
  void note_change_of_owner(const std::string& key);
  // The outcome of a comparison of whole keys. A key that was `repaired` is not settled yet.
  [[nodiscard]] Result<void> note_compared(Client& edge, const std::set<std::string>& keys,
                                           const RefusedKeys& refused,
                                           const std::set<std::string>& repaired);
  // The copy had changed, and was written again. The third time postpones the key.
  [[nodiscard]] Result<void> note_repaired(Client& edge, const std::string& key);

 private:
  using Clock = std::chrono::steady_clock;
  struct Postponed {
    std::string reason{};  // empty until this process has tried the key
    int failures = 0;
    Clock::time_point tried_at{};
    Clock::time_point retry_at{};
  };
  struct Repairs {
    int count = 0;
    Clock::time_point last{};
  };

  [[nodiscard]] Result<void> postpone(Client& edge, const std::string& key,
                                      const std::string& reason);
  [[nodiscard]] Result<void> settle(Client& edge, const std::string& key);
  void update_report() const;

  const Globals& globals_;
  const MirrorPlan& plan_;
  ServiceReport* report_;
  const std::string set_key_;
  std::map<std::string, Postponed> keys_;
  std::map<std::string, Repairs> repairs_;  // of keys that are not postponed
};

}  // namespace starling::cli
