#include "server/resp/protocol/inline_arguments.h"

#include <cstddef>
#include <optional>

#include "common/text/hex.h"

namespace starling::resp {
namespace {

bool is_space(char c) {
  return c == ' ' || c == '\t' || c == '\n' || c == '\v' || c == '\f' || c == '\r';
}

// Reads one word.
class ArgumentReader {
 public:
  explicit ArgumentReader(std::string_view text) : text_(text) {}

  // False if a quote is not closed, or does not end its word.
  bool read(std::string& word) {
    while (at_ < text_.size() && !is_space(text_[at_])) {
      const char c = text_[at_++];
      if (c == '"' || c == '\'') {
        if (!(c == '"' ? read_double_quoted(word) : read_single_quoted(word))) {
          return false;
        }
        return at_ == text_.size() || is_space(text_[at_]);
      }
      word.push_back(c);
    }
    return true;
  }
  [[nodiscard]] std::size_t length() const { return at_; }

 private:
  bool read_double_quoted(std::string& word) {
    while (at_ < text_.size()) {
      const char c = text_[at_++];
      if (c == '"') {
        return true;
      }
      if (c == '\\' && at_ < text_.size()) {
        read_escape(word);
      } else {
        word.push_back(c);
      }
    }
    return false;
  }

  void read_escape(std::string& word) {
    const char c = text_[at_++];
    if (const auto byte = read_hex<std::uint8_t>(text_.substr(at_)); byte && c == 'x') {
      word.push_back(static_cast<char>(*byte));
      at_ += 2;
      return;
    }
    constexpr std::string_view names = "nrtba";
    constexpr std::string_view meanings = "\n\r\t\b\a";
    const std::size_t known = names.find(c);
    word.push_back(known == std::string_view::npos ? c : meanings[known]);
  }

  bool read_single_quoted(std::string& word) {
    while (at_ < text_.size()) {
      const char c = text_[at_++];
      if (c == '\'') {
        return true;
      }
      if (c == '\\' && at_ < text_.size() && text_[at_] == '\'') {
        word.push_back(text_[at_++]);
      } else {
        word.push_back(c);
      }
    }
    return false;
  }

  std::string_view text_;
  std::size_t at_ = 0;
};

}  // namespace

bool split_arguments(std::string_view line, std::deque<std::string>& words) {
  for (;;) {
    while (!line.empty() && is_space(line.front())) {
      line.remove_prefix(1);
    }
    if (line.empty()) {
      return true;
    }
    ArgumentReader reader(line);
    if (!reader.read(words.emplace_back())) {
      return false;
    }
    line.remove_prefix(reader.length());
  }
}

}  // namespace starling::resp
