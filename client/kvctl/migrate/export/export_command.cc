#include "client/kvctl/migrate/export/export_command.h"

#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/export/export_file.h"
#include "client/kvctl/migrate/export/export_pages.h"
#include "client/kvctl/migrate/export/export_redis.h"

namespace starling::cli {
namespace {

// A sentence if an option would do nothing.
std::string problem_of_export(const Invocation& call) {
  if (!call.has("--to-redis")) {
    const bool names_files =
        call.has("--redis-ca") || call.has("--redis-cert") || call.has("--redis-key");
    return names_files ? "--redis-ca, --redis-cert and --redis-key apply only to --to-redis"
           : call.has("--redis-skip-hostname-check")
               ? "--redis-skip-hostname-check applies only to --to-redis"
               : "";
  }
  if (!call.args.empty()) {
    return "requires either a file or --to-redis URL";
  }
  return call.has("--db") ? "--db cannot be used with --to-redis, which copies all databases" : "";
}

}  // namespace

int run_export(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const std::string problem = problem_of_export(call);
  if (!problem.empty()) {
    return fail(globals, usage_failure("export: " + problem, "kvctl help export"));
  }
  if (call.has("--to-redis")) {
    return export_to_redis(session, call);
  }
  const std::string path = call.args.empty() ? "-" : call.args.front();
  const bool to_file = path != "-";
  const auto cannot_write = [&] {
    const bool reader_left = errno == EPIPE && !to_file;
    return reader_left
               ? exit_ok
               : fail(globals, file_failure("export", "write", to_file ? path : "standard output",
                                            std::strerror(errno)));
  };
  ExportFile file;
  if (!file.open(path)) {
    return cannot_write();
  }
  Progress progress(0);
  std::uint64_t bytes = 0;
  std::uint64_t lines = 0;
  auto shards = all_shards(session);
  if (!shards) {
    return fail(globals, session, "export", shards.error());
  }
  warn_of_missing_data(*shards);
  ExportPages pages(*shards);
  bool is_first = true;
  do {
    auto page = pages.next();
    if (!page) {
      progress.clear();
      return fail(globals, pages.session(), "export", page.error());
    }
    if (std::exchange(is_first, false)) {
      file.begin();
    }
    if (call.has("--db")) {
      const std::string begin = fmt::format(R"({{"db":{},)", globals.db);
      std::erase_if(*page, [&](const std::string& line) { return !line.starts_with(begin); });
    }
    for (std::string& line : *page) {
      if (!line.ends_with('\n')) {
        line += '\n';
      }
      if (!file.write(line)) {
        progress.clear();
        return cannot_write();
      }
      bytes += line.size();
      ++lines;
    }
    if (to_file || !stdout_is_terminal()) {
      progress.show(bytes, lines);
    }
  } while (pages.has_more());
  progress.clear();
  if (!file.finish()) {
    return cannot_write();
  }
  if (to_file && stderr_is_terminal()) {
    fmt::print(stderr, "exported {} lines, {}\n", lines, human_bytes(bytes));
  }
  return exit_ok;
}

}  // namespace starling::cli
