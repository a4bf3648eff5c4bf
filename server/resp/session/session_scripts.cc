// Runs scripts of a session, and their commands.
#include <utility>

#include "crdt/entry.h"
#include "server/resp/session/session_turns.h"
#include "server/resp/table/request_problems.h"

namespace starling::resp {

bool Session::run_in_script(const Call& script, const Command& command, Args args,
                            ReplyWriter& reply) {
  replica::Transaction& transaction = *script.tx;
  auto problem = overlong_argument(args, server_.options().max_value_bytes);
  if (!problem) {
    problem = overlong_key(*command.info, args);
  }
  if (problem) {
    reply.error(*problem);
    script_output_.count_rejection(command.info, *problem);
    return true;
  }
  if (!server_.scripts().cooperative() && !may_touch_keys(*command.info, args)) {
    wait_for_lock();
    transaction.fail({StoreError::Code::would_block, ""});
    return false;
  }
  const KeyEvents& key_events = server_.key_events();
  const bool tells = key_events.wanted() && command.info->has(flag::write);
  Call call{server_, *this, *command.info, args, reply, &transaction, db};
  if (tracking) {
    server_.client_tracking().remember(*this, call);
  }
  const KeysBefore before = tells ? key_events.look(call) : KeysBefore{};
  reply.on_overflow([this] { refuse_large_reply(); });
  transaction.begin_command();
  runs_script_ = true;
  command.run(call);
  runs_script_ = false;
  if (tells) {
    key_events.note(call, before, events_);
  }
  if (server_.monitors().any()) {
    script_output_.monitor(Monitors::line(call, server_.backend().now().unix_ms, "lua"));
  }
  script_output_.count_call(*command.info, reply.error_at(0));
  if (transaction.bytes() + script_output_.message_bytes() > max_entry_size &&
      !transaction.error()) {
    transaction.fail({StoreError::Code::stopped,
                      "the script would write or publish more than 64 MiB at once; split it"});
  }
  return !transaction.error() && !transaction.must_retry();
}

// Its transaction stays open between two turns, and everything that it has read stays as it is.
void Session::run_script_in_turns(Call& call, replica::Yielder& turns) {
  Long& mine = *long_;
  Backend& backend = server_.backend();
  const replica::Now begun = backend.now();
  auto demand = demand_of(mine.command, mine.words);
  demand.writes = true;
  mine.outcome = server_.scripts().run_cooperatively(turns, call, begun.monotonic_us, [&] {
    if (auto failure = dry_run(mine.queued, demand, begun)) {
      return std::move(*failure);
    }
    return backend.replica().run(
        [&](replica::Transaction& transaction) {
          if (mine.queued.empty()) {
            run_within(transaction, call, mine.command.run);
          } else {
            run_queued(transaction, mine.queued, mine.reply);
          }
        },
        demand, begun);
  });
  if (mine.outcome.ran != replica::Replica::ExecStatus::done) {
    tell_events(false);  // at once, because the session may be ending
  }
  (void)backend.replica().run([](replica::Transaction&) {}, {}, begun);  // asks for a tick
}

}  // namespace starling::resp
