// Random commands of the command table, chosen by the input of a fuzzer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/resp/table/command_table.h"

namespace starling::fuzz {

// The input of the fuzzer, read as choices. After its end every choice is 0.
class Choices {
 public:
  explicit Choices(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool done() const { return rest_.empty(); }
  std::uint8_t byte() {
    if (rest_.empty()) {
      return 0;
    }
    const auto byte = static_cast<std::uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    return byte;
  }
  std::size_t below(std::size_t bound) {
    const std::size_t high = bound > 256 ? byte() : 0;
    return (high * 256 + byte()) % bound;
  }
  bool one_in(std::size_t n) { return below(n) == n - 1; }
  std::string_view bytes(std::size_t max) {
    const std::string_view bytes = rest_.substr(0, below(max + 1));
    rest_.remove_prefix(bytes.size());
    return bytes;
  }

 private:
  std::string_view rest_;
};

// Returns the words of one command, with options, as its syntax line allows. Keys and values come
// from small pools, so that several commands use the same ones. Some values are invalid.
[[nodiscard]] std::vector<std::string> draw_command(Choices& choices);

}  // namespace starling::fuzz
