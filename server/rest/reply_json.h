// Writes Redis replies as JSON.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace starling::rest {

// How the bytes of a string become JSON.
enum class Encoding : std::uint8_t {
  text,      // bytes that are not UTF-8 become U+FFFD
  base64,    // Upstash-Encoding: base64
  lossless,  // a string that is not UTF-8 becomes {"b64": …}, as in `kvctl export`
};

// Removes one reply of RESP2 from `replies`, and appends it to `out`. An error within an array
// becomes {"error": …}. Once `out` has more than `max_bytes`, it grows no further and is no valid
// JSON. False if `replies` does not begin with a whole reply.
[[nodiscard]] bool append_reply(std::string& out, std::string_view& replies, Encoding encoding,
                                std::size_t max_bytes);

// {"error": …}, on one line.
[[nodiscard]] std::string error_json(std::string_view message);

// The text of the first reply if that is an error; otherwise empty.
[[nodiscard]] std::string_view error_in(std::string_view replies);

}  // namespace starling::rest
