#include "crdt/sorted_set.h"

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
  std::array<char, 40> text{};
  // As "%.17g", in a fraction of the time.
  return {text.data(),
          std::to_chars(text.begin(), text.end(), score, std::chars_format::general, 17).ptr};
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
