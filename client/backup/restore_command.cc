// kvctl restore
#include <cstddef>
#include <numeric>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/backup/cluster_data.h"
#include "client/backup/commands.h"
#include "client/backup/concurrent_values.h"
#include "client/backup/conversion.h"
#include "client/backup/reading.h"
#include "client/backup/record_loader.h"
#include "client/backup/snapshot_copy.h"
#include "client/cli/json.h"
#include "client/cli/terminal.h"
#include "client/transfer/follow/follow_notes.h"
#include "wire/glob.h"

namespace starling::backup {
namespace {

using Json = nlohmann::ordered_json;

class RestoreRun {
 public:
  RestoreRun(cli::Session& session, const cli::Invocation& call, const Backup& backup)
      : session_(session),
        backup_(backup),
        only_counts_(call.has("--dry-run")),
        wants_default_user_(call.has("--default-user")),
        concurrent_(session, only_counts_),
        loader_(session, only_counts_,
                [this](std::uint8_t db, const std::string& key) { name(db, key); }) {
    if (call.has("--keys")) {
      pattern_ = call.option("--keys");
      glob_ = Glob(*pattern_);
    }
    if (call.has("--db")) {
      db_ = session.globals().db;
    }
  }

  int run() {
    // Everything is read once before anything is written: a damaged backup changes nothing.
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
                   .advice = pattern_ ? "`*` stands for any text: 'user:*'" : ""});
    }
    if (const auto refusal = look_at_cluster()) {
      return fail(session_.globals(), *refusal);
    }
    const auto sent = send();
    auto failure = sent ? finish() : std::optional(failure_of(sent.error(), "restore"));
    if (failure) {
      return fail(session_.globals(), *failure);
    }
    report_cluster_changes();
    return report();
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

  std::optional<cli::Failure> look_at_cluster() {
    const auto facts = ask_facts(loader_.node());
    if (!facts) {
      return failure_of(facts.error(), "restore", session_, loader_.node().is_greeted());
    }
    if (!facts->members_away.empty()) {
      note(
          fmt::format("warning: {} cannot reach {}. A restored value is a new write, and can win "
                      "over a newer value that only the other side has",
                      facts->name, facts->members_away));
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

  bool add(const ObjectRecord& record, std::string_view bytes) {
    const bool is_users = record.db == internal_db && record.key == users_key;
    if (is_users || ConcurrentValues::may_hold(record)) {
      if (std::string rest = concurrent_.take(record, bytes); !rest.empty()) {
        users_.push_back(std::move(rest));
      }
      return true;
    }
    return loader_.add(record, bytes);
  }

  // Users come last, because they may take away the rights of this client.
  std::optional<cli::Failure> finish() {
    for (const std::string& bytes : changes_.records) {
      (void)add(*decode_record(bytes), bytes);
    }
    if (auto failure = loader_.finish()) {
      return failure;
    }
    const auto values = concurrent_.restore();
    if (!values) {
      return values.error();
    }
    concurrent_values_ = *values;
    for (const std::string& bytes : users_) {
      (void)loader_.add(*decode_record(bytes), bytes);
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

  // Also finds the blocks that go on with the last key of the block before.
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
        const auto goes_on = read_block(
            backup_, blocks[block], [&](const ObjectRecord& record, std::string_view bytes) {
              return hash_key(record.db, record.key) % passes != pass ||
                     is_internal(record.db, record.key) || !is_wanted(record) || add(record, bytes);
            });
        if (!goes_on || !*goes_on) {
          return goes_on ? FileResult<void>() : std::unexpected(goes_on.error());
        }
        keys += blocks[block].head.keys;
        progress.show(keys / passes, keys / passes, only_counts_ ? "compares" : "restores");
      }
    }
    return {};
  }

  void name(std::uint8_t db, const std::string& key) const {
    if (!only_counts_) {
      return;
    }
    if (session_.globals().json) {
      cli::print_line(fmt::format(R"({{"db":{},"key":{}}})", db, cli::json_bytes(key)));
    } else {
      cli::print_line(db == 0 ? cli::escaped(key)
                              : fmt::format("{}  (database {})", cli::escaped(key), db));
    }
  }

  void report_cluster_changes() const {
    for (const std::string& warning : changes_.warnings) {
      note("warning: " + warning);
    }
    const std::string_view verb = only_counts_ ? "would come back" : "came back";
    if (!changes_.scripts.empty()) {
      note(fmt::format("scripts that {}: {}", verb, changes_.scripts.size()));
    }
    if (!changes_.libraries.empty()) {
      note(fmt::format("libraries that {}: {}", verb, fmt::join(changes_.libraries, ", ")));
    }
    if (!changes_.users.empty()) {
      note(fmt::format("users that {}: {}", verb, fmt::join(changes_.users, ", ")));
    }
    if (changes_.needs_login) {
      note(fmt::format(
          "warning: {} a login, because the user default of the backup has a password or is off",
          only_counts_ ? "after the restore every client would need"
                       : "from now on every client needs"));
    }
  }

  [[nodiscard]] int report() const {
    RestoreCounts counts = loader_.counts();
    counts.restored += concurrent_values_;
    counts.elements += concurrent_values_;
    if (session_.globals().json) {
      cli::print_line(Json{{"restored", counts.restored},
                           {"elements", counts.elements},
                           {"unchanged", counts.unchanged},
                           {"expired", counts.expired},
                           {"other_type", counts.other_type},
                           {"cut_short", counts.cut_short},
                           {"file", backup_.file().path()},
                           {"scripts", changes_.scripts.size()},
                           {"libraries", changes_.libraries},
                           {"users", changes_.users},
                           {"needs_login", changes_.needs_login}}
                          .dump(-1, ' ', false, Json::error_handler_t::replace));
      return cli::exit_ok;
    }
    std::string text = fmt::format("{} {} keys with {} elements; {} had nothing missing",
                                   only_counts_ ? "would restore" : "restored", counts.restored,
                                   counts.elements, counts.unchanged);
    const auto add = [&](std::uint64_t number, std::string_view what) {
      text += number == 0 ? "" : fmt::format("; {} {}", number, what);
    };
    add(counts.expired, "have expired");
    add(counts.other_type, "hold another type now and stay as they are");
    add(counts.cut_short, "lists are not whole, because somebody changed them meanwhile");
    fmt::print(stderr, "{}\n", text);
    return cli::exit_ok;
  }

  cli::Session& session_;
  const Backup& backup_;
  bool only_counts_;
  bool wants_default_user_;
  std::optional<std::string> pattern_;
  Glob glob_{"*"};                   // of `pattern_`
  std::optional<std::uint8_t> db_;   // --db; otherwise all
  std::vector<std::size_t> begins_;  // the blocks that begin with another key than the last one
  std::uint64_t wanted_ = 0;         // records
  std::vector<std::string> cluster_records_;  // the wanted ones of database 255
  ClusterChanges changes_;
  std::vector<std::string> users_;  // their records
  ConcurrentValues concurrent_;
  std::uint64_t concurrent_values_ = 0;  // that came back
  RecordLoader loader_;
};

}  // namespace

int run_restore(cli::Session& session, const cli::Invocation& call) {
  const bool takes_users =
      !call.has("--keys") && (!call.has("--db") || session.globals().db == internal_db);
  if (call.has("--default-user") && !takes_users) {
    return fail(
        session.globals(),
        cli::usage_failure(
            "restore: --default-user does not go with --keys and --db, which restore no users",
            "kvctl help restore"));
  }
  auto backup = Backup::open(call.args.front());
  if (!backup) {
    return fail(session.globals(), failure_of(backup.error(), "restore"));
  }
  if (backup->file().path() != call.args.front()) {
    cli::print_note(session.globals(), "restore",
                    fmt::format("takes the newest backup, {}, as of {}", backup->file().path(),
                                backup->index().time_text()));
  }
  const auto records = with_records(std::move(*backup), cli::find_kvd(call));
  return records ? RestoreRun(session, call, *records).run()
                 : fail(session.globals(), failure_of(records.error(), "restore"));
}

}  // namespace starling::backup
