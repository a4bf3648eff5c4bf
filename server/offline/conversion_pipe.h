// The standard input and output of kvd --convert-backup (docs/internals/backup-format.md, "Files in
// a backup").
#pragma once

#include <cstddef>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>

#include "common/error.h"

namespace starling::conversion_pipe {

inline constexpr const char* input_ends =
    "the input ends too early, or is not that of `kvctl restore`";

// Reads the context, the name of a file, or runs.
[[nodiscard]] std::optional<std::string> read_text(std::size_t max_bytes = 1 << 20);
// Writes all files of the input into the folder. The error is a sentence.
[[nodiscard]] Expected<void> receive_files(const std::filesystem::path& folder);
// The sentence for the `errno` of a write to TMPDIR.
[[nodiscard]] std::string cannot_write(const std::filesystem::path& path);
// An empty block ends the output. Returns false if the reader has gone.
[[nodiscard]] bool write_block(std::string_view block);

}  // namespace starling::conversion_pipe
