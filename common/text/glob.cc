#include "common/text/glob.h"

#include <algorithm>
#include <optional>

namespace starling {
namespace {

unsigned char take(std::string_view& rest) {
  const auto c = static_cast<unsigned char>(rest.front());
  rest.remove_prefix(1);
  return c;
}

// Redis compares the ends of a range as signed characters.
int rank(unsigned char c) { return static_cast<signed char>(c); }

}  // namespace

Glob::Glob(std::string_view pattern) : everything_(pattern == "*") {
  for (std::string_view rest = pattern; !rest.empty();) {
    const unsigned char c = take(rest);
    if (c == '*') {
      if (tokens_.empty() || tokens_.back().kind != Kind::any_run) {
        tokens_.push_back({Kind::any_run});
      }
    } else if (c == '?') {
      tokens_.push_back({Kind::any_one});
    } else if (c == '[') {
      read_class(rest);
    } else {
      tokens_.push_back({Kind::one, c == '\\' && !rest.empty() ? take(rest) : c});
    }
  }
}

void Glob::read_class(std::string_view& rest) {
  Class members;
  const bool inverted = rest.starts_with('^');
  rest.remove_prefix(inverted ? 1 : 0);
  while (!rest.empty()) {
    unsigned char c = take(rest);
    if (c == '\\' && !rest.empty()) {
      members.set(take(rest));
    } else if (c == ']') {
      break;
    } else if (rest.size() >= 2 && rest[0] == '-') {
      take(rest);
      const auto [low, high] = std::minmax({rank(c), rank(take(rest))});
      for (int i = low; i <= high; ++i) {
        members.set(static_cast<unsigned char>(i));
      }
    } else {
      members.set(c);
    }
  }
  tokens_.push_back({Kind::one_of, 0, classes_.size()});
  classes_.push_back(inverted ? ~members : members);
}

bool Glob::fits(const Token& token, unsigned char c) const {
  switch (token.kind) {
    case Kind::one:
      return token.character == c;
    case Kind::any_one:
      return true;
    case Kind::one_of:
      return classes_[token.of_class].test(c);
    case Kind::any_run:
      break;
  }
  return false;
}

Glob::Class Glob::characters_of(const Token& token) const {
  if (token.kind == Kind::one_of) {
    return classes_[token.of_class];
  }
  return token.kind == Kind::one ? Class().set(token.character) : ~Class();
}

template <class FitsAt>
bool Glob::matches_symbols(std::size_t size, const FitsAt& fits_at) const {
  if (everything_ || size == 0) {
    return everything_ || tokens_.empty();
  }
  std::size_t token = 0;
  std::size_t at = 0;
  std::optional<std::size_t> after_star;  // the token behind the latest star
  std::size_t resume = 0;                 // the end of the text that this star matches so far
  while (at < size) {
    if (token < tokens_.size() && tokens_[token].kind == Kind::any_run) {
      after_star = ++token;
      resume = at;
    } else if (token < tokens_.size() && fits_at(tokens_[token], at)) {
      ++token;
      ++at;
    } else if (after_star && *after_star < tokens_.size()) {
      token = *after_star;
      at = ++resume;
    } else if (after_star) {
      return true;  // the pattern ends with a star
    } else {
      return false;
    }
  }
  while (token < tokens_.size() && tokens_[token].kind == Kind::any_run) {
    ++token;
  }
  return token == tokens_.size();
}

bool Glob::matches(std::string_view text) const {
  return matches_symbols(text.size(), [&](const Token& token, std::size_t at) {
    return fits(token, static_cast<unsigned char>(text[at]));
  });
}

bool Glob::covers(const Glob& narrow) const {
  if (narrow.everything_) {  // `**` lacks the empty text
    return everything_;
  }
  return matches_symbols(narrow.tokens_.size(), [&](const Token& token, std::size_t at) {
    const Token& other = narrow.tokens_[at];
    return other.kind != Kind::any_run &&
           (narrow.characters_of(other) & ~characters_of(token)).none();
  });
}

// reached[i][j]: one text leads to token i of this pattern and to token j of the other one.
bool Glob::overlaps(const Glob& other) const {
  const std::vector<Token>& a = tokens_;
  const std::vector<Token>& b = other.tokens_;
  const auto is_star = [](const std::vector<Token>& tokens, std::size_t at) {
    return at < tokens.size() && tokens[at].kind == Kind::any_run;
  };
  std::vector reached(a.size() + 2, std::vector<bool>(b.size() + 2));
  reached[0][0] = true;
  for (std::size_t i = 0; i <= a.size(); ++i) {
    for (std::size_t j = 0; j <= b.size(); ++j) {
      if (!reached[i][j]) {
        continue;
      }
      if (is_star(a, i) || is_star(b, j)) {
        reached[i + 1][j] = true;  // a star ends, or takes the character of the other pattern
        reached[i][j + 1] = true;
      } else if (i < a.size() && j < b.size() &&
                 (characters_of(a[i]) & other.characters_of(b[j])).any()) {
        reached[i + 1][j + 1] = true;
      }
    }
  }
  return reached[a.size()][b.size()];
}

}  // namespace starling
