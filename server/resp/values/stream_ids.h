// Reads stream IDs among the arguments of commands, as leniently as Redis does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "crdt/types/stream.h"
#include "server/resp/call.h"

namespace starling::resp {

// Each function answers an error and returns nullopt if the argument is no ID.

// An ID such as "5-1". Of "5", the other number is `missing_seq`.
[[nodiscard]] std::optional<StreamId> stream_id_at(const Call& call, std::size_t argument,
                                                   std::uint64_t missing_seq = 0);
// The same, without an answer.
[[nodiscard]] std::optional<StreamId> given_stream_id(std::string_view text,
                                                      std::uint64_t missing_seq = 0);

// The ID of XADD. Of "5-*" only the milliseconds are given.
struct IdToAdd {
  StreamId id;
  bool has_seq = true;
};
[[nodiscard]] std::optional<IdToAdd> id_to_add(const Call& call, std::size_t argument);

// The ends of a range: "-", "+", an ID, or "(5-1" for a range without that ID.
struct StreamRange {
  StreamId first;
  StreamId last;
};
[[nodiscard]] std::optional<StreamRange> stream_range(const Call& call, std::size_t first,
                                                      std::size_t last);
[[nodiscard]] std::optional<StreamId> range_begin(const Call& call, std::size_t argument);

}  // namespace starling::resp
