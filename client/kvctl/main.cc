// The main function of kvctl.
#include <csignal>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/base/trace.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/help.h"
#include "client/kvctl/commands/parse.h"

namespace {

int wrong_usage(bool as_json, std::string problem) {
  using namespace starling::cli;
  Globals globals;
  globals.json = as_json;
  return fail(globals, usage_failure(std::move(problem), "`kvctl help` lists the commands"));
}

int run(int argc, char** argv) {
  using namespace starling::cli;
  const std::vector<std::string> args(argv + 1, argv + argc);
  const bool as_json = asks_for_json(args).value_or(false);
  auto parsed = parse(args);
  if (!parsed) {
    return wrong_usage(as_json, parsed.error().message);
  }
  const CommandSpec* command = parsed->call.command;
  if (as_json && command == nullptr && !parsed->help) {
    return wrong_usage(as_json, "the command is missing");
  }
  if (parsed->help || command == nullptr) {
    print(command == nullptr ? overview() : help_for(*command));
    return parsed->help ? exit_ok : exit_usage;
  }
  if (parsed->globals.trace) {
    fmt::print(stderr, "trace {}\n", id_of(*parsed->globals.trace));
  }
  Session session(std::move(parsed->globals));
  return run_command(session, parsed->call);
}

}  // namespace

int main(int argc, char** argv) {
  // If the reader of a pipe closes it, writes fail with EPIPE and kvctl ends without a message.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);  // a write beyond `ulimit -f` fails with an error instead
  starling::cli::guard_standard_streams();
  try {
    const int status = run(argc, argv);
    if (!starling::cli::flush_output() && errno != EPIPE) {
      std::perror("kvctl: standard output");
      return starling::cli::exit_failed;
    }
    return status;
  } catch (const std::exception& error) {  // out of memory, or an exception of a library
    fmt::print(stderr, "kvctl: {}\n", error.what());
    return starling::cli::exit_failed;
  }
}
