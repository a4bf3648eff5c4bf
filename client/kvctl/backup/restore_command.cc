// kvctl restore
#include <algorithm>
#include <filesystem>
#include <functional>
#include <list>
#include <map>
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
#include "client/kvctl/backup/manifest.h"
#include "client/kvctl/backup/record_loader.h"
#include "client/kvctl/backup/restore_report.h"
#include "client/kvctl/backup/restore_source.h"
#include "client/kvctl/base/load_check.h"
#include "client/kvctl/base/self_check.h"
#include "client/kvctl/base/shards.h"
#include "common/try.h"
#include "wire/restore.h"

namespace starling::backup {
namespace {

ObjectRecord without_ttls(ObjectRecord record) {
  record.expires_ms = 0;
  for (std::size_t i = 2; record.kind == RecordKind::hash && i < record.items.size(); i += 3) {
    record.items[i] = {};
  }
  return record;
}

// Requires a cluster with several shards.
const std::string& shard_name(const cli::Session& session) { return session.globals().shard->name; }

// How a shard relates to its backups. The values are the results of `begin_restore`.
enum class ShardHistory : std::uint8_t {
  wrote_backup = 0,
  rebuilt = 1,   // it has none of the nodes that wrote one of the backups
  restored = 2,  // likewise, but it has restored them before, and the cluster has lost a shard
};

// Restores into one shard, from the backups that have some of its slots. Stores references.
class RestoreRun {
 public:
  RestoreRun(cli::Session& session, const cli::Invocation& call,
             std::vector<const RestoreSource*> sources, RestoreReport& report)
      : session_(session),
        sources_(std::move(sources)),
        only_counts_(call.has("--dry-run")),
        wants_default_user_(call.has("--default-user")),
        replaces_(call.has("--replace")),
        ignores_ttl_(call.has("--ignore-ttl")),
        is_forced_(call.has("--force")),
        flags_(only_counts_ ? wire::restore_dry_run : 0),
        report_(report),
        concurrent_(session),
        loader_(session, [this](const KeyOutcome& key) { on_key(key); }) {}

  NodeQueries& node() { return loader_.node(); }
  [[nodiscard]] const cli::Session& session() const { return session_; }

  Result<ShardHistory> history() {
    auto history = ShardHistory::wrote_backup;
    for (const RestoreSource* source : sources_) {
      auto answer = ask_to_begin(source->index(), wire::restore_dry_run, /*reports_repeat=*/true);
      if (!answer && answer.error().code == ErrorCode::bad_request) {  // a node before 0.4.0
        answer = ask_to_begin(source->index(), wire::restore_dry_run);
      }
      const auto found = static_cast<ShardHistory>(TRY(std::move(answer)));
      if (found == ShardHistory::rebuilt) {
        return found;
      }
      history = std::max(history, found);
    }
    return history;
  }

  [[nodiscard]] bool has_no_key() const {
    return std::ranges::all_of(sources_, &RestoreSource::is_empty);
  }

  void note_left_out(ShardHistory history) const {
    note(
        fmt::format("shard {0} {1}, and is left out: deleted keys would come back. --shard {0} "
                    "restores into it",
                    shard_name(session_),
                    history == ShardHistory::restored ? "was restored before" : "was not lost"));
  }

  void warn_of_repeat() const {
    note(fmt::format(
        "warning: shard {} was restored before, and keys that it has deleted since then come "
        "back; --shard NAME restores only one shard",
        shard_name(session_)));
  }

  // The node learns whose backup this is before the first write, so that even an interrupted
  // restore keeps the nodes of that cluster out (R8.3).
  std::optional<cli::Failure> begin() {
    std::optional<cli::Failure> failure;
    for (const RestoreSource* source : sources_) {
      failure = failure ? failure : announce(source->index());
    }
    return failure;
  }

  std::optional<cli::Failure> check_cluster(const ClusterData::HasKeys& has_keys,
                                            const ClusterData::FindChange& find_change) {
    // The item that somebody misses may be a row that only this node has lost.
    const auto checked = cli::await_first_check(session_, "restore");
    const auto facts = ask_facts(loader_.node());
    if (facts && facts->is_corrupt) {
      return cli::corrupt_target("restore", facts->name);
    }
    if (!facts || !checked) {
      return failure_of(facts ? checked.error() : facts.error(), "restore", session_,
                        loader_.node().is_greeted());
    }
    if (!facts->unreachable_members.empty()) {
      note(
          fmt::format("warning: {} cannot reach {}. A restored value is a new write, and can win "
                      "over a newer value that only the other side has",
                      facts->name, facts->unreachable_members));
    }
    std::vector<std::string> records;
    for (const RestoreSource* source : sources_) {
      records.insert(records.end(), source->cluster_records().begin(),
                     source->cluster_records().end());
    }
    auto changes = ClusterData(session_, loader_.node(), wants_default_user_, has_keys, find_change)
                       .compare(records);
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

  std::optional<cli::Failure> restore_keys() {
    std::optional<cli::Failure> failure;
    for (const auto step : {&RestoreRun::plan_replacements, &RestoreRun::send_keys}) {
      failure = failure ? failure : (this->*step)();
    }
    return failure;
  }

  std::optional<cli::Failure> restore_cluster_data() {
    report_.add(changes_);
    return send_cluster_data();
  }

 private:
  void note(std::string_view sentence) const {
    cli::print_note(session_.globals(), "restore", sentence);
  }

  // The result is a ShardHistory. Older nodes misread the flag for --force,
  // but never ask for it.
  Result<std::int64_t> ask_to_begin(const Index& index, std::int64_t flags,
                                    bool reports_repeat = false) {
    Command command{.code = CommandCode::begin_restore,
                    .args = {index.cut, index.predecessors},
                    .number = flags & wire::restore_dry_run};
    if (reports_repeat) {
      command.args.emplace_back();
    }
    auto answer = loader_.node().ask_for<std::int64_t>(command);
    if (!answer && answer.error().code == ErrorCode::refused && is_forced_) {
      command.number |= wire::restore_forced;
      answer = loader_.node().ask_for<std::int64_t>(command);
    }
    return answer;
  }

  std::optional<cli::Failure> announce(const Index& index) {
    const auto is_foreign = ask_to_begin(index, flags_);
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
      report_.note_other_cluster();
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
    } else if (key.differs() && key.refusal.empty()) {
      to_replace_.insert({key.db, key.key});
    }
  }

  std::optional<cli::Failure> send_keys() {
    for (const RestoreSource* source : sources_) {
      const auto sent =
          source->read(session_.slots(), only_counts_ || is_planning_ ? "compares" : "restores",
                       std::bind_front(&RestoreRun::add, this));
      if (!sent) {
        return failure_of(sent.error(), "restore");
      }
    }
    return loader_.finish();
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

  cli::Session& session_;
  std::vector<const RestoreSource*> sources_;
  bool only_counts_;
  bool wants_default_user_;
  bool replaces_;
  bool ignores_ttl_;
  bool is_forced_;
  std::int64_t flags_;  // of the command `restore`
  ClusterChanges changes_;
  bool is_planning_ = false;
  std::set<ObjectKey> to_replace_;
  RestoreReport& report_;
  ConcurrentValues concurrent_;
  RecordLoader loader_;
};

// A timer may have made the newest backup of a node that had lost its data.
void warn_of_richer_backup(const cli::Globals& globals, const BackupFile& file) {
  const Index& newest = file.index();
  const auto backups = backups_in(std::filesystem::path(file.path()).parent_path());
  for (const ListedBackup& backup : backups | std::views::reverse) {
    if (backup.is_of(newest.cluster) && newest.lacks_writes_of(*backup.index)) {
      cli::print_note(
          globals, "restore",
          fmt::format("warning: {} has writes that this backup lacks; name that file to restore it",
                      backup.path));
      return;
    }
  }
}

struct RestoreSources {
  std::string file;  // a backup or a manifest
  std::vector<RestoreSource> backups;
};

FileResult<RestoreSources> open_sources(const cli::Globals& globals, const cli::Invocation& call) {
  RestoreFilter filter;
  if (call.has("--keys")) {
    filter.keys.emplace(call.option("--keys"));
  }
  if (call.has("--db")) {
    filter.db = globals.db;
  }
  RestoreSources sources{manifest_if_newest(call.args.front()), {}};
  if (sources.file != call.args.front()) {
    cli::print_note(globals, "restore", "using the newest manifest, " + sources.file);
  }
  const auto paths =
      TRY(is_manifest(sources.file) ? read_manifest(sources.file) : std::vector{sources.file});
  for (const std::string& path : paths) {
    auto backup = TRY(Backup::open(path));
    if (backup.file().path() != path) {
      sources.file = backup.file().path();
      cli::print_note(globals, "restore",
                      fmt::format("using the newest backup, {}, as of {}", sources.file,
                                  backup.index().time_text()));
    }
    if (sources.file != call.args.front()) {
      warn_of_richer_backup(globals, backup.file());
    }
    auto records = TRY(with_records(std::move(backup), cli::find_kvd(call)));
    auto source = TRY(RestoreSource::open(std::move(records), filter));
    sources.backups.push_back(std::move(source));
  }
  return sources;
}

std::optional<cli::Failure> no_key_chosen(const cli::Invocation& call, std::uint8_t db,
                                          const RestoreSources& sources) {
  const bool has_pattern = call.has("--keys");
  if ((!has_pattern && !call.has("--db")) ||
      !std::ranges::all_of(sources.backups, &RestoreSource::is_empty)) {
    return std::nullopt;
  }
  return cli::Failure{
      .exit = cli::exit_not_found,
      .code = "not_found",
      .what = fmt::format("restore: the backup has no key{}{}",
                          has_pattern ? " like " + call.option("--keys") : "",
                          call.has("--db") ? fmt::format(" in database {}", db) : ""),
      .where = sources.file,
      .cause = {},
      .advice = has_pattern ? "`*` matches any text: 'user:*'" : ""};
}

// Keeps the runs of the shards that were lost last. A backup may also have keys of healthy shards,
// and of shards that an earlier restore has refilled. `selects_keys`: --keys is given.
std::optional<cli::Failure> keep_rebuilt(std::list<RestoreRun>& runs, bool selects_keys) {
  if (runs.size() <= 1) {
    return std::nullopt;
  }
  std::map<const RestoreRun*, ShardHistory> histories;
  auto wanted = ShardHistory::wrote_backup;
  for (RestoreRun& run : runs) {
    const auto history = run.history();
    if (!history) {
      cli::Failure failure =
          failure_of(history.error(), "restore", run.session(), run.node().is_greeted());
      failure.what += fmt::format(" (shard {}); nothing was restored", shard_name(run.session()));
      failure.advice += failure.advice.empty() ? "" : "; ";
      failure.advice += "--shard NAME restores one shard";
      return failure;
    }
    histories[&run] = *history;
    // A run that resumes an interrupted restore has keys for the restored shard.
    const bool may_resume =
        *history == ShardHistory::restored && !(selects_keys && run.has_no_key());
    if (*history == ShardHistory::rebuilt || (may_resume && wanted != ShardHistory::rebuilt)) {
      wanted = *history;
    }
  }
  runs.remove_if([&](const RestoreRun& run) {
    const ShardHistory history = histories.at(&run);
    if (history != wanted && !(selects_keys && run.has_no_key())) {
      run.note_left_out(history);
    }
    return history != wanted;
  });
  if (wanted == ShardHistory::restored && runs.size() > 1) {
    std::ranges::for_each(runs, &RestoreRun::warn_of_repeat);
  }
  return std::nullopt;
}

// A ClusterData::FindChange that asks the shards without a run.
Result<ShardDifference> find_difference(cli::Shards& shards, const std::list<RestoreRun>& runs,
                                        const ObjectRecord& field) {
  ShardDifference found;
  for (cli::Shard& shard : shards) {
    if (std::ranges::any_of(
            runs, [&](const RestoreRun& run) { return &run.session() == &shard.session; })) {
      continue;
    }
    NodeQueries node(shard.session, shard.session.client(), "restore", "as long as --timeout says");
    const auto state = field_state(shard.session, node, field);
    if (!state) {
      return std::unexpected(
          Error{ErrorCode::refused,
                fmt::format("cannot ask shard {} whether users or libraries have changed since the "
                            "backup: {}; --force restores them anyway",
                            shard.route.claim.name, state.error().message)});
    }
    if (*state > found.state) {
      found = {*state, shard.route.claim.name};
    }
    if (found.state == FieldState::changed) {
      break;
    }
  }
  return found;
}

// The users of the first shard come back only when all shards have their keys, so a run that has
// failed can be repeated with the same login. `late` is set if keys were evicted meanwhile, or a
// node has found corruption.
std::optional<cli::Failure> restore_shards(cli::Shards& shards, const cli::Invocation& call,
                                           const RestoreSources& sources, RestoreReport& report,
                                           std::optional<cli::Failure>& late) {
  std::list<RestoreRun> runs;
  for (cli::Shard& shard : shards) {
    std::vector<const RestoreSource*> overlapping;
    for (const RestoreSource& source : sources.backups) {
      if (!(source.slots() & shard.session.slots()).empty()) {
        overlapping.push_back(&source);
      }
    }
    if (!overlapping.empty() &&
        (!call.has("--shard") || call.option("--shard") == shard.route.claim.name)) {
      runs.emplace_back(shard.session, call, std::move(overlapping), report);
    }
  }
  if (runs.empty() && call.has("--shard")) {
    return cli::usage_failure(
        fmt::format("restore: no shard called \"{}\" has slots of this backup",
                    call.option("--shard")),
        "kvctl shard status");
  }
  if (auto failure = keep_rebuilt(runs, call.has("--keys"))) {
    return failure;
  }
  const auto find_change = [&](const ObjectRecord& field) {
    return call.has("--force") ? ShardDifference() : find_difference(shards, runs, field);
  };
  const auto any_has_keys = [&] {
    Result<bool> found = false;
    for (auto run = runs.begin(); run != runs.end() && found == false; ++run) {
      found = has_keys(run->node());
    }
    return found;
  };
  std::optional<cli::Failure> failure;
  cli::LoadCheck check({.command = "restore",
                        .retry = "restore again with --replace",
                        .may_resume = !call.has("--replace")});
  for (RestoreRun& run : runs) {
    failure = failure ? failure : run.check_cluster(any_has_keys, find_change);
    failure = failure ? failure : check.watch(run.session());
  }
  // All shards come before the first key, so that they have the same history after an interruption.
  for (RestoreRun& run : runs) {
    failure = failure ? failure : run.begin();
  }
  for (RestoreRun& run : runs) {
    failure = failure ? failure : run.restore_keys();
  }
  // Before the restored users can take away the permission to ask.
  if (!failure && !call.has("--dry-run")) {
    late = check.finish();
  }
  for (RestoreRun& run : runs) {
    failure = failure ? failure : run.restore_cluster_data();
  }
  return failure;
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
  const cli::Globals& globals = session.globals();
  const auto sources = open_sources(globals, call);
  if (!sources) {
    return fail(globals, failure_of(sources.error(), "restore"));
  }
  if (const auto failure = no_key_chosen(call, globals.db, *sources)) {
    return fail(globals, *failure);
  }
  if (const std::string& slots = sources->backups.front().index().slots;
      sources->backups.size() == 1 && !slots.empty()) {
    cli::print_note(globals, "restore", "this backup is of one shard, with the slots " + slots);
  }
  for (const RestoreSource& source : sources->backups) {
    if (source.index().is_of_corrupt_node) {
      cli::print_note(globals, "restore",
                      fmt::format("warning: {} had corrupt data, so its backup may lack keys or "
                                  "items; the cursors of `mirror --up` are not restored",
                                  source.index().node));
    }
  }
  auto shards = RecordLoader::find_shards(session);
  RestoreReport report(globals, call.has("--dry-run"), call.has("--replace"));
  std::optional<cli::Failure> late;
  if (const auto failure =
          shards ? restore_shards(*shards, call, *sources, report, late) : shards.error()) {
    return fail(globals, *failure);
  }
  const int exit = report.finish(sources->file);
  return late ? fail(globals, *late) : exit;
}

}  // namespace starling::backup
