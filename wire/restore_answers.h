// Answers of the command `restore` for a record of which nothing comes back, besides 0: all of it
// is there (docs/client-protocol.md).
#pragma once

#include <cstdint>

namespace starling::wire {

inline constexpr std::int64_t restore_expired = -1;     // the deadline of the key has passed
inline constexpr std::int64_t restore_other_type = -2;  // the key holds another type now
inline constexpr std::int64_t restore_cut_short = -3;   // a changed list has only earlier parts

}  // namespace starling::wire
