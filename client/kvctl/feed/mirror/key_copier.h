// Makes whole keys of one cluster equal to those of another. It never replays a command, so any
// step may be repeated.
#pragma once

#include <map>
#include <set>
#include <string>

#include "client/kvctl/feed/mirror/copy_sides.h"

namespace starling::cli {

// The keys that a side has refused to read or to write, with the reasons.
using RefusedKeys = std::map<std::string, std::string>;
// Compares the keys, and writes those that differ. A refused key does not stop the others.
[[nodiscard]] Result<RefusedKeys> copy_keys(CopySides& sides, const std::set<std::string>& keys);

}  // namespace starling::cli
