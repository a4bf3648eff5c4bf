// kvbench reconcile: what does it cost to find and fetch the differences of two large states? Runs
// the same jobs as two nodes in a state transfer (decision 0017).
#include <algorithm>
#include <ctime>
#include <filesystem>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "bench/kvbench/failure.h"
#include "bench/kvbench/subcommands.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "server/replica/checkpoint/transfer/state_comparison.h"
#include "storage/rocksdb/rocksdb_store.h"

namespace starling::bench {
namespace {

using replica::SnapshotJob;
using replica::StateJob;

struct ReconcileOptions {
  std::uint64_t keys = 1'000'000;
  std::vector<std::uint64_t> differences{0, 1, 100, 10'000};
};

constexpr Origin writer{1, 1, 1};
constexpr Origin later{2, 1, 1};

template <typename T>
T must(StoreResult<T> result) {
  if (!result) {
    throw Failure(result.error().message);
  }
  if constexpr (!std::is_void_v<T>) {
    return std::move(*result);
  }
}

std::pair<std::string, std::string> row(std::uint64_t i, const Origin& origin, std::uint64_t n,
                                        const OriginTable& origins) {
  const CellKey key{{0, fmt::format("key:{:012}", i)}, {CellKind::string_register, ""}};
  DottedCell cell;
  cell.assign({{origin, n}, n, std::string(64, 'x')});
  return {encode_cell_key(0, key), encode_stored(key.cell.kind(), CellValue(cell), origins)};
}

// Creates a state with `keys` strings of one writer. If `differences` is not 0, a second writer has
// then removed half that number of keys and added as many new ones.
std::unique_ptr<Store> make_state(const std::filesystem::path& directory, std::uint64_t keys,
                                  std::uint64_t differences) {
  auto store = must(RocksDbStore::open(directory));
  replica::CheckpointRow about;
  about.origins = {writer, later};
  about.streams[writer].n = keys;
  if (differences > 0) {
    about.streams[later].n = differences;
  }
  OriginTable origins;
  for (const Origin& origin : about.origins) {
    origins.intern(origin);
  }
  std::vector<std::pair<std::string, std::string>> rows;
  rows.reserve(keys);
  for (std::uint64_t i = differences / 2; i < keys; ++i) {
    rows.push_back(row(i, writer, i + 1, origins));
  }
  for (std::uint64_t i = 0; i < differences - differences / 2; ++i) {
    rows.push_back(row(keys + i, later, i + 1, origins));
  }
  std::ranges::sort(rows);
  const auto file = must(store->begin_checkpoint(0));
  for (const auto& [key, value] : rows) {
    must(file->put(key, value));
  }
  must(file->put(replica::checkpoint_key(), about.encode()));
  must(file->ingest());
  return store;
}

struct Cost {
  std::uint64_t round_trips = 0;
  std::uint64_t coded_bytes = 0;  // coded symbols in one direction, row numbers in the other
  std::uint64_t row_bytes = 0;
  std::uint64_t different = 0;
  double lending_s = 0;  // CPU time of the node that sends the rows
  double asking_s = 0;   // CPU time of the node that fetches them
};

double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

Cost reconcile(Store& asks, Store& lends) {
  constexpr std::uint64_t salt = 42;
  Cost cost;
  std::shared_ptr<replica::StateComparison> comparison;
  std::shared_ptr<const Snapshot> snapshot;
  std::uint32_t symbols = replica::first_symbols;
  std::string wanted;
  std::string after;
  while (comparison == nullptr || !comparison->complete()) {
    const double begin_s = cpu_seconds();
    SnapshotJob::Params params;
    params.kind = replica::SnapshotJobKind::rows;
    params.snapshot = snapshot;
    params.cursor = after;
    params.limit = 1u << 20;
    params.symbols = symbols;
    params.only =
        std::make_shared<const replica::RowNumbers>(*replica::RowNumbers::decode(salt, wanted));
    auto page = SnapshotJob(params).run(lends);
    if (page.error) {
      throw Failure(page.error->message);
    }
    after = replica::last_key_of(page.rows);
    const double sent = cpu_seconds();
    snapshot = page.snapshot;
    ++cost.round_trips;
    cost.coded_bytes += page.symbols.size();
    cost.row_bytes += page.rows.size();
    wire::StateRows slice;
    slice.about = std::move(page.about);
    slice.symbols = std::move(page.symbols);
    slice.rows = std::move(page.rows);
    slice.complete = page.next_cursor.empty();
    const auto done = StateJob(comparison, std::move(slice), salt).run(asks);
    if (done.error) {
      throw Failure(done.error->message);
    }
    if (symbols > 0) {
      symbols = done.symbols;
      wanted = done.wanted;
      cost.coded_bytes += wanted.size();
    }
    comparison = done.comparison;
    cost.lending_s += sent - begin_s;
    cost.asking_s += cpu_seconds() - sent;
  }
  cost.different = comparison->different();
  return cost;
}

Report run_reconcile(const ReconcileOptions& options, const std::filesystem::path& directory) {
  if (std::ranges::max(options.differences) / 2 > options.keys) {
    throw Failure("half of --differences are deleted keys, so it may be at most twice --keys");
  }
  Report report{.title = "reconcile"};
  report.results = {{"keys", options.keys}};
  Table table{.title = fmt::format("Two states of {} keys, on disk", options.keys),
              .columns = {"differences", "coded bytes", "least bytes", "row bytes", "round trips",
                          "CPU s lending", "CPU s asking"},
              .rows = {},
              .note =
                  "Coded: symbols, and the numbers of the rows that are wanted. Least: 8 bytes for "
                  "each difference, for any way to tell 64-bit numbers apart. The last two include "
                  "reading both states."};
  const auto asks = make_state(directory / "asks", options.keys, 0);
  for (const std::uint64_t differences : options.differences) {
    const auto place = directory / fmt::format("lends-{}", differences);
    auto lends = make_state(place, options.keys, differences);
    const Cost cost = reconcile(*asks, *lends);
    lends.reset();
    std::filesystem::remove_all(place);
    if (cost.different != differences) {
      throw Failure(
          fmt::format("{} differences were found instead of {}", cost.different, differences));
    }
    report.results[std::to_string(differences)] = {{"coded_bytes", cost.coded_bytes},
                                                   {"row_bytes", cost.row_bytes},
                                                   {"round_trips", cost.round_trips},
                                                   {"lending_cpu_s", cost.lending_s},
                                                   {"asking_cpu_s", cost.asking_s}};
    table.rows.push_back({std::to_string(differences), std::to_string(cost.coded_bytes),
                          std::to_string(differences * 8), std::to_string(cost.row_bytes),
                          std::to_string(cost.round_trips), fmt::format("{:.2f}", cost.lending_s),
                          fmt::format("{:.2f}", cost.asking_s)});
    print_progress(fmt::format("{} differences: {} coded bytes", differences, cost.coded_bytes));
  }
  report.tables.push_back(std::move(table));
  return report;
}

}  // namespace

Subcommand add_reconcile(CLI::App& app) {
  auto options = std::make_shared<ReconcileOptions>();
  CLI::App* reconcile = app.add_subcommand(
      "reconcile", "Bytes, round trips and CPU of anti-entropy between two large states.");
  reconcile->add_option("-k,--keys", options->keys, "Keys of each")
      ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{1} << 32))
      ->capture_default_str();
  reconcile->add_option("-d,--differences", options->differences, "How many, once for each run")
      ->delimiter(',')
      ->capture_default_str();
  return {reconcile, [options](const Context& context) {
            return run_reconcile(*options, context.nursery.new_directory("reconcile"));
          }};
}

}  // namespace starling::bench
