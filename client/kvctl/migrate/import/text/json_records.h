// Reads JSON that was not written by `kvctl export`.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "client/kvctl/migrate/import/text/record_shape.h"
#include "client/kvctl/migrate/import/text/records.h"
#include "client/kvctl/os/byte_source.h"

namespace starling::cli {

// Takes an array of objects, or objects one behind the other, on as many lines as they like. Each
// of them is a record. An object within a record becomes its JSON text.
//
// Without a shape, the file is one object whose names are keys: {"user:7":{"name":"Ada"},"n":1}.
// An object becomes a hash, an array a list, everything else a string. Each replaces the key.
class JsonRecords {
 public:
  explicit JsonRecords(ByteSource& source) : source_(source) {}

  // False at the end. `shape` may be null.
  bool next(Record& record, RecordShape* shape, std::uint8_t db);
  // The same for records that have the form of the lines of an export.
  bool next_exported(Record& record, std::uint8_t db);

 private:
  // Reads the text of the next value within the outer array or object. False at the end.
  bool next_value(Record& record, bool has_shape);
  int peek();
  char take();
  void skip_blanks();
  void read_value(std::string& text);

  ByteSource& source_;
  std::string line_;
  std::size_t at_ = 0;
  std::uint64_t lines_ = 0;
  enum class Outer : std::uint8_t { unknown, none, array, object } outer_ = Outer::unknown;
  bool is_first_ = true;                     // value within the outer one
  std::string name_;                         // of the member of the outer object, as JSON
  std::unordered_set<std::uint64_t> names_;  // hashes of the names before it
};

// A sentence about the first mistake in a JSON text: its place, or a field that occurs twice.
[[nodiscard]] std::string problem_of_json(std::string_view text);
// True if another value follows the first one. False if the text ends before that.
[[nodiscard]] bool has_several_values(std::string_view text);
struct FirstRecord {
  std::vector<std::string> names;    // of its fields with a value
  std::vector<std::string> nulls{};  // the names of the others
  bool is_whole = false;             // false: the text ends in it, or has a mistake there
};
// The text may continue behind the record.
[[nodiscard]] FirstRecord first_record(std::string_view text);

}  // namespace starling::cli
