#include "server/replica/snapshots/last_verify.h"

#include <algorithm>
#include <string>
#include <utility>

#include "crdt/varint.h"
#include "server/replica/base/facts.h"

namespace starling::replica {

LastVerify::LastVerify(const Store& store) : store_(store) {
  const std::string bytes = store.get_fact(fact_verify).value_or(std::nullopt).value_or("");
  ByteReader in(bytes);
  const auto unix_ms = in.be<std::uint64_t>();
  unix_ms_ = in.complete() ? unix_ms : 0;
}

void LastVerify::collect(Effects& effects) {
  if (!is_stored_ && store_.has_room(0)) {
    std::string bytes;
    put_be(bytes, unix_ms_);
    effects.facts.push_back({std::string(fact_verify), std::move(bytes)});
    is_stored_ = true;
  }
}

std::optional<std::uint64_t> LastVerify::age_ms(Now now) const {
  return unix_ms_ > 0 ? std::optional(now.unix_ms - std::min(now.unix_ms, unix_ms_)) : std::nullopt;
}

}  // namespace starling::replica
