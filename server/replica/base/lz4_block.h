// Compresses bytes that stay in the memory of this process.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace starling::replica {

// Returns the size of `bytes` as a varint, and one block of LZ4 behind it. Returns nullopt if that
// takes more than `most_bytes`.
[[nodiscard]] std::optional<std::string> compress_block(std::string_view bytes,
                                                        std::size_t most_bytes);
// Requires a result of `compress_block`.
[[nodiscard]] std::string decompress_block(std::string_view block);

}  // namespace starling::replica
