// Compares the stored data of two members, for `kvctl verify`.
#pragma once

#include <expected>
#include <set>
#include <string>

#include "client/kvctl/commands/health/member_check.h"

namespace starling::cli {

struct MemberComparison {
  std::string lagging;                 // the member that lacks writes of the other; empty: none
  std::set<std::string> diverged;      // for example {"db":0,"key":"k"}
  std::set<std::string> uncompared{};  // keys that were never equal, but changed in the meantime
};

// Finds the keys that differ although both members have applied the same writes to them. Clients
// may write meanwhile. Requires `read_members`.
[[nodiscard]] std::expected<MemberComparison, CheckError> compare_members(MemberCheck& one,
                                                                          MemberCheck& other);

}  // namespace starling::cli
