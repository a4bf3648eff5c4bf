#include "wire/json/pattern.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstdint>
#include <string>
#include <utility>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

namespace starling::json {
namespace {

template <typename Resource>
using Pcre2Pointer = std::unique_ptr<Resource, void (*)(Resource*)>;

constexpr std::size_t characters_per_step = 8;

// Null if the pattern is invalid. The library calls back before each item of the pattern.
Pcre2Pointer<pcre2_code> compile_pattern(const std::string& text) {
  constexpr std::uint32_t options =
      PCRE2_UTF | PCRE2_UCP | PCRE2_DOLLAR_ENDONLY | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT;
  int error = 0;
  std::size_t error_at = 0;
  return {pcre2_compile(std::bit_cast<PCRE2_SPTR>(text.c_str()), text.size(), options, &error,
                        &error_at, nullptr),
          pcre2_code_free};
}

// Counts the characters that one search reads, from its position before each item of the pattern.
struct SearchWork {
  Reader& reader;
  std::string_view pattern;
  bool has_backreferences = false;
  std::size_t position = 0;
  std::size_t item_cost = 1;  // for each character; a long class is searched range by range
  std::size_t characters = 0;

  // An item that fails does not move the position, although a{900} or \1 may have read far.
  [[nodiscard]] std::size_t lookahead(std::string_view item,
                                      const pcre2_callout_block& block) const {
    std::size_t repeats = 0;
    if (const std::size_t brace = item.rfind('{'); brace != std::string_view::npos) {
      std::from_chars(item.begin() + brace + 1, item.end(), repeats);
    }
    std::size_t captured = 0;
    for (std::size_t i = 1; has_backreferences && i < block.capture_top; ++i) {
      captured += 1 + block.offset_vector[2 * i + 1] - block.offset_vector[2 * i];
    }
    return std::min(std::max<std::size_t>(repeats, 1) * (1 + captured),
                    block.subject_length - block.current_position);
  }

  // Returns false if no steps are left.
  bool count(const pcre2_callout_block& block) {
    const std::string_view item = pattern.substr(block.pattern_position, block.next_item_length);
    const std::size_t before = std::exchange(position, block.current_position);
    characters += 1 + (position - std::min(position, before)) * item_cost;
    item_cost = 1 + item.size() / 32;
    characters += lookahead(item, block) * item_cost;
    return reader.spend(std::exchange(characters, characters % characters_per_step) /
                        characters_per_step);
  }
};

int count_search_work(pcre2_callout_block* block, void* work) {
  return static_cast<SearchWork*>(work)->count(*block) ? 0 : PCRE2_ERROR_CALLOUT;
}

}  // namespace

struct Pattern::Compiled {
  std::string text;
  Pcre2Pointer<pcre2_code> code{nullptr, pcre2_code_free};
  std::uint32_t last_backreference = 0;
};

Pattern::Pattern(std::string_view text, Reader& reader)
    : compiled_(std::make_unique<Compiled>()), reader_(reader) {
  // The time to compile grows faster than the length.
  if (reader_.spend(64 + text.size() * text.size() / 4)) {
    compiled_->text = text;
    compiled_->code = compile_pattern(compiled_->text);
  }
  if (compiled_->code != nullptr) {
    pcre2_pattern_info(compiled_->code.get(), PCRE2_INFO_BACKREFMAX,
                       &compiled_->last_backreference);
  }
}

Pattern::~Pattern() = default;

bool Pattern::is_valid(std::string_view text) {
  return compile_pattern(std::string(text)) != nullptr;
}

bool Pattern::is_found_in(const std::string& subject) const {
  constexpr std::uint32_t max_backtracking_kib = 16 << 10;
  if (compiled_->code == nullptr || !reader_.spend(4 + subject.size() / 256)) {
    return false;
  }
  const Pcre2Pointer<pcre2_match_context> context(pcre2_match_context_create(nullptr),
                                                  pcre2_match_context_free);
  const Pcre2Pointer<pcre2_match_data> match(pcre2_match_data_create(1, nullptr),
                                             pcre2_match_data_free);
  SearchWork work{reader_, compiled_->text, compiled_->last_backreference > 0};
  int result = PCRE2_ERROR_NOMEMORY;
  if (context != nullptr && match != nullptr) {
    pcre2_set_callout(context.get(), count_search_work, &work);
    pcre2_set_heap_limit(context.get(), max_backtracking_kib);
    pcre2_set_match_limit(context.get(), UINT32_MAX);
    result = pcre2_match(compiled_->code.get(), std::bit_cast<PCRE2_SPTR>(subject.c_str()),
                         subject.size(), 0, 0, match.get(), context.get());
  }
  if (result < 0 && result != PCRE2_ERROR_NOMATCH) {
    reader_.spend(SIZE_MAX);  // an unfinished search must not count as a mismatch
  }
  return result >= 0;
}

}  // namespace starling::json
