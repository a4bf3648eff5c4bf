// Finds the difference between two large sets of numbers from a short summary of each (rateless
// IBLT: Yang, Gilad, Alizadeh, SIGCOMM 2024).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/check.h"

namespace starling {

// The first symbols of an endless sequence that summarises a set. Each number is part of symbol 0
// and of some later symbols, ever more rarely. The number itself determines which ones.
//
// Subtracting the symbols of two sets leaves only the difference of the sets. It can be decoded
// from about 1.4 symbols per differing number, however large the sets are. A plain value.
class CodedSymbols {
 public:
  explicit CodedSymbols(std::size_t count) : symbols_(count) {}

  [[nodiscard]] std::size_t size() const { return symbols_.size(); }
  // The size of the set.
  [[nodiscard]] std::uint64_t numbers() const {
    STARLING_CHECK(!symbols_.empty());
    return static_cast<std::uint64_t>(symbols_.front().count);
  }
  // Add each number only once. The numbers must be well mixed, as hashes are.
  void add(std::uint64_t number);

  struct Difference {
    std::vector<std::uint64_t> here;   // only in this set
    std::vector<std::uint64_t> there;  // only in the other set
  };
  // nullopt if the difference needs more symbols. Requires equal sizes.
  [[nodiscard]] std::optional<Difference> against(const CodedSymbols& other) const;
  // The size of that difference, even if it needs more symbols. The standard error is 9 % with 256
  // symbols. Requires equal sizes.
  [[nodiscard]] double estimate_difference(const CodedSymbols& other) const;

  // Takes about 14 bytes per symbol.
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<CodedSymbols> decode(std::string_view bytes);

 private:
  struct Symbol {
    std::uint64_t sum = 0;    // XOR of its numbers
    std::uint32_t check = 0;  // XOR of their hashes: tells one number from several
    std::int64_t count = 0;
  };
  [[nodiscard]] std::int64_t expected(std::size_t index) const;

  std::vector<Symbol> symbols_;
};

}  // namespace starling
