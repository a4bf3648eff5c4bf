#include "client/kvctl/backup/log_spool.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include <fmt/format.h>

#include "client/kvctl/backup/snapshot_copy.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/os/temporary_file.h"
#include "common/try.h"

namespace starling::backup {
namespace {

FileProblem spool_problem() {
  return {.what = fmt::format("cannot keep the log in a temporary file: {}", std::strerror(errno)),
          .where = temporary_directory(),
          .advice = "set TMPDIR to a directory with room for the log and twice the state"};
}

cli::Failure log_gap(const cli::Session& session) {
  return {.code = "log_gap",
          .what = "backup: the log lacks writes that followed the backup",
          .where = session.where(),
          .cause =
              "--feed-retention or --log-budget is too small, or the node has had a state "
              "transfer",
          .advice = "name a member with a longer log, or restore the backup alone"};
}

// Drops the entries from the op `stop` on.
void shorten(Run& run, std::uint64_t stop) {
  std::size_t size = 0;
  for (RunReader entries(run); !entries.done() && entries.next() && entries.last() < stop;) {
    size = static_cast<std::size_t>(entries.bytes().data() - run.entries.data()) +
           entries.bytes().size();
  }
  run.entries.resize(size);
  run.last = stop - 1;
}

}  // namespace

std::expected<LogSpool, cli::Failure> LogSpool::read(cli::Session& session,
                                                     const VersionVector& base,
                                                     const LogExtent& log, const Cut& cut) {
  NodeQueries node = backup_queries(session);
  // The node finds only the latest sealed origins in its log, so `first` may be too late.
  for (std::uint64_t first = log.first; log.reaches; first = log.oldest) {
    LogSpool spool;
    spool.file_.reset(::fdopen(open_temporary_file(), "w+"));
    if (!spool.file_) {
      return std::unexpected(failure_of(spool_problem(), "backup"));
    }
    VersionVector position = base;
    const auto is_whole = read_log(node, first, log.last,
                                   [&](const Run& run) { return spool.add(run, cut, position); });
    if (std::ferror(spool.file_.get()) != 0 || std::fflush(spool.file_.get()) != 0) {
      return std::unexpected(failure_of(spool_problem(), "backup"));
    }
    if (!is_whole) {
      return std::unexpected(failure_of(is_whole.error(), "backup", session));
    }
    if (*is_whole && log.applied.leq(position)) {
      return spool;
    }
    if (first <= log.oldest) {
      break;
    }
  }
  return std::unexpected(log_gap(session));
}

// Finds gaps as the change feed does (R13.3). The replay cannot: a gap looks like the cut there.
bool LogSpool::add(const Run& run, const Cut& cut, VersionVector& position) {
  if (position.covers({run.origin, run.last})) {
    return true;
  }
  const auto pass = [&](const Entry& entry) {
    if (position.covers({entry.origin, entry.last()})) {
      return true;
    }
    const auto* seal = std::get_if<Seal>(&entry.ops.front().change);
    const auto is_read = [&](const End& end) { return position.covers({end.origin, end.n}); };
    if (entry.first != position.at(entry.origin) + 1 ||
        (seal != nullptr && !std::ranges::all_of(seal->ends, is_read))) {
      return false;
    }
    move_past(entry, position);
    const auto unix_ms = static_cast<std::int64_t>(hlc_unix_ms(entry.hlc));
    if (entry.part_start > 0) {
      const LongCommand begun{command_of(entry), 0, std::string(entry.ops.front().key.object.key)};
      long_commands_.try_emplace(begun.first, begun).first->second.last = entry.last();
    }
    if (cut.before == entry.dot(0)) {
      named_ms_ = unix_ms;
    }
    if (cut.before ? cut.before == entry.dot(0) : unix_ms >= cut.until_ms) {
      stop_at(command_of(entry));
    }
    return true;
  };
  std::string bytes;
  put_run(bytes, run);
  const std::uint64_t size = bytes.size();
  bytes_ += size;
  return for_each_entry(run, pass) && std::fwrite(&size, sizeof size, 1, file_.get()) == 1 &&
         std::fwrite(bytes.data(), size, 1, file_.get()) == 1;
}

void LogSpool::stop_at(const Dot& dot) {
  std::uint64_t& stop = stops_.try_emplace(dot.origin, dot.n).first->second;
  stop = std::min(stop, dot.n);
}

bool LogSpool::cuts_into(const VersionVector& base) const {
  return std::ranges::any_of(
      stops_, [&](const auto& stop) { return base.covers({stop.first, stop.second}); });
}

std::vector<LogSpool::LongCommand> LogSpool::partial_commands(const VersionVector& applied) const {
  std::vector<LongCommand> partial;
  for (const auto& [first, command] : long_commands_) {
    if (applied.covers(first) && !applied.covers({first.origin, command.last})) {
      partial.push_back(command);
    }
  }
  return partial;
}

FileResult<void> LogSpool::for_each_run(const std::function<bool(Run&)>& use) const {
  if (std::fseek(file_.get(), 0, SEEK_SET) != 0) {
    return std::unexpected(spool_problem());
  }
  cli::Progress progress(bytes_);
  std::string bytes;
  for (std::uint64_t done = 0, size = 0; done < bytes_; done += size) {
    if (std::fread(&size, sizeof size, 1, file_.get()) != 1 || size > bytes_ - done) {
      return std::unexpected(spool_problem());
    }
    bytes.resize(size);
    if (std::fread(bytes.data(), size, 1, file_.get()) != 1) {
      return std::unexpected(spool_problem());
    }
    ByteReader in(bytes);
    if (Run run = read_run(in); !use(run)) {
      break;
    }
    progress.show(done, 0, "replays the log");
  }
  return {};
}

FileResult<void> LogSpool::send(const std::function<bool(std::string_view)>& use) const {
  std::string bytes;
  return for_each_run([&](Run& run) {
    if (const auto stop = stops_.find(run.origin);
        stop != stops_.end() && stop->second <= run.last) {
      if (stop->second <= run.first) {
        return true;
      }
      shorten(run, stop->second);
    }
    bytes.clear();
    put_run(bytes, run);
    return use(bytes);
  });
}

FileResult<std::uint64_t> LogSpool::count_omitted(const VersionVector& applied,
                                                  std::int64_t unix_ms) const {
  std::uint64_t omitted = 0;
  TRY(for_each_run([&](const Run& run) {
    return applied.covers({run.origin, run.last}) || for_each_entry(run, [&](const Entry& entry) {
             const bool is_earlier = std::cmp_less(hlc_unix_ms(entry.hlc), unix_ms);
             const bool is_write = !std::holds_alternative<Seal>(entry.ops.front().change);
             // The first parts of a long command that was still running are left out on purpose.
             omitted +=
                 is_earlier && is_write && entry.part_start == 0 && !applied.covers(entry.dot(0));
             return true;
           });
  }));
  return omitted;
}

}  // namespace starling::backup
