// Strings that Redis would keep in its encoding `raw`, however short they are.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>
#include <unordered_map>

#include "crdt/cell_key.h"
#include "server/replica/base/object_key_hash.h"

namespace starling::resp {

// Redis never shortens the encoding of a string that APPEND or SETRANGE has changed, and tools show
// it (OBJECT ENCODING). Only the latest such strings are known, on the node where it happened.
// Runs on: main thread.
class RawStrings {
 public:
  static constexpr std::size_t max = 1000;

  void changed(const ObjectKey& key, std::string_view text) {
    if (texts_.size() >= max) {
      texts_.clear();
    }
    texts_[key] = std::hash<std::string_view>()(text);
  }
  // True if the string still has the text that it had then.
  [[nodiscard]] bool has(const ObjectKey& key, std::string_view text) const {
    const auto found = texts_.find(key);
    return found != texts_.end() && found->second == std::hash<std::string_view>()(text);
  }

 private:
  std::unordered_map<ObjectKey, std::size_t, replica::ObjectKeyHash> texts_;
};

}  // namespace starling::resp
