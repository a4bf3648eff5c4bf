// Gives an edge back the keys of --up that only its hub still has.
#pragma once

#include <string>

#include "client/kvctl/feed/mirror/key_copier.h"
#include "client/kvctl/feed/mirror/mirror_state.h"

namespace starling::cli {

// Both functions stop at a key that the edge refuses, and return it: the mirror would delete it at
// the hub. Both may be repeated after an error.

// For an edge that lacks keys and knows no history: downloads the keys and elements that it lacks.
// `hub` is at the beginning of its keys, or where the stored state has left it.
[[nodiscard]] Result<RefusedKeys> adopt_missing_keys(MirrorSide& hub, MirrorSide& edge,
                                                     MirrorLink& link, StoredMirrorState& state);

// For an edge in an earlier state: repeats there all changes of the hub since then, deletes too.
// `hub` is at the cursor of that state. The edge may have written a key again meanwhile, so its
// value is first copied to `kept_prefix` and the key, for a week.
[[nodiscard]] Result<RefusedKeys> adopt_later_uploads(MirrorSide& hub, MirrorSide& edge,
                                                      MirrorLink& link,
                                                      const std::string& kept_prefix);

}  // namespace starling::cli
