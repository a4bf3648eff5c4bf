// Redis's ACL categories, derived from the command table.
#pragma once

#include <string_view>
#include <vector>

#include "server/resp/table/command_table.h"

namespace starling::resp {

// The names begin with "@", as in COMMAND INFO: "@read", "@string".
[[nodiscard]] std::vector<std::string_view> categories_of(const CommandInfo& info);

}  // namespace starling::resp
