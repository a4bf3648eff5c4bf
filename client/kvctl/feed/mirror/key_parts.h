// Compares one key part by part, and writes only the parts that differ. So its size does not
// matter.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "client/kvctl/feed/mirror/copy_sides.h"

namespace starling::cli {

// `type` is as TYPE answers.
[[nodiscard]] bool has_parts(std::string_view type);
// The key of the target must have this type, or none. Its expiry time is left to the caller.
// `bytes` is the size of the larger side. False if CopyMode::complete leaves another value there.
[[nodiscard]] Result<bool> copy_parts(CopySides& sides, const std::string& key,
                                      const std::string& type, std::size_t bytes);

}  // namespace starling::cli
