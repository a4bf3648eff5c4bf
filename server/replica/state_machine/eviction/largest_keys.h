// The sizes of the largest keys in one segment of `DataSize` (R12.1).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace starling::replica {

// A delete does not read the value that it removes. This list tells the size where an average would
// be far too small. Runs on: main thread.
class LargestKeys {
 public:
  struct Key {
    std::uint64_t hash = 0;
    std::int64_t bytes = 0;  // as measured, less the cells that may be gone since
    std::int64_t cells = 0;
    std::int64_t bytes_per_cell = 0;
    std::int64_t changed_bytes = 0;  // written or removed since it was measured
    bool is_seen = true;             // by the latest visit of the survey
  };

  [[nodiscard]] Key* find(std::uint64_t hash) {
    const auto found = std::ranges::find(keys_, hash, &Key::hash);
    return found == keys_.end() ? nullptr : &*found;
  }
  [[nodiscard]] const std::vector<Key>& all() const { return keys_; }

  // Takes the place of the smallest key if the list is full.
  void put(const Key& key) {
    constexpr std::size_t max_keys = 16;
    if (Key* const known = find(key.hash)) {
      *known = key;
    } else if (keys_.size() < max_keys) {
      keys_.push_back(key);
    } else if (Key& smallest = *std::ranges::min_element(keys_, {}, &Key::bytes);
               smallest.bytes < key.bytes) {
      smallest = key;
    }
  }
  void erase(std::uint64_t hash) {
    std::erase_if(keys_, [&](const Key& key) { return key.hash == hash; });
  }

  // The keys that a visit does not `put` leave the list at its end.
  void begin_visit() {
    for (Key& key : keys_) {
      key.is_seen = false;
    }
  }
  void end_visit() {
    std::erase_if(keys_, [](const Key& key) { return !key.is_seen; });
  }

 private:
  std::vector<Key> keys_;
};

}  // namespace starling::replica
