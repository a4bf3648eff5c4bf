// Brings the changes of a feed to the target, without a read of whole keys. Each function adds the
// keys to `whole_keys` for which that is not enough, and skips those that are there already.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/kvctl/feed/mirror/copy_sides.h"

namespace starling::cli {

// Writes the values that the feed of the source has told.
[[nodiscard]] Result<void> copy_changes(CopySides& sides, std::vector<KeyChange> of_source,
                                        std::set<std::string>& whole_keys);

// Reads what the changes of `told_by` name at the other side, and writes what differs.
[[nodiscard]] Result<void> compare_changes(CopySides& sides, const MirrorSide& told_by,
                                           std::vector<KeyChange> changes,
                                           std::set<std::string>& whole_keys);

}  // namespace starling::cli
