// JSON documents as RedisJSON saves them since Redis 8.8: CBOR (RFC 8949), in which an array of
// numbers of one type is a tagged string of bytes (RFC 8746).
// Example: A1 61 61 D8 40 42 01 02 is {"a":[1,2]}.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace starling::rdb {

// Returns nullopt if the bytes are not one such document, if it is deeper than a document may be,
// or if its text is longer than a string of Redis. The bytes may be untrusted. Strings are not
// checked for UTF-8.
[[nodiscard]] std::optional<std::string> json_text_of_cbor(std::string_view bytes);

}  // namespace starling::rdb
