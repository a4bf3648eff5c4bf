#include "client/kvctl/migrate/load/import_messages.h"

#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/load/import_options.h"

namespace starling::cli {
namespace {

// Empty if running the command again may help. Only error codes of Redis itself are matched as
// text.
std::string_view remedy_of(const migration::RedisError& error) {
  using enum migration::RedisError::Reason;
  if (error.reason == unknown_ca) {
    return "pass that CA's certificate with --redis-ca";
  }
  if (error.reason == hostname_mismatch) {
    return "write the host in the address as the certificate names it; if it names none, give "
           "--redis-ca and --redis-skip-hostname-check";
  }
  if (error.reason == busy_list) {
    return "import with --follow or from a dump file, or stop the clients of that list";
  }
  if (error.reason == no_replication) {
    return "stop its writers, and import without --follow";
  }
  if (error.is_about_access()) {
    return "correct the address, the login, its permissions or the certificates, and run the "
           "command again; see docs/operate/migrate.md";
  }
  if (error.message.contains("ERR unknown command")) {
    return "the server lacks this command or has renamed it (rename-command); use a file instead";
  }
  if (error.message.contains("READONLY ")) {
    return "this server is a replica; name its master";
  }
  return error.message.contains("OOM ") ? "raise its maxmemory, and run the command again" : "";
}

}  // namespace

void print_import_note(const std::string& news) {
  fmt::print(stderr, "kvctl: import: {}\n", escaped(news));
}

void print_journal_note() {
  print_import_note("resuming from the journal; delete it to load the earlier keys again");
}

Failure journal_failure(const Invocation& call) {
  return import_failure(
      fmt::format("import: cannot write {}: {}", call.option("--journal"), std::strerror(errno)));
}

Failure redis_failure(std::string_view command, const migration::RedisServer& server,
                      const migration::RedisError& error, std::string advice) {
  const std::string_view remedy = remedy_of(error);
  return import_failure(
      fmt::format("{}: Redis at {}: {}", command, server.url.address(), error.message),
      remedy.empty() ? std::move(advice) : std::string(remedy));
}

}  // namespace starling::cli
