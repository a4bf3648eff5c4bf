// Decoders for the encodings in which Redis packs many small values into one string of a dump file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace starling::rdb {

// The input may be untrusted. A function never reads outside of it, and returns nullopt if it is
// malformed, too short or too long. Numbers are returned as decimal text, as Redis shows them.
using Items = std::optional<std::vector<std::string>>;

[[nodiscard]] Items read_ziplist(std::string_view bytes);   // lists, hashes, sorted sets before 7.0
[[nodiscard]] Items read_listpack(std::string_view bytes);  // the same types since 7.0
[[nodiscard]] Items read_intset(std::string_view bytes);    // sets of integers
[[nodiscard]] Items read_zipmap(std::string_view bytes);    // hashes before 2.6

// A node of a stream: its first ID (16 bytes, big endian), and a listpack with the entries. Returns
// for each entry its ID, the number of words that follow, and field, value, …
[[nodiscard]] Items read_stream_node(std::string_view first_id, std::string_view listpack);

// Decompresses LZF, the format of liblzf. `size` is the size of the result. A malicious `size`
// cannot exhaust memory: three bytes of input give at most 264 bytes.
[[nodiscard]] std::optional<std::string> read_lzf(std::string_view packed, std::uint64_t size);

}  // namespace starling::rdb
