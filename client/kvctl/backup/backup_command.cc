// kvctl backup
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/backup/commands.h"
#include "client/kvctl/backup/conversion.h"
#include "client/kvctl/backup/directory.h"
#include "client/kvctl/backup/file_copy.h"
#include "client/kvctl/backup/pruning.h"
#include "client/kvctl/backup/reading.h"
#include "client/kvctl/backup/snapshot_copy.h"
#include "client/kvctl/base/input.h"
#include "client/kvctl/base/terminal.h"

namespace starling::backup {
namespace {

using Json = nlohmann::ordered_json;

cli::Failure backup_usage(std::string what) {
  return cli::usage_failure("backup: " + std::move(what), "kvctl help backup");
}

void print_json(const Json& document) {
  cli::print_line(document.dump(-1, ' ', false, Json::error_handler_t::replace));
}

// A name that does not exist becomes a directory, unless it ends like a file.
bool names_directory(const std::string& path) {
  std::error_code ignored;
  const std::filesystem::path name(path);
  return std::filesystem::is_directory(name, ignored) || !name.has_filename() ||
         (!std::filesystem::exists(name, ignored) && !name.has_extension());
}

struct BackupOrder {
  std::string target;
  bool to_directory = false;
  bool is_full = false;
  Content content = Content::records;
  std::uint64_t mib_per_second = 0;
  std::size_t keep = 0;  // 0: all
};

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
  return BackupOrder{.target = target,
                     .to_directory = to_directory,
                     .is_full = call.has("--full"),
                     .content = call.has("--files") ? Content::files : Content::records,
                     .mib_per_second = static_cast<std::uint64_t>(*rate),
                     .keep = static_cast<std::size_t>(*keep)};
}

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
  const auto whole = Backup::open(path);
  const auto checked = whole ? whole->check_blocks() : std::unexpected(whole.error());
  return checked ? BackupFile::open(path) : std::unexpected(checked.error());
}

class BackupRun {
 public:
  BackupRun(cli::Session& session, BackupOrder order)
      : session_(session), order_(std::move(order)), path_(order_.target) {}

  int run() {
    std::optional<cli::Failure> failure =
        order_.to_directory ? begin_in_directory() : begin_single_file();
    for (const auto step : {&BackupRun::choose_node, &BackupRun::copy, &BackupRun::prune}) {
      if (!failure) {
        failure = (this->*step)();
      }
    }
    if (failure) {
      return fail(session_.globals(), *failure);
    }
    warn_of_missing_writes();
    report();
    return cli::exit_ok;
  }

 private:
  void note(std::string_view sentence) const {
    cli::print_note(session_.globals(), "backup", sentence);
  }

  std::optional<cli::Failure> begin_in_directory() {
    auto taken = DirectoryLock::take(order_.target);
    if (!taken) {
      return failure_of(FileProblem{.what = taken.error(), .where = order_.target}, "backup");
    }
    lock_.emplace(std::move(*taken));
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    path_ =
        new_name(order_.target, std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
    return create_writer();
  }

  std::optional<cli::Failure> begin_single_file() {
    if (const auto later = backup_that_needs(path_)) {
      return failure_of(FileProblem{.what = fmt::format("{} was not replaced, because {} needs it",
                                                        path_, *later),
                                    .where = path_,
                                    .cause = {},
                                    .advice = "choose another name, or name the directory"},
                        "backup");
    }
    return create_writer();
  }

  std::optional<cli::Failure> create_writer() {
    auto writer = BackupWriter::create(path_, order_.content);
    if (!writer) {
      return failure_of(writer.error(), "backup");
    }
    writer_ = std::move(*writer);
    return std::nullopt;
  }

  // Takes the first node of -n that can serve. The backup stays there, with its snapshot.
  std::optional<cli::Failure> choose_node() {
    std::optional<cli::Failure> failure;
    for (const std::string& address : session_.globals().nodes) {
      cli::Globals globals = session_.globals();
      globals.nodes = {address};
      failure = check_node(node_.emplace(std::move(globals)));
      if (!failure) {
        break;
      }
    }
    return failure;
  }

  // In a directory a frozen state would count as the newest backup, and push out the good ones.
  std::optional<cli::Failure> check_node(cli::Session& session) {
    NodeQueries node = backup_queries(session);
    refusal_ = refusal_of_reads(node);
    if (refusal_ && (order_.to_directory || node.is_unanswered(*refusal_))) {
      cli::Failure failure = failure_of(*refusal_, "backup", session);
      if (failure.advice.empty()) {
        failure.advice =
            "name a member with -n ADDR; `kvctl backup NAME.backup` saves the old "
            "state of this node in a single file";
      }
      return failure;
    }
    auto facts = ask_facts(node);
    if (!facts) {
      return failure_of(facts.error(), "backup", session);
    }
    facts_ = std::move(*facts);
    return std::nullopt;
  }

  // The newest backup of this cluster and content, if the next one can build upon it. People move
  // and replace files with names of their own, so no backup builds upon these. A rebuilt cluster
  // has the name of the old one, whose backups the operator deletes, but more predecessors.
  std::optional<BackupFile> last_backup() const {
    constexpr std::size_t max_needed = 60;  // a longer chain has more files that may get lost
    std::vector<ListedBackup> backups = backups_in(order_.target);
    std::erase_if(backups, [&](const ListedBackup& backup) {
      return !backup.is_dated ||
             (backup.index &&
              (!backup.is_of(facts_.cluster) || backup.index->predecessors != facts_.predecessors ||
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

  std::optional<cli::Failure> copy() {
    const auto earlier = order_.to_directory && !order_.is_full ? last_backup() : std::nullopt;
    const auto copy = order_.content == Content::files ? copy_files : copy_snapshot;
    auto index = copy(*node_, *writer_, earlier ? &*earlier : nullptr,
                      {.node = facts_, .mib_per_second = order_.mib_per_second});
    if (!index) {
      return index.error();
    }
    index_ = std::move(*index);
    return std::nullopt;
  }

  std::optional<cli::Failure> prune() {
    auto pruning = order_.keep > 0 ? delete_old(path_, order_.keep) : FileResult<Pruning>();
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
          facts_.name, fmt::join(pruning->richer, ", ")));
    }
    deleted_ = pruning->deleted;
    return std::nullopt;
  }

  void warn_of_missing_writes() const {
    if (refusal_) {
      note("warning: this is an old state, without the later writes of the cluster: " +
           refusal_->message);
    } else if (!facts_.unreachable_members.empty()) {
      note(fmt::format(
          "warning: {} cannot reach {}, so the backup lacks writes that only the other side has",
          facts_.name, facts_.unreachable_members));
    } else if (facts_.stuck_ops > 0) {
      note(
          fmt::format("warning: {} accepts no writes now, so the backup lacks operations that "
                      "other members have ({} or more); see `kvctl health`",
                      facts_.name, facts_.stuck_ops));
    }
    if (const auto earlier = order_.to_directory ? richer_backup() : std::nullopt) {
      note(fmt::format(
          "warning: {} has writes that this backup lacks: the node is behind, or has restarted "
          "with an empty directory; a restore of {} takes the newest backup anyway",
          *earlier, order_.target));
    }
  }

  // The path of the backup before the new one, if the new one does not cover it.
  std::optional<std::string> richer_backup() const {
    std::vector<ListedBackup> backups = backups_in(order_.target);
    std::erase_if(backups, [&](const ListedBackup& backup) {
      return !backup.is_of(index_.cluster) || backup.index->id == index_.id;
    });
    return backups.empty() || index_.covers(*backups.back().index)
               ? std::nullopt
               : std::optional(backups.back().path);
  }

  void report() const {
    const bool has_files = index_.content() == Content::files;
    if (!session_.globals().json) {
      cli::print_line(cli::escaped(fmt::format(
          "{}: {}, {}{}{}", path_,
          has_files ? fmt::format("the files of a state of {}", cli::human_bytes(index_.bytes()))
                    : fmt::format("{} keys", index_.keys()),
          cli::human_bytes(writer_->bytes()),
          index_.needs.empty() ? "" : fmt::format("; needs {} earlier files", index_.needs.size()),
          deleted_ == 0 ? "" : fmt::format("; {} old ones deleted", deleted_))));
      return;
    }
    Json needs = Json::array();
    for (const NeededFile& file : index_.needs) {
      needs.push_back(file.name);
    }
    print_json({{"file", path_},
                {"time", index_.time_text()},
                {"keys", has_files ? Json() : Json(index_.keys())},
                {"bytes", index_.bytes()},
                {"file_bytes", writer_->bytes()},
                {"needs", needs},
                {"deleted", deleted_}});
  }

  cli::Session& session_;
  BackupOrder order_;
  std::string path_;  // of the new file
  std::optional<DirectoryLock> lock_;
  std::unique_ptr<BackupWriter> writer_;
  std::optional<cli::Session> node_;  // with one address of -n
  std::optional<Error> refusal_;      // why the node serves no clients
  NodeFacts facts_;
  Index index_;
  std::size_t deleted_ = 0;
};

int make_backup(cli::Session& session, const cli::Invocation& call) {
  auto order = read_order(call);
  return order ? BackupRun(session, std::move(*order)).run()
               : fail(session.globals(), order.error());
}

// ---------------------------------------------------------------- verify

// Sound blocks that several backups share are read once.
class Verification {
 public:
  explicit Verification(std::string kvd) : kvd_(std::move(kvd)) {}

  FileResult<Index> check(const std::string& path) {
    auto stored = Backup::open(path);
    const auto backup = stored ? with_records(std::move(*stored), kvd_) : std::move(stored);
    if (!backup) {
      return std::unexpected(backup.error());
    }
    const Index& index = backup->index();
    cli::Progress progress(index.keys(), cli::Progress::Unit::keys);
    std::uint64_t keys = 0;
    for (const IndexEntry& entry : index.blocks) {
      const std::string& file =
          entry.file == 0 ? index.id : index.needs[static_cast<std::size_t>(entry.file - 1)].id;
      if (!sound_.contains({file, entry.offset})) {
        const auto read =
            read_block(*backup, entry, [](const ObjectRecord&, std::string_view) { return true; });
        if (!read) {
          return std::unexpected(read.error());
        }
        sound_.emplace(file, entry.offset);
      }
      keys += entry.head.keys;
      progress.show(keys, keys, path);
    }
    return index;
  }

 private:
  std::string kvd_;
  std::set<std::pair<std::string, std::uint64_t>> sound_;  // id of the file, offset
};

void print_valid(const cli::Globals& globals, const std::string& path, const Index& index) {
  if (globals.json) {
    print_json({{"file", path},
                {"sound", true},
                {"time", index.time_text()},
                {"cluster", index.cluster},
                {"node", index.node},
                {"keys", index.keys()},
                {"bytes", index.bytes()}});
  } else {
    cli::print_line(cli::escaped(
        fmt::format("{}: valid; {} keys as of {}", path, index.keys(), index.time_text())));
  }
}

void print_problem(const cli::Globals& globals, const std::string& path,
                   const FileProblem& problem) {
  if (globals.json) {
    print_json({{"file", path},
                {"sound", problem.may_be_valid ? Json() : Json(false)},
                {"problem", problem.what}});
  } else {
    cli::print_line(cli::escaped(fmt::format(
        "{}: {}: {}", path, problem.may_be_valid ? "not checked" : "corrupt", problem.what)));
  }
}

int verify_backups(const cli::Globals& globals, const cli::Invocation& call) {
  const std::string& target = call.args.back();
  std::vector<std::string> paths;
  for (const ListedBackup& backup : backups_in(target)) {
    paths.push_back(backup.path);
  }
  if (paths.empty()) {
    paths = {target};  // a file, or a directory of which Backup::open says that it has none
  }
  Verification verification(cli::find_kvd(call));
  std::optional<cli::Failure> first;
  for (const std::string& path : paths) {
    const auto index = verification.check(path);
    if (index) {
      print_valid(globals, path, *index);
      continue;
    }
    if (paths.size() > 1) {
      print_problem(globals, path, index.error());
    }
    first = first.value_or(failure_of(index.error(), "backup"));
  }
  return first ? fail(globals, *first) : cli::exit_ok;
}

}  // namespace

int run_backup(cli::Session& session, const cli::Invocation& call) {
  const bool verifies = call.args.size() == 2 && call.args.front() == "verify";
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
  if (call.args.front() == "verify" && !verifies) {
    return fail(session.globals(), backup_usage("verify requires the backup to check"));
  }
  return verifies ? verify_backups(session.globals(), call) : make_backup(session, call);
}

}  // namespace starling::backup
