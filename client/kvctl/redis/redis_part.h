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
  };
  // True for a key or an element that the node did not get. False for a detail such as a TTL, for a
  // message, and for a change of a key that has expired here.
  [[nodiscard]] static bool is_unwritten(std::string_view what) {
    if (what.contains("refused by the node")) {
      return !what.contains("PUBLISH, ") && !what.ends_with("no such key");
    }
    return what.contains("value of the type") || what.contains("value of the module") ||
           what.starts_with("JSON document in version") || what.starts_with("in database ") ||
           what.starts_with("refusal in an earlier run");
  }
  void note(const std::string& what, const std::string& key, std::uint64_t count = 1) {
    const std::size_t max_examples = is_unwritten(what) ? 1000 : 3;
    Kind& kind = kinds_[what];
    kind.count += count;
    if (kind.examples.size() < max_examples && !key.empty() &&
        std::ranges::find(kind.examples, key) == kind.examples.end()) {
      kind.examples.push_back(key);
    }
  }
  void add(const LeftOut& other) {
    for (const auto& [what, kind] : other.kinds_) {
      note(what, {}, kind.count);
      for (const std::string& key : kind.examples) {
        note(what, key, 0);
      }
    }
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
