// Finds the cursor up to which the reader of standard output has taken the lines of a watch.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

namespace starling::cli {

// Lines in a pipe or socket are lost with their reader, so they count only once they have left it.
// Lines in a file or at a terminal count when they are written.
class ReadPosition {
 public:
  // So many further bytes have been printed and flushed, and `cursor` is behind them.
  void note_printed(std::uint64_t bytes, std::string cursor);
  // The latest cursor whose lines have all been taken, if there is a new one.
  [[nodiscard]] std::optional<std::string> take_cursor();
  [[nodiscard]] bool has_unread_lines() const { return !marks_.empty(); }

 private:
  struct Mark {
    std::uint64_t bytes = 0;
    std::string cursor;
  };

  std::uint64_t printed_bytes_ = 0;
  std::deque<Mark> marks_;  // bounded by the capacity of the pipe
};

// True if the reader has closed standard output, or does so within `timeout`.
[[nodiscard]] bool is_reader_gone(std::chrono::milliseconds timeout = {});
// Makes the output durable if it is a file. False after an error, which `errno` names.
[[nodiscard]] bool sync_output();

}  // namespace starling::cli
