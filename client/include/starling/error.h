// Errors are values. No function of this library throws on purpose.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include <starling/codes.h>

namespace starling {

[[nodiscard]] std::string_view name(ErrorCode code);

struct Error {
  ErrorCode code = ErrorCode::bad_request;
  std::string message;  // for people
  // True if a write was sent but not answered: the node may have applied it. It is safe to repeat
  // the write at the same node with the same OperationId. With a new one it may count twice.
  // Also true for the error of a script, which may have written before.
  bool maybe_applied = false;
  ErrorReason reason = ErrorReason::none;
  friend bool operator==(const Error&, const Error&) = default;
};

template <typename T>
using Result = std::expected<T, Error>;

}  // namespace starling
