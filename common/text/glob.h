// Redis's patterns: *, ?, [a-z], [^ab], and \ before a character that means itself.
#pragma once

#include <bitset>
#include <cstdint>
#include <string_view>
#include <vector>

namespace starling {

// A node refuses longer patterns, because other clients wait while one is matched.
inline constexpr std::size_t max_pattern_bytes = 1024;

// Matches like Redis's stringmatchlen, its corner cases included: `[]` matches no character, a
// class without `]` ends with the pattern, and an empty text matches only the pattern `*`.
// Takes at most |pattern| * |text| steps and does not recurse. After a mismatch it goes back only
// to the last star: an earlier star could not match more than the last one can.
class Glob {
 public:
  explicit Glob(std::string_view pattern);

  [[nodiscard]] bool matches(std::string_view text) const;
  // True only if this pattern matches every text that `narrow` matches: `a*` covers `a[bc]?`.
  // It compares token by token, so it misses that `?*` covers `*a`.
  [[nodiscard]] bool covers(const Glob& narrow) const;
  // False only if no text matches both patterns: `user:*` and `*:7` have `user:7` in common.
  [[nodiscard]] bool overlaps(const Glob& other) const;

 private:
  using Class = std::bitset<256>;
  enum class Kind : std::uint8_t { one, any_one, any_run, one_of };
  struct Token {
    Kind kind;
    unsigned char character = 0;  // for Kind::one
    std::size_t of_class = 0;     // for Kind::one_of: the index of its class
  };

  void read_class(std::string_view& rest);
  [[nodiscard]] bool fits(const Token& token, unsigned char c) const;
  [[nodiscard]] Class characters_of(const Token& token) const;
  // Matches a sequence of `size` symbols. A star matches any of them; `fits_at(token, at)` decides
  // for other tokens.
  template <class FitsAt>
  [[nodiscard]] bool matches_symbols(std::size_t size, const FitsAt& fits_at) const;

  bool everything_ = false;
  std::vector<Token> tokens_;
  std::vector<Class> classes_;
};

}  // namespace starling
