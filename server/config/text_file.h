// Reads and replaces a file that a person has written: the configuration, the users, a password.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <sys/types.h>

#include "common/error.h"

namespace starling {

// Returns the bytes as they are. The error follows the name of the file: "cannot be read: …".
[[nodiscard]] Expected<std::string> read_text_file(const std::string& path,
                                                   std::size_t max_mib = 1);

// Replaces the file as a whole, or leaves it as it was. A link stays a link, and the file keeps its
// owner if this process runs as root. Without `mode` it keeps its rights. The error follows
// the name of the file.
[[nodiscard]] Expected<void> replace_text_file(const std::string& path, std::string_view text,
                                               std::optional<mode_t> mode = std::nullopt);

}  // namespace starling
