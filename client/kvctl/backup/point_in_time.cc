#include "client/kvctl/backup/point_in_time.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <ranges>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/backup/conversion.h"
#include "client/kvctl/backup/directory.h"
#include "client/kvctl/backup/snapshot_copy.h"
#include "client/kvctl/base/terminal.h"
#include "common/try.h"

namespace starling::backup {
namespace {

template <typename T>
using OrFailure = std::expected<T, cli::Failure>;

template <typename T>
OrFailure<T> or_failure(FileResult<T> result) {
  return result ? OrFailure<T>(std::move(*result))
                : std::unexpected(failure_of(result.error(), "backup"));
}

class Rewind {
 public:
  Rewind(cli::Session& session, const NodeFacts& node, const PointInTime& point,
         BackupWriter& writer)
      : session_(session), node_(node), point_(point), writer_(writer) {}

  // Takes the newest backup that fits.
  OrFailure<Index> run() {
    await_other_members();
    std::string misfit;  // why the newest one does not
    for (const std::string& path : candidates() | std::views::reverse) {
      const auto base = Backup::open(path);
      if (!base && path == point_.from) {
        return std::unexpected(failure_of(base.error(), "backup"));
      }
      std::string problem = base ? misfit_of(base->index()) : "is unusable: " + base.error().what;
      if (problem.empty()) {
        auto index = TRY(replay_onto(*base, problem));
        if (index) {
          return std::move(*index);
        }
      }
      misfit = misfit.empty() ? fmt::format("{} {}", path, problem) : misfit;
    }
    return std::unexpected(failure_of(
        {.what = fmt::format("{} has no backup to which the log can be applied", point_.from),
         .where = point_.from,
         .cause = misfit,
         .advice = "--from needs a backup of this cluster or shard that was made with --files, "
                   "before the mistake"},
        "backup"));
  }

 private:
  // False if the node still lacks some of these writes after the timeout, or does not answer.
  bool await_writes(cli::Session& session, const VersionVector& writes) const {
    using namespace std::chrono_literals;
    const auto deadline = std::chrono::steady_clock::now() + session_.globals().timeout_or(60s);
    NodeQueries node = backup_queries(session);
    for (;; std::this_thread::sleep_for(100ms)) {
      const auto log = ask_log(node, {});
      if (!log || writes.leq(log->applied) || std::chrono::steady_clock::now() > deadline) {
        return log && writes.leq(log->applied);
      }
    }
  }

  // A node that lags has a whole log, but lacks the latest writes before the cut.
  void await_other_members() {
    for (const NodeMember& member : node_.members) {
      if (!member.is_peer) {
        continue;
      }
      cli::Session session = session_at(member, session_.globals());
      NodeQueries peer = backup_queries(session);
      if (const auto log = ask_log(peer, {}); !log) {
        note(fmt::format("warning: cannot ask {} whether {} has all of its writes: {}", member.name,
                         node_.name, log.error().message));
      } else if (!await_writes(session_, log->applied)) {
        note(
            fmt::format("warning: {0} lacks writes of {1}, so the result may lack them, too; "
                        "address {1}, or raise --timeout",
                        node_.name, member.name));
      }
    }
  }

  std::vector<std::string> candidates() const {
    std::error_code ignored;
    if (!std::filesystem::is_directory(point_.from, ignored)) {
      return {point_.from};
    }
    std::vector<ListedBackup> backups = backups_in(point_.from);
    if (!node_.shard.empty()) {
      std::ranges::move(backups_in(std::filesystem::path(point_.from) / node_.shard),
                        std::back_inserter(backups));
    }
    std::ranges::stable_sort(backups, {}, &ListedBackup::unix_ms);
    std::vector<std::string> paths;
    std::ranges::transform(backups, std::back_inserter(paths), &ListedBackup::path);
    return paths;
  }

  // The end of a sentence; empty if the index shows no reason against the backup.
  std::string misfit_of(const Index& base) const {
    if (base.content() != Content::files) {
      return "was made without --files";
    }
    if (!base.cluster.empty() && !node_.cluster.empty() && base.cluster != node_.cluster) {
      return "is of the cluster " + base.cluster;
    }
    if (base.slots != node_.slots) {
      return "has other slots: it is of another shard, or from before a split";
    }
    const Cut& cut = point_.cut;
    const bool is_later =
        cut.before ? base.applied().covers(*cut.before) : base.time_ms >= cut.until_ms;
    return is_later ? too_late : "";
  }

  struct Log {
    LogSpool spool;
    std::string context;
    std::string ends;  // as in Index
  };

  // nullopt if the node lacks writes that the backup has.
  OrFailure<std::optional<Log>> read_log_of(cli::Session& session, const Index& backup) {
    const VersionVector base = backup.applied();
    NodeQueries node = backup_queries(session);
    // Another member must not make the result shorter.
    if (required_ && !await_writes(session, *required_)) {
      return std::unexpected(failure_of({.what = "the node has lost writes, or does not answer",
                                         .where = session.where(),
                                         .advice = "try again"},
                                        "backup"));
    }
    const auto extent = ask_log(node, base);
    if (!extent) {
      return std::unexpected(failure_of(extent.error(), "backup", session));
    }
    const auto ends = ask_sealed_ends(node);
    if (!ends) {
      return std::unexpected(failure_of(ends.error(), "backup", session));
    }
    if (!base.leq(extent->applied) || backup.has_lost_writes(extent->applied, *ends)) {
      return std::nullopt;
    }
    required_ = required_.value_or(extent->applied);
    auto spool = TRY(LogSpool::read(session, base, *extent, point_.cut));
    return Log{std::move(spool), extent->context, *ends};
  }

  OrFailure<std::optional<Log>> read_any_log(const Index& base) {
    auto log = read_log_of(session_, base);
    if (log || log.error().code != "log_gap") {
      return log;
    }
    for (const NodeMember& member : node_.members) {
      if (member.is_peer) {
        cli::Session session = session_at(member, session_.globals());
        if (auto other = read_log_of(session, base); other && *other) {
          note(fmt::format("the log of {} has a gap; using that of {}", node_.name, member.name));
          return other;
        }
      }
    }
    return log;
  }

  // Returns nullopt and sets `problem` if the backup does not fit.
  OrFailure<std::optional<Index>> replay_onto(const Backup& base, std::string& problem) {
    const VersionVector known = base.index().applied();
    auto log = TRY(read_any_log(base.index()));
    if (!log) {
      problem =
          "has writes that the node lacks: it is of another cluster, or the node is behind or has "
          "lost them";
      note(fmt::format("warning: {} {}", base.file().path(), problem));
      return std::nullopt;
    }
    const auto cut_ms = point_.cut.before ? log->spool.named_ms() : point_.cut.until_ms;
    if (!cut_ms) {
      return std::unexpected(
          failure_of({.what = "the log has no entry " + id_text(*point_.cut.before),
                      .where = session_.where(),
                      .advice = "take the ID from `kvctl log` at the same node"},
                     "backup"));
    }
    const Replay order{.context = log->context,
                       .cut_ms = std::min(*cut_ms, now_ms()),
                       .memory_bytes = point_.memory_bytes,
                       .log = log->spool};
    if (!log->spool.cuts_into(known)) {
      const auto conversion = TRY(or_failure(Conversion::start(base, point_.kvd)));
      const Replayed replayed = TRY(or_failure(conversion->replay(order)));
      if (!point_.cut.until_ms || replayed.newest_of_base_ms < *cut_ms) {
        note("replayed the log onto " + base.file().path());
        return finish(*conversion, order, replayed.applied, log->ends);
      }
    }
    problem = too_late;
    return std::nullopt;
  }

  OrFailure<Index> finish(Conversion& conversion, const Replay& order, const VersionVector& applied,
                          const std::string& ends) {
    Index index = TRY(or_failure(conversion.receive(writer_)));
    index.time_ms = order.cut_ms;
    index.ends = ends;
    index.cut.clear();
    put_version_vector(index.cut, applied);
    // A cut before such a command would also drop every other write since its start.
    for (const LogSpool::LongCommand& command : order.log.partial_commands(applied)) {
      note(
          fmt::format("warning: a long command was still writing {} at the cut, and the result has "
                      "only a part of it; --before {} cuts at its start",
                      cli::escaped_key(command.key), id_text(command.first)));
    }
    if (const auto& until_ms = point_.cut.until_ms) {
      const std::uint64_t omitted = TRY(or_failure(order.log.count_omitted(applied, *until_ms)));
      if (omitted > 0) {
        note(
            fmt::format("warning: {} writes with an earlier time are left out, because they follow "
                        "a write with a later one; use --before with an ID from `kvctl log`",
                        omitted));
      }
    }
    if (const auto finished = writer_.finish(index); !finished) {
      return std::unexpected(failure_of(finished.error(), "backup"));
    }
    return index;
  }

  static std::int64_t now_ms() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
  }
  void note(std::string_view sentence) const {
    cli::print_note(session_.globals(), "backup", sentence);
  }

  static constexpr const char* too_late = "has writes from after the cut";

  cli::Session& session_;
  const NodeFacts& node_;
  const PointInTime& point_;
  BackupWriter& writer_;
  std::optional<VersionVector> required_;  // V of the addressed node
};

}  // namespace

std::expected<Index, cli::Failure> copy_point_in_time(cli::Session& session, const NodeFacts& node,
                                                      const PointInTime& point,
                                                      BackupWriter& writer) {
  return Rewind(session, node, point, writer).run();
}

}  // namespace starling::backup
