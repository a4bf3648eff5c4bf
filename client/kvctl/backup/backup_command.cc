// kvctl backup
#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/backup/backup_run.h"
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/backup/manifest.h"
#include "client/kvctl/backup/snapshot_copy.h"
#include "client/kvctl/base/input.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/terminal.h"
#include "common/try.h"

namespace starling::backup {
namespace {

cli::Failure backup_usage(std::string what) {
  return cli::usage_failure("backup: " + std::move(what), "kvctl help backup");
}

// A name that does not exist becomes a directory, unless it ends like a file.
bool names_directory(const std::string& path) {
  std::error_code ignored;
  const std::filesystem::path name(path);
  return std::filesystem::is_directory(name, ignored) || !name.has_filename() ||
         (!std::filesystem::exists(name, ignored) && !name.has_extension());
}

// True if the target would lie among the backups of `from`, or of one of its shards.
bool is_beside_base(const std::string& target, const std::string& from) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  const fs::path base = fs::weakly_canonical(fs::absolute(from, ignored), ignored);
  const fs::path directory = fs::is_directory(base, ignored) ? base : base.parent_path();
  const fs::path place = fs::weakly_canonical(fs::absolute(target, ignored), ignored);
  const fs::path folder = names_directory(target) ? place : place.parent_path();
  return fs::equivalent(folder, directory, ignored) ||
         (fs::is_directory(base, ignored) && fs::equivalent(folder.parent_path(), base, ignored));
}

std::expected<Cut, cli::Failure> read_cut(const cli::Invocation& call) {
  if (call.has("--before") == call.has("--until")) {
    return std::unexpected(backup_usage("--from requires either --before ID or --until TIME"));
  }
  const Cut cut{parse_id(call.option("--before")), parse_time(call.option("--until"))};
  if (!cut.before && !cut.until_ms) {
    return std::unexpected(
        backup_usage(call.has("--before")
                         ? "--before requires an ID from the first column of `kvctl log`"
                         : "--until requires a time with its zone, as in 2030-01-31T12:00:00Z"));
  }
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  if (cut.until_ms > std::chrono::duration_cast<std::chrono::milliseconds>(now).count()) {
    return std::unexpected(backup_usage("--until names a time in the future; check its zone"));
  }
  return cut;
}

std::expected<std::optional<PointInTime>, cli::Failure> read_point(const cli::Invocation& call) {
  const bool replays = call.has("--from");
  for (const char* option : replays ? std::vector{"--files", "--full", "--keep", "--rate"}
                                    : std::vector{"--before", "--until", "--memory"}) {
    if (call.has(option)) {
      return std::unexpected(backup_usage(
          fmt::format("{} {} --from", option, replays ? "cannot be used with" : "requires")));
    }
  }
  if (!replays) {
    return std::nullopt;
  }
  const Cut cut = TRY(read_cut(call));
  const auto mib = cli::parse_count(call.option("--memory", "256"));
  if (!mib || *mib < 8 || *mib > 1'000'000) {
    return std::unexpected(backup_usage("--memory requires MiB, from 8 to 1000000"));
  }
  if (is_beside_base(call.args.front(), call.option("--from"))) {
    return std::unexpected(backup_usage(
        "the result would pass for one of the backups of --from; write it to another directory"));
  }
  // A restore of a directory takes the latest cut, not the latest result.
  if (const std::string& target = call.args.front();
      names_directory(target) &&
      !(backups_in(target).empty() && backups_of_shards(target).empty())) {
    return std::unexpected(backup_usage(fmt::format(
        "{} has backups, which a restore could take instead of the result; name a new directory",
        target)));
  }
  return PointInTime{call.option("--from"), cut, cli::find_kvd(call),
                     static_cast<std::uint64_t>(*mib) << 20};
}

// People try these words as subcommands.
bool looks_like_subcommand(const std::string& word) {
  constexpr std::array words{"list",   "ls",      "show",  "status", "info",
                             "create", "restore", "prune", "delete", "help"};
  std::error_code ignored;
  return std::ranges::count(words, word) > 0 && !std::filesystem::exists(word, ignored);
}

std::expected<BackupOrder, cli::Failure> read_order(const cli::Invocation& call) {
  const std::string& target = call.args.front();
  const bool to_directory = names_directory(target);
  const auto rate = cli::parse_count(call.option("--rate", "0"));
  const auto keep = cli::parse_count(call.option("--keep", "0"));
  if (!rate || *rate > 1'000'000 || (call.has("--rate") && *rate == 0)) {
    return std::unexpected(backup_usage("--rate requires MiB per second, from 1 to 1000000"));
  }
  if (!keep || (call.has("--keep") && *keep == 0)) {
    return std::unexpected(backup_usage("--keep requires a directory and a number above 0"));
  }
  if (call.has("--keep") && !to_directory) {
    return std::unexpected(
        backup_usage(fmt::format("--keep requires a directory, and {0} names a file; a trailing / "
                                 "makes a new name a directory: {0}/",
                                 target)));
  }
  auto point = TRY(read_point(call));
  return BackupOrder{.target = target,
                     .to_directory = to_directory,
                     .is_full = call.has("--full"),
                     .content = call.has("--files") ? Content::files : Content::records,
                     .mib_per_second = static_cast<std::uint64_t>(*rate),
                     .keep = static_cast<std::size_t>(*keep),
                     .point = std::move(point)};
}

int back_up_node(const cli::Globals& globals, SourceNode node, const BackupOrder& order) {
  BackupRun run(std::move(node), order);
  auto failure = run.save();
  failure = failure ? failure : run.prune();
  if (failure) {
    return fail(globals, *failure);
  }
  run.report();
  return cli::exit_ok;
}

// Adds a run to `saved`, unless it fails. Each shard has a folder of its name.
std::optional<cli::Failure> save_shard(cli::Shard& shard, BackupOrder order,
                                       std::deque<BackupRun>& saved) {
  order.target = std::filesystem::path(order.target) / shard.route.claim.name;
  order.has_manifest = true;
  auto node = choose_node(shard.session, order);
  if (!node) {
    return node.error();
  }
  auto failure = saved.emplace_back(std::move(*node), std::move(order)).save();
  if (const auto unchanged = failure ? Result<void>() : check_unchanged(shard); !unchanged) {
    std::error_code ignored;  // it may lack keys of the slots that it names
    std::filesystem::remove(saved.back().path(), ignored);
    failure = failure_of(unchanged.error(), "backup", shard.session);
  }
  if (failure) {
    saved.pop_back();
  }
  return failure;
}

// Old backups go only after the new manifest is on the disk.
std::expected<std::string, cli::Failure> complete_set(const BackupOrder& order,
                                                      std::deque<BackupRun>& saved) {
  std::vector<std::string> paths;
  for (const BackupRun& run : saved) {
    paths.push_back(run.path());
  }
  const auto manifest = write_manifest(order.target, paths);
  if (!manifest) {
    return std::unexpected(failure_of(manifest.error(), "backup"));
  }
  for (BackupRun& run : saved) {
    if (auto failure = run.prune()) {
      return std::unexpected(std::move(*failure));
    }
  }
  if (order.keep > 0) {
    delete_old_manifests(order.target);
  }
  return *manifest;
}

// The backups from before the first split are beside the folders of the shards.
void note_unsharded_backups(const cli::Globals& globals, const std::string& directory) {
  if (const auto count = std::ranges::count_if(backups_in(directory), &ListedBackup::is_dated);
      count > 0) {
    cli::print_note(globals, "backup",
                    fmt::format("--keep prunes only the folders of the shards, not the {} backups "
                                "directly in {}; delete all of these once you no longer need them",
                                count, directory));
  }
}

// A shard that fails does not keep the other ones from their backups.
int back_up_shards(const cli::Globals& globals, cli::Shards& shards, const BackupOrder& order) {
  const auto lock = DirectoryLock::take(order.target);
  if (!lock) {
    return fail(globals,
                failure_of({.what = lock.error().message, .where = order.target}, "backup"));
  }
  std::deque<BackupRun> saved;
  std::optional<cli::Failure> missed;
  for (cli::Shard& shard : shards) {
    if (auto failure = save_shard(shard, order, saved); failure && !missed) {
      missed = std::move(failure);
      missed->what += fmt::format("; shard {} is not saved, so there is no new manifest",
                                  shard.route.claim.name);
    }
  }
  const auto manifest = missed ? std::unexpected(*missed) : complete_set(order, saved);
  for (const BackupRun& run : saved) {
    run.report();
  }
  if (!manifest) {
    return fail(globals, manifest.error());
  }
  if (order.keep > 0) {
    note_unsharded_backups(globals, order.target);
  }
  cli::print_line(globals.json
                      ? fmt::format(R"({{"manifest":{},"shards":{}}})", cli::json_bytes(*manifest),
                                    shards.size())
                      : cli::escaped(fmt::format("{}: {} shards", *manifest, shards.size())));
  return cli::exit_ok;
}

int make_backup(cli::Session& session, const cli::Invocation& call) {
  const cli::Globals& globals = session.globals();
  const auto order = read_order(call);
  auto node = order ? choose_node(session, *order) : std::unexpected(order.error());
  if (!node) {
    return fail(globals, node.error());
  }
  if (call.has("--this-shard") || node->refusal) {
    return back_up_node(globals, std::move(*node), *order);
  }
  auto shards = cli::all_shards(session, node->session.client());
  if (!shards) {
    return fail(globals, failure_of(shards.error(), "backup", node->session));
  }
  if (shards->size() == 1) {
    return back_up_node(globals, std::move(*node), *order);
  }
  if (order->point && order->point->cut.before) {
    return fail(globals, backup_usage("an ID names a write of one shard; give --this-shard at a "
                                      "member of it, or use --until for all shards"));
  }
  return order->to_directory
             ? back_up_shards(globals, *shards, *order)
             : fail(globals, backup_usage("a file holds only one shard; name a directory for all "
                                          "of them, or give --this-shard"));
}

}  // namespace

int run_backup(cli::Session& session, const cli::Invocation& call) {
  const bool verifies = call.args.size() == 2 && call.args.front() == "verify";
  if (!call.args.empty() && looks_like_subcommand(call.args.front())) {
    return fail(
        session.globals(),
        cli::usage_failure(fmt::format("backup: there is no subcommand {}", call.args.front()),
                           fmt::format("`kvctl backup verify DIR` lists and checks backups; for a "
                                       "directory of this name, write ./{}",
                                       call.args.front())));
  }
  if (call.args.size() != (verifies ? 2 : 1) || call.args.back().empty()) {
    return fail(session.globals(), backup_usage("requires one directory or file"));
  }
  if (call.args.back() == "-") {
    return fail(session.globals(),
                backup_usage("requires a file, not a pipe: a restore reads it in any order"));
  }
  if (call.has("--db")) {
    return fail(session.globals(), backup_usage("--db cannot be used with a backup, which has all "
                                                "databases; `kvctl restore --db N` takes one"));
  }
  if (call.has("--this-shard") && call.has("--all-shards")) {
    return fail(session.globals(),
                backup_usage("--this-shard and --all-shards exclude each other"));
  }
  if (call.args.front() == "verify" && !verifies) {
    return fail(session.globals(), backup_usage("verify requires the backup to check"));
  }
  return verifies ? verify_backups(session.globals(), call) : make_backup(session, call);
}

}  // namespace starling::backup
