// Turns the named values of a record, such as a row of a table, into a key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "client/kvctl/migrate/import/text/ndjson.h"
#include "common/error.h"

namespace starling::cli {

using Fields = std::vector<std::pair<std::string, std::string>>;  // name and value

// With the key "user:{id}" the record id=7, name=Ada becomes the hash user:7. A key without braces
// is the name of a field. The first record of a key replaces what is there, and later ones add to
// it.
class RecordShape {
 public:
  // `value`: the field whose text becomes a string. Empty: the other fields become a hash.
  RecordShape(std::string key, std::string value, std::uint8_t db);

  // The error is a sentence without the line.
  [[nodiscard]] Expected<ImportLine> line(const Fields& fields);
  // An error sentence if the records do not have the fields that are needed. nullopt: their names
  // are not known.
  [[nodiscard]] std::string problem_with(
      const std::optional<std::vector<std::string>>& names) const;

  // Records whose key had come before. They add to it, and the last value of a field counts.
  [[nodiscard]] std::uint64_t repeated() const { return repeated_; }
  [[nodiscard]] const std::string& repeated_key() const { return repeated_key_; }
  // True if there were records, and none had a value besides its key.
  [[nodiscard]] bool has_found_no_value() const { return has_records_ && seen_.empty(); }

 private:
  struct Part {
    std::string text;
    bool is_field = false;
  };
  std::vector<Part> key_;
  std::string unclosed_;  // the key, if it has a brace that is never closed
  std::string value_;
  std::uint8_t db_;
  std::unordered_map<std::uint64_t, bool> seen_;  // hashes of the keys
  bool has_records_ = false;
  std::uint64_t repeated_ = 0;
  std::string repeated_key_;
};

}  // namespace starling::cli
