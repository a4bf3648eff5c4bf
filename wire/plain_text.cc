#include "wire/plain_text.h"

#include "common/text/utf8.h"

namespace starling::wire {
namespace {

// The length of the plain character at the start of `text`; 0 if there is none.
std::size_t plain_character(std::string_view text) {
  const auto [code, size] = first_utf8_character(text);
  const bool is_control = code < 0x20 || (code >= 0x7F && code < 0xA0);  // C0, DEL and C1
  return is_control ? 0 : size;
}

}  // namespace

bool is_plain_text(std::string_view text) {
  while (!text.empty()) {
    const std::size_t size = plain_character(text);
    if (size == 0) {
      return false;
    }
    text.remove_prefix(size);
  }
  return true;
}

std::string make_plain_text(std::string_view text, std::size_t limit) {
  std::string plain;
  while (!text.empty()) {
    const std::size_t size = plain_character(text);
    const std::string_view next = size == 0 ? "?" : text.substr(0, size);
    if (plain.size() + next.size() > limit) {
      break;
    }
    plain += next;
    text.remove_prefix(size == 0 ? 1 : size);
  }
  return plain;
}

}  // namespace starling::wire
