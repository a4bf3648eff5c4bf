#include "client/kvctl/migrate/import/aof_import.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <expected>
#include <filesystem>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/follow/change_applier.h"
#include "client/kvctl/migrate/follow/follow_notes.h"
#include "client/kvctl/migrate/import/aof_manifest.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/replication/command_parser.h"
#include "client/kvctl/redis/replication/rdb_reader.h"
#include "client/kvctl/redis/replication/whole_transactions.h"

namespace starling::cli {
namespace {

namespace fs = std::filesystem;
using migration::RedisPart;

// The deadlines of an append-only file are among its commands.
std::expected<ImportOptions, Failure> append_only_options(Session& session,
                                                          const Invocation& call) {
  if (call.has("--ignore-ttl")) {
    return std::unexpected(import_usage("import: --ignore-ttl cannot be used with this file"));
  }
  return import_options(session, call);
}

// Applies the changes of one shard.
struct AofTarget {
  AofTarget(Session& session, const ImportOptions& options)
      : selection(options.selection.within(session.slots())),
        applier(session, selection,
                {.retry_for = options.loader.retry_for,
                 .is_strict = options.loader.is_strict,
                 .is_dry = options.loader.is_dry,
                 .replaces = true}) {}

  Selection selection;
  ChangeApplier applier;
  migration::WholeTransactions changes;
};

class AofImport {
 public:
  explicit AofImport(const ImportOptions& options)
      : options_(options),
        loader_(*options.shards, options.loader),
        intake_(options.selection, loader_),
        pace_(options.loader.keys_a_second) {
    for (Shard& shard : *options.shards) {
      targets_.emplace_back(shard.session, options);
    }
  }

  // A dump at the beginning, if there is one, and then commands. A crash of the server cuts off
  // only its last file.
  std::optional<Failure> load(const std::string& path, ByteSource& source, bool is_last = true) {
    Progress progress(source.size());
    const auto wrong = [&](const std::string& what) {
      return import_failure(
          fmt::format("import: {}: {}", path, what),
          "earlier data is loaded; `redis-check-aof --fix` truncates a corrupt end");
    };
    migration::CommandParser parser;
    const std::string first(source.peek(9));
    if (first.starts_with("REDIS") || first.starts_with("VALKEY")) {
      auto dump = migration::read_rdb(
          [&](char* to, std::size_t size) { return source.read(to, size); },
          // Later commands may extend a deadline, and complete the slots of an import.
          {.now_ms = 0,
           .may_continue = true,
           .importing = [](const migration::SlotImportEvent&) {},
           .is_wanted = options_.selection.filter()},
          [&](RedisPart part) {
            progress.show(source.position(), loader_.keys());
            targets_[owner_index(*options_.shards, part.key)].applier.record(part);
            return intake_.take(std::move(part));
          });
      if (auto failure = loader_.finish()) {
        return failure;
      }
      if (!dump) {
        return wrong(dump.error().message);
      }
      left_out_.add(dump->left_out);
      left_out_.add(load_libraries(options_, dump->libraries));
      parser.feed(dump->unread);
    }
    const auto damage = load_commands(source, parser, progress, is_last);
    for (AofTarget& target : targets_) {
      target.changes = {};
      if (const auto done = target.applier.drain(); !done) {
        return done.error();
      }
    }
    return damage ? std::optional(wrong(*damage)) : std::nullopt;
  }

  // Restores the TTLs even after a failure, and prints the result.
  int finish(const Globals& globals, std::optional<Failure> failure) {
    std::uint64_t expired = 0;
    for (AofTarget& target : targets_) {
      const auto of_shard = target.applier.restore_ttls();
      failure = failure || of_shard ? failure : of_shard.error();
      expired += of_shard.value_or(0);
      left_out_.add(target.applier.left_out());
    }
    if (failure) {
      return fail(globals, *failure);
    }
    if (expired > 0) {
      left_out_.note(expired_key, "", expired);
    }
    left_out_.add(intake_.left_out());
    left_out_.add(loader_.left_out());
    if (!globals.json) {
      fmt::print(stderr, "repeated {} changes\n", applied_changes());
    }
    return report(globals, options_,
                  {.done = options_.loader.is_dry ? "would import" : "imported",
                   .keys = imported_keys(expired),
                   .left_out = left_out_});
  }

 private:
  [[nodiscard]] std::uint64_t applied_changes() const {
    std::uint64_t changes = 0;
    for (const AofTarget& target : targets_) {
      changes += target.applier.changes();
    }
    return changes;
  }

  // Counted by the nodes, or else estimated.
  [[nodiscard]] std::uint64_t imported_keys(std::uint64_t expired) const {
    std::uint64_t named = loader_.keys() - loader_.refused_keys();
    std::optional<std::uint64_t> counted = 0;
    for (const AofTarget& target : targets_) {
      named += target.applier.new_keys();
      const auto of_shard = counted ? target.applier.keys().count_imported() : std::nullopt;
      counted = of_shard ? std::optional(*counted + *of_shard) : std::nullopt;
    }
    return counted.value_or(named - std::min(named, expired));
  }

  // Returns the corruption that ends the file too early. Also ends if the applier has failed.
  std::optional<std::string> load_commands(ByteSource& source, migration::CommandParser& parser,
                                           Progress& progress, bool may_be_cut) {
    const migration::WholeTransactions& changes = targets_.front().changes;
    std::vector<char> buffer(256u << 10);
    std::size_t got = 0;
    do {
      auto words = parser.next();
      for (; words && *words; words = parser.next()) {
        if (!take(std::move(**words))) {
          return std::nullopt;
        }
      }
      if (!words) {
        return fmt::format("at byte {} of the commands: {}", parser.position(),
                           words.error().message);
      }
      progress.show(source.position(), applied_changes());
      got = source.read(buffer.data(), buffer.size());
      parser.feed({buffer.data(), got});
    } while (got > 0);
    if (!source.error().empty()) {
      return source.error();
    }
    if (!may_be_cut && (changes.is_open() || parser.is_inside())) {
      return "it ends in the middle of a command or a transaction, and is not the last file";
    }
    if (changes.is_open()) {
      left_out_.note("last transaction of a file, which has no EXEC", "");
    } else if (parser.is_inside()) {
      left_out_.note("last command of a file, which is not complete", "");
    }
    return std::nullopt;
  }

  bool take(migration::Args words) {
    pace_.wait(loader_.keys() + applied_changes());
    const std::uint64_t before = changes_++;
    return std::ranges::all_of(targets_, [&](AofTarget& target) {
      const bool is_last = &target == &targets_.back();
      target.changes.add(is_last ? std::exchange(words, {}) : words, before, changes_);
      return target.applier.apply(target.changes).has_value();
    });
  }

  const ImportOptions& options_;
  ClusterLoader loader_;
  Intake intake_;
  std::deque<AofTarget> targets_;
  Pace pace_;
  std::uint64_t changes_ = 0;
  migration::LeftOut left_out_;
};

}  // namespace

bool is_append_only_file(std::string_view first_bytes) {
  return first_bytes.size() > 2 &&
         ((first_bytes[0] == '*' && first_bytes[1] >= '1' && first_bytes[1] <= '9') ||
          first_bytes.starts_with("#TS:"));
}

int import_append_only_file(Session& session, const Invocation& call, const std::string& path,
                            ByteSource source) {
  const auto options = append_only_options(session, call);
  if (!options) {
    return fail(session.globals(), options.error());
  }
  if (const auto failure = prepare_to_replace(*options, {})) {
    return fail(session.globals(), *failure);
  }
  AofImport import(*options);
  return import.finish(session.globals(), import.load(path, source));
}

int import_append_only_folder(Session& session, const Invocation& call, const std::string& path) {
  const Globals& globals = session.globals();
  const auto options = append_only_options(session, call);
  if (!options) {
    return fail(globals, options.error());
  }
  const auto files = append_only_files(path);
  if (!files) {
    return fail(globals,
                import_failure(fmt::format("import: {}: {}", path, files.error().message)));
  }
  std::vector<ByteSource> sources;  // open all before the first is loaded
  for (const fs::path& file : *files) {
    auto source = ByteSource::open(file);
    if (!source) {
      return fail(globals, import_failure(fmt::format("import: cannot read {}: {}", file.string(),
                                                      source.error().message),
                                          "copy the whole directory; nothing was loaded"));
    }
    sources.push_back(std::move(*source));
  }
  AofImport import(*options);
  std::optional<Failure> failure = prepare_to_replace(*options, {});
  for (std::size_t i = 0; i < sources.size() && !failure; ++i) {
    failure = import.load((*files)[i], sources[i], i + 1 == sources.size());
  }
  return import.finish(globals, failure);
}

}  // namespace starling::cli
