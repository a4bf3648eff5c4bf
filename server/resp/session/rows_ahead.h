// Lists the rows to read from disk for a command that found its data missing in memory, and for the
// requests behind it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/replica.h"
#include "server/resp/session/multi_state.h"
#include "server/resp/table/command_table.h"

namespace starling::resp {

struct RowsAhead {
  std::vector<std::string> rows;  // prefixes of row keys, without duplicates
  std::size_t bytes = 0;          // size of the later requests that `rows` covers
};

// `missing` is the row that the command needed. A small object is read as a whole. Of a large
// object only those cells are read that the requests name.
[[nodiscard]] RowsAhead rows_ahead(const replica::Replica& replica, std::string missing,
                                   std::uint8_t db, const CommandInfo& info,
                                   std::span<const std::string_view> args, std::string_view behind);
// The same for the commands of an EXEC.
[[nodiscard]] RowsAhead rows_ahead(const replica::Replica& replica, std::string missing,
                                   std::uint8_t db, QueuedCommands commands,
                                   std::string_view behind);

}  // namespace starling::resp
