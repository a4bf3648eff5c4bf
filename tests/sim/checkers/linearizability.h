// Checks that a history of operations on keys is linearizable (Herlihy and Wing 1990).
#pragma once

#include <cstdint>
#include <istream>
#include <optional>
#include <string>
#include <vector>

namespace starling::sim {

// One of: GET; SET value; SETNX value; DEL; INCR; CAS old new; RPUSH value; LPOP.
// Results are "ok", "nil", a value or a number; that of SETNX and CAS is 1 or 0.
struct KeyOperation {
  std::string key;
  std::uint64_t begin_us = 0;
  std::uint64_t end_us = UINT64_MAX;
  std::optional<std::string> result = {};  // none: it takes effect at any later time, or never
  std::vector<std::string> words = {};
};

// Describes the operations of a key that have no valid order; empty if every key has one.
[[nodiscard]] std::string find_nonlinearizable(const std::vector<KeyOperation>& history);

// Reads lines such as "n 120 180 7 INCR": key, begin, end, result ("?" for none) and words.
[[nodiscard]] std::optional<std::vector<KeyOperation>> read_history(std::istream& in);

}  // namespace starling::sim
