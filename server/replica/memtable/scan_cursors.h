// Keeps the iterator of a SCAN until the client asks for the next page.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "storage/store.h"

namespace starling::replica {

// A new iterator reads an index and a block of each level, which takes about as long as a
// page of ten keys. This is only a cache: a SCAN that finds nothing here opens an iterator.
// Invariant: all iterators show the present state. So a freeze clears the cache, and it stays empty
// until the checkpoint has ended. Runs on: main thread.
class ScanCursors {
 public:
  struct Cursor {
    std::uint64_t key_hash = 0;  // `rows` is at the first row from this hash on
    std::unique_ptr<Snapshot> snapshot;
    std::unique_ptr<RowIterator> rows;
  };

  void keep(Cursor cursor) {
    if (cursors_.size() == max_cursors) {
      (void)take(cursors_.front().key_hash);
    }
    cursors_.push_back(std::move(cursor));
  }
  // The pointers are null if there is no such cursor.
  [[nodiscard]] Cursor take(std::uint64_t key_hash) {
    const auto found = std::ranges::find(cursors_, key_hash, &Cursor::key_hash);
    if (found == cursors_.end()) {
      return {};
    }
    Cursor cursor = std::move(*found);
    cursors_.erase(found);
    return cursor;
  }
  void clear() { cursors_.clear(); }
  // An iterator keeps the files that a compaction has replaced, so all of them end once a second.
  void expire(std::uint64_t now_us) {
    if (now_us >= expires_us_) {
      expires_us_ = now_us + 1'000'000;
      clear();
    }
  }

 private:
  static constexpr std::size_t max_cursors = 8;

  std::vector<Cursor> cursors_;  // the oldest first
  std::uint64_t expires_us_ = 0;
};

}  // namespace starling::replica
