#include "client/kvctl/base/line_editor.h"

#include <clocale>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <iostream>
#include <memory>
#include <string_view>
#include <unistd.h>
#include <utility>

#include <editline/readline.h>
#include <langinfo.h>
#include <termios.h>

#include "client/kvctl/base/terminal.h"
#include "common/text/editor_text.h"

namespace starling::cli {
namespace {

constexpr int max_lines = 1000;  // in the history
constexpr int ctrl_c = 3;

// libedit calls plain functions, which find their data here.
struct Completion {
  LineEditor::Words commands;
  LineEditor::Arguments arguments;
  LineEditor::Words candidates;  // for the word at the cursor
};
Completion& completion() {
  static Completion state;
  return state;
}

// Returns the next word that begins with `text`, in memory that libedit frees.
char* next_word(const char* text, int state) {
  static std::size_t next = 0;
  next = state == 0 ? 0 : next;
  const std::vector<std::string>& words = completion().candidates;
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
  Completion& state = completion();
  state.candidates = begin == 0 ? state.commands : state.arguments(text);
  return ::rl_completion_matches(text, next_word);
}

// libedit drops the bytes that are no characters of the locale, and the C locale has only ASCII.
// False if no better locale is installed.
bool choose_character_set() {
  const auto has_more_than_ascii = [](const char* locale) {
    return std::setlocale(LC_CTYPE, locale) != nullptr &&
           std::string_view(::nl_langinfo(CODESET)) != "ANSI_X3.4-1968";
  };
  return has_more_than_ascii("") || has_more_than_ascii("C.UTF-8");
}

int drop_line(int, int) {
  ::rl_done = 1;  // readline() returns no line
  return 0;
}

// While the editor reads, Ctrl-C is a key that drops the line, and no signal.
std::optional<std::string> edit_line(const std::string& prompt) {
  termios usual{};
  const bool has_modes = ::tcgetattr(STDIN_FILENO, &usual) == 0;
  if (has_modes) {
    termios editing = usual;
    editing.c_cc[VINTR] = _POSIX_VDISABLE;
    (void)::tcsetattr(STDIN_FILENO, TCSANOW, &editing);
  }
  const std::unique_ptr<char, decltype(&std::free)> line(::readline(prompt.c_str()), std::free);
  if (has_modes) {
    (void)::tcsetattr(STDIN_FILENO, TCSANOW, &usual);
  }
  if (::rl_done != 0) {
    print_line("^C");
    (void)flush_output();
    return std::string();
  }
  return line ? std::optional<std::string>(line.get()) : std::nullopt;
}

}  // namespace

LineEditor::LineEditor(const std::function<Words()>& words, Arguments arguments,
                       std::string history)
    : is_terminal_(::isatty(STDIN_FILENO) == 1),
      edits_(is_terminal_ && choose_character_set()),
      history_(std::move(history)) {
  if (!edits_) {
    return;
  }
  completion() = {words(), std::move(arguments), {}};
  ::rl_readline_name = "kvctl";
  ::rl_initialize();
  (void)::rl_add_defun("drop-line", drop_line, ctrl_c);
  ::rl_attempted_completion_function = complete;
  ::using_history();
  ::stifle_history(max_lines);
  if (!history_.empty()) {
    (void)::read_history(history_.c_str());
  }
}

std::optional<std::string> LineEditor::read(const std::string& prompt) {
  if (edits_) {
    return edit_line(prompt);
  }
  if (is_terminal_) {
    print(prompt);
    (void)flush_output();
  }
  std::string line;
  return std::getline(std::cin, line) ? std::optional<std::string>(bare_line(line)) : std::nullopt;
}

void LineEditor::remember(const std::string& line) {
  if (!edits_) {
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
