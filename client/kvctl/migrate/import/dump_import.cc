#include "client/kvctl/migrate/import/dump_import.h"

#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/follow/follow_notes.h"
#include "client/kvctl/migrate/import/aof_import.h"
#include "client/kvctl/migrate/load/function_libraries.h"
#include "client/kvctl/migrate/load/import_journal.h"
#include "client/kvctl/migrate/load/import_messages.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/replication/rdb_reader.h"
#include "common/error.h"
#include "common/text/hex.h"

namespace starling::cli {
namespace {

using migration::LeftOut;
using migration::RedisPart;

Expected<migration::RdbSummary> read_dump(ByteSource& source, const Selection& selection,
                                          const migration::TakePart& take) {
  auto summary =
      migration::read_rdb([&](char* to, std::size_t size) { return source.read(to, size); },
                          {.may_continue = true, .is_wanted = selection.filter()}, take);
  return source.error().empty() ? std::move(summary) : errors::system(source.error());
}

// `redis-cli --rdb -` leaves the 40 characters behind the dump that end a diskless transfer.
bool is_end_of_transfer(std::string_view tail) { return tail.size() == 40 && is_lower_hex(tail); }

struct DumpJournal {
  ImportJournal& journal;
  std::string dump;
  std::uint64_t loaded_keys = 0;  // by an earlier run
};

Expected<migration::RdbSummary> load_keys(ByteSource& source, const ImportOptions& options,
                                          const DumpJournal& at, ClusterLoader& loader,
                                          Intake& intake) {
  Progress progress(source.size());
  std::uint64_t keys = 0;  // expired ones count, too, so that a later run counts the same
  std::uint64_t expired = 0;
  const std::int64_t now_ms = unix_ms();
  auto loaded = read_dump(source, options.selection, [&](RedisPart part) {
    progress.show(source.position(), loader.keys());
    constexpr std::uint64_t keys_a_note = 10'000;
    if (part.first && keys++ % keys_a_note == 0) {
      loader.when_loaded([at, &loader, keys] {
        at.journal.note_refused(loader.refused_keys());
        at.journal.note({.server = at.dump, .db = 0, .cursor = std::to_string(keys - 1)});
      });
    }
    if (part.expires_at_ms && *part.expires_at_ms <= now_ms && !options.loader.ignore_ttl) {
      expired += part.first ? 1 : 0;
      return true;
    }
    return keys <= at.loaded_keys || intake.take(std::move(part));
  });
  progress.clear();
  if (loaded && expired > 0) {
    loaded->left_out.note(expired_key, "", expired);
  }
  return loaded;
}

std::expected<Summary, Failure> load_dump(const Invocation& call, const ImportOptions& options,
                                          ByteSource& source,
                                          const migration::RdbSummary& checked) {
  const std::string name = fmt::format("dump-{}-{:x}", checked.bytes, checked.checksum);
  ImportJournal journal(call.option("--journal"), journal_setting(call, options) + name);
  if (!journal.good()) {
    return std::unexpected(journal_failure(call));
  }
  const std::uint64_t done = std::stoull("0" + journal.begin(name).cursor);
  if (done > 0) {
    print_journal_note();
  }
  ClusterLoader loader(*options.shards, options.loader);
  Intake intake(options.selection, loader);
  const auto loaded = load_keys(source, options, {journal, name, done}, loader, intake);
  const auto failure = loader.finish();
  if (failure) {
    return std::unexpected(*failure);
  }
  if (!loaded) {
    return std::unexpected(
        import_failure(fmt::format("import: {}: {}", call.args.front(), loaded.error().message),
                       "the file has changed while it was read; run again"));
  }
  journal.end();
  LeftOut left_out = loaded->left_out;
  left_out.add(load_libraries(options, loaded->libraries));
  left_out.add(intake.left_out());
  left_out.add(loader.left_out());
  if (journal.refused_earlier() > 0) {
    left_out.note_unwritten(refused_earlier, "", journal.refused_earlier());
  }
  return Summary{.done = options.loader.is_dry ? "would import" : "imported",
                 .keys = loader.keys() - loader.refused_keys(),
                 .left_out = std::move(left_out)};
}

}  // namespace

// Reads the file twice: first to verify the checksum, which is at the end, and then to load it.
int import_dump_of_redis(Session& session, const Invocation& call, const std::string& path,
                         ByteSource source) {
  const Globals& globals = session.globals();
  const auto options = import_options(session, call);
  if (!options) {
    return fail(globals, options.error());
  }
  if (path.ends_with(".dfs") || path.contains(".dfs.")) {  // may pass for a dump with fewer keys
    return fail(
        globals,
        import_failure(
            fmt::format("import: {} is only one part of a Dragonfly snapshot", path),
            "import the file that `SAVE RDB` writes, or from the server with --from-redis"));
  }
  const auto checked = read_dump(source, options->selection, [](const RedisPart&) { return true; });
  if (checked && is_append_only_file(checked->unread) && source.rewind()) {
    return import_append_only_file(session, call, path, std::move(source));
  }
  if (checked && !checked->unread.empty() &&
      !is_end_of_transfer(checked->unread + std::string(source.peek(64)))) {
    return fail(globals, import_failure(fmt::format("import: {}: something follows the end, at "
                                                    "byte {}",
                                                    path, checked->bytes),
                                        "nothing was loaded"));
  }
  const auto again = checked ? source.rewind() : Expected<void>();
  if (!checked || !again) {
    return fail(globals, import_failure(
                             fmt::format("import: {}: {}", path,
                                         checked ? again.error().message : checked.error().message),
                             "nothing was loaded; `redis-check-rdb` tells more"));
  }
  if (const auto failure = prepare_to_replace(*options, {checked->stream})) {
    return fail(globals, *failure);
  }
  const auto summary = load_dump(call, *options, source, *checked);
  return summary ? report(globals, *options, *summary) : fail(globals, summary.error());
}

}  // namespace starling::cli
