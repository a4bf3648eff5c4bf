// A string and a counter are one object: a register (base) and per-origin increments over it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/dotted_cell.h"
#include "crdt/origin_totals.h"

namespace starling {

// Reads the two cells of a string, or of one hash field, as one value.
//   value = the winning register; if that is a number, plus all increments;
//   increments alone are a counter that starts at 0.
// A winner that is not a number hides the increments until the next SET or DEL resets them.
class StringView {
 public:
  StringView(const DottedCell& base, const OriginTotals& increments)
      : base_(base), increments_(increments) {}

  [[nodiscard]] bool exists() const { return !base_.empty() || increments_.exists(); }
  // The text that GET returns; nullopt if the object does not exist. Sums beyond 64 bits saturate.
  [[nodiscard]] std::optional<std::string> text() const;
  // The value for INCR: 0 if the object does not exist, nullopt if GET does not return a 64-bit
  // integer.
  [[nodiscard]] std::optional<std::int64_t> integer() const;
  // The result of `integer` after an increment by `delta`. It is not always integer() + delta,
  // because `integer` may be saturated.
  [[nodiscard]] std::int64_t integer_after(std::int64_t delta) const;
  // True if the winner is text and there are increments, which therefore do not show.
  [[nodiscard]] bool hides_increments() const;

 private:
  const DottedCell& base_;
  const OriginTotals& increments_;
};

// Parses a canonical 64-bit integer, like Redis's string2ll: no plus sign, no leading zeros, no
// spaces.
[[nodiscard]] std::optional<std::int64_t> parse_integer(std::string_view text);
// Parses a text that is a number as a whole, with strtold like Redis: decimal, hexadecimal, with an
// exponent, or infinite; no spaces, no NaN.
[[nodiscard]] std::optional<long double> parse_long(std::string_view text);
// The same as a double; nullopt if it is not finite.
[[nodiscard]] std::optional<double> parse_real(std::string_view text);
// The same as a double-double. It keeps all digits of strtold, so 0.1 and 0.2 add up to 0.3, as in
// Redis.
[[nodiscard]] std::optional<DoubleDouble> parse_decimal(std::string_view text);
// Prints a float like Redis: at most 17 decimals, no trailing zeros, never an exponent. Sums are
// rounded only here (R3.3), to the 64 bits of a long double on x86. Other machines round to the
// same bits, so all replicas print the same.
[[nodiscard]] std::string format_real(const DoubleDouble& value);
[[nodiscard]] inline std::string format_real(double value) {
  return format_real(DoubleDouble{value, 0});
}

}  // namespace starling
