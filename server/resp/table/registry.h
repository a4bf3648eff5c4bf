// Finds the function of a command. It joins the command table with the functions once, at the
// start.
#pragma once

#include <span>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/resp/call.h"
#include "server/resp/table/command_table.h"

namespace starling::resp {

struct Command {
  const CommandInfo* info = nullptr;
  Handler run = nullptr;  // null for a command that only has subcommands
  bool on_data = false;   // runs within a transaction
};

// The functions of one file under commands/.
struct CommandFamily {
  std::span<const Binding> bindings;
  bool on_data = false;
};
[[nodiscard]] std::vector<CommandFamily> command_families();

// All commands that are in the table and have a function. Immutable.
class Registry {
 public:
  Registry();

  [[nodiscard]] const Command* find(std::string_view name) const;
  // The command or subcommand that these words call.
  [[nodiscard]] const Command* find(Args args) const;
  [[nodiscard]] const Command* find_subcommand(const Command& container,
                                               std::string_view name) const;
  // Commands of the table without a function. A test checks that there are none.
  [[nodiscard]] std::vector<std::string_view> unbound() const;

 private:
  void bind(const CommandFamily& family);
  [[nodiscard]] Command& command(const CommandInfo& info);

  std::vector<Command>
      commands_;  // in the order of the table; `info` is null if there is no function
  std::unordered_map<const CommandInfo*, Command> subcommands_;
};

}  // namespace starling::resp
