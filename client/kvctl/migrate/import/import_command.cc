#include "client/kvctl/migrate/import/import_command.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <functional>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/load_check.h"
#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/import/aof_import.h"
#include "client/kvctl/migrate/import/aof_manifest.h"
#include "client/kvctl/migrate/import/dump_import.h"
#include "client/kvctl/migrate/import/server_import.h"
#include "client/kvctl/migrate/import/text/json_records.h"
#include "client/kvctl/migrate/import/text/line_import.h"
#include "client/kvctl/migrate/import/text/record_shape.h"
#include "client/kvctl/migrate/import/text/table_records.h"
#include "client/kvctl/migrate/load/import_journal.h"
#include "client/kvctl/migrate/load/import_messages.h"
#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/os/byte_source.h"

namespace starling::cli {
namespace {

bool is_dump_of_redis(std::string_view first_bytes) {
  return first_bytes.starts_with("REDIS0") || first_bytes.starts_with("VALKEY");
}

// The lines of an export.
NextRecord exported_lines(ByteSource& source, std::uint8_t db) {
  return [&source, db, number = std::uint64_t{0}](Record& record) mutable {
    while (const auto line = source.line()) {
      ++number;
      if (line->find_first_not_of(" \t\r\n") == std::string_view::npos) {
        continue;
      }
      record.line = number;
      record.text = *line;
      record.content = line->size() > longest_line
                           ? errors::invalid("the line is longer than 64 MiB")
                           : parse_ndjson(*line, db);
      return true;
    }
    return false;
  };
}

enum class TextForm : std::uint8_t { exported, json, table };

// Holds the longest key in JSON, where a byte may take six.
constexpr std::size_t first_bytes_of_text = 512u << 10;

// True if another JSON value follows the first one, which may be as long as a line.
bool has_several_records(ByteSource& source) {
  for (std::size_t size = first_bytes_of_text;; size *= 2) {
    const std::string_view text = source.peek(size);
    if (has_several_values(text)) {
      return true;
    }
    if (text.size() < size || size >= longest_line) {
      return false;
    }
  }
}

// An export is told by the names in its first line. A single object may have one of them by chance.
TextForm form_of(ByteSource& source) {
  std::string_view text = source.peek(first_bytes_of_text);
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  if (text.starts_with('[')) {
    return TextForm::json;
  }
  if (!text.starts_with('{')) {
    return text.empty() ? TextForm::exported : TextForm::table;
  }
  const auto names = first_record(text.substr(0, text.find('\n'))).names;
  const auto has = [&](const char* name) { return std::ranges::find(names, name) != names.end(); };
  const int marks = (has("key") ? 1 : 0) + (has("type") ? 1 : 0);
  const bool is_export =
      marks == 2 || (marks == 1 && (has("value") || has_several_records(source)));
  return is_export ? TextForm::exported : TextForm::json;
}

// True for an export that a tool has indented, or turned into an array.
bool is_reformatted_export(ByteSource& source) {
  const auto names = first_record(source.peek(first_bytes_of_text)).names;
  const auto has = [&](const char* name) { return std::ranges::find(names, name) != names.end(); };
  return has("key") && has("type") && (has("db") || has("value"));
}

// Tables and JSON of any shape. Without --key only an object whose names are the keys will do.
int import_foreign_text(Session& session, const Invocation& call, ByteSource& source, TextForm form,
                        LineImportOptions options) {
  const Globals& globals = session.globals();
  if (!options.common.selection.wants(globals.db)) {
    return fail(globals, import_usage("import: a table or JSON has no databases, so --db requires "
                                      "one number, such as --db 3"));
  }
  std::optional<RecordShape> shape;
  if (call.has("--key")) {
    shape.emplace(call.option("--key"), call.option("--value"), globals.db);
  }
  TableRecords table(source);
  JsonRecords json(source);
  FirstRecord first;
  if (form == TextForm::table) {
    auto header = table.header(shape ? &*shape : nullptr);
    if (!header) {
      return fail(globals,
                  import_failure("import: " + header.error().message, "fix the first row"));
    }
    if (table.title_lines() > 0) {
      print_import_note(fmt::format("skipping the title above the column names, up to line {}",
                                    table.title_lines()));
    }
    first = {.names = std::move(*header), .is_whole = true};
  } else {
    first = first_record(source.peek(first_bytes_of_text));
  }
  std::vector<std::string> names = std::move(first.names);
  names.insert(names.end(), first.nulls.begin(), first.nulls.end());
  const bool is_table = form == TextForm::table;
  const std::string problem =
      shape ? shape->problem_with(first.is_whole ? std::optional(names) : std::nullopt)
      : is_table || source.peek(1) == "[" || has_several_records(source)
          ? fmt::format("this is {}, and nothing says which {} is the key; there are: {}",
                        is_table ? "a table" : "JSON", is_table ? "column" : "field",
                        names.empty() ? "none" : fmt::format("{}", fmt::join(names, ", ")))
          : "";
  if (!problem.empty()) {
    return fail(globals, import_failure("import: " + problem,
                                        "name it: --key id, or --key 'user:{id}'; with --value "
                                        "NAME the keys are strings instead of hashes"));
  }
  options.likely = "";
  const NextRecord next = [&](Record& record) {
    return form == TextForm::table ? table.next(record, *shape)
                                   : json.next(record, shape ? &*shape : nullptr, globals.db);
  };
  const int exit = import_records(session, std::move(options), next, source);
  if (exit == exit_ok && shape && !first.is_whole && shape->has_found_no_value()) {
    return fail(globals, import_failure("import: no record has a value besides its key",
                                        "check whether --value names a field of the records"));
  }
  if (shape && shape->repeated() > 0) {
    fmt::print(
        stderr,
        "kvctl: import: records with the key of an earlier one: {}, such as \"{}\"; the last "
        "value of a field counts\n",
        shape->repeated(), escaped_key(shape->repeated_key()));
  }
  return exit;
}

// Fails before anything is loaded if an option does not fit, or if the journal is another file.
std::optional<Failure> problem_of_call(const Invocation& call, ImportSource source) {
  if (auto unused = unused_option(call, source)) {
    return unused;
  }
  const std::string path = call.option("--journal");
  const std::string problem = problem_of_journal(
      path, source == ImportSource::text ? JournalKind::lines : JournalKind::positions);
  if (path.empty() || problem.empty()) {
    return std::nullopt;
  }
  return import_failure(fmt::format("import: {} cannot be the journal: {}", path, problem),
                        "name a file that does not exist yet");
}

struct UnsupportedFormat {
  std::size_t offset;
  std::string_view magic;
  std::string_view name;
  std::string_view advice;
};
constexpr std::string_view unpack_first = "unpack it first; kvctl unpacks only gzip and zstd";
constexpr std::string_view convert_first = "convert its records to CSV or JSON";
constexpr auto unsupported_formats = std::to_array<UnsupportedFormat>({
    {257, "ustar", "a tar archive",
     "unpack it, and name the dump or the directory of the append-only files"},
    {0, "PK\3\4", "compressed with zip",
     "unpack it first. Save a workbook of a spreadsheet as CSV"},
    {4, "1AY&SY", "compressed with bzip2", unpack_first},
    {0, "\3757zXZ", "compressed with xz", unpack_first},
    {0, "\4\"M\x18", "compressed with lz4", unpack_first},
    {0, "7z\xBC\xAF", "compressed with 7-Zip", unpack_first},
    {0, "Rar!\x1A", "compressed with RAR", unpack_first},
    {0, "\x1F\x8B", "compressed twice", "unpack it once"},
    {0, "\xD0\xCF\x11\xE0", "a file of Microsoft Office", convert_first},
    {0, "SQLite format 3", "an SQLite database", convert_first},
    {0, "PAR1\x15", "a Parquet file", convert_first},
    {0, "%PDF-", "a PDF document", convert_first},
    {0, "<?xml", "an XML document", convert_first},
    {0, "<!DOCTYPE", "a web page", "download the file again"},
    {0, "Salted__", "encrypted with OpenSSL", "decrypt it first"},
    {0, "age-encryption.org/", "encrypted with age", "decrypt it first"},
    {0, "-----BEGIN PGP", "encrypted with PGP", "decrypt it first"},
    {0, "starling backup ", "a backup of Starling", "load it with `kvctl restore`"},
});

// Content that is no text of records, although it is no dump and no append-only file either.
std::optional<Failure> problem_of_text(const std::string& path, ByteSource& source) {
  const std::string_view first = source.peek(512);
  for (const auto& [offset, magic, name, advice] : unsupported_formats) {
    if (first.size() > offset && first.substr(offset).starts_with(magic)) {
      return import_failure(fmt::format("import: {} is {}", path, name), std::string(advice));
    }
  }
  if (first.empty() && source.error().empty()) {
    if (path.contains(".rdb")) {
      return import_failure(fmt::format("import: {} is empty, and a dump never is", path),
                            "copy it again");
    }
    print_import_note("the input is empty");  // as the export of an empty cluster is
  }
  return std::nullopt;
}

// A data directory of Redis has the folder of its append-only files, and a dump.
Failure directory_failure(const std::string& path) {
  std::vector<std::string> files;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(path, error), end; !error && entry != end;
       entry.increment(error)) {
    if (is_append_only_folder(entry->path()) || entry->path().extension() == ".rdb") {
      files.push_back("kvctl import " + entry->path().string());
    }
  }
  if (error) {
    return file_failure("import", "read", path, error.message());
  }
  std::ranges::sort(files);
  return import_failure(fmt::format("import: {} is a directory, not a file", path),
                        files.empty() ? "it has no dump and no append-only files of a Redis"
                                      : fmt::format("{}", fmt::join(files, ", or ")));
}

int import_text(Session& session, const Invocation& call, const std::string& path,
                ByteSource& source) {
  const Globals& globals = session.globals();
  if (const auto problem = problem_of_text(path, source)) {
    return fail(globals, *problem);
  }
  auto options = line_import_options(session, call);
  if (!options) {
    return fail(globals, options.error());
  }
  if (auto decoded = source.decode(call.option("--encoding")); !decoded) {
    return fail(globals, import_usage("import: " + decoded.error().message));
  }
  const TextForm form = form_of(source);
  if (form == TextForm::table && source.peek(512).contains(std::string(2, '\0'))) {
    return fail(globals, import_failure(
                             fmt::format("import: {} is a binary file of an unknown format", path),
                             "kvctl reads dumps, append-only files, JSON and CSV; convert a text "
                             "in UTF-32 to UTF-8"));
  }
  if (form == TextForm::json && !call.has("--key") && is_reformatted_export(source)) {
    JsonRecords json(source);
    const NextRecord next = [&](Record& record) { return json.next_exported(record, globals.db); };
    return import_records(session, std::move(*options), next, source);
  }
  if (form != TextForm::exported || call.has("--key")) {
    options->options_shape_keys = true;
    return import_foreign_text(session, call, source,
                               form == TextForm::table ? form : TextForm::json,
                               std::move(*options));
  }
  return import_records(session, std::move(*options), exported_lines(source, globals.db), source);
}

LoadCheck::Options check_options(const Invocation& call) {
  if (call.has("--follow")) {
    return {.command = "import",
            .retry = "import again with --fresh",
            .may_resume = !call.has("--fresh"),
            .ignores_evictions = !call.has("--until-caught-up")};  // it may feed a cache
  }
  const bool may_resume = call.has("--journal") || call.has("--session");
  return {.command = "import",
          .retry = may_resume ? "import again with a new --journal or --session" : "import again",
          .may_resume = may_resume};
}

// Runs an import unless a node is corrupt. It fails if a node finds corruption or evicts keys
// meanwhile.
int import_with_checks(Session& session, const Invocation& call, const std::function<int()>& load) {
  if (call.has("--dry-run")) {
    return load();
  }
  LoadCheck check(check_options(call));
  for (const Shard& shard : all_shards(session).value_or(single_shard(session))) {
    if (const auto refusal = check.watch(shard.session)) {
      return fail(session.globals(), *refusal);
    }
  }
  const int exit = load();
  if (exit != exit_ok && exit != exit_refused) {
    return exit;
  }
  const auto failure = check.finish();
  return failure ? fail(session.globals(), *failure) : exit;
}

}  // namespace

int run_import(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  if (call.args.empty() == !call.has("--from-redis")) {
    return fail(globals, import_usage("import: requires either a file or --from-redis ADDR"));
  }
  const auto checked = [&](const auto& load) { return import_with_checks(session, call, load); };
  if (call.args.empty()) {
    const auto problem =
        problem_of_call(call, call.has("--follow") ? ImportSource::followed : ImportSource::server);
    return problem ? fail(globals, *problem)
                   : checked([&] { return import_from_redis(session, call); });
  }
  const std::string& path = call.args.front();
  if (is_append_only_folder(path)) {
    const auto problem = problem_of_call(call, ImportSource::commands);
    return problem ? fail(globals, *problem)
                   : checked([&] { return import_append_only_folder(session, call, path); });
  }
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) {
    return fail(globals, directory_failure(path));
  }
  auto source = ByteSource::open(path);
  if (!source) {
    return fail(globals, file_failure("import", "read", path, source.error().message));
  }
  const ImportSource kind = is_dump_of_redis(source->peek(9))      ? ImportSource::dump
                            : is_append_only_file(source->peek(9)) ? ImportSource::commands
                                                                   : ImportSource::text;
  if (const auto problem = problem_of_call(call, kind)) {
    return fail(globals, *problem);
  }
  if (kind == ImportSource::dump) {
    return checked([&] { return import_dump_of_redis(session, call, path, std::move(*source)); });
  }
  source->read_once();
  if (kind == ImportSource::commands) {
    return checked(
        [&] { return import_append_only_file(session, call, path, std::move(*source)); });
  }
  return checked([&] { return import_text(session, call, path, *source); });
}

}  // namespace starling::cli
