// kvbench memory: how many bytes of memory and disk does a key or an element of each type need,
// compared with Redis? How many of them are metadata?
#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <thread>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <starling/client.h>

#include "bench/kvbench/failure.h"
#include "bench/kvbench/resp.h"
#include "bench/kvbench/subcommands.h"
#include "bench/kvbench/workloads.h"

namespace starling::bench {
namespace {

constexpr std::uint64_t members_of_many = 100;  // of each of many keys

struct MemoryOptions {
  std::uint64_t keys = 500'000;
  std::size_t value_bytes = 64;
  std::string only;            // a part of the names of the types
  unsigned idle_seconds = 10;  // a kvd writes a checkpoint once a load has ended
};

enum class Read : std::uint8_t {
  none,
  by_rank,  // right after the load; a kvd then has an index by score
  // These read all data after a pause.
  members,
  list,
  sorted_sets,
  strings,  // after a restart
};

// A data type to measure. The data is the preload of a workload.
struct MemoryType {
  std::string name;
  std::string workload;
  std::uint64_t payload_bytes;  // size of key or member, and value
  std::string sample_key;       // a key for metadata_of
  Read read = Read::none;
};

std::vector<MemoryType> memory_types(std::size_t value_bytes) {
  return {
      {"string", "SET", 16 + value_bytes, "key:000000000000"},
      {"string, read after a restart", "SET", 16 + value_bytes, "key:000000000000", Read::strings},
      {"counter", "INCR", 16 + 1, "key:000000000000"},
      {"set, one key", "SADD", 20, "collection:000000"},
      {"set, every member read", "SADD", 20, "collection:000000", Read::members},
      {"set, many keys", "SADD-many", 20, "collection:000000"},
      {"hash, one key", "HSET", 18 + value_bytes, "collection:000000"},
      {"hash, many keys", "HSET-many", 18 + value_bytes, "collection:000000"},
      {"sorted set, one key", "ZADD", 20 + 8, "collection:000000"},
      {"sorted set, read by rank", "ZADD", 20 + 8, "collection:000000", Read::by_rank},
      {"sorted set, many keys", "ZADD-many", 20 + 8, "collection:000000"},
      {"sorted set, many keys, all read", "ZADD-many", 20 + 8, "collection:000000",
       Read::sorted_sets},
      {"list, one key", "LPUSH", value_bytes, "collection:000000"},
      {"list, read by a search", "LPUSH", value_bytes, "collection:000000", Read::list}};
}

// Bytes per key or element.
struct MemoryUse {
  double resident = 0;
  double disk = 0;
  double min_disk = 0;  // after BGREWRITEAOF
  double state = 0;     // kvd only: the disk without the log
  double tables = 0;    // kvd only: memtable size according to kvd
  double metadata = 0;  // kvd only: dots, times and origins of a cell, according to `explain`
};

// Returns the mean metadata size of the cells that `kvctl explain` shows for a key.
double metadata_of(const Server& kvd, const std::string& key) {
  Client client(
      Options{.endpoints = {kvd.client_address()}, .learn_endpoints = false, .name = "kvbench"});
  const auto answer = client.call<std::string>({.code = CommandCode::explain, .key = key});
  const Json explained = answer ? Json::parse(*answer, nullptr, false) : Json();
  if (!explained.is_object() || explained.value("cells", Json()).empty()) {
    throw Failure("kvd does not explain " + key);
  }
  double bytes = 0;
  for (const Json& cell : explained["cells"]) {
    bytes += cell.value("metadata_bytes", 0.0);
  }
  return bytes / static_cast<double>(explained["cells"].size());
}

// Leaves the smallest files that a server can make of its data.
void rewrite_files(const Server& server) {
  RespConnection connection = RespConnection::open(server.port());
  const auto await_end = [&] {
    for (;; std::this_thread::sleep_for(std::chrono::milliseconds(10))) {
      std::string info = connection.must({"INFO", "persistence"}).text;
      if (info.contains("aof_rewrite_in_progress:0") && info.contains("aof_rewrite_scheduled:0")) {
        return info;
      }
    }
  };
  await_end();  // of a rewrite that Redis has begun by itself
  connection.must({"BGREWRITEAOF"});
  if (!await_end().contains("aof_last_bgrewrite_status:ok")) {
    throw Failure("BGREWRITEAOF has failed on " + server.options().name,
                  "give --dir a disk with more room");
  }
  server.settle();
}

// A read that finds nothing loads nothing, and would give a figure that is too good.
void read_some(RespConnection& connection, const std::vector<std::string_view>& words) {
  const resp::Reply reply = connection.must(words);
  if (reply.parts.empty() || reply.parts.front().kind == resp::Reply::Kind::nil) {
    throw Failure(fmt::format("{} {} finds no data after the load", words[0], words[1]));
  }
}

void read_strings(RespConnection& connection, std::uint64_t count) {
  constexpr std::uint64_t batch = 100;
  for (std::uint64_t first = 0; first < count; first += batch) {
    std::vector<std::string> words{"MGET"};
    for (std::uint64_t i = first; i < std::min(first + batch, count); ++i) {
      words.push_back(fmt::format("key:{:012}", i));
    }
    read_some(connection, {words.begin(), words.end()});
  }
}

void read_all(Server& server, const MemoryType& type, std::uint64_t count) {
  if (type.read == Read::strings) {
    server.stop();
    server.start();
  }
  RespConnection connection = RespConnection::open(server.port());
  if (type.read == Read::strings) {
    read_strings(connection, count);
  } else if (type.read == Read::sorted_sets) {
    for (std::uint64_t i = 0; i < count / members_of_many; ++i) {
      read_some(connection, {"ZRANGE", fmt::format("collection:{:06}", i), "0", "-1"});
    }
  } else if (type.read == Read::list) {
    connection.must({"LPOS", type.sample_key, ""});
  } else {
    read_some(connection, {"SMEMBERS", type.sample_key});
  }
}

MemoryUse measure_memory(Server& server, const MemoryType& type, const Workload& workload,
                         std::chrono::seconds idle) {
  server.start();
  server.settle();
  const auto before_resident = static_cast<double>(server.resident_bytes());
  const auto before_disk = static_cast<double>(server.disk_bytes());
  const bool kvd = server.options().kind == ServerKind::kvd;
  const double before_tables = kvd ? server.metric("starling_table_bytes") : 0;
  fill(server, workload.preload_count, workload.preload());
  if (type.read == Read::by_rank) {
    RespConnection::open(server.port()).must({"ZRANGE", type.sample_key, "0", "0"});
  }
  std::this_thread::sleep_for(idle);
  if (type.read != Read::none && type.read != Read::by_rank) {
    read_all(server, type, workload.preload_count);
    std::this_thread::sleep_for(idle);
  }
  server.settle();
  const auto count = static_cast<double>(workload.preload_count);
  const auto each = [&](double before, double after) {
    return std::max(after - before, 0.0) / count;
  };
  const auto disk = [&] { return each(before_disk, static_cast<double>(server.disk_bytes())); };
  MemoryUse use{.resident = each(before_resident, static_cast<double>(server.resident_bytes())),
                .disk = disk()};
  if (kvd) {
    use.state = each(0, static_cast<double>(server.disk_bytes("state")));
    use.tables = each(before_tables, server.metric("starling_table_bytes"));
    use.metadata = metadata_of(server, type.sample_key);
  }
  rewrite_files(server);
  use.min_disk = disk();
  return use;
}

Report run_memory(const Context& context, const MemoryOptions& options) {
  pin_this_process(context.cores.load);
  const WorkloadSizes sizes{.keys = options.keys,
                            .many_keys = std::max<std::uint64_t>(1, options.keys / members_of_many),
                            .members = members_of_many,
                            .value_bytes = options.value_bytes};
  const std::chrono::seconds idle(options.idle_seconds);
  Report report{.title = "memory"};
  Json types = Json::array();
  Table table{
      .title = fmt::format("Bytes for each key or element, {} of them", options.keys),
      .columns = {"type", "payload", "kvd RSS", "redis RSS", "ratio", "kvd tables", "kvd state",
                  "kvd disk", "redis disk", "ratio", "both rewritten", "metadata", "share %"},
      .rows = {},
      .note =
          "Payload: key or member, and value; 100 members on each of many keys. Ratios: "
          "below 1 we are smaller. Redis's disk: after BGREWRITEAOF; both rewritten: the ratio "
          "after that command on kvd, too. Metadata: of a stored cell, as `kvctl explain` counts "
          "it; share: of it and payload."};
  BarPlot plot{.title = "Resident bytes for each key or element",
               .labels = {},
               .series = {"payload", "kvd", "redis"},
               .bars = {}};
  for (const MemoryType& type : memory_types(options.value_bytes)) {
    if (!type.name.contains(options.only)) {
      continue;
    }
    const Workload workload = workload_named(type.workload, sizes);
    std::array<MemoryUse, 2> use;  // run one server at a time, so that both have all the memory
    {
      Server kvd(context.nursery, context.kvd("kvd", context.cores.server));
      use[0] = measure_memory(kvd, type, workload, idle);
    }
    {
      Server redis(context.nursery, context.redis(context.cores.server));
      use[1] = measure_memory(redis, type, workload, idle);
    }
    const auto& [ours, theirs] = use;
    const auto payload = static_cast<double>(type.payload_bytes);
    const auto ratio_of = [](double kvd, double redis) { return redis > 0 ? kvd / redis : 0; };
    const double ratio = ratio_of(ours.resident, theirs.resident);
    const double disk_ratio = ratio_of(ours.disk, theirs.min_disk);
    const double min_disk_ratio = ratio_of(ours.min_disk, theirs.min_disk);
    const double share = 100 * ours.metadata / (ours.metadata + payload);
    types.push_back(
        {{"type", type.name},
         {"payload_bytes", payload},
         {"kvd",
          {{"resident_bytes", ours.resident},
           {"table_bytes", ours.tables},
           {"disk_bytes", ours.disk},
           {"state_bytes", ours.state},
           {"metadata_bytes", ours.metadata}}},
         {"redis", {{"resident_bytes", theirs.resident}, {"disk_bytes", theirs.min_disk}}},
         {"resident_ratio", ratio},
         {"disk_ratio", disk_ratio},
         {"least_disk_ratio", min_disk_ratio},
         {"metadata_percent", share}});
    std::vector<std::string> row{type.name, fmt::format("{:.0f}", payload)};
    for (const double bytes : {ours.resident, theirs.resident}) {
      row.push_back(fmt::format("{:.0f}", bytes));
    }
    row.push_back(fmt::format("{:.2f}", ratio));
    for (const double bytes : {ours.tables, ours.state, ours.disk, theirs.min_disk}) {
      row.push_back(fmt::format("{:.0f}", bytes));
    }
    row.push_back(fmt::format("{:.2f}", disk_ratio));
    row.push_back(fmt::format("{:.2f}", min_disk_ratio));
    row.push_back(fmt::format("{:.1f}", ours.metadata));
    row.push_back(fmt::format("{:.0f}", share));
    table.rows.push_back(row);
    plot.labels.push_back(type.name);
    plot.bars.push_back({{.value = payload}, {.value = ours.resident}, {.value = theirs.resident}});
    print_progress(
        fmt::format("{}: kvd {:.0f} B, redis {:.0f} B", type.name, ours.resident, theirs.resident));
  }
  if (types.empty()) {
    throw Failure(fmt::format("no row has \"{}\" in its name", options.only),
                  "give --only a word such as string, hash or read");
  }
  report.results = {{"keys", options.keys}, {"types", types}};
  report.tables.push_back(std::move(table));
  report.bars.push_back(std::move(plot));
  return report;
}

}  // namespace

Subcommand add_memory(CLI::App& app) {
  auto options = std::make_shared<MemoryOptions>();
  CLI::App* memory = app.add_subcommand(
      "memory", "Bytes of memory and disk for each key and element, by type, beside Redis.");
  memory->add_option("-k,--keys", options->keys, "Keys, or elements of all collections together")
      ->check(CLI::Range(std::uint64_t{1000}, std::uint64_t{1} << 32))
      ->capture_default_str();
  memory->add_option("-d,--value-bytes", options->value_bytes, "Size of values")
      ->check(CLI::Range(1, 8 << 20))
      ->capture_default_str();
  memory
      ->add_option("--idle", options->idle_seconds, "Seconds between the load and the measurement")
      ->capture_default_str();
  memory->add_option("--only", options->only, "Only the rows with this text in their names");
  return {memory, [options](const Context& context) { return run_memory(context, *options); }};
}

}  // namespace starling::bench
