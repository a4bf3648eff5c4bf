// Compares the stored data of two members, for `kvctl verify`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/kvctl/commands/health/member_check.h"

namespace starling::cli {

struct KeyPlace {
  unsigned bucket = 0;
  std::uint64_t hash = 0;
};

struct MemberComparison {
  std::string lagging;             // the member that lacks writes of the other; empty: none
  std::set<std::string> diverged;  // for example {"db":0,"key":"k"}
  std::map<std::string, KeyPlace> uncompared{};  // keys that were never equal, but kept changing

  [[nodiscard]] bool is_equal() const {
    return lagging.empty() && diverged.empty() && uncompared.empty();
  }
};

// Members are numbered from 0.
struct ComparedPair {
  std::size_t one = 0;
  std::size_t other = 0;
  MemberComparison found;
};

// Finds the keys that differ although both members have applied the same writes to them. Clients
// may write meanwhile. Requires `read_members`.
[[nodiscard]] std::expected<MemberComparison, CheckError> compare_members(MemberCheck& one,
                                                                          MemberCheck& other);

// A repair must not copy a key that nobody has compared. This pauses the writes of all members for
// three seconds, and removes the keys that are equal then from `uncompared`. It leaves a note and
// the keys as they are if a member cannot be paused.
[[nodiscard]] std::expected<void, CheckError> compare_during_pause(
    std::vector<MemberCheck>& members, std::vector<ComparedPair>& pairs);

}  // namespace starling::cli
