// The effects of a request besides its writes and its reply.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "common/free_buffer.h"
#include "server/resp/server.h"

namespace starling::resp {

// A run of a command may be discarded. So its keyspace events, audit records and script output wait
// here until the outcome of its transaction is known.
class PendingEffects {
 public:
  // `is_in_batch`: of a Proxy. Each node then makes the keyspace events when it applies the batch.
  PendingEffects(Server& server, bool is_in_batch)
      : server_(server), is_in_batch_(is_in_batch), script_output_(server, is_in_batch) {}

  [[nodiscard]] ScriptOutput& script_output() { return script_output_; }
  void add_event(KeyEvent event) { events_.push_back(std::move(event)); }
  // Calls `run`, and adds the keyspace events that its handler emits.
  void collect_events(Call& call, const auto& run) {
    if (!server_.key_events().wanted() || !call.info.has(flag::write) || is_in_batch_) {
      run();
      return;
    }
    CommandEvents emitted(call);
    call.events = &emitted;
    run();
    call.events = nullptr;
    emitted.finish(events_);
  }

  // Equal actions are logged once, since a script may repeat a flush any number of times.
  void add_audit(std::string action, const User& user) {
    if (server_.options().access_tools != nullptr &&
        std::ranges::find(audit_, action, &AuditRecord::action) == audit_.end()) {
      audit_.push_back({std::move(action), user.name});
    }
  }
  void discard_audit() { audit_.clear(); }
  // Returns the actions that it has logged.
  std::vector<std::string> write_audit(const std::string& remote) {
    std::vector<std::string> actions;
    for (auto& [action, user] : audit_) {
      server_.options().access_tools->audit(action, user, remote);
      actions.push_back(std::move(action));
    }
    audit_.clear();
    return actions;
  }

  // The writes are kept. Audit records still wait for the end of the request.
  void commit() {
    if (!events_.empty()) {
      server_.key_events().notify(std::exchange(events_, {}));
    }
    script_output_.end_transaction(true);
  }
  void roll_back() {
    discard_audit();
    free_buffer(events_);
    script_output_.end_transaction(false);
  }

 private:
  struct AuditRecord {
    std::string action;
    std::string user;
  };

  Server& server_;
  bool is_in_batch_;
  std::vector<KeyEvent> events_;
  std::vector<AuditRecord> audit_;
  ScriptOutput script_output_;
};

}  // namespace starling::resp
