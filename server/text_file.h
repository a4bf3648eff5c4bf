// Reads a file that a person has written: the configuration, the users, a password.
#pragma once

#include <cstddef>
#include <expected>
#include <string>

namespace starling {

// Returns the bytes as they are. The error follows the name of the file: "cannot be read: …".
[[nodiscard]] std::expected<std::string, std::string> read_text_file(const std::string& path,
                                                                     std::size_t most_mib = 1);

}  // namespace starling
