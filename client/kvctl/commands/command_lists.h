// The commands of kvctl, a function for each list. Their order is that of the help.
#pragma once

#include <vector>

#include "client/kvctl/commands/command_table.h"

namespace starling::cli {

[[nodiscard]] std::vector<CommandSpec> value_commands();
[[nodiscard]] std::vector<CommandSpec> bulk_commands();
[[nodiscard]] std::vector<CommandSpec> feed_commands();
[[nodiscard]] std::vector<CommandSpec> backup_commands();
[[nodiscard]] std::vector<CommandSpec> cluster_commands();
[[nodiscard]] std::vector<CommandSpec> learning_commands();

}  // namespace starling::cli
