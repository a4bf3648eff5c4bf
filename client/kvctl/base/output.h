// Prints answers and failures, as text or JSON.
#pragma once

#include <string>
#include <string_view>

#include <starling/client.h>

#include "client/kvctl/base/command.h"

namespace starling::cli {

// A failure: the problem, its place, its probable cause, and advice.
struct Failure {
  int exit = exit_failed;
  std::string code = "failed";  // the "code" of the JSON form, for scripts
  std::string what;
  std::string where;
  std::string cause;
  std::string advice;
};
// The command line is wrong.
[[nodiscard]] Failure usage_failure(std::string what, std::string advice);
// "COMMAND: cannot WHAT PATH: PROBLEM"
[[nodiscard]] Failure file_failure(std::string_view command, std::string_view what,
                                   const std::string& path, const std::string& problem);
// Prints to standard error, as JSON with --json. Returns failure.exit.
int fail(const Globals& globals, const Failure& failure);
int fail(const Globals& globals, const Session& session, std::string_view command,
         const Error& error);
// False for an error that only the operator can remove, such as a wrong password.
[[nodiscard]] bool may_pass(const Error& error);
// Prints a sentence that is no failure to standard error; with --json as {"note":…}.
void print_note(const Globals& globals, std::string_view command, std::string_view sentence);
// `greeted`: the handshake with a node has succeeded before.
[[nodiscard]] Failure describe(const Error& error, std::string_view command,
                               const std::string& where, bool greeted = true);
[[nodiscard]] int exit_code(ErrorCode code);

// Prints a value and a line end. On a terminal the value is escaped, in a pipe or file it is raw.
bool print_bytes(const Globals& globals, std::string_view bytes);
// Prints the answer to a data command. Returns the exit code.
int show_value(const Globals& globals, const CommandSpec& command, const std::string& key,
               const Value& value);

}  // namespace starling::cli
