// The commands of the native protocol, one row each: permission, effect and arguments.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include <starling/codes.h>

#include "crdt/cell_key.h"

namespace starling::wire {

struct NativeCommand {
  enum Flag : std::uint8_t {
    writes = 1,           // the key that it names
    pairs = 2,            // its arguments come in pairs
    reads_all_keys = 4,   // needs the permission to read every key
    writes_all_keys = 8,  // needs the permission to write every key
  };

  CommandCode code{};
  // The Redis command that the user must be allowed to run. Empty: the arguments name it.
  std::string_view permission{};
  unsigned flags = 0;
  ObjectType type = ObjectType::none;  // of the key, if it exists; none: any
  std::size_t min_args = 0;

  [[nodiscard]] constexpr bool has(Flag flag) const { return (flags & flag) != 0; }
};

// Indexed by code. No command has the code 0.
inline constexpr auto native_commands = [] {
  using enum NativeCommand::Flag;
  constexpr NativeCommand rows[] = {
      {CommandCode::get, "get", 0, ObjectType::string},
      {CommandCode::set, "set", writes, ObjectType::none, 1},
      {CommandCode::incr, "incrby", writes, ObjectType::string},
      {CommandCode::del, "del", writes},
      {CommandCode::exists, "exists"},
      {CommandCode::type, "type"},
      {CommandCode::expire, "pexpire", writes},
      {CommandCode::redis, "", writes},
      {CommandCode::redis_read, ""},
      {CommandCode::restore, "restore", writes},
      {CommandCode::set_add, "sadd", writes, ObjectType::set, 1},
      {CommandCode::set_remove, "srem", writes, ObjectType::set, 1},
      {CommandCode::set_has, "sismember", 0, ObjectType::set, 1},
      {CommandCode::set_members, "smembers", 0, ObjectType::set},
      {CommandCode::set_size, "scard", 0, ObjectType::set},
      {CommandCode::rw_set_add, "crdt.rwadd", writes, ObjectType::rw_set, 1},
      {CommandCode::rw_set_remove, "crdt.rwrem", writes, ObjectType::rw_set, 1},
      {CommandCode::rw_set_has, "crdt.rwismember", 0, ObjectType::rw_set, 1},
      {CommandCode::rw_set_members, "crdt.rwmembers", 0, ObjectType::rw_set},
      {CommandCode::rw_set_size, "crdt.rwcard", 0, ObjectType::rw_set},
      {CommandCode::hash_set, "hset", writes | pairs, ObjectType::hash, 2},
      {CommandCode::hash_get, "hget", 0, ObjectType::hash, 1},
      {CommandCode::hash_del, "hdel", writes, ObjectType::hash, 1},
      {CommandCode::hash_get_all, "hgetall", 0, ObjectType::hash},
      {CommandCode::hash_incr, "hincrby", writes, ObjectType::hash, 1},
      {CommandCode::hash_size, "hlen", 0, ObjectType::hash},
      {CommandCode::flag_enable, "set", writes, ObjectType::flag},
      {CommandCode::flag_disable, "set", writes, ObjectType::flag},
      {CommandCode::flag_get, "get", 0, ObjectType::flag},
      {CommandCode::mv_set, "set", writes, ObjectType::mv_register, 1},
      {CommandCode::mv_get, "get", 0, ObjectType::mv_register},
      {CommandCode::dw_flag_enable, "crdt.dwenable", writes, ObjectType::dw_flag},
      {CommandCode::dw_flag_disable, "crdt.dwdisable", writes, ObjectType::dw_flag},
      {CommandCode::dw_flag_get, "crdt.dwget", 0, ObjectType::dw_flag},
      {CommandCode::json_set, "json.set", writes, ObjectType::json, 1},
      {CommandCode::json_get, "json.get", 0, ObjectType::json},
      {CommandCode::zset_add, "zadd", writes | pairs, ObjectType::sorted_set, 2},
      {CommandCode::list_push, "rpush", writes, ObjectType::list, 1},
      {CommandCode::stream_put, "xadd", writes, ObjectType::stream, 1},
      {CommandCode::scan, "scan"},
      {CommandCode::export_, "dump", reads_all_keys},
      {CommandCode::backup, "dump", reads_all_keys},
      {CommandCode::begin_restore, "restore"},
      {CommandCode::why, "crdt.why"},
      {CommandCode::explain, "crdt.explain"},
      {CommandCode::conflicts, "crdt.conflicts", reads_all_keys},
      {CommandCode::status, "crdt.status"},
      {CommandCode::partition, "debug"},
      {CommandCode::heal, "debug"},
      {CommandCode::forget, "replicaof"},
      {CommandCode::taken, "replicaof", reads_all_keys | writes_all_keys},
      {CommandCode::salvage, "replicaof", reads_all_keys | writes_all_keys},
      {CommandCode::adopt, "replicaof", reads_all_keys | writes_all_keys},
      {CommandCode::verify, "crdt.status"},
      {CommandCode::repair, "replicaof"},
      {CommandCode::raise_format, "replicaof"},
      {CommandCode::strong, "replicaof"},
      {CommandCode::shard_routes, "hello"},  // every user may run HELLO
      {CommandCode::shard, "replicaof"},
      {CommandCode::pipeline, "hello"},  // its session checks the commands
  };
  std::array<NativeCommand, std::to_underlying(CommandCode::pipeline) + 1> by_code{};
  for (const NativeCommand& row : rows) {
    by_code.at(std::to_underlying(row.code)) = row;
  }
  return by_code;
}();

// An unknown code gets an empty row.
[[nodiscard]] constexpr const NativeCommand& native_command(CommandCode code) {
  const std::size_t index = std::to_underlying(code);
  return native_commands[index < native_commands.size() ? index : 0];
}

[[nodiscard]] constexpr bool is_write(CommandCode code) {
  return native_command(code).has(NativeCommand::writes);
}

}  // namespace starling::wire
