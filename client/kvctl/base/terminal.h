// Standard output and error: terminal detection, colours, a progress line, and broken pipes.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace starling::cli {

// Call it first. Afterwards a write to `stderr` never fails: a message that cannot be written is
// lost, and the work continues. No file or socket can get the number of a closed standard stream.
void guard_standard_streams();

[[nodiscard]] bool stdout_is_terminal();
[[nodiscard]] bool stderr_is_terminal();

struct ScreenSize {
  std::size_t columns = 0;
  std::size_t rows = 0;
};
// nullopt if standard output is no terminal, or one that does not tell its size.
[[nodiscard]] std::optional<ScreenSize> screen_size();
// Breaks a line of `styled` and `escaped` text into rows, at spaces where it can. The rows after
// the first one are indented.
[[nodiscard]] std::vector<std::string> screen_rows(std::string_view line, std::size_t columns);

enum class Style : std::uint8_t { bold, dim, good, bad, warn, accent };
// Returns plain text if standard output is no terminal, NO_COLOR is set or TERM is "dumb".
[[nodiscard]] std::string styled(Style style, std::string_view text);

// Output is buffered. False once the reader has closed the pipe, as in `kvctl scan | head -1`: stop
// without an error message.
bool print(std::string_view text);
bool print_line(std::string_view text);
bool flush_output();

// Writes control characters and bytes that are not UTF-8 as \n, \t or \xHH, so that a value cannot
// send escape sequences to the terminal.
[[nodiscard]] std::string escaped(std::string_view bytes);
// The same for a key in a message: "…" stands for all but the first 200 bytes.
[[nodiscard]] std::string escaped_key(std::string_view key);

// "12.3 MB"
[[nodiscard]] std::string human_bytes(std::uint64_t bytes);

// A progress line on standard error, rewritten in place at most ten times a second. If standard
// error is no terminal, nothing is printed.
class Progress {
 public:
  enum class Unit : std::uint8_t { bytes, keys };
  // `total` is in bytes or keys, see `unit`. 0 means unknown.
  explicit Progress(std::uint64_t total, Unit unit = Unit::bytes) : total_(total), unit_(unit) {}
  ~Progress() { clear(); }
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;
  // `done` is in bytes or keys, like the total. `lines` is the number of lines so far, or 0.
  void show(std::uint64_t done, std::uint64_t lines, std::string_view note = {});
  void clear();

 private:
  using Clock = std::chrono::steady_clock;
  std::uint64_t total_;
  Unit unit_;
  Clock::time_point begin_ = Clock::now();
  Clock::time_point shown_{};
  bool visible_ = false;
};

}  // namespace starling::cli
