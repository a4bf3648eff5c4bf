// Parses the command line. No other file uses CLI11.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/commands/command_table.h"
#include "common/error.h"

namespace starling::cli {

struct Parsed {
  Globals globals;
  Invocation call;    // call.command is nullptr if the command line has no command
  bool help = false;  // the command line has --help
};

// Options may stand before and after the command and its arguments. `--` ends the options, but a
// negative number needs no `--` before it. The error is a sentence; the exit code is then 2.
// `shell`: the options of a shell, which a line of it may change except for those of the
// connection.
[[nodiscard]] Expected<Parsed> parse(std::vector<std::string> args,
                                     const std::optional<Globals>& shell = {});

// Looks for `-o json` in a command line that `parse` may refuse. nullopt: it names no output.
[[nodiscard]] std::optional<bool> asks_for_json(const std::vector<std::string>& args);

}  // namespace starling::cli
