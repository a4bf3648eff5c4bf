// The corruption that reads have found in the state on disk.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace starling {

struct Damage {
  std::uint64_t reads = 0;        // number of reads that met damage
  std::vector<std::string> rows;  // keys of corrupt rows, at most `max_rows`
  std::string message;            // error of the first such read
  static constexpr std::size_t max_rows = 16;
};

// Collects damage that reads find: the disk cannot read a row, or the row does not decode. May be
// called from any thread.
class DamageNotes {
 public:
  // `row` is the key of the corrupt row, or the last intact key before the damage. It is empty if
  // neither is known.
  void note(std::string_view row, std::string_view message) {
    const std::lock_guard lock(mutex_);
    ++damage_.reads;
    if (damage_.message.empty()) {
      damage_.message = message;
    }
    if (!row.empty() && damage_.rows.size() < Damage::max_rows &&
        std::ranges::find(damage_.rows, row) == damage_.rows.end()) {
      damage_.rows.emplace_back(row);
    }
    any_ = true;
  }
  // Call this when the state was replaced, or when a read of all rows found it intact.
  void clear() {
    const std::lock_guard lock(mutex_);
    damage_ = {};
    any_ = false;
  }
  [[nodiscard]] bool any() const { return any_; }
  [[nodiscard]] Damage all() const {
    const std::lock_guard lock(mutex_);
    return damage_;
  }

 private:
  std::atomic<bool> any_ = false;
  mutable std::mutex mutex_;
  Damage damage_;
};

}  // namespace starling
