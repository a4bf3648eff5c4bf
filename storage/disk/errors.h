// Errors of the files in a data directory.
#pragma once

#include <cerrno>
#include <filesystem>
#include <string>
#include <string_view>

#include "storage/store.h"

namespace starling {

// Advice to the operator of a directory that is refused because its bytes are corrupt. It does not
// apply to a running node, which replaces its state by itself and keeps its own writes.
[[nodiscard]] std::string_view restore_advice();
// Advice for the case that only records of the log are missing.
[[nodiscard]] std::string_view restore_log_advice();

// The error of a system call that has just failed. `doing` names the work, for example "reading".
[[nodiscard]] StoreError error_from_errno(std::string_view doing, const std::filesystem::path& path,
                                          int error = errno);
// Reports a full disk if `no_space` is true. Otherwise reports `what` and where to look.
[[nodiscard]] StoreError io_or_no_space(bool no_space, std::string what);
[[nodiscard]] StoreError corrupted(std::string what);
[[nodiscard]] StoreError refused(std::string message);

}  // namespace starling
