// Reads tables as spreadsheets and databases write them (CSV).
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/migrate/import/text/record_shape.h"
#include "client/kvctl/migrate/import/text/records.h"
#include "client/kvctl/os/byte_source.h"
#include "common/error.h"

namespace starling::cli {

// The first row has the names. The separator is a tab if one stands between two names, else the one
// of , ; and | that the first row has most, or that of a line "sep=;". Cells may be in double
// quotes, with line ends in them. An empty cell without quotes has no value.
// Another separator is taken if only that one gives the columns that --key and --value name.
// A title may stand above the first row.
class TableRecords {
 public:
  explicit TableRecords(ByteSource& source) : source_(source) {}

  // The names of the columns. `shape` may be null. The error is a sentence with the line.
  [[nodiscard]] Expected<std::vector<std::string>> header(const RecordShape* shape);
  // The last line of the title that `header` has skipped; 0 without one.
  [[nodiscard]] std::uint64_t title_lines() const { return title_lines_; }
  // False at the end.
  bool next(Record& record, RecordShape& shape);

 private:
  struct Row {
    std::uint64_t line = 0;
    std::string text;
    std::vector<std::optional<std::string>> cells;
  };
  struct Problem {
    std::uint64_t line = 0;
    std::string what;
  };
  // nullopt at the end.
  std::expected<std::optional<Row>, Problem> row();
  [[nodiscard]] Expected<void> split(Row& row) const;
  // Chooses the separator, unless the file has declared it, and returns the names that it gives.
  std::vector<std::string> try_header(std::string_view line, const RecordShape* shape);
  [[nodiscard]] std::size_t lines_above_header(const RecordShape* shape);
  [[nodiscard]] static std::vector<std::string> names_in(const Row& header);

  ByteSource& source_;
  char separator_ = ',';
  bool is_separator_declared_ = false;
  bool is_padded_ = false;  // a blank follows each separator
  std::vector<std::string> names_;
  std::uint64_t lines_ = 0;
  std::uint64_t title_lines_ = 0;
};

}  // namespace starling::cli
