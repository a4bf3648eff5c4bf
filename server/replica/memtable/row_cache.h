// Ranges of rows that walks through large objects have read from the state (decision 0046).
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/store.h"

namespace starling::replica {

// A new iterator of the state costs as much as dozens of rows, and it passes over all tombstones
// on its way. Many commands read a few rows where the last one has stopped: the consumer of a
// backlog, the trim of a stream, HSCAN. So the cache keeps the first rows of a scan, and reads
// further ahead each time that a scan runs off the end of a range.
// Invariant: the state has exactly these rows in these ranges, or had them before the running
// checkpoint. The memtable has the changes of that checkpoint, and calls `clear` when it has ended.
// Runs on: main thread.
class RowCache {
 public:
  using OpenState = std::function<std::unique_ptr<Snapshot>()>;
  RowCache(OpenState open_state, std::size_t most_bytes);
  RowCache(const RowCache&) = delete;
  RowCache& operator=(const RowCache&) = delete;

  // Like Snapshot::scan. Scans that overlap must have the same `to`, which is not empty. The
  // iterator must end before the next `clear`.
  [[nodiscard]] std::unique_ptr<RowIterator> scan(std::string_view from, std::string to);
  // The value of a row, until the next call; nullopt if the cache does not have it.
  [[nodiscard]] std::optional<std::string_view> get(std::string_view key);
  void clear();
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Range;
  class Rows;
  // By their first key. An iterator shares its range, because a nested scan may evict that range.
  using Ranges = std::map<std::string_view, std::shared_ptr<Range>>;

  // The range that has this key, or else the one that ends at it; null if there is none.
  [[nodiscard]] std::shared_ptr<Range> find(std::string_view key);
  // Decides whether a scan that begins outside of all ranges gets ranges of its own.
  [[nodiscard]] bool admits_new_scan();
  void add(const std::shared_ptr<Range>& range);
  Ranges::iterator erase(Ranges::iterator range);

  OpenState open_state_;
  std::size_t most_bytes_;
  std::size_t bytes_ = 0;
  unsigned new_scans_ = 0;
  Ranges ranges_;
  Ranges::iterator hand_ = ranges_.end();  // the next range that eviction visits (CLOCK)
};

}  // namespace starling::replica
