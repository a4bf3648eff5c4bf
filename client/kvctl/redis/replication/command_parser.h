// The commands in a stream of replication and in an append-only file.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"

namespace starling::migration {

// Takes the bytes as they come. Lines that begin with # are the times that an append-only file may
// hold, and empty lines keep a connection alive; both are skipped.
class CommandParser {
 public:
  void feed(std::string_view bytes);
  // nullopt: more bytes are needed. The error is a sentence without a position.
  [[nodiscard]] Expected<std::optional<std::vector<std::string>>> next();
  // The number of bytes up to the end of the last command.
  [[nodiscard]] std::uint64_t position() const { return position_; }
  // True if a command has begun whose end is missing.
  [[nodiscard]] bool is_inside() const { return at_ < bytes_.size(); }

 private:
  enum class Line : std::uint8_t { number, incomplete, wrong };
  Line number_after(char mark, std::size_t& at, std::int64_t& number) const;
  bool skip_lines();

  std::string bytes_;
  std::size_t at_ = 0;
  std::size_t wanted_ = 0;  // bytes from `at_` on that the next command has at least
  std::uint64_t position_ = 0;
};

}  // namespace starling::migration
