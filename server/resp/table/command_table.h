// The command table. A command is one row (CommandInfo), beside its handler in commands/.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "server/resp/protocol/arguments.h"

namespace starling::resp {

struct Call;
using Handler = void (*)(Call&);

namespace flag {
enum CommandFlag : std::uint64_t {
  no_flags = 0,

  // Redis's flags, in the order in which COMMAND INFO names them.
  write = 1ULL << 0U,
  readonly = 1ULL << 1U,
  denyoom = 1ULL << 2U,  // refused when memory is short
  admin = 1ULL << 3U,
  pubsub = 1ULL << 4U,
  noscript = 1ULL << 5U,
  blocking = 1ULL << 6U,
  loading = 1ULL << 7U,  // allowed while the node still loads
  stale = 1ULL << 8U,    // allowed while the node is behind its peers
  skip_monitor = 1ULL << 9U,
  skip_slowlog = 1ULL << 10U,
  asking = 1ULL << 11U,  // reaches a slot that a cluster is moving here
  fast = 1ULL << 12U,
  no_auth = 1ULL << 13U,            // allowed before AUTH
  no_mandatory_keys = 1ULL << 14U,  // takes keys, but need not be given any
  no_async_loading = 1ULL << 15U,
  no_multi = 1ULL << 16U,  // refused within MULTI
  allow_busy = 1ULL << 17U,
  movablekeys = 1ULL << 18U,  // has keys at no fixed position

  // How the command runs. Clients see none of the following flags.
  on_data = 1ULL << 19U,           // runs within a transaction
  repeatable = 1ULL << 20U,        // not on data, but an EXEC that is rolled back may run it again
  allow_subscribed = 1ULL << 21U,  // allowed while a RESP2 client has subscriptions
  never_queued = 1ULL << 22U,      // runs at once within MULTI
  may_replicate = 1ULL << 23U,     // has no `write`, but counts as a write, as in Redis
  one_entry = 1ULL << 24U,         // stays one log entry even if it takes long
  replies_late = 1ULL << 25U,      // knows only after its writes whether its reply fits
  rewrites_value = 1ULL << 26U,    // has no `denyoom`, but needs disk space for a whole value
  no_touch = 1ULL << 27U,          // does not protect its keys from eviction
  always_touch = 1ULL << 28U,      // protects its keys despite CLIENT NO-TOUCH
  keeps_context = 1ULL << 29U,     // does not use up CLIENT CACHING and CLIENT TRACEPARENT
  audited = 1ULL << 30U,           // the audit log gets its name if it succeeds

  // Transactions and databases.
  starts_multi = 1ULL << 31U,
  runs_queue = 1ULL << 32U,  // EXEC
  watches_keys = 1ULL << 33U,
  selects_db = 1ULL << 34U,
  other_db = 1ULL << 35U,  // may write to another database than the selected one
  flushes_db = 1ULL << 36U,
  flushes_all = 1ULL << 37U,

  // Scripts.
  runs_script = 1ULL << 38U,      // EVAL, EVALSHA, FCALL and their read-only forms
  by_digest = 1ULL << 39U,        // names its script by the SHA-1
  by_function = 1ULL << 40U,      // names a function of a library
  changes_scripts = 1ULL << 41U,  // writes to InternalTexts, though it has no `write`

  // Permissions besides those for its keys.
  reads_all_keys = 1ULL << 42U,
  one_channel = 1ULL << 43U,   // the first argument is a channel
  channel_list = 1ULL << 44U,  // all arguments are channels
  pattern_list = 1ULL << 45U,  // all arguments are patterns of channels

  // ACL categories that do not follow from the other flags and the group.
  acl_admin = 1ULL << 46U,
  acl_dangerous = 1ULL << 47U,
  acl_keyspace = 1ULL << 48U,
  acl_connection = 1ULL << 49U,
  acl_collections = 1ULL << 50U,  // @set, @sortedset and @list

  // Changes the state of its connection, or does not give exactly one reply. The REST listener
  // refuses it, because a connection there may serve many clients.
  per_connection = 1ULL << 51U,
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

// How to find the keys that have no fixed position.
enum class KeySearch : std::uint8_t {
  none,
  counted,        // numkeys key [key ...]
  counted_pairs,  // numkeys key value [key value ...]
  streams,        // STREAMS key [key ...] id [id ...]
  store_option,   // STORE key, STOREDIST key
  sort_options,   // STORE key, and the patterns of BY and GET
};

// The keys among the arguments, and their use. The flags are those of Redis 7's key specifications:
// RO, RW, OW (overwrites) or RM (removes), then for example "access update". ACLs depend on them.
struct KeySpec {
  int first = 0;  // 0: no key has a fixed position
  int last = 0;   // negative: counts from the end
  int step = 0;
  std::string_view flags{};
  std::string_view other_flags{};  // of the keys after the first; empty if they have `flags`, too
  KeySearch search = KeySearch::none;
  std::size_t search_from = 0;                           // the argument at which the search begins
  std::string_view (*flags_by_options)(Args) = nullptr;  // overrides `flags` for one request

  [[nodiscard]] constexpr KeySpec and_keys(KeySearch how, std::size_t from,
                                           std::string_view their_flags) const {
    return {first, last, step, flags, their_flags, how, from};
  }
};
inline constexpr KeySpec no_keys{};
constexpr KeySpec one_key(std::string_view flags, std::string_view (*by_options)(Args) = nullptr) {
  return {.first = 1, .last = 1, .step = 1, .flags = flags, .flags_by_options = by_options};
}
constexpr KeySpec key_range(int first, int last, int step, std::string_view flags,
                            std::string_view other_flags = {}) {
  return {first, last, step, flags, other_flags};
}
constexpr KeySpec found_keys(KeySearch how, std::size_t from, std::string_view flags) {
  return {.flags = flags, .search = how, .search_from = from};
}

// One row of the table. Name, arity, Redis's flags, keys, group and since are those of
// Redis 7.0.15, byte for byte. ZRANK and ZREVRANK have the arity of 7.2.
struct CommandInfo {
  std::string_view name;  // in lower case; a subcommand has its full name, as in "config|get"
  Handler run;            // null for a command that only has subcommands
  int arity;              // with the name; -n: n or more
  std::uint64_t flags;
  KeySpec keys;

  Group group;
  std::string_view since;
  ReplyShape reply;
  std::string_view arguments;  // the syntax in one line, without the name

  std::string_view summary;
  // Of this implementation. N is the number of given or stored elements, C that of returned or
  // changed ones, M the size of the sorted set or of the other value.
  std::string_view complexity;
  std::string_view during_partition{};  // empty if a partition makes no difference
  bool (*is_secret)(Args,
                    std::size_t index) = nullptr;  // true for an argument that no log may show

  std::span<const CommandInfo> subcommands{};  // the table fills this in

  [[nodiscard]] constexpr bool has(CommandFlag flag) const { return (flags & flag) != 0; }
  [[nodiscard]] constexpr bool has_any(std::uint64_t mask) const { return (flags & mask) != 0; }
  // `parts` is the number of words in the request, the command's name included.
  [[nodiscard]] constexpr bool takes(std::size_t parts) const {
    return arity >= 0 ? parts == static_cast<std::size_t>(arity)
                      : parts >= static_cast<std::size_t>(-arity);
  }
};

// All commands, without their subcommands. The table is immutable, so any thread may read it.
[[nodiscard]] std::span<const CommandInfo> command_table();

// These ignore upper and lower case, and return null for an unknown name.
[[nodiscard]] const CommandInfo* find_command(std::string_view name);  // finds no subcommand
[[nodiscard]] const CommandInfo* find_subcommand(const CommandInfo& container,
                                                 std::string_view name);
[[nodiscard]] const CommandInfo* find_by_full_name(std::string_view name);  // "get", "config|get"
// The command or subcommand that a request calls.
[[nodiscard]] const CommandInfo* command_of(Args args);

// The ACL categories, as in COMMAND INFO: "@read", "@string".
[[nodiscard]] std::vector<std::string_view> categories_of(const CommandInfo& info);

inline constexpr std::string_view redacted = "(redacted)";
// An argument as SLOWLOG and MONITOR show it.
[[nodiscard]] inline std::string_view loggable(const CommandInfo& info, Args args, std::size_t i) {
  return info.is_secret != nullptr && info.is_secret(args, i) ? redacted : args[i];
}

// True for a write that adds hardly anything, such as DEL or EXPIRE. It is served while the disk is
// nearly full.
[[nodiscard]] inline bool frees_room(const CommandInfo& info) {
  return info.has(flag::write) && !info.has_any(flag::denyoom | flag::rewrites_value);
}

}  // namespace starling::resp
