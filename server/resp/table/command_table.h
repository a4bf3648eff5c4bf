// The facts about each Redis command that are known before it runs. This is data without code.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace starling::resp {

// Redis's command flags, in the order in which COMMAND INFO names them.
namespace flag {
enum CommandFlag : std::uint32_t {
  no_flags = 0,
  write = 1U << 0U,
  readonly = 1U << 1U,
  denyoom = 1U << 2U,  // refused when memory is short
  admin = 1U << 3U,
  pubsub = 1U << 4U,
  noscript = 1U << 5U,
  blocking = 1U << 6U,
  loading = 1U << 7U,  // allowed while the node still loads
  stale = 1U << 8U,    // allowed while the node is behind its peers
  skip_monitor = 1U << 9U,
  skip_slowlog = 1U << 10U,
  asking = 1U << 11U,  // reaches a slot that a cluster is moving here
  fast = 1U << 12U,
  no_auth = 1U << 13U,            // allowed before AUTH
  no_mandatory_keys = 1U << 14U,  // takes keys, but need not be given any
  no_async_loading = 1U << 15U,
  no_multi = 1U << 16U,  // refused within MULTI
  allow_busy = 1U << 17U,
  movablekeys = 1U << 18U,  // first_key, last_key and key_step do not tell all keys
};
}  // namespace flag
using CommandFlag = flag::CommandFlag;

struct FlagName {
  CommandFlag flag;
  std::string_view name;
};
inline constexpr FlagName flag_names[] = {
    {flag::write, "write"},
    {flag::readonly, "readonly"},
    {flag::denyoom, "denyoom"},
    {flag::admin, "admin"},
    {flag::pubsub, "pubsub"},
    {flag::noscript, "noscript"},
    {flag::blocking, "blocking"},
    {flag::loading, "loading"},
    {flag::stale, "stale"},
    {flag::skip_monitor, "skip_monitor"},
    {flag::skip_slowlog, "skip_slowlog"},
    {flag::asking, "asking"},
    {flag::fast, "fast"},
    {flag::no_auth, "no_auth"},
    {flag::no_mandatory_keys, "no_mandatory_keys"},
    {flag::no_async_loading, "no_async_loading"},
    {flag::no_multi, "no_multi"},
    {flag::allow_busy, "allow_busy"},
    {flag::movablekeys, "movablekeys"},
};

// The groups of commands, as in COMMAND DOCS. Commands that Redis does not have are in `starling`.
enum class Group : std::uint8_t {
  string,
  generic,
  hash,
  set,
  list,
  sorted_set,
  bitmap,
  hyperloglog,
  geo,
  stream,
  json,
  transactions,
  pubsub,
  connection,
  server,
  scripting,
  cluster,
  starling,
};
[[nodiscard]] std::string_view group_name(Group group);

// Tells the differential test how to compare the replies of two servers to one command.
// docs/internals/testing.md lists the differences that each shape allows. Errors and nil are
// compared as such, whatever the shape.
enum class ReplyShape : std::uint8_t {
  none,  // the connection ends
  ok,
  status,  // a simple string other than OK
  integer,
  integer_or_nil,
  bulk,
  bulk_or_nil,
  text,    // lines for people, or name:value lines
  number,  // a double, in RESP2 or by tradition as a bulk string
  number_or_nil,
  array,   // in this order
  scored,  // members by score, with scores if the request asks for them; in this order
  set,     // in any order, whatever the reply type
  map,     // pairs in any order
  random,  // judged by membership and count
  scan,    // a cursor, and some elements in any order
  seconds_left,
  milliseconds_left,
  push,   // subscriptions: out of band in RESP3
  mixed,  // depends on the options or on the subcommand
};
[[nodiscard]] std::string_view reply_shape_name(ReplyShape shape);

// Name, arity, flags, key positions, since and group are those of Redis 7.0.15, byte for byte.
// ZRANK and ZREVRANK have the arity of 7.2.
struct CommandInfo {
  std::string_view name;  // in lower case; a subcommand has its full name, as in "config|get"
  int arity;              // with the name; -n: n or more
  std::uint32_t flags;
  int first_key, last_key, key_step;  // all 0: no keys; last_key < 0 counts from the end
  Group group;
  std::string_view since;
  std::string_view summary;
  ReplyShape reply;
  std::span<const CommandInfo> subcommands;
  std::string_view arguments;  // the syntax in one line, without the name

  [[nodiscard]] constexpr bool has(CommandFlag flag) const { return (flags & flag) != 0; }
  // `parts` is the number of words in the request, the command's name included.
  [[nodiscard]] constexpr bool takes(std::size_t parts) const {
    return arity >= 0 ? parts == static_cast<std::size_t>(arity)
                      : parts >= static_cast<std::size_t>(-arity);
  }
};

// All commands. Subcommands are in the facts of their command.
[[nodiscard]] std::span<const CommandInfo> command_table();

// Ignores upper and lower case, and returns null for an unknown name. find_command does not find
// subcommands.
[[nodiscard]] const CommandInfo* find_command(std::string_view name);
[[nodiscard]] const CommandInfo* find_subcommand(const CommandInfo& container,
                                                 std::string_view name);

// True for a write that adds hardly anything, such as DEL or EXPIRE. It is served while the disk is
// nearly full.
[[nodiscard]] bool frees_room(const CommandInfo& info);

}  // namespace starling::resp
