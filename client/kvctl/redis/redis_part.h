// The data that an import reads from a Redis, and the data that it leaves out.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "wire/rdb/part.h"

namespace starling::migration {

using RedisPart = rdb::Part;
using RedisType = rdb::Type;
using rdb::TakePart;

// XCLAIM cannot make such an entry pending.
inline constexpr const char* pending_without_entry =
    "pending entry of a consumer group that was deleted from its stream";

// Counts the data that cannot be migrated, by kind, for example "value of the module vectorset",
// with a few examples each.
class LeftOut {
 public:
  struct Kind {
    std::uint64_t count = 0;
    std::vector<std::string> examples;
    bool is_unwritten = false;
  };
  // A detail such as a TTL, a message, or a change of a key that has expired here.
  void note(const std::string& what, const std::string& key, std::uint64_t count = 1) {
    constexpr std::size_t max_examples = 3;
    constexpr std::size_t max_unwritten_examples = 1000;
    Kind& kind = kinds_[what];
    kind.count += count;
    if (kind.examples.size() < (kind.is_unwritten ? max_unwritten_examples : max_examples) &&
        !key.empty() && std::ranges::find(kind.examples, key) == kind.examples.end()) {
      kind.examples.push_back(key);
    }
  }
  // A key, an element or a change that the node did not get. The import then ends with exit code 7.
  void note_unwritten(const std::string& what, const std::string& key, std::uint64_t count = 1) {
    kinds_[what].is_unwritten = true;
    note(what, key, count);
  }
  // Data that rdb::ValueReader has skipped.
  void note_skipped(const std::string& what, const std::string& key) {
    what == rdb::memory_of_producers ? note(what, key) : note_unwritten(what, key);
  }
  void add(const LeftOut& other) {
    for (const auto& [what, kind] : other.kinds_) {
      kind.is_unwritten ? note_unwritten(what, {}, kind.count) : note(what, {}, kind.count);
      for (const std::string& key : kind.examples) {
        note(what, key, 0);
      }
    }
  }
  [[nodiscard]] bool has_unwritten() const {
    return std::ranges::any_of(kinds_, [](const auto& kind) { return kind.second.is_unwritten; });
  }
  [[nodiscard]] const std::map<std::string, Kind>& kinds() const { return kinds_; }
  [[nodiscard]] std::uint64_t count() const {
    std::uint64_t all = 0;
    for (const auto& [what, kind] : kinds_) {
      all += kind.count;
    }
    return all;
  }
  [[nodiscard]] bool empty() const { return kinds_.empty(); }

 private:
  std::map<std::string, Kind> kinds_;
};

}  // namespace starling::migration
