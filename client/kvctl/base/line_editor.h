// Reads lines from a terminal, with a history and completion; from a pipe without CR and byte order
// mark.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace starling::cli {

// No other file uses libedit, which has one state for the whole process.
class LineEditor {
 public:
  using Words = std::vector<std::string>;
  using Arguments = std::function<Words(const std::string& prefix)>;

  // Tab completes the first word of a line to one of `words`, which only a terminal asks for, and
  // later ones by `arguments`. `history` is the file that keeps lines; empty: none does.
  LineEditor(const std::function<Words()>& words, Arguments arguments, std::string history);

  // nullopt: the input has ended. Ctrl-C gives an empty line.
  [[nodiscard]] std::optional<std::string> read(const std::string& prompt);
  // Adds a line to the history, in memory and in the file.
  void remember(const std::string& line);
  [[nodiscard]] bool is_terminal() const { return is_terminal_; }

 private:
  bool is_terminal_;
  bool edits_;  // false: lines are read as they come, without history and completion
  std::string history_;
};

}  // namespace starling::cli
