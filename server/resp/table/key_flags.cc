#include "server/resp/table/key_flags.h"

#include <algorithm>
#include <array>

#include "server/resp/call.h"
#include "server/resp/table/value_test.h"

namespace starling::resp {
namespace {

struct Alike {
  KeyFlags flags;
  std::string_view commands;  // with a space before and behind each name
};

// Taken from redis-server 7.0.15; the differential test compares. Later commands as their
// documentation says.
constexpr std::array<Alike, 21> groups{{
    {{"RO", ""},
     " strlen exists type touch object|idletime object|freq object|encoding object|refcount "
     "hexists "
     "hlen hstrlen llen scard sismember zcard watch memory|usage xlen "
     "crdt.rwismember crdt.rwcard "},
    {{"OW insert", ""}, " setnx msetnx "},
    {{"OW update", ""}, " restore restore-asking setex psetex mset msetex "},
    {{"RW access", ""}, " pfcount pfdebug "},
    {{"RW access insert", "RO access"}, " pfmerge "},
    {{"RW access update", ""},
     " getset getex setbit incr decr incrby decrby incrbyfloat move hincrby hincrbyfloat zincrby "
     "eval "
     "evalsha fcall hgetex json.numincrby json.nummultby json.numpowby json.toggle "},
    {{"RW access update variable_flags", ""}, " set bitfield "},
    {{"RW access delete", ""},
     " getdel spop zmpop zpopmax zpopmin lpop rpop lmpop blpop brpop blmpop "
     "bzpopmin bzpopmax bzmpop hgetdel delifeq json.arrpop "},
    {{"RW insert", ""},
     " pfadd append hsetnx sadd lpush rpush lpushx rpushx linsert "
     "xgroup|create xgroup|createconsumer crdt.rwadd crdt.dwenable "
     "json.arrappend json.arrinsert json.strappend "},
    {{"RW update", ""},
     " geoadd setrange expire pexpire expireat pexpireat persist hmset hset zadd lset xadd xsetid "
     "xack xclaim xgroup|setid hexpire hpexpire hexpireat hpexpireat hpersist hsetex "
     "crdt.promote json.set json.mset json.merge "},
    {{"RW delete", ""},
     " hdel srem lrem ltrim zrem zremrangebylex zremrangebyrank zremrangebyscore xdel xdelex xtrim "
     "xautoclaim xgroup|delconsumer xgroup|destroy crdt.rwrem crdt.dwdisable "
     "json.del json.forget json.clear json.arrtrim "},
    {{"RW update delete", ""}, " xackdel "},
    {{"RW delete variable_flags", ""}, " delex "},
    {{"RM delete", ""}, " del unlink "},
    {{"RW access delete", "OW update"}, " rename "},
    {{"RW access delete", "OW insert"}, " renamenx "},
    {{"RW access delete", "RW insert"}, " smove lmove rpoplpush blmove brpoplpush "},
    {{"RO access", "OW update"}, " copy sort georadius georadiusbymember "},
    {{"OW update", "RO access"},
     " geosearchstore bitop sdiffstore sunionstore zdiffstore zinterstore zrangestore "
     "zunionstore "},
    {{"RW update", "RO access"}, " sinterstore "},
    {{"not_key", ""}, " ssubscribe sunsubscribe spublish "},
}};

bool holds(std::string_view commands, std::string_view name) {
  for (std::size_t at = commands.find(name); at != std::string_view::npos;
       at = commands.find(name, at + 1)) {
    if (commands[at - 1] == ' ' && commands[at + name.size()] == ' ') {
      return true;
    }
  }
  return false;
}

// A malformed request counts as a write.
bool only_gets_fields(std::span<const std::string_view> args) {
  for (std::size_t i = 2; i < args.size();) {
    const bool gets = is_word(args[i], "GET");
    if (!gets && !is_word(args[i], "OVERFLOW")) {
      return false;
    }
    i += gets ? 3 : 2;
    if (i > args.size()) {
      return false;
    }
  }
  return true;
}

}  // namespace

std::optional<std::string_view> key_flags_by_options(const CommandInfo& info,
                                                     std::span<const std::string_view> args) {
  if (info.name == "set") {
    const auto options = args.subspan(std::min<std::size_t>(args.size(), 3));
    const auto reads = [](std::string_view word) {
      return is_word(word, "GET") || value_test(word).has_value();
    };
    return std::ranges::any_of(options, reads) ? "RW access update" : "OW update";
  }
  if (info.name == "delex") {
    return args.size() > 2 ? "RW access delete" : "RM delete";
  }
  if (info.name == "bitfield") {
    return only_gets_fields(args) ? "RO access" : "RW access update";
  }
  return std::nullopt;
}

KeyFlags key_flags(const CommandInfo& info) {
  const auto* found = std::ranges::find_if(
      groups, [&](const Alike& group) { return holds(group.commands, info.name); });
  // All other commands read.
  return found == groups.end() ? KeyFlags{"RO access", ""} : found->flags;
}

}  // namespace starling::resp
