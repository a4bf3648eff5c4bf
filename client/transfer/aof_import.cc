#include "client/transfer/aof_import.h"

#include <algorithm>
#include <chrono>
#include <expected>
#include <filesystem>
#include <fstream>
#include <map>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/cli/input.h"
#include "client/cli/output.h"
#include "client/cli/terminal.h"
#include "client/migration/command_parser.h"
#include "client/migration/rdb_reader.h"
#include "client/transfer/follow/change_applier.h"
#include "client/transfer/follow/follow_notes.h"
#include "client/transfer/import_options.h"
#include "client/transfer/key_loader.h"

namespace starling::cli {
namespace {

namespace fs = std::filesystem;
using migration::ByteSource;
using migration::RedisPart;

constexpr std::string_view end_of_manifest = ".manifest";

// The manifest in a folder, or the path itself. Empty if there is none.
fs::path manifest_of(const fs::path& path) {
  std::error_code error;
  if (!fs::is_directory(path, error)) {
    return path.extension() == end_of_manifest ? path : fs::path();
  }
  for (const auto& entry : fs::directory_iterator(path, error)) {
    if (entry.path().extension() == end_of_manifest) {
      return entry.path();
    }
  }
  return {};
}

// A line is: file appendonly.aof.2.incr.aof seq 2 type i
// The base (b) comes first, then the changes (i) by their numbers. History (h) is of no use.
std::expected<std::vector<fs::path>, std::string> files_of(const fs::path& manifest) {
  std::map<std::pair<bool, std::int64_t>, fs::path> files;
  std::ifstream lines(manifest);
  for (std::string line; std::getline(lines, line);) {
    const auto words = split_words(line);
    std::map<std::string, std::string> facts;
    for (std::size_t i = 0; words && i + 1 < words->size(); i += 2) {
      facts[(*words)[i]] = (*words)[i + 1];
    }
    const auto number = parse_count(facts["seq"]);
    if (words && words->empty()) {
      continue;
    }
    if (!number || facts["file"].empty()) {
      return std::unexpected(fmt::format("the line '{}' is not that of a manifest", line));
    }
    if (facts["type"] != "h") {
      files[{facts["type"] != "b", *number}] = manifest.parent_path() / facts["file"];
    }
  }
  std::vector<fs::path> in_order;
  for (auto& [place, file] : files) {
    in_order.push_back(std::move(file));
  }
  return in_order.empty() ? std::unexpected("it names no file")
                          : std::expected<std::vector<fs::path>, std::string>(std::move(in_order));
}

// The deadlines of an append-only file are among its commands.
std::expected<ImportOptions, Failure> append_only_options(const Invocation& call) {
  if (call.has("--ignore-ttl")) {
    return std::unexpected(import_usage("import: --ignore-ttl does not go with this file"));
  }
  return import_options(call);
}

class AofImport {
 public:
  AofImport(Session& session, const ImportOptions& options)
      : options_(options),
        loader_(session, options.loader),
        intake_(options.selection, loader_),
        applier_(session, options.selection,
                 {.retry_for = options.loader.retry_for,
                  .is_strict = options.loader.is_strict,
                  .is_dry = options.loader.is_dry,
                  .replaces = true}) {}

  // A dump at the beginning, if there is one, and then commands.
  std::optional<Failure> load(const std::string& path, ByteSource& source) {
    Progress progress(source.size());
    const auto wrong = [&](const std::string& what) {
      return import_failure(fmt::format("import: {}: {}", path, what),
                            "what came before is loaded; `redis-check-aof --fix` cuts off a "
                            "damaged end");
    };
    migration::CommandParser parser;
    const std::string first(source.peek(9));
    if (first.starts_with("REDIS") || first.starts_with("VALKEY")) {
      auto dump = migration::read_rdb(
          [&](char* to, std::size_t size) { return source.read(to, size); },
          // Later commands may extend a deadline, and complete the slots of an import.
          {.now_ms = 0,
           .may_continue = true,
           .importing = [](const migration::SlotImportEvent&) {}},
          [&](RedisPart part) {
            progress.show(source.position(), loader_.keys());
            applier_.know(part);
            return intake_.take(std::move(part));
          });
      if (auto failure = loader_.finish()) {
        return failure;
      }
      if (!dump) {
        return wrong(dump.error());
      }
      left_out_.add(dump->left_out);
      applier_.libraries().load(dump->libraries);
      parser.feed(dump->unread);
    }
    const auto damage = load_commands(source, parser, progress);
    if (applier_.failure() || !applier_.flush(true)) {
      return applier_.failure();
    }
    return damage ? std::optional(wrong(*damage)) : std::nullopt;
  }

  // Call it behind the last file, or with the failure that has ended the import.
  int finish(const Globals& globals, const std::optional<Failure>& failure) {
    const auto expired = applier_.restore_deadlines();
    if (failure || !expired) {
      return fail(globals, failure ? *failure : expired.error());
    }
    if (*expired > 0) {
      left_out_.note(expired_key, "", *expired);
    }
    const std::uint64_t keys = loader_.keys() - loader_.refused_keys() + applier_.new_keys();
    left_out_.add(intake_.left_out());
    left_out_.add(loader_.left_out());
    left_out_.add(applier_.left_out());
    if (!globals.json) {
      fmt::print(stderr, "repeated {} changes\n", applier_.changes());
    }
    return report(globals, options_,
                  {.done = options_.loader.is_dry ? "would import" : "imported",
                   .keys = keys - std::min(keys, *expired),
                   .left_out = left_out_});
  }

 private:
  // Returns the damage that ends the file too early. Also ends if the applier has failed.
  std::optional<std::string> load_commands(ByteSource& source, migration::CommandParser& parser,
                                           Progress& progress) {
    std::vector<migration::Words> transaction;  // it counts only with its EXEC
    std::vector<char> buffer(256u << 10);
    std::size_t got = 0;
    do {
      auto words = parser.next();
      for (; words && *words; words = parser.next()) {
        if (!take(std::move(**words), transaction)) {
          return std::nullopt;
        }
      }
      if (!words) {
        return fmt::format("at byte {} of the commands: {}", parser.position(), words.error());
      }
      progress.show(source.position(), applier_.changes());
      got = source.read(buffer.data(), buffer.size());
      parser.feed({buffer.data(), got});
    } while (got > 0);
    if (!source.error().empty()) {
      return source.error();
    }
    if (!transaction.empty()) {
      left_out_.note("last transaction of a file, which has no EXEC", "");
    } else if (parser.is_inside()) {
      left_out_.note("last command of a file, which is not complete", "");
    }
    return std::nullopt;
  }

  bool take(migration::Words words, std::vector<migration::Words>& transaction) {
    const migration::ChangeKind kind = migration::kind_of_change(words);
    if (transaction.empty() && kind != migration::ChangeKind::begin) {
      return applier_.take(std::move(words), ++changes_);
    }
    transaction.push_back(std::move(words));
    if (kind != migration::ChangeKind::end) {
      return true;
    }
    auto whole = std::exchange(transaction, {});
    return std::ranges::all_of(
        whole, [&](migration::Words& one) { return applier_.take(std::move(one), ++changes_); });
  }

  const ImportOptions& options_;
  KeyLoader loader_;
  Intake intake_;
  ChangeApplier applier_;
  std::uint64_t changes_ = 0;
  migration::LeftOut left_out_;
};

}  // namespace

bool is_append_only_file(std::string_view first_bytes) {
  return first_bytes.size() > 2 &&
         ((first_bytes[0] == '*' && first_bytes[1] >= '1' && first_bytes[1] <= '9') ||
          first_bytes.starts_with("#TS:"));
}

bool is_append_only_folder(const std::string& path) { return !manifest_of(path).empty(); }

int import_append_only_file(Session& session, const Invocation& call, const std::string& path,
                            ByteSource source) {
  const auto options = append_only_options(call);
  if (!options) {
    return fail(session.globals(), options.error());
  }
  if (const auto failure = restart_follow(session, *options, std::nullopt)) {
    return fail(session.globals(), *failure);
  }
  AofImport import(session, *options);
  return import.finish(session.globals(), import.load(path, source));
}

int import_append_only_folder(Session& session, const Invocation& call, const std::string& path) {
  const Globals& globals = session.globals();
  const auto options = append_only_options(call);
  if (!options) {
    return fail(globals, options.error());
  }
  const auto files = files_of(manifest_of(path));
  if (!files) {
    return fail(globals, import_failure(fmt::format("import: {}: {}", path, files.error())));
  }
  std::vector<ByteSource> sources;  // open all before the first is loaded
  for (const fs::path& file : *files) {
    auto source = ByteSource::open(file);
    if (!source) {
      return fail(globals, import_failure(fmt::format("import: cannot read {}: {}", file.string(),
                                                      source.error()),
                                          "copy the whole folder; nothing was loaded"));
    }
    sources.push_back(std::move(*source));
  }
  AofImport import(session, *options);
  std::optional<Failure> failure = restart_follow(session, *options, std::nullopt);
  for (std::size_t i = 0; i < sources.size() && !failure; ++i) {
    failure = import.load((*files)[i], sources[i]);
  }
  return import.finish(globals, failure);
}

}  // namespace starling::cli
