// Reads single keys from the terminal.
#pragma once

#include <chrono>
#include <optional>

#include <termios.h>

namespace starling::cli {

// While it lives, keys arrive without Enter and without echo, and Ctrl-C is a key. It reads nothing
// unless the program runs in the foreground of a terminal.
class KeyPresses {
 public:
  static constexpr char ctrl_c = 3;

  explicit KeyPresses(bool is_wanted);
  ~KeyPresses();
  KeyPresses(const KeyPresses&) = delete;
  KeyPresses& operator=(const KeyPresses&) = delete;

  // nullopt at the deadline.
  [[nodiscard]] std::optional<char> next(std::chrono::steady_clock::time_point deadline) const;

 private:
  std::optional<termios> usual_;
};

}  // namespace starling::cli
