#include "server/resp/session/take_or_wait.h"

#include <cmath>
#include <limits>
#include <utility>

#include "crdt/string.h"
#include "server/resp/session/session.h"

namespace starling::resp {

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
                   std::int64_t timeout_ms, StreamWait streams) {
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
  call.session.ask_again(Session::Awaits::element);
}

void take_or_wait(Call& call, const Taking& taking) {
  Waiters& waiters = call.server.waiters();
  const ObjectKey* const offered = waiters.offered();
  std::vector<ObjectKey> keys;
  for (const std::string_view name : taking.keys) {
    keys.push_back({call.db, name});
    if (offered != nullptr && *offered != keys.back()) {
      continue;
    }
    replica::Object object = call.object(name);
    if (!object.exists()) {
      continue;
    }
    if (!object.is(taking.type)) {
      if (offered != nullptr) {
        continue;  // the key got another type meanwhile; the client goes on waiting
      }
      call.wrong_type();
      return;
    }
    const auto next = [&](std::size_t count) { return taking.next(object, count); };
    if (const auto passed = call.may_wait ? waiters.choose(keys.back(), next) : 0) {
      waiters.took(keys.back());
      taking.take(object, name, *passed);
      return;
    }
  }
  if (!call.may_wait) {
    taking.answers_element ? call.reply.nil() : call.reply.nil_array();
    return;
  }
  wait_for_keys(call, keys, taking.type, taking.timeout_ms);
}

}  // namespace starling::resp
