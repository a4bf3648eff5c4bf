// Reads the log of a node (docs/internals/client-protocol.md, "Backups").
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "client/kvctl/backup/node_queries.h"
#include "crdt/run.h"

namespace starling::backup {

// The log of a node at one moment. The numbers are log positions.
struct LogExtent {
  std::uint64_t oldest = 0;
  std::uint64_t first = 0;  // the first record that the version vector of the question lacks
  std::uint64_t last = 0;
  bool reaches = false;   // the log goes back to that version vector
  VersionVector applied;  // V after `last`
  std::string context;    // as in Index
};
[[nodiscard]] Result<LogExtent> ask_log(NodeQueries& node, const VersionVector& known);

// Passes the runs of these records to `use`, until that returns false. The result is false then,
// and also if the node has truncated a record meanwhile.
[[nodiscard]] Result<bool> read_log(NodeQueries& node, std::uint64_t first, std::uint64_t last,
                                    const std::function<bool(const Run&)>& use);

// Passes each entry with its origin and first dot, but without its dependencies. The result is
// false if an entry is corrupt or `use` has returned false.
[[nodiscard]] bool for_each_entry(const Run& run, const std::function<bool(const Entry&)>& use);

// The first op of the command that has written the entry.
[[nodiscard]] Dot command_of(const Entry& entry);
// "NODE-EPOCH-NONCE-N", all hexadecimal.
[[nodiscard]] std::string id_text(const Dot& dot);
[[nodiscard]] std::optional<Dot> parse_id(std::string_view text);

// "2030-01-31T12:00:00.250Z"
[[nodiscard]] std::string time_text(std::int64_t unix_ms);
// RFC 3339: the fraction is optional, and the zone is Z or like +01:00.
[[nodiscard]] std::optional<std::int64_t> parse_time(std::string_view text);

}  // namespace starling::backup
