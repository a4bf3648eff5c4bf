// Compares only what a change names: a string, an element, or the TTL of a key.
#pragma once

#include <span>
#include <vector>

#include "client/kvctl/feed/mirror/copy_sides.h"

namespace starling::cli {

// The state at this side of what each change names. It is a `read` of the whole key if the key has
// another type there, or is missing for a TTL.
[[nodiscard]] Result<std::vector<KeyChange>> read_parts(MirrorSide& side,
                                                        std::span<const KeyChange> names);

// Writes the parts of `wanted` that differ from those at the same places of `present`. None may be
// a `read` of a whole key.
[[nodiscard]] Result<void> write_differences(CopySides& sides, std::span<const KeyChange> wanted,
                                             std::span<const KeyChange> present);

// The entry of a reply of XRANGE.
[[nodiscard]] KeyChange entry_change(const std::string& key, const starling::RedisReply& entry);
[[nodiscard]] std::vector<std::string> reply_texts(const starling::RedisReply& reply);
// For a native write that a read through the watch does not find.
[[nodiscard]] Error gone_after_write(const RedisCommand& read);

}  // namespace starling::cli
