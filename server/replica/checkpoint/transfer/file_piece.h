// The files of a state on their way to a new member (docs/internals/peer-protocol.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/state_files.h"

namespace starling::replica {

// The files count as one sequence of bytes, in the order of their names. A piece lies within one
// file, and travels as one row, so the node asks for the next one as it asks for rows.
// Example: files a and b have 30 and 20 bytes. The first 8 bytes of b have the key (38, 50, "b").
struct FilePieceKey {
  std::uint64_t end = 0;    // in the sequence
  std::uint64_t total = 0;  // the size of the sequence
  std::string_view name;

  [[nodiscard]] std::string encode() const;
  // The name is a view into `key`.
  [[nodiscard]] static std::optional<FilePieceKey> decode(std::string_view key);
};

// Appends the piece behind the key `after` to `rows`, or the first piece if `after` is empty.
// Returns true if it is the last one.
[[nodiscard]] StoreResult<bool> read_file_piece(const StateFiles& files, std::string_view after,
                                                std::size_t max_bytes, std::string& rows);

}  // namespace starling::replica
