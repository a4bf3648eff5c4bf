// Commands such as BLPOP, which take an element or wait for one (waiters.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "server/replica/objects/object.h"
#include "server/resp/session/waiters.h"

namespace starling::resp {

struct Call;

// Describes a waiting command: its keys, and how it takes an element.
struct Taking {
  ObjectType type = ObjectType::list;
  std::vector<std::string_view> keys;
  std::int64_t timeout_ms = 0;   // 0: for ever
  bool answers_element = false;  // BLMOVE answers one element, BLPOP an array
  // The cell of the element that the command would take.
  std::function<CellName(replica::Object&)> first;
  // Takes and answers.
  std::function<void(replica::Object&, std::string_view key)> take;
};
// Takes from the first key that has an element. A client that already waits takes from the key that
// it is offered, as in Redis, unless it has waited for the turn of this node.
void take_or_wait(Call& call, const Taking& taking);
// Lets the client wait until one of the keys may have something for it. 0 ms: for ever. Only
// replaces the deferral if the client waits already.
void wait_for_keys(Call& call, const std::vector<ObjectKey>& keys, ObjectType type,
                   std::int64_t timeout_ms, StreamWait streams = {},
                   std::optional<Deferral> deferral = {});
// Reads a timeout in seconds. If it is invalid, answers the error and returns nullopt.
[[nodiscard]] std::optional<std::int64_t> timeout_ms(const Call& call, std::size_t argument);

}  // namespace starling::resp
