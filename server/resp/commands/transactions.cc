// MULTI, EXEC and WATCH. The commands form one entry, which becomes visible as a whole on every
// node (R1.3).

#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

void multi(Call& call) {
  if (call.session.multi().is_open()) {
    call.reply.error("ERR MULTI calls can not be nested");
    return;
  }
  call.session.multi().open();
  call.reply.ok();
}

void discard(Call& call) {
  if (!call.session.multi().is_open()) {
    call.reply.error("ERR DISCARD without MULTI");
    return;
  }
  call.session.multi().reset();
  call.reply.ok();
}

void exec(Call& call) {
  MultiState& state = call.session.multi();
  if (!state.is_open()) {
    call.reply.error("ERR EXEC without MULTI");
    return;
  }
  state.close();
  if (state.is_aborted()) {
    call.reply.error("EXECABORT Transaction discarded because of previous errors.");
  } else if (state.watched_key_changed()) {
    call.reply.nil_array();
  } else if (!call.session.executor().run_exec(state.commands())) {
    state.open();  // EXEC may run again
    return;
  }
  state.reset();
}

// WATCH notices writes of ordinary keys that have arrived at this node. A concurrent write at a
// peer counts when it arrives.
void watch(Call& call) {
  Session& session = call.session;
  if (session.multi().is_open()) {
    call.reply.error("ERR WATCH inside MULTI is not allowed");
    return;
  }
  session.executor().run_reading(call.info, call.args, [&](replica::Transaction& transaction) {
    session.multi().watch(transaction, session.db, call.args.subspan(1));
    call.reply.ok();
  });
}

void unwatch(Call& call) {
  call.session.multi().unwatch();
  call.reply.ok();
}

}  // namespace

CommandRows transaction_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"multi", multi, 1, noscript | loading | stale | fast | allow_busy | never_queued |
     starts_multi | per_connection, no_keys,
     Group::transactions, "1.2.0", ReplyShape::ok, "",
     "Begins a transaction: queues the following commands", "O(1)"},
    {"exec", exec, 1, noscript | loading | stale | skip_slowlog | never_queued | runs_queue |
     per_connection, no_keys,
     Group::transactions, "1.2.0", ReplyShape::mixed, "",
     "Runs the queued commands, or none if a watched key has changed",
     "the sum of the queued commands", "All writes become visible at once on every other node."},
    {"discard", discard, 1, noscript | loading | stale | fast | allow_busy | never_queued |
     per_connection, no_keys,
     Group::transactions, "2.0.0", ReplyShape::ok, "",
     "Discards the queued commands", "O(1)"},
    {"watch", watch, -2, noscript | loading | stale | fast | allow_busy | never_queued |
     watches_keys | per_connection, key_range(1, -1, 1, "RO"),
     Group::transactions, "2.2.0", ReplyShape::ok, "key [key ...]",
     "Lets the next EXEC fail if one of these keys changes", "O(N) for the given keys",
     "Protects from writes that this node sees before EXEC, not from writes on the other side of "
     "a partition."},
    {"unwatch", unwatch, 1, noscript | loading | stale | fast | allow_busy | per_connection,
     no_keys,
     Group::transactions, "2.2.0", ReplyShape::ok, "",
     "Ends the watch of all keys", "O(N) for the watched keys"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
