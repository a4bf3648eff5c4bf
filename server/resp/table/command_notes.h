// Notes on each command for people to read. No code decides by them, so they are not in the command
// table.
#pragma once

#include <string_view>

#include "server/resp/table/command_table.h"

namespace starling::resp {

struct CommandNotes {
  std::string_view name;        // as in the table
  std::string_view complexity;  // of this implementation
  // How the command behaves on a node that is cut off from the others; empty if that makes no
  // difference.
  std::string_view when_cut_off;
};

// Every command and every subcommand of the table has notes.
[[nodiscard]] const CommandNotes& notes_of(const CommandInfo& info);

}  // namespace starling::resp
