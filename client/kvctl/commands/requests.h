// The functions that build the requests of data commands. The parser has checked the number of
// arguments.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <starling/command.h>

#include "common/error.h"

namespace starling::cli {

using Commands = Expected<std::vector<Command>>;
using Args = std::vector<std::string>;

Commands build_get(const Args& args, std::uint8_t db);
Commands build_set(const Args& args, std::uint8_t db);
Commands build_del(const Args& args, std::uint8_t db);
Commands build_incr(const Args& args, std::uint8_t db);
Commands build_decr(const Args& args, std::uint8_t db);
Commands build_type(const Args& args, std::uint8_t db);
Commands build_set_add(const Args& args, std::uint8_t db);
Commands build_set_rem(const Args& args, std::uint8_t db);
Commands build_set_has(const Args& args, std::uint8_t db);
Commands build_set_members(const Args& args, std::uint8_t db);
Commands build_set_size(const Args& args, std::uint8_t db);
Commands build_rwset_add(const Args& args, std::uint8_t db);
Commands build_rwset_rem(const Args& args, std::uint8_t db);
Commands build_rwset_has(const Args& args, std::uint8_t db);
Commands build_rwset_members(const Args& args, std::uint8_t db);
Commands build_rwset_size(const Args& args, std::uint8_t db);
Commands build_hset(const Args& args, std::uint8_t db);
Commands build_hget(const Args& args, std::uint8_t db);
Commands build_hdel(const Args& args, std::uint8_t db);
Commands build_hgetall(const Args& args, std::uint8_t db);
Commands build_hincr(const Args& args, std::uint8_t db);
Commands build_hash_size(const Args& args, std::uint8_t db);
Commands build_flag(const Args& args, std::uint8_t db);
Commands build_dwflag(const Args& args, std::uint8_t db);
Commands build_json_get(const Args& args, std::uint8_t db);
Commands build_json_set(const Args& args, std::uint8_t db);
Commands build_mv(const Args& args, std::uint8_t db);

}  // namespace starling::cli
