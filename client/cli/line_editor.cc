#include "client/cli/line_editor.h"

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <iostream>
#include <memory>
#include <unistd.h>
#include <utility>

#include <editline/readline.h>

#include "crdt/editor_text.h"

namespace starling::cli {
namespace {

constexpr int most_lines = 1000;  // in the history

// The words for completion. libedit calls plain functions, which find them here.
std::vector<std::string>& words_to_complete() {
  static std::vector<std::string> words;
  return words;
}

// Returns the next word that begins with `text`, in memory that libedit frees.
char* next_word(const char* text, int state) {
  static std::size_t next = 0;
  next = state == 0 ? 0 : next;
  const std::vector<std::string>& words = words_to_complete();
  while (next < words.size()) {
    const std::string& word = words[next++];
    if (::strncasecmp(word.c_str(), text, std::strlen(text)) == 0) {
      return ::strdup(word.c_str());
    }
  }
  return nullptr;
}

char** complete(const char* text, int begin, int) {
  ::rl_attempted_completion_over = 1;  // no names of files
  return begin == 0 ? ::rl_completion_matches(text, next_word) : nullptr;
}

}  // namespace

LineEditor::LineEditor(const std::function<std::vector<std::string>()>& words, std::string history)
    : is_terminal_(::isatty(STDIN_FILENO) == 1), history_(std::move(history)) {
  if (!is_terminal_) {
    return;
  }
  words_to_complete() = words();
  ::rl_readline_name = "kvctl";
  ::rl_initialize();
  ::rl_attempted_completion_function = complete;
  ::using_history();
  ::stifle_history(most_lines);
  if (!history_.empty()) {
    (void)::read_history(history_.c_str());
  }
}

std::optional<std::string> LineEditor::read(const std::string& prompt) {
  if (!is_terminal_) {
    std::string line;
    return std::getline(std::cin, line) ? std::optional<std::string>(bare_line(line))
                                        : std::nullopt;
  }
  const std::unique_ptr<char, decltype(&std::free)> line(::readline(prompt.c_str()), std::free);
  return line ? std::optional<std::string>(line.get()) : std::nullopt;
}

void LineEditor::remember(const std::string& line) {
  if (!is_terminal_) {
    return;
  }
  ::add_history(line.c_str());
  if (history_.empty()) {
    return;
  }
  // Values may be private, so only this user may read the file.
  const int file = ::open(history_.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
  if (file >= 0) {
    (void)::close(file);
    (void)::write_history(history_.c_str());
  }
}

}  // namespace starling::cli
