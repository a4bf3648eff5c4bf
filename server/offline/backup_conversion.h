// kvd --convert-backup: turns the files of a state into blocks of records, for `kvctl restore`.
// docs/internals/backup-format.md describes the input and the output.
#pragma once

#include <expected>
#include <string>

namespace starling {

struct ConversionError {
  std::string message;
  bool is_damage = false;  // the files open, and their rows are corrupt

  [[nodiscard]] int exit_code() const { return is_damage ? 3 : 1; }
};

// Reads standard input, and writes to standard output.
[[nodiscard]] std::expected<void, ConversionError> convert_backup();

}  // namespace starling
