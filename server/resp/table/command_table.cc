#include "server/resp/table/command_table.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <utility>

#include "server/resp/commands/families.h"

namespace starling::resp {
namespace {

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

constexpr std::size_t slot_count = 1024;  // so sparse that most searches read one slot

// FNV-1a, 32 bits, without the bit that tells upper from lower case.
constexpr std::size_t home_slot(std::string_view name) {
  std::uint32_t hash = 2166136261U;
  for (const char c : name) {
    hash = (hash ^ static_cast<std::uint8_t>(c | 0x20)) * 16777619U;
  }
  return (hash ^ (hash >> 16U)) % slot_count;
}

std::string_view container_of(const CommandInfo& row) {
  return row.name.substr(0, row.name.find('|'));
}

// ACL LIST names commands in the order of the table, and shards compare a digest of that text, also
// between versions. So this order is fixed. A new command needs no entry: it is sorted last.
constexpr std::string_view released_order =
    " get set setnx setex psetex getset getdel getex mget mset msetnx msetex delex delifeq digest "
    "append strlen getrange setrange substr lcs incr decr incrby decrby incrbyfloat del unlink "
    "exists type keys scan randomkey rename renamenx copy dump restore restore-asking touch sort "
    "sort_ro object expire pexpire expireat pexpireat ttl pttl expiretime pexpiretime persist "
    "dbsize flushdb flushall move swapdb hdel hexists hget hgetall hincrby hincrbyfloat hkeys "
    "hlen hmget hmset hrandfield hscan hset hsetnx hstrlen hvals hexpire hpexpire hexpireat "
    "hpexpireat httl hpttl hexpiretime hpexpiretime hpersist hgetdel hgetex hsetex sadd scard "
    "sdiff sdiffstore sinter sintercard sinterstore sismember smembers smismember smove spop "
    "srandmember srem sscan sunion sunionstore blmove blmpop blpop brpop brpoplpush lindex "
    "linsert llen lmove lmpop lpop lpos lpush lpushx lrange lrem lset ltrim rpop rpoplpush rpush "
    "rpushx bzmpop bzpopmax bzpopmin zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard "
    "zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex "
    "zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore "
    "zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore bitcount "
    "bitfield bitfield_ro bitop bitpos getbit setbit pfadd pfcount pfdebug pfmerge geoadd geodist "
    "geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch "
    "geosearchstore xack xackdel xadd xautoclaim xclaim xdel xdelex xgroup xinfo xlen xpending "
    "xrange xread xreadgroup xrevrange xsetid xtrim json.set json.get json.mget json.mset "
    "json.merge json.del json.forget json.clear json.type json.toggle json.numincrby "
    "json.nummultby json.numpowby json.strappend json.strlen json.objkeys json.objlen "
    "json.arrappend json.arrinsert json.arrindex json.arrlen json.arrpop json.arrtrim json.resp "
    "json.debug multi exec discard watch unwatch subscribe unsubscribe psubscribe punsubscribe "
    "publish ssubscribe sunsubscribe spublish pubsub ping echo quit reset auth hello select "
    "client config command info time lastsave save bgsave bgrewriteaof role slowlog latency "
    "memory wait monitor debug shutdown replicaof slaveof module eval evalsha eval_ro evalsha_ro "
    "fcall fcall_ro script function cluster asking readonly readwrite acl crdt.explain crdt.why "
    "crdt.horizon crdt.changes crdt.conflicts crdt.lost crdt.promote crdt.status crdt.report "
    "crdt.services crdt.rwadd crdt.rwrem crdt.rwismember crdt.rwmembers crdt.rwcard crdt.dwenable "
    "crdt.dwdisable crdt.dwget waitaof session sentinel client|caching client|getredir ";

std::size_t rank_of(const CommandInfo& row) {
  return released_order.find(" " + std::string(row.name) + " ");
}

// The rows of all families, and a hash table of them with open addressing.
struct CommandTable {
  CommandTable() {
    for (const auto family : command_families) {
      for (const CommandInfo& row : family()) {
        (row.name.contains('|') ? subcommands : commands).push_back(row);
      }
    }
    const auto order = [](const CommandInfo& row) { return std::pair(rank_of(row), row.name); };
    std::ranges::sort(commands, {}, order);
    std::ranges::sort(subcommands, {}, [&](const CommandInfo& row) {
      return std::pair(container_of(row), order(row));
    });
    for (CommandInfo& command : commands) {
      command.subcommands = std::ranges::equal_range(subcommands, command.name, {}, container_of);
      max_name_size = std::max(max_name_size, command.name.size());
      std::size_t slot = home_slot(command.name);
      while (slots[slot] != nullptr) {
        slot = (slot + 1) % slot_count;
      }
      slots[slot] = &command;
    }
  }

  std::vector<CommandInfo> commands;
  std::vector<CommandInfo> subcommands;
  std::array<const CommandInfo*, slot_count> slots{};
  std::size_t max_name_size = 0;
};

const CommandTable& the_table() {
  static const CommandTable table;
  return table;
}

std::string_view category_of(Group group) {
  switch (group) {
    case Group::string:
      return "@string";
    case Group::generic:
      return "@keyspace";
    case Group::hash:
      return "@hash";
    case Group::set:
      return "@set";
    case Group::bitmap:
      return "@bitmap";
    case Group::hyperloglog:
      return "@hyperloglog";
    case Group::geo:
      return "@geo";
    case Group::list:
      return "@list";
    case Group::stream:
      return "@stream";
    case Group::json:
      return "@json";
    case Group::sorted_set:
      return "@sortedset";
    case Group::transactions:
      return "@transaction";
    case Group::connection:
      return "@connection";
    case Group::scripting:
      return "@scripting";
    case Group::pubsub:
    case Group::server:
    case Group::cluster:
    case Group::starling:
      return {};
  }
  return {};
}

}  // namespace

std::span<const CommandInfo> command_table() { return the_table().commands; }

const CommandInfo* find_command(std::string_view name) {
  const CommandTable& table = the_table();
  if (name.size() >
      table.max_name_size) {  // do not hash names of any length that a client may send
    return nullptr;
  }
  std::size_t slot = home_slot(name);
  while (table.slots[slot] != nullptr && !same_name(table.slots[slot]->name, name)) {
    slot = (slot + 1) % slot_count;
  }
  return table.slots[slot];
}

const CommandInfo* find_subcommand(const CommandInfo& container, std::string_view name) {
  for (const CommandInfo& subcommand : container.subcommands) {
    if (same_name(subcommand.name.substr(container.name.size() + 1), name)) {
      return &subcommand;
    }
  }
  return nullptr;
}

const CommandInfo* find_by_full_name(std::string_view name) {
  const std::size_t bar = name.find('|');
  const CommandInfo* const info = find_command(name.substr(0, bar));
  return info == nullptr || bar == std::string_view::npos
             ? info
             : find_subcommand(*info, name.substr(bar + 1));
}

const CommandInfo* command_of(Args args) {
  const CommandInfo* const info = args.empty() ? nullptr : find_command(args[0]);
  return info == nullptr || info->subcommands.empty() || args.size() < 2
             ? info
             : find_subcommand(*info, args[1]);
}

std::vector<std::string_view> categories_of(const CommandInfo& info) {
  const bool admin = info.has_any(flag::admin | flag::acl_admin);
  std::string_view group = info.subcommands.empty() ? category_of(info.group) : "";
  if (info.has(flag::acl_connection)) {
    group = "@connection";
  } else if (info.has(flag::acl_keyspace)) {
    group = "@keyspace";
  }
  std::vector<std::string_view> categories;
  const auto add_if = [&](bool holds, std::string_view category) {
    if (holds) {
      categories.push_back(category);
    }
  };
  if (info.has(flag::acl_collections)) {
    categories = {"@set", "@sortedset", "@list"};
  } else {
    add_if(!group.empty(), group);
  }
  add_if(info.has(flag::write), "@write");
  add_if(info.has(flag::readonly) && info.group != Group::scripting, "@read");
  add_if(admin, "@admin");
  add_if(info.has(flag::pubsub), "@pubsub");
  add_if(info.has(flag::fast), "@fast");
  add_if(!info.has(flag::fast), "@slow");
  add_if(info.has(flag::blocking), "@blocking");
  add_if(admin || info.has(flag::acl_dangerous), "@dangerous");
  return categories;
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

}  // namespace starling::resp
