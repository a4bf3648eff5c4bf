#include "client/kvctl/redis/replication/command_parser.h"

#include <charconv>
#include <system_error>
#include <utility>

namespace starling::migration {
namespace {

constexpr std::int64_t longest_word = std::int64_t{1} << 30;
constexpr std::int64_t max_words = 1 << 24;

}  // namespace

void CommandParser::feed(std::string_view bytes) {
  if (at_ > 0) {
    bytes_.erase(0, std::exchange(at_, 0));
  }
  bytes_ += bytes;
}

// Skips lines that are no commands. False if one of them is not complete.
bool CommandParser::skip_lines() {
  while (at_ < bytes_.size() &&
         (bytes_[at_] == '\n' || bytes_[at_] == '\r' || bytes_[at_] == '#')) {
    const std::size_t end = bytes_[at_] == '#' ? bytes_.find('\n', at_) : at_;
    if (end == std::string::npos) {
      return false;
    }
    position_ += end + 1 - at_;
    at_ = end + 1;
  }
  return true;
}

CommandParser::Line CommandParser::number_after(char mark, std::size_t& at,
                                                std::int64_t& number) const {
  if (at >= bytes_.size()) {
    return Line::incomplete;
  }
  const std::size_t end = bytes_.find("\r\n", at);
  constexpr std::size_t longest = 24;
  if (bytes_[at] != mark || (end == std::string::npos ? bytes_.size() : end) - at > longest) {
    return Line::wrong;
  }
  if (end == std::string::npos) {
    return Line::incomplete;
  }
  const auto [last, error] = std::from_chars(bytes_.data() + at + 1, bytes_.data() + end, number);
  const bool is_number = error == std::errc{} && last == bytes_.data() + end && number >= 0;
  at = end + 2;
  return is_number ? Line::number : Line::wrong;
}

Expected<std::optional<std::vector<std::string>>> CommandParser::next() {
  if (bytes_.size() - at_ < wanted_ || !skip_lines()) {
    return std::nullopt;
  }
  std::size_t at = at_;
  std::int64_t count = 0;
  Line line = number_after('*', at, count);
  std::vector<std::string> words;
  for (std::int64_t i = 0; line == Line::number && count <= max_words && i < count; ++i) {
    std::int64_t size = 0;
    line = number_after('$', at, size);
    if (line != Line::number) {
      break;
    }
    if (size > longest_word) {
      line = Line::wrong;
    } else if (bytes_.size() - at < static_cast<std::size_t>(size) + 2) {
      line = Line::incomplete;
      wanted_ = at + static_cast<std::size_t>(size) + 2 - at_;
    } else {
      words.push_back(bytes_.substr(at, static_cast<std::size_t>(size)));
      at += static_cast<std::size_t>(size) + 2;
    }
  }
  if (line == Line::incomplete) {
    return std::nullopt;
  }
  if (line == Line::wrong || count == 0 || count > max_words) {
    return errors::corrupt("this is not a command in Redis's protocol");
  }
  wanted_ = 0;
  position_ += at - at_;
  at_ = at;
  return words;
}

}  // namespace starling::migration
