// MULTI, EXEC and WATCH. The commands form one entry, which becomes visible as a whole on every
// node (R1.3).
#include <algorithm>
#include <array>
#include <utility>

#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

void multi(Call& call) {
  if (call.session.multi) {
    call.reply.error("ERR MULTI calls can not be nested");
    return;
  }
  call.session.multi = Session::Multi{};  // emplace() does not compile with clang
  call.reply.ok();
}

void discard(Call& call) {
  if (!call.session.multi) {
    call.reply.error("ERR DISCARD without MULTI");
    return;
  }
  call.session.multi.reset();
  call.session.unwatch();
  call.reply.ok();
}

void exec(Call& call) {
  Session& session = call.session;
  if (!session.multi) {
    call.reply.error("ERR EXEC without MULTI");
    return;
  }
  const replica::WatchedKeys& watched_keys = call.server.backend().replica().watched_keys();
  const bool changed = std::ranges::any_of(session.watched, [&](const Session::Watched& watched) {
    return watched_keys.changed(watched.key, watched.stamp, watched.existed);
  });
  if (session.multi->aborted) {
    call.reply.error("EXECABORT Transaction discarded because of previous errors.");
  } else if (changed) {
    call.reply.nil_array();
  } else {
    // The commands must run as if the session were not within MULTI.
    auto multi = std::exchange(session.multi, std::nullopt);
    if (!session.run_on_data(multi->commands)) {
      session.multi = std::move(multi);
      return;
    }
  }
  session.multi.reset();
  session.unwatch();
}

// WATCH notices writes that have arrived at this node. A concurrent write at a peer counts when it
// arrives.
void watch(Call& call) {
  Session& session = call.session;
  if (session.multi) {
    call.reply.error("ERR WATCH inside MULTI is not allowed");
    return;
  }
  Backend& backend = call.server.backend();
  const auto outcome = backend.replica().run(
      [&](replica::Transaction& transaction) {
        for (std::size_t i = 1; i < call.size(); ++i) {
          const ObjectKey key{session.db, call[i]};
          if (std::ranges::any_of(session.watched, [&](const auto& w) { return w.key == key; })) {
            continue;
          }
          const bool exists = replica::Object(transaction, key, Call::Fields::named).exists();
          session.watched.push_back({key, backend.replica().watched_keys().watch(key), exists});
        }
      },
      {}, backend.now());
  if (outcome.refusal) {
    call.reply.error("ERR " + outcome.refusal->message);
  } else {
    call.reply.ok();
  }
}

void unwatch(Call& call) {
  call.session.unwatch();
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
