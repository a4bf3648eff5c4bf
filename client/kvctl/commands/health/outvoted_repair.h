// Replaces the state of a member that a majority has outvoted, for `kvctl verify --repair`.
#pragma once

#include <expected>
#include <string>

#include "client/kvctl/base/output.h"
#include "client/kvctl/commands/health/member_check.h"

namespace starling::cli {

// Writes a backup of the member into `directory`, and returns its path. A majority can be wrong,
// because new members copy the state of an older one. This backup then has the last right values.
[[nodiscard]] std::expected<std::string, Failure> save_outvoted(const MemberCheck& member,
                                                                const std::string& directory);

// Returns when the member has the state of `source`.
[[nodiscard]] std::expected<void, Failure> repair_outvoted(const MemberCheck& member,
                                                           const std::string& source);

}  // namespace starling::cli
