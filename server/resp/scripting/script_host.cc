#include "server/resp/scripting/script_host.h"

#include <utility>

#include "server/resp/session/permissions.h"
#include "server/resp/session/session.h"
#include "server/resp/table/request_problems.h"
#include "server/scripts/shebang.h"

namespace starling::resp {
namespace {

constexpr std::uint64_t max_at_once_us = 5000;  // then a script runs again cooperatively
constexpr std::uint64_t longest_run_us = 60'000'000;

}  // namespace

ScriptHost::ScriptHost(Call& call, std::optional<CooperativeScript>& cooperative,
                       std::string& reply, std::uint8_t flags)
    : call_(call),
      cooperative_(cooperative),
      reply_(reply),
      reads_only_((flags & scripts::script_flag::no_writes) != 0 || call.info.has(flag::readonly)),
      ignores_bound_((flags & scripts::script_flag::allow_oom) != 0),
      callers_db_(call.session.db),
      writer_(reply),
      begun_us_(cooperative ? cooperative->since_us : call.session.executor().run_start_us()) {
  call.session.effects().script_output().note_lua_changes();
}

ScriptHost::~ScriptHost() { call_.session.db = callers_db_; }

std::uint64_t ScriptHost::now_us() const { return call_.server.backend().now().monotonic_us; }

const std::string* ScriptHost::call(scripts::Words args) {
  reply_.clear();
  writer_.limit(call_.server.options().max_reply_bytes);
  const CommandInfo* const command = command_of(args);
  if (const std::string_view problem = refusal(command, args); !problem.empty()) {
    writer_.error(problem);
    call_.session.effects().script_output().count_rejection(command, problem);
    return &reply_;
  }
  if (command->has(flag::write)) {
    ignores_bound_ = true;  // as in Redis, a script that has begun to write may finish
    if (cooperative_) {
      cooperative_->wrote = true;
    }
  }
  return call_.session.executor().run_in_script(call_, *command, args, writer_) ? &reply_ : nullptr;
}

scripts::Host::Next ScriptHost::look() {
  const std::uint64_t ran_us = now_us() - begun_us_;
  if (ran_us >= longest_run_us) {
    call_.tx->fail(
        {StoreError::Code::stopped,
         "the script ran for " + std::to_string(longest_run_us / 1'000'000) +
             " seconds, which is the limit of a transaction; nothing that it wrote was kept"});
    return Next::stop;
  }
  if (cooperative_) {
    return cooperative_->turns.should_yield() ? yield() : Next::go_on;
  }
  return ran_us >= max_at_once_us && restart_cooperatively() ? Next::stop : Next::go_on;
}

bool ScriptHost::allow_irreversible_step() { return cooperative_ || !restart_cooperatively(); }

bool ScriptHost::restart_cooperatively() {
  if (!call_.session.executor().may_become_long()) {
    return false;
  }
  call_.tx->set_max_steps(0);
  (void)call_.tx->step();
  return true;
}

// Like Redis by default, leaves out debug and verbose lines.
void ScriptHost::log(int level, std::string_view text) {
  constexpr int notice = 2;
  if (level >= notice) {
    call_.session.effects().script_output().log(level > notice, text);
  }
}

// Pauses the script. Its locks keep others from writing meanwhile. If V has changed all the same,
// the script begins again.
scripts::Host::Next ScriptHost::yield() {
  const replica::Replica& replica = call_.server.backend().replica();
  const VersionVector before = replica.applied();
  if (!cooperative_->turns.yield()) {
    call_.tx->fail({StoreError::Code::stopped, "the client has gone"});
    return Next::stop;
  }
  const bool is_overtaken = replica.applied() != before;
  if (std::exchange(cooperative_->killed, false)) {
    if (call_.session.executor().is_dry_run() ||
        is_overtaken) {  // the next run would need a second kill
      call_.tx->fail({StoreError::Code::stopped, why_killed()});
    }
    return Next::kill;
  }
  if (is_overtaken) {
    call_.tx->fail({StoreError::Code::would_block, ""});
    return Next::stop;
  }
  call_.tx->set_single_node(call_.tx->alone() && replica.is_alone());  // a node may have joined
  return Next::go_on;
}

std::string_view ScriptHost::refusal(const CommandInfo* command, scripts::Words args) const {
  if (command == nullptr) {
    return "ERR Unknown Redis command called from script";
  }
  if (!command->takes(args.size()) || command->run == nullptr) {
    return "ERR Wrong number of args calling Redis command from script";
  }
  if (command->has(flag::noscript)) {
    return "ERR This Redis command is not allowed from script";
  }
  if (reads_only_ && writes_or_publishes(*command)) {
    return "ERR Write commands are not allowed from read-only scripts.";
  }
  if (!ignores_bound_ && command->has(flag::denyoom) &&
      call_.server.backend().replica().is_data_full()) {
    return oom_error;
  }
  return script_denial(call_.session, *command, args);
}

bool ScriptHost::has_command(scripts::Words args) const { return command_of(args) != nullptr; }

bool ScriptHost::may_call(scripts::Words args) const {
  const CommandInfo* const command = command_of(args);
  return command != nullptr &&
         call_.session.auth().user()->check(*command, args).denial == Denial::none;
}

}  // namespace starling::resp
