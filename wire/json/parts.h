// Splits the text of a document into parts, so that no limit of one entry applies to a copy
// (docs/internals/client-protocol.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace starling::json {

// The place of a part in its document.
struct PartPlace {
  std::uint64_t document_hash = 0;
  std::uint64_t count = 0;  // of all parts
  std::uint64_t number = 0;
  // For each container that the part continues, from the root down, the index of its first child in
  // this part. That child is the next of these containers. Empty in part 0.
  std::vector<std::uint64_t> first_indexes{};

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<PartPlace> decode(std::string_view bytes);
};

// Each part is valid JSON. Example for {"a":[5,6,7],"b":8}:
//   part 0  {"a":[5,6]}
//   part 1  {"a":[7],"b":8}  with the first indexes 0 and 2
struct Part {
  std::string text;
  PartPlace place;
};

[[nodiscard]] std::uint64_t hash_of_document(std::string_view text);

// At least the bytes that the document takes in an entry, where each cell repeats the key.
[[nodiscard]] std::size_t entry_bytes_of_document(std::string_view text, std::size_t key_bytes);

// Returns no parts for a document that is small enough for one entry, or too deep. If the text is
// not valid, one of the parts is not.
[[nodiscard]] std::vector<Part> split_document(std::string_view text, std::size_t key_bytes);

}  // namespace starling::json
