// A sorted set. Every member has cells of its own: a base score and increments.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/dotted_cell.h"
#include "crdt/origin_totals.h"

namespace starling {

// How ZADD chose a score. If concurrent writes all raised the score (GT), the greatest one is read.
// If all lowered it (LT), the smallest one is read. So a leaderboard never goes backwards.
// Otherwise the later HLC decides.
enum class ScoreRule : std::uint8_t { plain = 0, raised = 1, lowered = 2 };

// The payload of a member's sibling. A score is any double but NaN.
struct Score {
  double value = 0;
  ScoreRule rule = ScoreRule::plain;
};
[[nodiscard]] std::string encode_score(const Score& score);
// Returns a plain 0 for bytes that are not a score. All replicas have the same bytes, so all read
// the same score.
[[nodiscard]] Score decode_score(std::string_view bytes);

// The score in the fewest digits that parse back to it, in the notation of Redis 7.4: "0.1",
// "1e-7", "1e+22", "inf".
[[nodiscard]] std::string format_score(double score);

// A thin view of the two cells of one member.
//   score = the winning base plus all increments; increments alone start at 0.
class ScoreView {
 public:
  ScoreView(const DottedCell& base, const OriginTotals& increments)
      : base_(base), increments_(increments) {}

  [[nodiscard]] bool exists() const { return !base_.empty() || increments_.exists(); }
  [[nodiscard]] std::optional<double> score() const;

 private:
  const DottedCell& base_;
  const OriginTotals& increments_;
};

}  // namespace starling
