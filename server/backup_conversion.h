// kvd --convert-backup: turns the files of a state into blocks of records, for `kvctl restore`.
// docs/backup.md describes the input and the output.
#pragma once

#include <expected>
#include <string>

namespace starling {

// Reads standard input, and writes to standard output. The error is a sentence.
[[nodiscard]] std::expected<void, std::string> convert_backup();

}  // namespace starling
