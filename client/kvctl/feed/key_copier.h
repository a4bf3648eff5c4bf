// Makes keys of one cluster equal to those of another. It never replays a command, so any step may
// be repeated.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>

#include "client/kvctl/feed/copy_sides.h"

namespace starling::cli {

// Writes the values that the changes have, without reading. Adds the keys to `unsettled` for which
// that is not enough.
[[nodiscard]] Result<void> copy_changes(const CopySides& sides, std::span<const KeyChange> changes,
                                        std::set<std::string>& unsettled);
// The keys that a side has refused to read or to write, with the reasons.
using RefusedKeys = std::map<std::string, std::string>;
// Compares whole keys, and writes those that differ. A refused key does not stop the others.
[[nodiscard]] Result<RefusedKeys> copy_keys(const CopySides& sides,
                                            const std::set<std::string>& keys, CopyMode mode);

}  // namespace starling::cli
