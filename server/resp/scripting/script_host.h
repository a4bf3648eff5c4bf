// Runs the commands of a script, and decides how long it may run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/replica/base/yielder.h"
#include "server/resp/call.h"
#include "server/scripts/host.h"

namespace starling::resp {

// True for the commands that neither a read-only script nor a client during CLIENT PAUSE WRITE may
// run. In Redis, PFCOUNT writes its result into the key.
[[nodiscard]] inline bool writes_or_publishes(const CommandInfo& info) {
  return info.has_any(flag::write | flag::may_replicate);
}

// A script that runs cooperatively, because it takes long. Other clients read while it pauses.
struct CooperativeScript {
  replica::Yielder& turns;
  const Call& call;
  std::uint64_t since_us = 0;
  bool wrote = false;   // it has called a command that writes
  bool killed = false;  // by SCRIPT KILL or FUNCTION KILL
};

// Runs on: main thread, like the script.
class ScriptHost final : public scripts::Host {
 public:
  // `reply` is the buffer for the replies to the script's commands. `flags`: those of the script.
  ScriptHost(Call& call, std::optional<CooperativeScript>& cooperative, std::string& reply,
             std::uint8_t flags);
  ~ScriptHost() override;
  ScriptHost(const ScriptHost&) = delete;
  ScriptHost& operator=(const ScriptHost&) = delete;

  const std::string* call(scripts::Words words) override;
  [[nodiscard]] int protocol() const override { return static_cast<int>(writer_.protocol()); }
  void set_protocol(int version) override {
    writer_.set_protocol(version == 3 ? Protocol::resp3 : Protocol::resp2);
  }
  [[nodiscard]] bool has_command(scripts::Words words) const override;
  [[nodiscard]] bool may_call(scripts::Words words) const override;
  void log(int level, std::string_view text) override;
  [[nodiscard]] Next look() override;
  [[nodiscard]] bool allow_irreversible_step() override;
  [[nodiscard]] std::string why_killed() const override {
    return "Script killed by user with SCRIPT KILL...";
  }

 private:
  [[nodiscard]] std::uint64_t now_us() const;
  // Makes the script run again cooperatively. False if it cannot.
  [[nodiscard]] bool restart_cooperatively();
  [[nodiscard]] Next yield();
  // Returns Redis's error text if the script may not run the command; else empty.
  [[nodiscard]] std::string_view refusal(const CommandInfo* command, scripts::Words words) const;

  Call& call_;
  std::optional<CooperativeScript>& cooperative_;
  std::string& reply_;
  bool reads_only_;
  bool ignores_bound_;  // --max-data
  std::uint8_t callers_db_;
  ReplyWriter writer_;
  std::uint64_t begun_us_;  // of the transaction: all its scripts share one limit
};

}  // namespace starling::resp
