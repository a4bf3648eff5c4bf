#include "server/resp/session/take_or_wait.h"

#include <cmath>
#include <limits>
#include <utility>

#include "crdt/mutants.h"
#include "crdt/types/string.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

void take_in_turn(Call& call, const Taking& taking, replica::Object& object, std::string_view key) {
  taking.take(object, key);
  if (call.may_wait && !call.tx->must_retry() && !call.tx->alone()) {
    call.tx->set_blocking_pop();
    call.server.waiters().took({object.key()});
  }
}

// A client that begins to wait is offered its keys behind the clients before it.
void try_or_wait(Call& call, const Taking& taking) {
  Waiters& waiters = call.server.waiters();
  std::vector<ObjectKey> keys;
  if (const ObjectKey* const offered = waiters.offered()) {
    replica::Object object = call.object(offered->key.view());
    const auto elements = object.exists() && object.is(taking.type) ? object.size(taking.type) : 0;
    if (!call.tx->error() && waiters.begin_try(call.session, static_cast<std::size_t>(elements))) {
      return;
    }
  } else {
    for (const std::string_view name : taking.keys) {
      keys.push_back({call.db, name});
    }
  }
  wait_for_keys(call, keys, taking.type, taking.timeout_ms);
}

}  // namespace

std::optional<std::int64_t> timeout_ms(const Call& call, std::size_t argument) {
  const auto seconds = parse_long(call[argument]);
  if (!seconds) {
    call.reply.error("ERR timeout is not a float or out of range");
    return std::nullopt;
  }
  const long double ms = std::ceil(*seconds * 1000);
  constexpr auto limit = static_cast<long double>(std::numeric_limits<std::int64_t>::max());
  if (ms < 0 || ms >= limit) {  // Redis answers the same, because its number wraps around
    call.reply.error("ERR timeout is negative");
    return std::nullopt;
  }
  return static_cast<std::int64_t>(ms);
}

void wait_for_keys(Call& call, const std::vector<ObjectKey>& keys, ObjectType type,
                   std::int64_t timeout_ms, StreamWait streams, std::optional<Deferral> deferral) {
  if (call.tx->must_retry()) {
    return;  // the keys may have elements
  }
  Waiters& waiters = call.server.waiters();
  if (waiters.offered() == nullptr) {
    // A timeout that no clock will reach means for ever.
    constexpr std::int64_t longest_ms = std::int64_t{1} << 50;
    const bool ends = timeout_ms > 0 && timeout_ms < longest_ms;
    const std::uint64_t deadline_us = call.server.backend().now().monotonic_us +
                                      static_cast<std::uint64_t>(ends ? timeout_ms : 0) * 1000;
    waiters.wait(call.session, keys, type, ends ? std::optional(deadline_us) : std::nullopt,
                 std::move(streams));
  }
  waiters.defer(call.session, std::move(deferral));
  call.session.block(BlockReason::element);
}

void take_or_wait(Call& call, const Taking& taking) {
  Waiters& waiters = call.server.waiters();
  if (call.reads_copy) {
    try_or_wait(call, taking);
    return;
  }
  const ObjectKey* const offered = waiters.offered();
  const bool tries_all = offered == nullptr || waiters.is_deferred(call.session);
  std::vector<ObjectKey> keys;
  std::optional<Deferral> deferral;
  for (const std::string_view name : taking.keys) {
    keys.push_back({call.db, name});
    if ((deferral && !mutant("later_key_overtakes")) || (!tries_all && *offered != keys.back())) {
      continue;
    }
    replica::Object object = call.object(name);
    if (!object.exists()) {
      if (!call.tx->must_retry()) {
        waiters.found_empty({keys.back()});
      }
      continue;
    }
    if (!object.is(taking.type)) {
      if (offered != nullptr) {
        continue;  // the key got another type meanwhile; the client goes on waiting
      }
      call.wrong_type();
      return;
    }
    if (call.may_wait) {
      deferral = waiters.ask_for_turn(call.session, {keys.back()}, [&] {
        return call.tx->dotted(object.key(), taking.first(object)).winner();
      });
    }
    if (!deferral) {
      take_in_turn(call, taking, object, name);
      return;
    }
  }
  if (!call.may_wait) {
    taking.answers_element ? call.reply.nil() : call.reply.nil_array();
    return;
  }
  wait_for_keys(call, keys, taking.type, taking.timeout_ms, {}, std::move(deferral));
}

}  // namespace starling::resp
