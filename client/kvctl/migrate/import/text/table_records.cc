#include "client/kvctl/migrate/import/text/table_records.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"
#include "common/text/utf8.h"

namespace starling::cli {
namespace {

constexpr std::string_view blanks = " \t\r\n";
constexpr std::string_view separators = ",;\t|";
constexpr std::string_view no_break_space = "\xC2\xA0";

std::string trimmed(std::string_view text) {
  while (true) {
    if (text.starts_with(no_break_space)) {
      text.remove_prefix(no_break_space.size());
    } else if (text.ends_with(no_break_space)) {
      text.remove_suffix(no_break_space.size());
    } else if (!text.empty() && blanks.contains(text.front())) {
      text.remove_prefix(1);
    } else if (!text.empty() && blanks.contains(text.back())) {
      text.remove_suffix(1);
    } else {
      return std::string(text);
    }
  }
}

// Names have commas, and hardly ever a tab. A tab beside another separator is only a blank.
bool has_tab_between_names(std::string_view header) {
  const auto is_name = [&](std::size_t at) {
    return at != std::string_view::npos && !std::string_view(",;|\t\r\n").contains(header[at]);
  };
  bool quoted = false;
  for (std::size_t i = 0; i < header.size(); ++i) {
    quoted = quoted != (header[i] == '"');
    if (!quoted && i > 0 && header[i] == '\t' && is_name(header.find_last_not_of(' ', i - 1)) &&
        is_name(header.find_first_not_of(' ', i + 1))) {
      return true;
    }
  }
  return false;
}

char separator_of(std::string_view header) {
  if (has_tab_between_names(header)) {
    return '\t';
  }
  const auto count_of = [&](char candidate) {
    bool quoted = false;
    return std::ranges::count_if(header, [&](char letter) {
      quoted = quoted != (letter == '"');
      return !quoted && letter == candidate;
    });
  };
  return std::ranges::max(separators, {}, count_of);  // the first one wins a tie
}

// True for `id, name, age`. The cells of such a table begin with a blank, too.
bool is_padded(std::string_view header, char separator) {
  bool quoted = false;
  const auto is_bare = [&](char letter, char next) {
    quoted = quoted != (letter == '"');
    return !quoted && letter == separator && next != ' ';
  };
  return header.contains(std::string{separator, ' '}) &&
         std::ranges::adjacent_find(header, is_bare) == header.end();
}

// Spreadsheets write ="0012" to keep the zeros.
void unwrap_formula(std::string& cell) {
  if (cell.size() > 2 && cell.starts_with("=\"") && cell.ends_with('"')) {
    cell = cell.substr(2, cell.size() - 3);
  }
}

// Follows the quotes through the lines of a row. A quote opens a cell only at its beginning, so
// that in `12" pizza` is a letter like any other.
struct Quotes {
  char separator;
  bool is_open = false;
  bool may_open = true;      // at the beginning of a cell, or behind a quote that may be doubled
  bool has_lone_cr = false;  // outside of quotes

  void read(std::string_view line) {
    line = line.substr(0, line.find_last_not_of("\r\n") + 1);
    for (const char letter : line) {
      if (letter == '"' && (is_open || may_open)) {
        is_open = !is_open;
        may_open = true;
      } else if (!is_open) {
        may_open = letter == separator || (may_open && letter == ' ');
        has_lone_cr = has_lone_cr || letter == '\r';
      }
    }
  }
};

std::string with_line(std::uint64_t line, const std::string& problem) {
  return fmt::format("line {}: {}", line, problem);
}

}  // namespace

std::expected<std::optional<TableRecords::Row>, TableRecords::Problem> TableRecords::row() {
  while (true) {
    Row row{.line = lines_ + 1, .text = {}, .cells = {}};
    Quotes quotes{.separator = separator_};
    do {
      const auto line = source_.line();
      if (!line && row.text.empty()) {
        return std::nullopt;
      }
      if (!line || row.text.size() > longest_line) {
        return std::unexpected(Problem{row.line, "a quote is opened and never closed"});
      }
      ++lines_;
      row.text += *line;
      quotes.read(*line);
    } while (quotes.is_open && !quotes.has_lone_cr);
    constexpr std::string_view end_of_dos_file = "\x1A";
    std::string_view text = row.text;
    while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) {
      text.remove_suffix(1);
    }
    if (text.find_first_not_of(std::string(blanks) + separator_) == std::string_view::npos ||
        text == end_of_dos_file) {
      continue;  // spreadsheets write empty rows as ;;;
    }
    if (quotes.has_lone_cr) {
      return std::unexpected(
          Problem{row.line, "the lines end with CR alone; convert them: tr '\\r' '\\n'"});
    }
    if (!is_utf8(text)) {
      return std::unexpected(
          Problem{row.line, "this is not UTF-8; a Windows file requires --encoding windows-1252"});
    }
    row.text.resize(text.size());
    if (auto done = split(row); !done) {
      return std::unexpected(Problem{row.line, done.error().message});
    }
    return row;
  }
}

Expected<void> TableRecords::split(Row& row) const {
  std::string_view rest = row.text;
  while (true) {
    std::optional<std::string> cell;
    if (const std::size_t begin = rest.find_first_not_of(' ');
        begin != std::string_view::npos && rest[begin] == '"') {
      rest.remove_prefix(begin + 1);
      cell.emplace();
      while (!rest.starts_with('"') || rest.starts_with("\"\"")) {
        if (rest.empty()) {
          return errors::invalid("a quote is opened and never closed");
        }
        *cell += rest.front();
        rest.remove_prefix(rest.front() == '"' ? 2 : 1);
      }
      rest.remove_prefix(1);
      rest.remove_prefix(std::min(rest.find_first_not_of(' '), rest.size()));
      if (!rest.empty() && rest.front() != separator_) {
        return errors::invalid(
            "text follows a closing quote; a quote within a cell is written "
            "twice");
      }
    } else {
      std::string_view text = rest.substr(0, rest.find(separator_));
      rest.remove_prefix(text.size());
      text.remove_prefix(is_padded_ && !row.cells.empty() && text.starts_with(' ') ? 1 : 0);
      if (!text.empty()) {
        cell.emplace(text);
      }
    }
    if (cell) {
      unwrap_formula(*cell);
    }
    row.cells.push_back(std::move(cell));
    if (rest.empty()) {
      return {};
    }
    rest.remove_prefix(1);
  }
}

// In `id;Name, first name, title` the commas are more, and only --key id tells the separator.
std::vector<std::string> TableRecords::try_header(std::string_view line, const RecordShape* shape) {
  const auto names_with = [&](char separator) {
    separator_ = separator;
    Row row{.line = 0, .text = trimmed(line), .cells = {}};
    auto names = split(row) ? names_in(row) : std::vector<std::string>();
    std::erase(names, "");
    return names;
  };
  if (is_separator_declared_) {
    return names_with(separator_);
  }
  const char likely = separator_of(line);
  for (const char candidate : likely + std::string(separators)) {
    if (auto names = names_with(candidate);
        shape != nullptr && shape->problem_with(names).empty()) {
      return names;
    }
  }
  return names_with(likely);
}

// The header is the first line with the wanted columns, or without a shape with several columns. A
// cell of the data may equal a wanted name, so a title must have a line with fewer cells, or with
// another separator.
std::size_t TableRecords::lines_above_header(const RecordShape* shape) {
  constexpr std::size_t longest_title = 30;
  std::string_view text = source_.peek(64u << 10);
  std::size_t fewest_cells = SIZE_MAX;
  std::string separators_above;
  for (std::size_t above = 0; above <= longest_title && !text.empty(); ++above) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    const auto names = try_header(line, shape);
    if (shape != nullptr ? shape->problem_with(names).empty() : names.size() > 1) {
      const bool has_other_separator = separators_above != std::string(above, separator_);
      return fewest_cells < names.size() || (has_other_separator && names.size() > 1) ? above : 0;
    }
    if (names.empty() && std::ranges::count(line, '"') % 2 != 0) {
      return 0;  // a name has a line end in it
    }
    separators_above += separator_;
    fewest_cells = std::min(fewest_cells, names.size());
  }
  return 0;
}

std::vector<std::string> TableRecords::names_in(const Row& header) {
  std::vector<std::string> names;
  for (const auto& name : header.cells) {
    names.push_back(trimmed(name.value_or("")));
  }
  return names;
}

Expected<std::vector<std::string>> TableRecords::header(const RecordShape* shape) {
  const auto next_line = [&] {
    const std::string_view text = source_.peek(64u << 10);
    return std::string(text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1));
  };
  const auto skip_line = [&] {
    (void)source_.line();
    ++lines_;
  };
  std::string first = next_line();
  while ((!first.empty() && trimmed(first).empty()) ||
         first.starts_with("#TYPE ")) {  // of PowerShell
    skip_line();
    first = next_line();
  }
  if (first.starts_with("sep=") && first.size() > 4 && first[4] != '\n') {
    separator_ = first[4];
    is_separator_declared_ = true;
    skip_line();
  }
  for (std::size_t left = lines_above_header(shape); left > 0; --left) {
    skip_line();
    title_lines_ = lines_;
  }
  (void)try_header(next_line(), shape);
  const auto names = row();
  if (!names) {
    return errors::invalid(with_line(names.error().line, names.error().what));
  }
  if (!*names) {
    return errors::invalid("the file is empty");
  }
  is_padded_ = is_padded((*names)->text, separator_);
  names_ = names_in(**names);
  for (const std::string& name : names_) {
    if (!name.empty() && std::ranges::count(names_, name) > 1) {
      return errors::invalid(
          with_line((*names)->line, fmt::format("two columns have the name \"{}\"", name)));
    }
  }
  return names_;
}

bool TableRecords::next(Record& record, RecordShape& shape) {
  auto row = this->row();
  if (!row) {
    record.line = row.error().line;
    record.content = errors::invalid(row.error().what);
    return true;
  }
  if (!*row) {
    return false;
  }
  record.line = (*row)->line;
  record.text = std::move((*row)->text);
  Fields fields;
  for (std::size_t i = 0; i < (*row)->cells.size(); ++i) {
    auto& cell = (*row)->cells[i];
    if (!cell) {
      continue;
    }
    if (i >= names_.size() || names_[i].empty()) {
      record.content = errors::invalid(fmt::format(
          "cell {} has no name in the first row; a cell with the separator in it needs quotes",
          i + 1));
      return true;
    }
    fields.emplace_back(names_[i], std::move(*cell));
  }
  record.content = shape.line(fields);
  return true;
}

}  // namespace starling::cli
