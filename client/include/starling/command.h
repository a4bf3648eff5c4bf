// Commands and their answers as plain values. Most programs do not need them and use the typed
// handles of client.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <starling/codes.h>
#include <starling/error.h>

namespace starling {

struct Command {
  CommandCode code = CommandCode::get;
  std::uint8_t db = 0;
  std::string key{};
  std::vector<std::string> args{};
  std::int64_t number = 0;
  friend bool operator==(const Command&, const Command&) = default;
};

struct Done {  // the answer to a command without a result
  friend bool operator==(const Done&, const Done&) = default;
};
// monostate means that the key or the field does not exist.
using Value =
    std::variant<std::monostate, Done, std::int64_t, std::string, std::vector<std::string>>;

struct Reply {
  // True if the node had already applied a request with this OperationId. It did not apply it
  // again, and the values of its writes are those of the first time.
  bool repeated = false;
  std::vector<Value> values{};  // one for each command
};

// Names one request, so that a node can recognise a retry. The library creates one for every
// request that writes. Set your own if a retry must be safe across a restart of your program. A
// node remembers at least the last 1,000 requests of each of the last 10,000 sessions, for an hour.
struct OperationId {
  std::uint64_t session = 0;  // random, or derived from the task
  std::uint64_t sequence = 0;
  friend bool operator==(const OperationId&, const OperationId&) = default;
};

using Fields = std::map<std::string, std::string>;

// A page of a scan. Pass `cursor` to get the next page. An empty cursor marks the last page.
struct Page {
  std::string cursor;
  std::vector<std::string> items;
};

// Converts an answer to the type that the command returns. An answer of another type becomes
// ErrorCode::protocol.
template <typename T>
[[nodiscard]] Result<T> decode(Value value);
template <>
Result<void> decode<void>(Value value);
template <>
Result<bool> decode<bool>(Value value);
template <>
Result<std::int64_t> decode<std::int64_t>(Value value);
template <>
Result<std::string> decode<std::string>(Value value);
template <>
Result<std::optional<std::string>> decode<std::optional<std::string>>(Value value);
template <>
Result<std::optional<std::int64_t>> decode<std::optional<std::int64_t>>(Value value);
template <>
Result<std::vector<std::string>> decode<std::vector<std::string>>(Value value);
template <>
Result<Fields> decode<Fields>(Value value);
template <>
Result<Page> decode<Page>(Value value);

}  // namespace starling
