// Prints the table of docs/reference/compatibility.md: every command of Redis 7.0, and whether it
// works here. With --check FILE it reports whether the file is up to date. The differential test
// gets the list of Redis's commands from a real server (command_facts.py).
#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <string_view>

#include "server/resp/call.h"
#include "server/resp/table/command_table.h"
#include "tests/server/resp/generated_text.h"

namespace {

using starling::resp::CommandInfo;
using starling::resp::Group;

// Commands that differ from Redis. All others work as in Redis. The name of a container stands for
// all its subcommands.
struct Remark {
  std::string_view verdict;  // works, differs, refused
  std::string_view names;    // with spaces between them
  std::string_view why;
};
constexpr std::string_view no_cluster = "nodes meet by `--join`; all of them hold all keys";
constexpr std::string_view as_cluster =
    "one shard of all nodes, with `kvd --redis-cluster`; otherwise as a Redis without cluster mode";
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
    {"differs", "incrbyfloat", "numbers beyond the range of a double are refused"},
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
    {"refused", "object|freq", "accesses are not counted; as a Redis without an LFU policy"},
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
     "a client that goes on reading also gets an entry that arrives late from another node, with a "
     "lower ID than the last one ([semantics](merge-rules.md#streams))"},
    {"differs", "xinfo|stream", "`radix-tree-keys` and `radix-tree-nodes` are estimates"},
    // publish and subscribe
    {"differs", "publish spublish",
     "reach the subscribers of all connected nodes, and return their number, without the patterns "
     "of other nodes; a message to the sender itself comes after the reply"},
    {"differs", "pubsub|channels pubsub|numpat pubsub|shardchannels",
     "the clients of this node, as in Redis Cluster"},
    {"differs", "pubsub|numsub pubsub|shardnumsub",
     "the clients of all connected nodes, a moment ago"},
    {"differs", "subscribe psubscribe",
     "names up to 4096 bytes, patterns up to 1024, 16 MiB for each connection"},
    {"differs", "ssubscribe sunsubscribe",
     "shard channels are a second set of channels; every node has all of them"},
    // connections
    {"differs", "auth hello", "no login within `MULTI`"},
    {"differs", "acl|getuser acl|list",
     "passwords are scrypt keys with a salt instead of their SHA-256"},
    {"differs", "acl|setuser acl|deluser", "hold on all nodes; no new password within `MULTI`"},
    {"differs", "acl|load acl|save", "the file of `kvd --acl-file`; `LOAD` holds on all nodes"},
    {"differs", "client|info client|list",
     "the clients of this node; `fd` is always -1, and sizes of buffers are those of this server"},
    {"differs", "client|pause",
     "the clients of this node; native ones get the error `not_ready`. Keys go on expiring, and "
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
    {"differs", "role", "always `master` without replicas: every node takes writes"},
    {"differs", "lastsave", "the time up to which all writes are in the log on disk"},
    {"differs", "wait", "counts the nodes that have applied all earlier writes of this node"},
    {"differs", "latency|latest latency|history latency|reset latency|doctor",
     "the events `command` and `fast-command`; `/metrics` has the times of syncs and checkpoints"},
    {"refused", "latency|graph", "`LATENCY HISTORY` has the samples"},
    {"differs", "memory|stats memory|doctor",
     "facts about this server's memory, with other fields"},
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

constexpr std::string_view begin_mark =
    "<!-- every command: made by build/bin/compatibility_docs, do not edit -->\n";
constexpr std::string_view end_mark = "<!-- the end of every command -->\n";

struct Row {
  std::string_view verdict;
  std::string_view why;
};

// The table is about Redis 7.0.
bool is_newer(const CommandInfo& facts) { return facts.since >= "7.2"; }

std::string section() {
  std::map<std::string_view, Row> rows;
  for (const CommandInfo& facts : starling::resp::command_table()) {
    if (facts.group != Group::starling && !is_newer(facts)) {
      rows.emplace(facts.name, Row{"works", ""});
      for (const CommandInfo& subcommand : facts.subcommands) {
        if (is_newer(subcommand) || subcommand.group == Group::starling) {
          continue;
        }
        const bool help = subcommand.name.ends_with("|help");
        rows.emplace(subcommand.name, help ? Row{"differs", "another text"} : Row{"works", ""});
      }
    }
  }
  for (const Remark& remark : remarks) {
    for (std::string_view names = remark.names; !names.empty();) {
      const std::size_t end = std::min(names.find(' '), names.size());
      rows[names.substr(0, end)] = {remark.verdict, remark.why};
      names.remove_prefix(std::min(end + 1, names.size()));
    }
  }
  std::map<std::string_view, std::size_t> counts;
  std::string table = "\n| Command | Here | How, or why |\n|---|---|---|\n";
  for (const auto& [name, row] : rows) {
    std::string text = starling::resp::upper_case(name);
    std::ranges::replace(text, '|', ' ');
    table +=
        "| `" + text + "` | " + std::string(row.verdict) + " | " + std::string(row.why) + " |\n";
    ++counts[row.verdict];
  }
  return std::string(begin_mark) + "Of the " + std::to_string(rows.size()) +
         " commands and subcommands of Redis 7.0.15, " + std::to_string(counts["works"]) +
         " work, " + std::to_string(counts["differs"]) + " differ in something, " +
         std::to_string(counts["refused"]) + " are refused.\n" + table + std::string(end_mark);
}

}  // namespace

int main(int count, char** words) {
  return starling::test::print_or_check(count, words, section(),
                                        "put there what `build/bin/compatibility_docs` prints");
}
