// Prints docs/reference/commands.md from the command table. With --check FILE it reports whether
// the file is up to date.
#include <algorithm>
#include <array>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <map>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "server/resp/call.h"
#include "server/resp/table/command_table.h"

namespace {

using starling::resp::CommandInfo;
using starling::resp::Group;

constexpr std::array groups{
    std::pair{Group::string, "Strings and counters"},
    std::pair{Group::generic, "Keys"},
    std::pair{Group::hash, "Hashes"},
    std::pair{Group::set, "Sets"},
    std::pair{Group::list, "Lists"},
    std::pair{Group::sorted_set, "Sorted sets"},
    std::pair{Group::stream, "Streams"},
    std::pair{Group::json, "JSON documents"},
    std::pair{Group::bitmap, "Bitmaps"},
    std::pair{Group::hyperloglog, "HyperLogLogs"},
    std::pair{Group::geo, "Geo"},
    std::pair{Group::transactions, "Transactions"},
    std::pair{Group::pubsub, "Pub/sub"},
    std::pair{Group::connection, "Connections"},
    std::pair{Group::server, "Server"},
    std::pair{Group::scripting, "Scripting"},
    std::pair{Group::cluster, "Redis Cluster"},
    std::pair{Group::starling, "Commands of Starling"},
};

// A command without a remark works as in Redis. tests/differential/command_facts.py checks that the
// page has every command of a real server.
struct Remark {
  std::string_view verdict;  // works, differs, refused
  std::string_view names;    // with spaces between them
  std::string_view why;
};
constexpr std::string_view no_cluster =
    "nodes meet by `--join` and `--meet`, and `kvctl shard` moves slots";
constexpr std::string_view as_cluster =
    "with shards or `kvd --redis-cluster`; otherwise as a Redis without cluster mode";
constexpr std::string_view no_dumps =
    "there are no dump files; the log is always written, and nodes replicate by a protocol of "
    "their own";
constexpr std::string_view a_part_of_hll =
    "does not work on a HyperLogLog, which is no string here";
constexpr std::string_view shared_queue =
    "nodes with waiting clients take turns, and two may rarely get the same element";

constexpr Remark remarks[] = {
    // data
    {"differs", "append setrange setbit bitfield bitfield_ro bitcount bitpos getbit bitop",
     a_part_of_hll},
    {"differs", "incrbyfloat",
     "the last digits may differ; numbers beyond the range of a double are refused"},
    {"differs", "hincrbyfloat zincrby", "the last digits of the sum may differ"},
    {"differs", "zadd", "with `INCR`, the last digits of the sum may differ"},
    {"differs", "blpop brpop blmove blmpop brpoplpush bzpopmin bzpopmax bzmpop", shared_queue},
    {"differs", "dump",
     "another format than Redis; `kvctl import` and `export` move data between the two"},
    {"works", "restore restore-asking",
     "also takes what `DUMP` of Redis, Valkey and KeyDB answers"},
    {"differs", "sort sort_ro",
     "`ALPHA` compares bytes and ignores the locale; keys that patterns name may change during a "
     "long `SORT`"},
    {"differs", "lcs", "the product of both lengths may be 16,777,216"},
    {"differs", "pfdebug", "`GETREG` only"},
    {"refused", "pfselftest", "there is no self-test in the server"},
    {"differs", "object|encoding", "the encoding that Redis would use by its default limits"},
    {"differs", "object|freq", "the counter goes up to 15"},
    {"differs", "object|idletime", "counts from the last write, not from the last read"},
    {"differs", "object|refcount", "always 1"},
    {"differs", "memory|usage", "names and values, with their causal metadata"},
    {"refused", "swapdb",
     "a swap and what other nodes write meanwhile cannot be merged without loss"},
    {"differs", "xadd",
     "beside other members, the second number of an ID that it makes is not 0, 1, 2 …, so that no "
     "two nodes make the same ID"},
    {"differs", "xreadgroup",
     "also delivers an entry that arrives late from another node, below `last-delivered-id`"},
    {"differs", "xread",
     "a client that keeps reading also gets an entry that arrives late from another node, with a "
     "lower ID than the last one ([Streams](merge-rules.md#streams))"},
    {"differs", "xinfo|stream", "`radix-tree-keys` and `radix-tree-nodes` are estimates"},
    // publish and subscribe
    {"differs", "publish spublish",
     "reaches the subscribers of all connected nodes, and returns their number, without the "
     "patterns "
     "of other nodes; a message to the sender itself comes after the reply"},
    {"differs", "pubsub|channels pubsub|numpat pubsub|shardchannels",
     "the clients of this node, as in Redis Cluster"},
    {"differs", "pubsub|numsub pubsub|shardnumsub",
     "the clients of all connected nodes, a moment ago; with shards, those of this node"},
    {"differs", "subscribe psubscribe",
     "names up to 4096 bytes, patterns up to 1024, 16 MiB for each connection"},
    {"differs", "ssubscribe sunsubscribe",
     "the messages of a shard channel reach all members of its shard"},
    // connections
    {"differs", "auth hello", "no login within `MULTI`"},
    {"differs", "acl|getuser acl|list",
     "passwords are scrypt keys with a salt instead of their SHA-256"},
    {"differs", "acl|setuser acl|deluser", "applies to all nodes; no new password within `MULTI`"},
    {"differs", "acl|load acl|save", "the file of `kvd --acl-file`; `LOAD` applies to all nodes"},
    {"differs", "client|info client|list",
     "the clients of this node; `fd` is always -1, and sizes of buffers are those of this server"},
    {"differs", "client|pause",
     "the clients of this node; native ones get the error `not_ready`. Keys keep expiring, and "
     "writes of other nodes arrive"},
    {"differs", "client|reply", "`OFF` and `SKIP` are refused inside `MULTI`"},
    {"differs", "client|no-evict", "stored and shown, but without effect"},
    // the server
    {"differs", "config|get",
     "parameters without effect here show what was set; `kvd --help` has the flags"},
    {"differs", "config|set",
     "takes parameters that have no effect here; refuses with a reason those that a user would "
     "rely on"},
    {"differs", "config|rewrite", "writes the settings of `kvd` that `CONFIG SET` has changed"},
    {"differs", "command|info", "no tips; keys that are written are marked `RW access update`"},
    {"differs", "command|docs", "other texts, with the costs of this server; no tree of arguments"},
    {"differs", "info", "no fields that have no meaning here; section `Crdt` lists the peers"},
    {"differs", "role", "every node takes writes; `slave` only once clients use Sentinel"},
    {"differs", "lastsave", "the time up to which all writes are in the log on disk"},
    {"differs", "wait", "counts the nodes that have applied all earlier writes of this node"},
    {"differs", "latency|latest latency|history latency|reset latency|doctor",
     "the events `command` and `fast-command`; `/metrics` has the times of syncs and checkpoints"},
    {"refused", "latency|graph", "`LATENCY HISTORY` has the samples"},
    {"differs", "memory|stats memory|doctor", "describes this server's memory, with other fields"},
    {"refused", "memory|purge memory|malloc-stats",
     "the server does not control its allocator in this way"},
    {"differs", "monitor",
     "a line has up to 4096 bytes, and a client that reads too slowly is disconnected"},
    {"differs", "debug",
     "`OBJECT` and `SLEEP`, for tests: only if `kvd` was started with `--allow-faults`"},
    {"differs", "shutdown", "`NOW` and `FORCE` change nothing, because it waits for no replica"},
    {"refused", "lolwut", "there is no art"},
    {"differs", "save", "returns when everything is on disk; there is no dump file"},
    {"differs", "bgsave", "begins a checkpoint, which shortens the log; there is no dump file"},
    {"differs", "bgrewriteaof",
     "begins a checkpoint and a full compaction; a second call is scheduled, and no error"},
    {"refused", "sync psync replconf failover migrate", no_dumps},
    {"refused", "replicaof slaveof", "all nodes take writes; `--join` makes a node a member"},
    {"refused", "module|load module|loadex module|unload",
     "every node must know every type of value"},
    // scripts
    {"refused", "script|debug", "there is no debugger"},
    // Redis Cluster
    {"refused",
     "cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|count-failure-reports "
     "cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslots cluster|forget "
     "cluster|links cluster|meet cluster|replicas cluster|replicate cluster|reset "
     "cluster|saveconfig cluster|set-config-epoch cluster|setslot cluster|slaves",
     no_cluster},
    {"differs",
     "cluster|countkeysinslot cluster|getkeysinslot cluster|info cluster|keyslot cluster|myid "
     "cluster|nodes cluster|shards cluster|slots readonly readwrite asking",
     as_cluster},
};

constexpr std::string_view introduction = R"(# Commands

<!-- made by build/bin/command_docs, do not edit -->

This page lists every command of Redis 7.0.15 and of Starling. A command *works* as in Redis
([how that is tested](../internals/testing.md#comparison-with-redis)), *differs*, is *refused*, or was *added* by a later Redis or by Starling.
[Redis compatibility](compatibility.md) has the differences that concern many commands.

A partitioned node answers every command. The last column says what that means for the result, and [Merge rules](merge-rules.md) has each
pair of concurrent commands.

Arguments in square brackets are optional, and `|` separates alternatives. A unit is `M`, `KM`, `FT` or `MI`. *Since* is a version of Redis,
or of Starling for its own commands.

In costs, N is the number of given or stored elements, C of returned or changed ones, and M the size of the sorted set or of the other value.
A sorted set builds its index in O(M log M) when a command first needs it, and keeps it while it is used.
)";

using Commands = std::map<std::string_view, const CommandInfo*>;
using Statuses = std::map<std::string_view, std::string>;

// Subcommands take the place of their container.
Commands all_commands() {
  Commands commands;
  for (const CommandInfo& command : starling::resp::command_table()) {
    if (command.subcommands.empty()) {
      commands[command.name] = &command;
    }
    for (const CommandInfo& subcommand : command.subcommands) {
      commands[subcommand.name] = &subcommand;
    }
  }
  return commands;
}

Statuses all_statuses(const Commands& commands) {
  Statuses statuses;
  for (const auto& [name, command] : commands) {
    if (command->group == Group::starling || command->since >= "7.2") {
      statuses[name] = "added";
    } else {
      statuses[name] = name.ends_with("|help") ? "differs: another text" : "works";
    }
  }
  for (const Remark& remark : remarks) {
    for (const auto name : std::views::split(remark.names, ' ')) {
      statuses[std::string_view(name.begin(), name.end())] =
          std::string(remark.verdict) + ": " + std::string(remark.why);
    }
  }
  return statuses;
}

// "config|get" -> "`CONFIG GET`"
std::string quoted_name(std::string_view name) {
  std::string text = starling::resp::upper_case(name);
  std::ranges::replace(text, '|', ' ');
  return "`" + text + "`";
}

std::string table_row(std::initializer_list<std::string_view> cells) {
  std::string row = "|";
  for (const std::string_view cell : cells) {
    row += ' ';
    for (const char c : cell) {
      row += c == '|' ? "\\|" : std::string(1, c);
    }
    row += " |";
  }
  return row + "\n";
}

std::string command_row(const CommandInfo& command, std::string_view status) {
  std::string call = quoted_name(command.name);
  if (!command.arguments.empty()) {
    call += " `" + std::string(command.arguments) + "`";
  }
  return table_row(
      {call, command.since, command.summary, status, command.complexity, command.during_partition});
}

std::string document() {
  const Commands commands = all_commands();
  Statuses unlisted = all_statuses(commands);
  std::string text(introduction);
  for (const auto& [group, title] : groups) {
    text += "\n## " + std::string(title) + "\n\n";
    text += "| Command | Since | Summary | Status | Cost | During a partition |\n";
    text += "|---|---|---|---|---|---|\n";
    for (const auto& [name, command] : commands) {
      if (command->group == group) {
        text += command_row(*command, unlisted.at(name));
        unlisted.erase(name);
      }
    }
  }
  text += "\n## Other commands\n\n| Command | Status |\n|---|---|\n";
  for (const auto& [name, status] : unlisted) {
    text += table_row({quoted_name(name), status});
  }
  return text;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3 || std::string_view(argv[1]) != "--check") {
    return std::fputs(document().c_str(), stdout) < 0 ? 1 : 0;
  }
  std::ifstream file(argv[2], std::ios::binary);
  if (std::string(std::istreambuf_iterator<char>(file), {}) == document()) {
    return 0;
  }
  (void)std::fprintf(stderr, "the page is not up to date: run %s > %s\n", argv[0], argv[2]);
  return 1;
}
