// kvctl log
#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/backup/backup_run.h"
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/backup/node_log.h"
#include "client/kvctl/backup/snapshot_copy.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/terminal.h"
#include "common/text/glob.h"
#include "crdt/internal_db.h"

namespace starling::backup {
namespace {

// The changes of one command that the user has asked for.
struct LogLine {
  static constexpr std::size_t max_keys = 5;

  Dot id;
  std::int64_t unix_ms = 0;
  bool flushes_all = false;
  std::set<unsigned> flushed{};                    // databases
  std::map<std::string, std::string_view> keys{};  // with the last change of each
  bool has_more_keys = false;

  [[nodiscard]] bool is_flush() const { return flushes_all || !flushed.empty(); }
};

std::string_view change_name(const Entry& entry, const Op& op) {
  if (const auto* kill = std::get_if<Kill>(&op.change)) {
    return kill->expired ? "expire" : entry.evicted_bytes > 0 ? "evict" : "delete";
  }
  const bool adds =
      std::holds_alternative<Assign>(op.change) || std::holds_alternative<Increment>(op.change);
  return adds ? "write" : "remove";
}

// Prints a line for each command. Lines wait in a window, so that the later parts of a long
// command can join the first.
class LogListing {
 public:
  LogListing(const cli::Globals& globals, const NodeFacts& node, const cli::Invocation& call)
      : globals_(globals), node_(node), has_db_(call.has("--db")) {
    if (call.has("--keys")) {
      keys_.emplace(call.option("--keys"));
    }
  }

  // False if the reader of the output has gone.
  bool add(const Entry& entry) {
    constexpr std::size_t window = 10'000;
    const Dot id = command_of(entry);
    const auto unix_ms = static_cast<std::int64_t>(hlc_unix_ms(entry.hlc));
    if (id.n != entry.first) {
      const auto known = std::ranges::find(lines_.rbegin(), lines_.rend(), id, &LogLine::id);
      if (known != lines_.rend()) {
        describe(entry, *known);
        return true;
      }
    } else if (entry.part_start > 0) {
      lines_.push_back({id, unix_ms});  // a later part may turn it into a flush
      describe(entry, lines_.back());
      return print_all_but(window);
    }
    LogLine line{id, unix_ms};
    describe(entry, line);
    if (line.is_flush() || !line.keys.empty()) {
      lines_.push_back(std::move(line));
    }
    return print_all_but(window);
  }

  bool print_all_but(std::size_t left) {
    for (; lines_.size() > left && is_read_; lines_.pop_front()) {
      if (const LogLine& line = lines_.front(); line.is_flush() || !line.keys.empty()) {
        is_read_ = cli::print_line(globals_.json ? as_json(line) : as_text(line));
      }
    }
    return is_read_;
  }

 private:
  void describe(const Entry& entry, LogLine& line) const {
    for (const Op& op : entry.ops) {
      const auto& [db, key] = op.key.object;
      const auto* kill = std::get_if<Kill>(&op.change);
      if (kill != nullptr && kill->level == ScopeLevel::group) {
        line.flushes_all = true;
      } else if (kill != nullptr && kill->level == ScopeLevel::database) {
        line.flushed.insert(db);
      } else if (keys_ && !std::holds_alternative<Seal>(op.change) &&
                 (!has_db_ || db == globals_.db) && !is_internal(db, key.view()) &&
                 keys_->matches(key.view())) {
        note_key(std::string(key.view()), change_name(entry, op), line);
      }
    }
  }

  // Writes and deletes also remove cells, so a removal names the change only if it is alone.
  static void note_key(std::string key, std::string_view change, LogLine& line) {
    if (const auto known = line.keys.find(key); known != line.keys.end()) {
      known->second = change == "remove" ? known->second : change;
    } else if (line.keys.size() < LogLine::max_keys) {
      line.keys.emplace(std::move(key), change);
    } else {
      line.has_more_keys = true;
    }
  }

  std::string writer_of(const LogLine& line) const {
    const auto member =
        std::ranges::find(node_.members, std::to_string(line.id.origin.node), &NodeMember::node);
    return is_strong(line.id.origin)       ? "(strong)"
           : member == node_.members.end() ? "(unknown)"
                                           : member->name;
  }

  std::string as_text(const LogLine& line) const {
    std::vector<std::string> changes;
    if (line.is_flush()) {
      changes.push_back(line.flushes_all
                            ? "flush all"
                            : fmt::format("flush db {}", fmt::join(line.flushed, ",")));
    } else {
      for (const auto& [key, change] : line.keys) {
        changes.push_back(fmt::format("{} {}", change, cli::escaped_key(key)));
      }
      if (line.has_more_keys) {
        changes.emplace_back("and more");
      }
    }
    return fmt::format("{}  {}  {}  {}", id_text(line.id), time_text(line.unix_ms),
                       cli::escaped(writer_of(line)), fmt::join(changes, ", "));
  }

  std::string as_json(const LogLine& line) const {
    std::vector<std::string> keys;
    for (const auto& [key, change] : line.keys) {
      keys.push_back(fmt::format(R"({{"key":{},"change":"{}"}})", cli::json_bytes(key), change));
    }
    const std::string changes = line.flushes_all ? R"("flush":"all")"
                                : line.is_flush()
                                    ? fmt::format(R"("flush":[{}])", fmt::join(line.flushed, ","))
                                    : fmt::format(R"("keys":[{}],"more_keys":{})",
                                                  fmt::join(keys, ","), line.has_more_keys);
    return fmt::format(R"({{"id":"{}","time":"{}","node":{},{}}})", id_text(line.id),
                       time_text(line.unix_ms), cli::json_bytes(writer_of(line)), changes);
  }

  const cli::Globals& globals_;
  const NodeFacts& node_;
  bool has_db_;
  std::optional<Glob> keys_;
  std::deque<LogLine> lines_;
  bool is_read_ = true;
};

}  // namespace

int run_log(cli::Session& session, const cli::Invocation& call) {
  const cli::Globals& globals = session.globals();
  auto node = choose_node(session, {}, "log");
  if (!node) {
    return fail(globals, node.error());
  }
  NodeQueries queries(node->session, node->session.client(), "log", "as long as --timeout says");
  const auto log = ask_log(queries, {});
  LogListing listing(globals, node->facts, call);
  std::optional<std::int64_t> since_ms;
  VersionVector read;
  bool has_gap = false;
  const auto list = [&](const Run& run) {
    has_gap = has_gap || (read.at(run.origin) > 0 && run.first > read.at(run.origin) + 1);
    read.advance({run.origin, run.last});
    return for_each_entry(run, [&](const Entry& entry) {
      since_ms = since_ms.value_or(static_cast<std::int64_t>(hlc_unix_ms(entry.hlc)));
      return listing.add(entry);
    });
  };
  const auto is_whole =
      log ? read_log(queries, log->oldest, log->last, list) : std::unexpected(log.error());
  if (!listing.print_all_but(0) || !cli::flush_output()) {
    return cli::exit_ok;
  }
  if (!is_whole) {
    return fail(globals, failure_of(is_whole.error(), "log", node->session));
  }
  if (!*is_whole) {
    return fail(globals,
                failure_of({.what = "the list is incomplete",
                            .where = node->session.where(),
                            .cause = "the log was truncated during the read, or is corrupt",
                            .advice = "run the command again, or name another member"},
                           "log"));
  }
  for (const auto& [origin, n] : read.components()) {
    has_gap = has_gap || log->applied.at(origin) > n;
  }
  cli::print_note(
      globals, "log",
      fmt::format("the log of {} {}{}", node->facts.name,
                  since_ms ? "begins at " + time_text(*since_ms) : "is empty (--feed-retention)",
                  has_gap ? ", and has a gap from a state transfer; ask another member, too" : ""));
  return cli::exit_ok;
}

}  // namespace starling::backup
