// kvctl restore
#include <cstddef>
#include <numeric>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/backup/cluster_data.h"
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/backup/concurrent_values.h"
#include "client/kvctl/backup/conversion.h"
#include "client/kvctl/backup/directory.h"
#include "client/kvctl/backup/reading.h"
#include "client/kvctl/backup/record_loader.h"
#include "client/kvctl/backup/restore_report.h"
#include "client/kvctl/backup/snapshot_copy.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/follow/follow_notes.h"
#include "wire/restore.h"
#include "wire/text/glob.h"

namespace starling::backup {
namespace {

ObjectRecord without_ttls(ObjectRecord record) {
  record.expires_ms = 0;
  for (std::size_t i = 2; record.kind == RecordKind::hash && i < record.items.size(); i += 3) {
    record.items[i] = {};
  }
  return record;
}

class RestoreRun {
 public:
  RestoreRun(cli::Session& session, const cli::Invocation& call, const Backup& backup)
      : session_(session),
        backup_(backup),
        only_counts_(call.has("--dry-run")),
        wants_default_user_(call.has("--default-user")),
        replaces_(call.has("--replace")),
        ignores_ttl_(call.has("--ignore-ttl")),
        flags_(only_counts_ ? wire::restore_dry_run : 0),
        report_(session.globals(), only_counts_, replaces_),
        concurrent_(session),
        loader_(session, [this](const KeyOutcome& key) { on_key(key); }) {
    if (call.has("--keys")) {
      pattern_ = call.option("--keys");
      glob_ = Glob(*pattern_);
    }
    if (call.has("--db")) {
      db_ = session.globals().db;
    }
  }

  int run() {
    // Everything is read once before anything is written: a corrupt backup changes nothing.
    if (const auto checked = check(); !checked) {
      return fail(session_.globals(), failure_of(checked.error(), "restore"));
    }
    if ((pattern_ || db_) && wanted_ == 0) {
      return fail(session_.globals(),
                  {.exit = cli::exit_not_found,
                   .code = "not_found",
                   .what = fmt::format("restore: the backup has no key{}{}",
                                       pattern_ ? " like " + *pattern_ : "",
                                       db_ ? fmt::format(" in database {}", *db_) : ""),
                   .where = backup_.file().path(),
                   .cause = {},
                   .advice = pattern_ ? "`*` matches any text: 'user:*'" : ""});
    }
    for (const auto step :
         {&RestoreRun::check_cluster, &RestoreRun::begin, &RestoreRun::plan_replacements,
          &RestoreRun::send_keys, &RestoreRun::send_cluster_data}) {
      if (const auto failure = (this->*step)()) {
        return fail(session_.globals(), *failure);
      }
    }
    report_.finish(backup_.file().path(), changes_);
    return cli::exit_ok;
  }

 private:
  [[nodiscard]] bool is_wanted(const ObjectRecord& record) const {
    // An old place would make `import --follow` repeat changes that the keys have already.
    if ((db_ && record.db != *db_) || cli::is_follow_note(record.db, record.key)) {
      return false;
    }
    return !pattern_ || (!is_internal(record.db, record.key) && glob_.matches(record.key));
  }

  void note(std::string_view sentence) const {
    cli::print_note(session_.globals(), "restore", sentence);
  }

  std::optional<cli::Failure> check_cluster() {
    const auto facts = ask_facts(loader_.node());
    if (!facts) {
      return failure_of(facts.error(), "restore", session_, loader_.node().is_greeted());
    }
    if (!facts->unreachable_members.empty()) {
      note(
          fmt::format("warning: {} cannot reach {}. A restored value is a new write, and can win "
                      "over a newer value that only the other side has",
                      facts->name, facts->unreachable_members));
    }
    auto changes =
        ClusterData(session_, loader_.node(), wants_default_user_).compare(cluster_records_);
    if (!changes) {
      cli::Failure failure =
          failure_of(changes.error(), "restore", session_, loader_.node().is_greeted());
      if (changes.error().code == ErrorCode::refused) {
        failure.advice += "; --keys '*' restores the keys without scripts, functions and users";
      }
      return failure;
    }
    changes_ = std::move(*changes);
    return std::nullopt;
  }

  // The node learns whose backup this is before the first write, so that even an interrupted
  // restore keeps the nodes of that cluster out (R8.3).
  std::optional<cli::Failure> begin() {
    const auto is_foreign = loader_.node().ask_for<std::int64_t>(
        {.code = CommandCode::begin_restore,
         .args = {backup_.index().cut, backup_.index().predecessors},
         .number = flags_});
    if (!is_foreign && (is_foreign.error().code != ErrorCode::unsupported || replaces_)) {
      return failure_of(is_foreign.error(), "restore", session_, loader_.node().is_greeted());
    }
    if (!is_foreign) {
      note(
          "warning: the node is older than 0.3.0. Keys that it leaves unchanged may differ from "
          "the backup, and it does not refuse nodes of the backup's cluster; upgrade it and "
          "restore again");
      return std::nullopt;
    }
    flags_ |= wire::restore_compares;
    if (*is_foreign != 0) {
      note(fmt::format("the backup is of another cluster, whose nodes this one {}",
                       only_counts_ ? "would refuse" : "refuses from now on"));
    }
    return std::nullopt;
  }

  // Only the last record of a key shows that it is equal, so a dry run has to come first.
  std::optional<cli::Failure> plan_replacements() {
    is_planning_ = replaces_ && !only_counts_;
    auto failure = is_planning_ ? send_keys() : std::nullopt;
    is_planning_ = false;
    return failure;
  }

  void on_key(const KeyOutcome& key) {
    if (!is_planning_) {
      report_.add(key);
    } else if (key.differs()) {
      to_replace_.insert({key.db, key.key});
    }
  }

  std::optional<cli::Failure> send_keys() {
    const auto sent = send();
    return sent ? loader_.finish() : std::optional(failure_of(sent.error(), "restore"));
  }

  bool add(const ObjectRecord& record, std::string_view bytes) {
    if (!ignores_ttl_) {
      return load(record, bytes);
    }
    const ObjectRecord persistent = without_ttls(record);
    return load(persistent, bytes_of_record(persistent));
  }

  bool load(const ObjectRecord& record, std::string_view bytes) {
    const std::int64_t dry_run = flags_ | wire::restore_dry_run;
    if (is_planning_ || only_counts_) {
      return loader_.add(record, bytes, dry_run);
    }
    const bool is_taken =
        ConcurrentValues::may_hold(record) && concurrent_.take(record, bytes).empty();
    return loader_.add(record, bytes, is_taken ? dry_run : flags_,
                       to_replace_.contains({record.db, record.key}));
  }

  // Users come last, because they may take away the permissions of this client.
  std::optional<cli::Failure> send_cluster_data() {
    if (only_counts_) {
      return std::nullopt;
    }
    std::vector<std::string> users;
    for (const std::string& bytes : changes_.records) {
      if (const ObjectRecord record = *decode_record(bytes); record.key != users_key) {
        (void)loader_.add(record, bytes, 0);
      } else if (std::string rest = concurrent_.take(record, bytes); !rest.empty()) {
        users.push_back(std::move(rest));
      }
    }
    if (auto failure = loader_.finish()) {
      return failure;
    }
    if (auto failure = concurrent_.restore()) {
      return failure;
    }
    for (const std::string& bytes : users) {
      (void)loader_.add(*decode_record(bytes), bytes, 0);
    }
    return loader_.finish();
  }

  void count(const ObjectRecord& record, std::string_view bytes) {
    if (is_wanted(record)) {
      ++wanted_;
      if (is_internal(record.db, record.key)) {
        cluster_records_.emplace_back(bytes);
      }
    }
  }

  // Also finds the blocks that continue with the last key of the block before.
  FileResult<void> check() {
    const std::vector<IndexEntry>& blocks = backup_.index().blocks;
    cli::Progress progress(backup_.index().keys(), cli::Progress::Unit::keys);
    std::uint64_t keys = 0;
    std::string last;
    for (std::size_t i = 0; i < blocks.size(); ++i) {
      const std::string before = last;
      bool is_first = true;
      const auto read =
          read_block(backup_, blocks[i], [&](const ObjectRecord& record, std::string_view bytes) {
            count(record, bytes);
            last.assign(1, static_cast<char>(record.db)).append(record.key);
            if (std::exchange(is_first, false) && last != before) {
              begins_.push_back(i);
            }
            return true;
          });
      if (!read) {
        return std::unexpected(read.error());
      }
      keys += blocks[i].head.keys;
      progress.show(keys, keys, "checks");
    }
    return {};
  }

  // Blocks are in the order of key hashes. Keys that come in this order fill one place of the
  // node's table of objects after the other, and take it ten times as long. So the blocks are taken
  // from everywhere in turn, and each time a quarter of their keys. The parts of a key stay in
  // order.
  FileResult<void> send() {
    constexpr std::uint64_t passes = 4;
    const std::vector<IndexEntry>& blocks = backup_.index().blocks;
    const std::size_t count = begins_.size();
    std::size_t step = count * 618 / 1000 + 1;  // the golden ratio spreads them evenly
    while (std::gcd(step, count) > 1) {
      ++step;
    }
    cli::Progress progress(backup_.index().keys(), cli::Progress::Unit::keys);
    std::uint64_t keys = 0;
    for (std::size_t i = 0; i < count * passes; ++i) {
      const std::uint64_t pass = i / count;
      const std::size_t unit = i % count * step % count;
      const std::size_t end = unit + 1 == count ? blocks.size() : begins_[unit + 1];
      for (std::size_t block = begins_[unit]; block < end; ++block) {
        const auto resumes = read_block(
            backup_, blocks[block], [&](const ObjectRecord& record, std::string_view bytes) {
              return hash_key(record.db, record.key) % passes != pass ||
                     is_internal(record.db, record.key) || !is_wanted(record) || add(record, bytes);
            });
        if (!resumes || !*resumes) {
          return resumes ? FileResult<void>() : std::unexpected(resumes.error());
        }
        keys += blocks[block].head.keys;
        progress.show(keys / passes, keys / passes,
                      only_counts_ || is_planning_ ? "compares" : "restores");
      }
    }
    return {};
  }

  cli::Session& session_;
  const Backup& backup_;
  bool only_counts_;
  bool wants_default_user_;
  bool replaces_;
  bool ignores_ttl_;
  std::int64_t flags_;  // of the command `restore`
  std::optional<std::string> pattern_;
  Glob glob_{"*"};                   // of `pattern_`
  std::optional<std::uint8_t> db_;   // --db; otherwise all
  std::vector<std::size_t> begins_;  // the blocks that begin with another key than the last one
  std::uint64_t wanted_ = 0;         // records
  std::vector<std::string> cluster_records_;  // the wanted ones of database 255
  ClusterChanges changes_;
  bool is_planning_ = false;
  std::set<ObjectKey> to_replace_;
  RestoreReport report_;
  ConcurrentValues concurrent_;
  RecordLoader loader_;
};

// A timer may have made the newest backup of a node that had lost its data.
void warn_of_richer_backup(const cli::Globals& globals, const std::string& directory,
                           const Index& newest) {
  const std::vector<ListedBackup> backups = backups_in(directory);
  for (const ListedBackup& backup : backups | std::views::reverse) {
    if (backup.is_of(newest.cluster) && backup.index->predecessors == newest.predecessors &&
        !newest.covers(*backup.index)) {
      cli::print_note(
          globals, "restore",
          fmt::format("warning: {} has writes that this backup lacks; name that file to restore it",
                      backup.path));
      return;
    }
  }
}

}  // namespace

int run_restore(cli::Session& session, const cli::Invocation& call) {
  const bool takes_users =
      !call.has("--keys") && (!call.has("--db") || session.globals().db == internal_db);
  if (call.has("--default-user") && !takes_users) {
    return fail(
        session.globals(),
        cli::usage_failure(
            "restore: --default-user cannot be used with --keys and --db, which restore no users",
            "kvctl help restore"));
  }
  auto backup = Backup::open(call.args.front());
  if (!backup) {
    return fail(session.globals(), failure_of(backup.error(), "restore"));
  }
  if (backup->file().path() != call.args.front()) {
    cli::print_note(session.globals(), "restore",
                    fmt::format("using the newest backup, {}, as of {}", backup->file().path(),
                                backup->index().time_text()));
    warn_of_richer_backup(session.globals(), call.args.front(), backup->index());
  }
  const auto records = with_records(std::move(*backup), cli::find_kvd(call));
  return records ? RestoreRun(session, call, *records).run()
                 : fail(session.globals(), failure_of(records.error(), "restore"));
}

}  // namespace starling::backup
