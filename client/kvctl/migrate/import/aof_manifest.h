// The manifest of Redis 7 and later, which lists the append-only files of a folder.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/error.h"

namespace starling::cli {

// True for a manifest, and for a folder that has one.
[[nodiscard]] bool is_append_only_folder(const std::string& path);
// The files in the order in which Redis loads them. The error is a sentence without the path.
[[nodiscard]] Expected<std::vector<std::filesystem::path>> append_only_files(
    const std::string& path);

}  // namespace starling::cli
