#include "client/kvctl/load/import_messages.h"

#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/load/import_options.h"

namespace starling::cli {
namespace {

// The mend for an error that stays however often the command is run; else empty.
std::string_view mend_of(std::string_view error) {
  if (error.contains("authority that is not known here")) {
    return "name the certificate of that authority with --redis-ca";
  }
  if (error.contains("certificate that does not name")) {
    return "write the host in the address as the certificate names it; if it names none, give "
           "--redis-ca and --redis-skip-hostname-check";
  }
  if (error.contains("changes while it is read")) {
    return "import with --follow or from a dump file, or stop the clients of that list";
  }
  if (error.contains("cannot be followed")) {
    return "stop its writers, and import without --follow";
  }
  if (migration::is_about_access(error)) {
    return "correct the address, the login, its rights or the certificates, and run the command "
           "again; see docs/operate/migrate.md";
  }
  if (error.contains("ERR unknown command")) {
    return "the server lacks this command or has renamed it (rename-command); use a file instead";
  }
  if (error.contains("READONLY ")) {
    return "this server is a replica; name its master";
  }
  return error.contains("OOM ") ? "raise its maxmemory, and run the command again" : "";
}

}  // namespace

void tell_of_import(const std::string& news) {
  fmt::print(stderr, "kvctl: import: {}\n", escaped(news));
}

void tell_of_journal() {
  tell_of_import("going on where the journal stands; delete it to load the earlier keys again");
}

Failure journal_failure(const Invocation& call) {
  return import_failure(
      fmt::format("import: cannot write {}: {}", call.option("--journal"), std::strerror(errno)));
}

Failure redis_failure(std::string_view command, const migration::RedisServer& server,
                      const std::string& error, std::string advice) {
  const std::string_view mend = mend_of(error);
  return import_failure(fmt::format("{}: Redis at {}: {}", command, server.url.address(), error),
                        mend.empty() ? std::move(advice) : std::string(mend));
}

}  // namespace starling::cli
