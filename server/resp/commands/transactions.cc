// MULTI, EXEC and WATCH. The commands form one entry, which becomes visible as a whole on every
// node (R1.3).
#include <array>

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
  session.executor().run_reading([&](replica::Transaction& transaction) {
    session.multi().watch(transaction, session.db, call.args.subspan(1));
    call.reply.ok();
  });
}

void unwatch(Call& call) {
  call.session.multi().unwatch();
  call.reply.ok();
}

}  // namespace

std::span<const Binding> transaction_commands() {
  static constexpr std::array bindings{
      Binding{"multi", multi}, Binding{"exec", exec},       Binding{"discard", discard},
      Binding{"watch", watch}, Binding{"unwatch", unwatch},
  };
  return bindings;
}

}  // namespace starling::resp
