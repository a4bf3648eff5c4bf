#include "tests/sim/checkers/linearizability.h"

#include <algorithm>
#include <map>
#include <set>
#include <sstream>
#include <utility>

namespace starling::sim {
namespace {

// The elements of a list, or the one value of a string.
using KeyValue = std::vector<std::string>;

std::string apply_operation(const std::vector<std::string>& words, KeyValue& value) {
  const std::string& name = words.at(0);
  std::string first = value.empty() ? "nil" : value.front();
  if (name == "SET") {
    value = {words.at(1)};
    return "ok";
  }
  if (name == "SETNX" || name == "CAS") {
    const bool holds = first == (name == "CAS" ? words.at(1) : "nil");
    value = holds ? KeyValue{words.back()} : value;
    return holds ? "1" : "0";
  }
  if (name == "DEL") {
    return std::exchange(value, {}).empty() ? "0" : "1";
  }
  if (name == "INCR") {
    value = {std::to_string((value.empty() ? 0 : std::stoll(first)) + 1)};
    return value.front();
  }
  if (name == "RPUSH") {
    value.push_back(words.at(1));
    return std::to_string(value.size());
  }
  if (name == "LPOP" && !value.empty()) {
    value.erase(value.begin());
  }
  return first;
}

// The search of Wing and Gong (1993), which visits no configuration twice (Lowe 2017).
class OrderSearch {
 public:
  explicit OrderSearch(std::vector<KeyOperation> operations) : operations_(std::move(operations)) {
    std::ranges::stable_sort(operations_, {}, &KeyOperation::begin_us);
    placed_.resize(operations_.size());
  }

  [[nodiscard]] bool find(const KeyValue& value) {
    std::uint64_t first_end_us = UINT64_MAX;
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      if (!placed_[i] && operations_[i].result) {
        first_end_us = std::min(first_end_us, operations_[i].end_us);
      }
    }
    if (first_end_us == UINT64_MAX) {
      return true;
    }
    reached_us_ = std::max(reached_us_, first_end_us);
    return seen_.emplace(placed_, value).second &&
           (place_one(value, first_end_us, true) || place_one(value, first_end_us, false));
  }

  // The operations around the latest one that no order could pass.
  [[nodiscard]] std::string describe() const {
    constexpr std::ptrdiff_t shown = 12;
    const auto behind =
        std::ranges::upper_bound(operations_, reached_us_, {}, &KeyOperation::begin_us);
    std::string text;
    for (auto one = behind - std::min(shown, behind - operations_.begin()); one != behind; ++one) {
      text += "; [" + std::to_string(one->begin_us) + ", " +
              (one->result ? std::to_string(one->end_us) : "") + "]";
      for (const std::string& word : one->words) {
        text += " " + word;
      }
      text += " -> " + one->result.value_or("?");
    }
    return text;
  }

 private:
  [[nodiscard]] bool place_one(const KeyValue& value, std::uint64_t until_us, bool has_result) {
    std::set<std::vector<std::string>> tried;  // equal operations without results are one choice
    for (std::size_t i = 0; i < operations_.size() && operations_[i].begin_us <= until_us; ++i) {
      const KeyOperation& operation = operations_[i];
      if (placed_[i] || operation.result.has_value() != has_result) {
        continue;
      }
      KeyValue next = value;
      const std::string result = apply_operation(operation.words, next);
      if (has_result ? result != operation.result
                     : next == value || !tried.insert(operation.words).second) {
        continue;
      }
      placed_[i] = true;
      if (find(next)) {
        return true;
      }
      placed_[i] = false;
    }
    return false;
  }

  std::vector<KeyOperation> operations_;
  std::vector<bool> placed_;
  std::set<std::pair<std::vector<bool>, KeyValue>> seen_;
  std::uint64_t reached_us_ = 0;
};

}  // namespace

// Linearizability is local, so each key is checked alone.
std::string find_nonlinearizable(const std::vector<KeyOperation>& history) {
  std::map<std::string, std::vector<KeyOperation>> by_key;
  for (const KeyOperation& operation : history) {
    by_key[operation.key].push_back(operation);
  }
  for (auto& [key, operations] : by_key) {
    if (OrderSearch search(std::move(operations)); !search.find({})) {
      return "no order of the operations on " + key + " explains their results" + search.describe();
    }
  }
  return {};
}

std::optional<std::vector<KeyOperation>> read_history(std::istream& in) {
  std::vector<KeyOperation> history;
  for (std::string line; std::getline(in, line);) {
    std::istringstream fields(line);
    KeyOperation& operation = history.emplace_back();
    std::string result;
    fields >> operation.key >> operation.begin_us >> operation.end_us >> result;
    for (std::string word; fields >> word;) {
      operation.words.push_back(word);
    }
    if (operation.words.empty()) {
      return std::nullopt;
    }
    operation.result = result == "?" ? std::nullopt : std::optional(result);
  }
  return history;
}

}  // namespace starling::sim
