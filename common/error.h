// The error of every module that needs no codes of its own.
//
//   Expected<Port> parse_port(std::string_view text) {
//     return errors::invalid("has no valid port; allowed: 0 to 65535");
//   }
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <utility>

namespace starling {

struct BasicError {
  enum class Code : std::uint8_t {
    invalid,      // the input is malformed or out of range
    unknown,      // the input names something that does not exist
    conflict,     // the input is well-formed, but the present state does not allow it
    corrupt,      // stored or received bytes are not those that were written
    unavailable,  // another process does not answer, or not as expected
    system,       // the operating system or a library has failed
  };
  Code code = Code::invalid;
  std::string message;  // for people only: programs decide by the code

  friend bool operator==(const BasicError&, const BasicError&) = default;
};

template <typename T = void>
using Expected = std::expected<T, BasicError>;

namespace errors {

using Unexpected = std::unexpected<BasicError>;

[[nodiscard]] inline Unexpected with_code(BasicError::Code code, std::string message) {
  return Unexpected(BasicError{code, std::move(message)});
}
[[nodiscard]] inline Unexpected invalid(std::string message) {
  return with_code(BasicError::Code::invalid, std::move(message));
}
[[nodiscard]] inline Unexpected unknown(std::string message) {
  return with_code(BasicError::Code::unknown, std::move(message));
}
[[nodiscard]] inline Unexpected conflict(std::string message) {
  return with_code(BasicError::Code::conflict, std::move(message));
}
[[nodiscard]] inline Unexpected corrupt(std::string message) {
  return with_code(BasicError::Code::corrupt, std::move(message));
}
[[nodiscard]] inline Unexpected unavailable(std::string message) {
  return with_code(BasicError::Code::unavailable, std::move(message));
}
[[nodiscard]] inline Unexpected system(std::string message) {
  return with_code(BasicError::Code::system, std::move(message));
}
// Keeps the code of `cause`, and puts `prefix` before its message.
[[nodiscard]] inline Unexpected prefixed(std::string_view prefix, const BasicError& cause) {
  return with_code(cause.code, std::string(prefix) + cause.message);
}

}  // namespace errors
}  // namespace starling
