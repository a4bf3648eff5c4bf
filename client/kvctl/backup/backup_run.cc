#include "client/kvctl/backup/backup_run.h"

#include <chrono>
#include <filesystem>
#include <system_error>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/backup/file_copy.h"
#include "client/kvctl/backup/manifest.h"
#include "client/kvctl/backup/pruning.h"
#include "client/kvctl/backup/snapshot_copy.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/self_check.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/terminal.h"
#include "common/try.h"
#include "crdt/varint.h"

namespace starling::backup {
namespace {

using Json = nlohmann::ordered_json;

// A node that the others have forgotten gives its frozen state to a backup, and refuses other
// reads. DUMP needs no right that a backup does not need.
std::optional<Error> refusal_of_reads(NodeQueries& node) {
  const auto reply =
      node.ask({{.code = CommandCode::redis_read, .args = {"DUMP", "kvctl backup"}}});
  const bool refuses =
      !reply && (reply.error().code == ErrorCode::not_ready || node.is_unanswered(reply.error()));
  return refuses ? std::optional(reply.error()) : std::nullopt;
}

// Checks the backup with all files that it needs. An increment would inherit their corruption.
FileResult<BackupFile> open_if_valid(const std::string& path) {
  const auto whole = TRY(Backup::open(path));
  TRY(whole.check_blocks());
  return BackupFile::open(path);
}

// True if the state of the node would become the newest backup of a directory, or replace a file.
bool displaces_backup(const BackupOrder& order) {
  std::error_code ignored;
  return order.is_announced && !order.point &&
         (order.to_directory || std::filesystem::exists(order.target, ignored));
}

// A frozen or corrupt state must not push out the good backups.
std::expected<SourceNode, cli::Failure> checked_node(cli::Session session, const BackupOrder& order,
                                                     std::string_view command) {
  NodeQueries node = backup_queries(session);
  auto refusal = refusal_of_reads(node);
  if (refusal && (order.to_directory || node.is_unanswered(*refusal))) {
    cli::Failure failure = failure_of(*refusal, command, session);
    if (failure.advice.empty()) {
      failure.advice =
          "name a member with -n ADDR; `kvctl backup NAME.backup` saves the old "
          "state of this node in a single file";
    }
    return std::unexpected(std::move(failure));
  }
  // A backup of records counts keys and items as it reads them. A copy of files decodes nothing.
  const bool needs_check = order.content == Content::files && displaces_backup(order);
  const auto checked = needs_check
                           ? cli::await_first_check(session, command, backup_call_options(session))
                           : Result<void>();
  auto facts = ask_facts(node);
  if (facts && facts->is_corrupt && displaces_backup(order)) {
    return std::unexpected(corrupt_node(session, command));
  }
  if (!facts || !checked) {
    return std::unexpected(failure_of(facts ? checked.error() : facts.error(), command, session));
  }
  if (session.slots() != shard::Slots::all()) {
    facts->slots = session.slots().text();
  }
  return SourceNode{std::move(session), std::move(refusal), std::move(*facts)};
}

}  // namespace

std::expected<SourceNode, cli::Failure> choose_node(const cli::Session& session,
                                                    const BackupOrder& order,
                                                    std::string_view command) {
  cli::Failure failure;
  for (const std::string& address : session.globals().nodes) {
    cli::Globals globals = session.globals();
    globals.nodes = {address};
    auto node = checked_node(cli::direct_session(std::move(globals)), order, command);
    if (node) {
      return node;
    }
    failure = std::move(node.error());
  }
  return std::unexpected(std::move(failure));
}

std::optional<cli::Failure> BackupRun::save() {
  const auto failure = order_.to_directory ? begin_in_directory() : begin_single_file();
  return failure ? failure : order_.point ? replay() : copy();
}

void BackupRun::note(std::string_view sentence) const {
  cli::print_note(node_.session.globals(), "backup", sentence);
}

std::optional<cli::Failure> BackupRun::begin_in_directory() {
  auto taken = DirectoryLock::take(order_.target);
  if (!taken) {
    return failure_of(FileProblem{.what = taken.error().message, .where = order_.target}, "backup");
  }
  lock_.emplace(std::move(*taken));
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  path_ =
      new_name(order_.target, std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
  return create_writer();
}

std::optional<cli::Failure> BackupRun::begin_single_file() {
  if (const auto later = backup_that_needs(path_)) {
    return failure_of(
        FileProblem{.what = fmt::format("{} was not replaced, because {} needs it", path_, *later),
                    .where = path_,
                    .cause = {},
                    .advice = "choose another name, or name the directory"},
        "backup");
  }
  return create_writer();
}

std::optional<cli::Failure> BackupRun::create_writer() {
  auto writer = BackupWriter::create(path_, order_.content);
  if (!writer) {
    return failure_of(writer.error(), "backup");
  }
  writer_ = std::move(*writer);
  return std::nullopt;
}

// The newest backup of this cluster and content, if the next one can build upon it. People move
// and replace files with names of their own, so no backup builds upon these. A rebuilt cluster
// has the name of the old one, whose backups the operator deletes, but more predecessors.
std::optional<BackupFile> BackupRun::last_backup() const {
  constexpr std::size_t max_needed = 60;  // a longer chain has more files that may get lost
  std::vector<ListedBackup> backups = backups_in(order_.target);
  std::erase_if(backups, [&](const ListedBackup& backup) {
    return !backup.is_dated ||
           (backup.index && (!backup.is_of(node_.facts.cluster) ||
                             backup.index->predecessors != node_.facts.predecessors ||
                             backup.index->content() != order_.content));
  });
  if (backups.empty()) {
    return std::nullopt;
  }
  auto last = open_if_valid(backups.back().path);
  if (!last) {
    note("making a full backup, because the last backup is unusable: " + last.error().what);
    return std::nullopt;
  }
  return last->index().needs.size() < max_needed ? std::optional(std::move(*last)) : std::nullopt;
}

std::optional<cli::Failure> BackupRun::copy() {
  const auto earlier = order_.to_directory && !order_.is_full ? last_backup() : std::nullopt;
  const auto copy = order_.content == Content::files ? copy_files : copy_snapshot;
  const auto began = std::chrono::system_clock::now();
  auto index = copy(node_.session, *writer_, earlier ? &*earlier : nullptr,
                    {.node = node_.facts, .mib_per_second = order_.mib_per_second});
  if (!index) {
    return index.error();
  }
  index_ = std::move(*index);
  if (order_.is_announced && !node_.facts.is_corrupt) {
    tell_members();
  }
  warn_of_short_log();
  warn_of_slow_clock(began);
  return std::nullopt;
}

// The result is no new backup of the cluster, so no member is told.
std::optional<cli::Failure> BackupRun::replay() {
  auto index = copy_point_in_time(node_.session, node_.facts, *order_.point, *writer_);
  if (!index) {
    return index.error();
  }
  index_ = std::move(*index);
  return std::nullopt;
}

// For the age of the last backup in the metrics, which must outlive the node. The backup is valid
// whatever the answers, and a node before 0.3.0 refuses the request.
void BackupRun::tell_members() {
  std::string time;
  put_be(time, static_cast<std::uint64_t>(index_.time_ms));
  const Command done{.code = CommandCode::backup, .key = "done", .args = {time}};
  (void)node_.session.client().start({done}, {.deadline = std::chrono::seconds(10)}).get();
  cli::Globals globals = node_.session.globals();
  globals.timeout = std::chrono::seconds(2);
  for (const NodeMember& member : node_.facts.members) {
    if (member.is_peer && !node_.refusal) {
      cli::Session session = session_at(member, globals);
      NodeQueries peer(session, session.client(), "backup", "two seconds");
      // The address may lead to another node, if it is valid only on the member's machine.
      if (const auto facts = ask_facts(peer);
          facts && facts->cluster == node_.facts.cluster && facts->name == member.name) {
        (void)peer.ask({done});
      }
    }
  }
}

void BackupRun::warn_of_short_log() {
  const auto previous =
      order_.to_directory && order_.content == Content::files ? previous_backup() : std::nullopt;
  if (!previous || previous->index->content() != Content::files) {
    return;
  }
  NodeQueries node = backup_queries(node_.session);
  if (const auto log = ask_log(node, previous->index->applied()); log && !log->reaches) {
    note(fmt::format(
        "warning: the log of {} does not reach back to {}, so `backup --from` could not have "
        "undone a mistake since then; raise --feed-retention or --log-budget",
        node_.facts.name, previous->path));
  }
}

void BackupRun::warn_of_slow_clock(std::chrono::system_clock::time_point began) const {
  using namespace std::chrono;
  const auto behind = floor<seconds>(began.time_since_epoch() - milliseconds(index_.time_ms));
  if (behind > 2s) {
    note(fmt::format(
        "warning: the time of the cluster is {} s behind this machine's. If it is wrong, restored "
        "keys expire that much too early; correct the clocks, and make another backup",
        behind.count()));
  }
}

std::optional<cli::Failure> BackupRun::prune() {
  if (order_.keep == 0) {
    return std::nullopt;
  }
  std::optional<std::set<std::string>> listed;
  if (order_.has_manifest) {
    listed = names_in_manifests(std::filesystem::path(path_).parent_path());
  }
  auto pruning = delete_old(path_, order_.keep, listed);
  if (!pruning) {
    pruning.error().what.insert(0, "the backup is complete, but old ones were not deleted: ");
    return failure_of(pruning.error(), "backup");
  }
  for (const FileProblem& problem : pruning->unreadable) {
    note(problem.what +
         "; --keep neither counts nor deletes this file: put back a good copy, "
         "or delete it by hand");
  }
  if (!pruning->richer.empty()) {
    note(fmt::format(
        "--keep spares backups with writes that {} has not seen: {}; if they are of a cluster "
        "that is gone, delete them by hand",
        node_.facts.name, fmt::join(pruning->richer, ", ")));
  }
  for (const std::string& path : pruning->before_falls) {
    note(fmt::format(
        "--keep spares {}, because more than half of its keys were gone in the next backup", path));
  }
  deleted_ = pruning->deleted;
  return std::nullopt;
}

void BackupRun::warn_of_missing_writes() const {
  if (node_.facts.is_corrupt && !order_.point) {
    note(fmt::format("warning: {} has found corrupt data, so the backup may lack keys or items",
                     node_.facts.name));
  }
  if (node_.refusal) {
    note("warning: this is an old state, without the later writes of the cluster: " +
         node_.refusal->message);
  } else if (!node_.facts.unreachable_members.empty()) {
    note(fmt::format(
        "warning: {} cannot reach {}, so the backup lacks writes that only the other side has",
        node_.facts.name, node_.facts.unreachable_members));
  } else if (node_.facts.stuck_ops > 0) {
    note(
        fmt::format("warning: {} accepts no writes now, so the backup lacks operations that "
                    "other members have ({} or more); see `kvctl health`",
                    node_.facts.name, node_.facts.stuck_ops));
  }
  if (const auto earlier = order_.to_directory && !order_.point ? previous_backup() : std::nullopt;
      earlier && index_.lacks_writes_of(*earlier->index)) {
    note(fmt::format(
        "warning: {} has writes that this backup lacks: the node is behind, or has lost "
        "them; a restore of {} takes the newest backup anyway",
        earlier->path, order_.target));
  }
}

std::optional<ListedBackup> BackupRun::previous_backup() const {
  std::vector<ListedBackup> backups = backups_in(order_.target);
  std::erase_if(backups, [&](const ListedBackup& backup) {
    return !backup.is_of(index_.cluster) || backup.index->id == index_.id;
  });
  return backups.empty() ? std::nullopt : std::optional(std::move(backups.back()));
}

void BackupRun::report() const {
  warn_of_missing_writes();
  const bool has_files = index_.content() == Content::files;
  if (!node_.session.globals().json) {
    cli::print_line(cli::escaped(fmt::format(
        "{}: {}, {}{}{}", path_,
        has_files ? fmt::format("the files of a state of {}", cli::human_bytes(index_.bytes()))
                  : fmt::format("{} keys{}", index_.keys(),
                                order_.point ? " as of " + time_text(index_.time_ms) : ""),
        cli::human_bytes(writer_->bytes()),
        index_.needs.empty() ? "" : fmt::format("; needs {} earlier files", index_.needs.size()),
        deleted_ == 0 ? "" : fmt::format("; {} old ones deleted", deleted_))));
    return;
  }
  Json needs = Json::array();
  for (const NeededFile& file : index_.needs) {
    needs.push_back(file.name);
  }
  cli::print_line(cli::json_line(Json{{"file", path_},
                                      {"time", index_.time_text()},
                                      {"keys", has_files ? Json() : Json(index_.keys())},
                                      {"bytes", index_.bytes()},
                                      {"file_bytes", writer_->bytes()},
                                      {"needs", needs},
                                      {"deleted", deleted_}}));
}

}  // namespace starling::backup
