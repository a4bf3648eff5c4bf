// Commands and their answers as plain values. Most programs do not need them and use the typed
// handles of client.h.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <starling/error.h>

namespace starling {

// The numbers are those of the client protocol; docs/internals/client-protocol.md lists the
// arguments of each command.
enum class CommandCode : std::uint16_t {
  get = 1,
  set = 2,
  incr = 3,
  del = 10,
  exists = 11,
  type = 12,
  expire = 13,
  redis = 14,
  redis_read = 15,
  restore = 16,
  set_add = 20,
  set_remove = 21,
  set_has = 22,
  set_members = 23,
  set_size = 24,
  rw_set_add = 25,
  rw_set_remove = 26,
  rw_set_has = 27,
  rw_set_members = 28,
  rw_set_size = 29,
  hash_set = 30,
  hash_get = 31,
  hash_del = 32,
  hash_get_all = 33,
  hash_incr = 34,
  hash_size = 35,
  flag_enable = 40,
  flag_disable = 41,
  flag_get = 42,
  dw_flag_enable = 43,
  dw_flag_disable = 44,
  dw_flag_get = 45,
  mv_set = 50,
  mv_get = 51,
  json_set = 52,
  json_get = 53,
  zset_add = 55,
  list_push = 57,
  stream_put = 58,
  scan = 60,
  export_ = 61,
  backup = 62,
  begin_restore = 63,
  why = 70,
  explain = 71,
  conflicts = 72,
  status = 80,
  partition = 90,
  heal = 91,
  forget = 92,
  taken = 93,
  salvage = 94,
  adopt = 95,
  verify = 100,
  repair = 101,
  raise_format = 102,  // -> ok: the cluster moves to disk format 4
  strong = 110,
  shard_routes = 120,
  shard = 121,
  pipeline = 130,
};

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
