#include "server/resp/table/command_table.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "server/resp/command_rows/bitmaps.h"
#include "server/resp/command_rows/cluster.h"
#include "server/resp/command_rows/connection.h"
#include "server/resp/command_rows/crdt.h"
#include "server/resp/command_rows/geo.h"
#include "server/resp/command_rows/hash_deadlines.h"
#include "server/resp/command_rows/hashes.h"
#include "server/resp/command_rows/hyperloglogs.h"
#include "server/resp/command_rows/json.h"
#include "server/resp/command_rows/keys.h"
#include "server/resp/command_rows/lists.h"
#include "server/resp/command_rows/pubsub.h"
#include "server/resp/command_rows/scripting.h"
#include "server/resp/command_rows/sentinel.h"
#include "server/resp/command_rows/server.h"
#include "server/resp/command_rows/sets.h"
#include "server/resp/command_rows/sorted_sets.h"
#include "server/resp/command_rows/streams.h"
#include "server/resp/command_rows/strings.h"
#include "server/resp/command_rows/transactions.h"
#include "server/resp/command_rows/users.h"

namespace starling::resp {
namespace {

// Joins the tables of all families into one array, at compile time.
template <std::size_t... sizes>
consteval auto joined(const CommandInfo (&... families)[sizes]) {
  std::array<CommandInfo, (sizes + ...)> all{};
  auto* end = all.data();
  ((end = std::ranges::copy(families, end).out), ...);
  return all;
}

constexpr auto commands = [] {
  using namespace command_rows;
  return joined(string_rows, key_rows, hash_rows, hash_deadline_rows, set_rows, list_rows,
                sorted_set_rows, bitmap_rows, hyperloglog_rows, geo_rows, stream_rows, json_rows,
                transaction_rows, pubsub_rows, connection_rows, server_rows, scripting_rows,
                cluster_rows, user_rows, crdt_rows, sentinel_rows);
}();

constexpr char lowered(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

constexpr bool same_name(std::string_view lower_case, std::string_view any_case) {
  if (lower_case.size() != any_case.size()) {
    return false;
  }
  for (std::size_t i = 0; i < lower_case.size(); ++i) {
    if (lower_case[i] != lowered(any_case[i])) {
      return false;
    }
  }
  return true;
}

// A hash table of indexes into `commands`, built at compile time, with open addressing.
constexpr std::size_t slot_count = 1024;  // so sparse that most searches read one slot
constexpr std::uint16_t free_slot = 0xffff;
static_assert(std::size(commands) < slot_count / 2);

// FNV-1a, 32 bits, without the bit that tells upper from lower case.
constexpr std::size_t home_slot(std::string_view name) {
  std::uint32_t hash = 2166136261U;
  for (const char c : name) {
    hash = (hash ^ static_cast<std::uint8_t>(c | 0x20)) * 16777619U;
  }
  return (hash ^ (hash >> 16U)) % slot_count;
}

constexpr auto slots = [] {
  std::array<std::uint16_t, slot_count> table{};
  table.fill(free_slot);
  for (std::size_t i = 0; i < std::size(commands); ++i) {
    std::size_t slot = home_slot(commands[i].name);
    while (table[slot] != free_slot) {
      slot = (slot + 1) % slot_count;
    }
    table[slot] = static_cast<std::uint16_t>(i);
  }
  return table;
}();

constexpr std::size_t longest_name = [] {
  std::size_t longest = 0;
  for (const CommandInfo& command : commands) {
    longest = command.name.size() > longest ? command.name.size() : longest;
  }
  return longest;
}();

}  // namespace

std::span<const CommandInfo> command_table() { return commands; }

const CommandInfo* find_command(std::string_view name) {
  if (name.size() > longest_name) {  // do not hash names of any length that a client may send
    return nullptr;
  }
  for (std::size_t slot = home_slot(name); slots[slot] != free_slot;
       slot = (slot + 1) % slot_count) {
    const CommandInfo& command = commands[slots[slot]];
    if (same_name(command.name, name)) {
      return &command;
    }
  }
  return nullptr;
}

const CommandInfo* find_subcommand(const CommandInfo& container, std::string_view name) {
  for (const CommandInfo& subcommand : container.subcommands) {
    if (same_name(subcommand.name.substr(container.name.size() + 1), name)) {
      return &subcommand;
    }
  }
  return nullptr;
}

std::string_view group_name(Group group) {
  switch (group) {
    case Group::string:
      return "string";
    case Group::generic:
      return "generic";
    case Group::hash:
      return "hash";
    case Group::set:
      return "set";
    case Group::list:
      return "list";
    case Group::bitmap:
      return "bitmap";
    case Group::hyperloglog:
      return "hyperloglog";
    case Group::geo:
      return "geo";
    case Group::stream:
      return "stream";
    case Group::json:
      return "json";
    case Group::sorted_set:
      return "sorted-set";
    case Group::transactions:
      return "transactions";
    case Group::pubsub:
      return "pubsub";
    case Group::connection:
      return "connection";
    case Group::server:
      return "server";
    case Group::scripting:
      return "scripting";
    case Group::cluster:
      return "cluster";
    case Group::starling:
      return "starling";
  }
  std::unreachable();
}

std::string_view reply_shape_name(ReplyShape shape) {
  switch (shape) {
    case ReplyShape::none:
      return "none";
    case ReplyShape::ok:
      return "ok";
    case ReplyShape::status:
      return "status";
    case ReplyShape::integer:
      return "integer";
    case ReplyShape::integer_or_nil:
      return "integer_or_nil";
    case ReplyShape::bulk:
      return "bulk";
    case ReplyShape::bulk_or_nil:
      return "bulk_or_nil";
    case ReplyShape::text:
      return "text";
    case ReplyShape::number:
      return "number";
    case ReplyShape::number_or_nil:
      return "number_or_nil";
    case ReplyShape::array:
      return "array";
    case ReplyShape::scored:
      return "scored";
    case ReplyShape::set:
      return "set";
    case ReplyShape::map:
      return "map";
    case ReplyShape::random:
      return "random";
    case ReplyShape::scan:
      return "scan";
    case ReplyShape::seconds_left:
      return "seconds_left";
    case ReplyShape::milliseconds_left:
      return "milliseconds_left";
    case ReplyShape::push:
      return "push";
    case ReplyShape::mixed:
      return "mixed";
  }
  std::unreachable();
}

// Redis serves the commands without `denyoom` while its memory is full. Three of them write a whole
// value here.
bool frees_room(const CommandInfo& info) {
  return info.has(flag::write) && !info.has(flag::denyoom) && info.name != "rename" &&
         info.name != "renamenx" && info.name != "move";
}

}  // namespace starling::resp
