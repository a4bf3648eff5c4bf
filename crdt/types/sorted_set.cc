#include "crdt/types/sorted_set.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "crdt/mutants.h"
#include "crdt/varint.h"

namespace starling {

std::string encode_score(const Score& score) {
  std::string out;
  put_double(out, score.value == 0 ? 0.0 : score.value);  // turns -0 into 0
  if (score.rule != ScoreRule::plain) {
    put_u8(out, static_cast<std::uint8_t>(score.rule));
  }
  return out;
}

Score decode_score(std::string_view bytes) {
  ByteReader in(bytes);
  Score score;
  score.value = in.real();
  const std::uint8_t rule = in.remaining() > 0 ? in.u8() : 0;
  if (!in.complete() || rule > static_cast<std::uint8_t>(ScoreRule::lowered) ||
      std::isnan(score.value)) {
    return {};
  }
  score.rule = static_cast<ScoreRule>(rule);
  return score;
}

std::string format_score(double score) {
  if (std::isinf(score)) {
    return score > 0 ? "inf" : "-inf";
  }
  if (std::abs(score) <= 0x1p62 && score == std::trunc(score)) {
    return std::signbit(score) && score == 0 ? "-0"
                                             : std::to_string(static_cast<std::int64_t>(score));
  }
  std::array<char, 40> room{};
  const auto shortest = [&](std::chars_format format) {
    return std::string(room.data(), std::to_chars(room.begin(), room.end(), score, format).ptr);
  };
  std::string text = shortest(std::chars_format::scientific);  // "-1.25e-07"
  const std::size_t mark = text.find('e');
  if (mark == std::string::npos) {
    return text;  // NaN, which only a script can give
  }
  const int exponent = std::stoi(text.substr(mark + 1));
  std::string digits = text.substr(0, mark);
  std::erase(digits, '.');
  const int zeros = exponent + 1 - static_cast<int>(digits.size()) + (score < 0 ? 1 : 0);
  if (zeros >= 0 && zeros < 8) {
    return digits.append(static_cast<std::size_t>(zeros), '0');
  }
  if (zeros < 0 && (zeros > -7 || std::abs(exponent) < 4)) {
    return shortest(std::chars_format::fixed);
  }
  return text.erase(mark + 2) + std::to_string(std::abs(exponent));
}

std::optional<double> ScoreView::score() const {
  if (!exists()) {
    return std::nullopt;
  }
  double base = 0;
  if (const Sibling* winner = base_.winner()) {
    const Score won = decode_score(winner->bytes);
    base = won.value;
    for (const Sibling& sibling : base_.siblings()) {
      const Score other = decode_score(sibling.bytes);
      if (won.rule != ScoreRule::plain && other.rule == won.rule && !mutant("raise_is_plain")) {
        base = won.rule == ScoreRule::raised ? std::max(base, other.value)
                                             : std::min(base, other.value);
      }
    }
  }
  if (!increments_.exists() || !std::isfinite(base)) {
    return base;
  }
  const Total sum = increments_.value();
  const auto units = static_cast<double>(saturate(sum.units));
  return (DoubleDouble{base, 0} + DoubleDouble{units, 0} + sum.real).hi;
}

}  // namespace starling
