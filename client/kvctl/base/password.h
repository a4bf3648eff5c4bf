// The password of kvctl's user. It never stands on the command line, where other users of the
// machine could read it, and neither should they read its file.
#pragma once

#include <optional>
#include <string>

#include "common/error.h"

namespace starling::cli {

// Reads the first line of `file`, or $KVCTL_PASSWORD if `file` is empty, or else asks at the
// terminal. The error is a sentence.
[[nodiscard]] Expected<std::string> read_password(const std::string& file, const std::string& user);

// Reads a line from the terminal, without echo. nullopt without a terminal.
[[nodiscard]] std::optional<std::string> ask_for_password(const std::string& prompt);

// Tells the person at the terminal if every user of the machine can read a file with a secret.
void warn_of_open_file(const std::string& file);

}  // namespace starling::cli
