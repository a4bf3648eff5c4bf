#include "server/resp/table/refusals.h"

#include <algorithm>
#include <array>

#include "server/resp/call.h"

namespace starling::resp {
namespace {

struct Refusal {
  std::string_view names;  // with spaces around them; a subcommand follows a bar
  std::string_view reason;
};

constexpr auto refusals = std::to_array<Refusal>({
    {" sync psync replconf failover ",
     "nodes replicate by a protocol of their own: start kvd with --join to add a node, and read "
     "INFO or kvctl status to follow replication"},
    {" sentinel|failover sentinel|monitor sentinel|remove sentinel|reset sentinel|set "
     "sentinel|config sentinel|flushconfig sentinel|ckquorum ",
     "the nodes choose the master themselves, and all of them take writes: see kvctl status"},
    {" migrate ", "use kvctl export and kvctl import, or DUMP here and RESTORE there"},
    {" pfselftest ", "there is no self-test in the server; PFCOUNT works"},
    {" lolwut ", "there is no art here"},
    {" memory|purge memory|malloc-stats ",
     "the allocator returns memory by itself; MEMORY STATS and INFO memory show what is used"},
    {" latency|graph ", "LATENCY HISTORY has the same samples as numbers"},
    {" module|loadex ", "there are no modules: every node must know every type of value"},
    {" cluster|addslots cluster|addslotsrange cluster|delslots cluster|delslotsrange "
     "cluster|flushslots cluster|setslot cluster|replicate cluster|failover cluster|bumpepoch "
     "cluster|set-config-epoch cluster|saveconfig cluster|count-failure-reports cluster|links "
     "cluster|slot-stats cluster|migration cluster|syncslots cluster|flushslot "
     "cluster|migrateslots cluster|getslotmigrations cluster|cancelslotmigrations trimslots ",
     "every member of a shard takes writes, so nothing fails over; kvd --slots and kvctl shard "
     "split assign slots"},
    {" cluster|replicas cluster|slaves ",
     "every node takes writes, so none is a replica of another; CLUSTER NODES lists them"},
    {" cluster|meet ",
     "start kvd with --join to make a node a member, or with --meet for a new shard"},
    {" cluster|forget cluster|reset ", "use kvctl forget for a member that will not return"},
    {" clusterscan ",
     "every node has all keys of its shard, so run SCAN at one node of each shard"},
    {" client|capa client|import-source ",
     "no node redirects a client to another, and kvctl import needs no special mode"},
    {" commandlog ", "SLOWLOG has the slow commands"},
    {" hotkeys ", "accesses are not counted by key; MONITOR shows the commands"},
    {" script|show ", "keep the text of a script in the application"},
    {" increx ", "send INCRBY and EXPIRE in one MULTI, or check the limits in a script"},
    {" xnack ", "XCLAIM with IDLE makes a pending entry ready for another consumer"},
    {" xcfgset xidmprecord ",
     "streams keep no IDs of producers; note the IDs in a set, in the script that adds the entry"},
    {" arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget "
     "armset arnext arop arring arscan arseek arset ",
     "there are no arrays; use a hash with the index as its field, or a list"},
    {" vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim ",
     "there are no vector sets; keep vectors in strings or hashes, and search them elsewhere"},
});

// Options of Redis 8.8 and Valkey 9.1.
struct OptionRefusal {
  std::string_view commands;  // as in Refusal
  std::string_view options;   // likewise, in lower case
  std::string_view reason;
};
constexpr auto option_refusals = std::to_array<OptionRefusal>({
    {" xadd xtrim ", " delref acked ", "trim without it, or remove entries with XDELEX"},
    {" xadd ", " idmp idmpauto ",
     "streams keep no IDs of producers; note the IDs in a set, in the script that adds the entry"},
    {" xreadgroup ", " claim ", "send XAUTOCLAIM first"},
    {" zinter zinterstore zunion zunionstore ", " count ", "AGGREGATE takes SUM, MIN or MAX"},
    {" zscan ", " noscores ", "leave it out, and skip the scores"},
    {" hsetex ", " nx xx ", "FNX and FXX test the fields; test the key in a script"},
    {" geosearch geosearchstore ", " bypolygon ",
     "search the box around it, and filter the result"},
    {" bgsave ", " cancel ", "a checkpoint always runs to its end"},
    {" shutdown ", " safe failover ", "every node takes writes, so nothing fails over"},
    {" client|list ", " user addr laddr skipme maxage ", "filter the lines in the client"},
    {" client|kill client|list ",
     " primary name idle flags lib-name lib-ver db capa ip not-type not-id not-user not-addr "
     "not-laddr not-name not-flags not-lib-name not-lib-ver not-db not-capa not-ip ",
     "find the connections in CLIENT LIST, and name them by ID"},
});

// Modules that are part of Redis 8.
constexpr auto modules = std::to_array<Refusal>({
    {"ft.", "there is no search index: keep a set or a sorted set for each question"},
    {"ts.", "there are no time series: use a stream, or a sorted set by time"},
    {"bf.", "there are no Bloom filters: a set is exact, PFADD counts distinct elements"},
    {"cf.", "there are no cuckoo filters: a set is exact, PFADD counts distinct elements"},
    {"cms.", "there is no count-min sketch: ZINCRBY counts exactly"},
    {"topk.", "there is no top-k sketch: use ZINCRBY and ZREVRANGE"},
    {"tdigest.", "there are no t-digests: keep the values in a sorted set"},
});

}  // namespace

std::optional<std::string> refusal_of(std::span<const std::string_view> args) {
  constexpr std::size_t longest = 64;
  if (args[0].size() > longest || (args.size() > 1 && args[1].size() > longest)) {
    return std::nullopt;
  }
  const std::string name = lower(args[0]);
  const auto answer = [](std::string_view command, std::string_view reason) {
    return upper_case(command) + " is not supported: " + std::string(reason);
  };
  for (const Refusal& module : modules) {
    if (name.starts_with(module.names)) {
      return "ERR " + answer(name, module.reason);
    }
  }
  const std::string sub = args.size() > 1 ? name + "|" + lower(args[1]) : name;
  for (const Refusal& refusal : refusals) {
    for (const std::string& wanted : {name, sub}) {
      if (refusal.names.contains(" " + wanted + " ")) {
        std::string shown = wanted;
        std::ranges::replace(shown, '|', ' ');
        return "ERR " + answer(shown, refusal.reason);
      }
    }
  }
  return std::nullopt;
}

std::optional<std::string> refusal_of_option(std::string_view command,
                                             std::span<const std::string_view> words) {
  constexpr std::size_t longest = 16;
  for (const OptionRefusal& refusal : option_refusals) {
    if (!refusal.commands.contains(" " + std::string(command) + " ")) {
      continue;
    }
    for (std::size_t i = 0; i < words.size(); ++i) {
      const std::string word = lower(words[i].substr(0, longest));
      const bool is_in_place = word != "count" || (i > 0 && is_word(words[i - 1], "AGGREGATE"));
      if (is_in_place && !word.contains(' ') && refusal.options.contains(" " + word + " ")) {
        return "ERR the option " + upper_case(word) +
               " is not supported: " + std::string(refusal.reason);
      }
    }
  }
  return std::nullopt;
}

bool is_refused_command(std::string_view name) {
  const std::size_t bar = std::min(name.find('|'), name.size());
  const std::array words{name.substr(0, bar), name.substr(std::min(bar + 1, name.size()))};
  return !name.contains(' ') && refusal_of(words).has_value();
}

bool is_refused_category(std::string_view name) {
  constexpr auto categories = std::to_array<std::string_view>(
      {"array", "bloom", "cms", "cuckoo", "search", "tdigest", "timeseries", "topk"});
  return std::ranges::count(categories, lower(name)) > 0;
}

}  // namespace starling::resp
