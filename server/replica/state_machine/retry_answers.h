// The answers of applied requests, by their operation ids (R6.3).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <unordered_map>

#include "crdt/entry.h"
#include "server/replica/base/lazy_free.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "storage/store.h"

namespace starling::replica {

// An answer is in memory until a checkpoint has written it, and then in a row under the hour of its
// entry. Nearly every request is new, and to find no row costs a read for each hour: more than the
// write itself. But a client numbers its requests in ascending order. So one scan shows that no row
// lies behind the present request of a session, and its later requests need no read until the next
// checkpoint. Runs on: main thread.
class RetryAnswers {
 public:
  // A session gets its scan after so many reads. A scan costs more, and may wait for the disk.
  static constexpr unsigned reads_before_scan = 32;

  // The hours whose rows `find` reads, with both ends.
  struct Hours {
    std::uint64_t oldest = 0;
    std::uint64_t newest = 0;
    friend bool operator==(const Hours&, const Hours&) = default;
  };

  explicit RetryAnswers(const Store& store) : store_(store) {}

  void add(const OpId& id, const OpOutcome& outcome) { live_.add(id, outcome); }
  [[nodiscard]] StoreResult<std::optional<OpOutcome>> find(const OpId& id, Hours hours);

  // Returns the answers for the next checkpoint.
  [[nodiscard]] std::shared_ptr<const OpOutcomes> freeze();
  void checkpoint_done(bool ingested, LazyFree& garbage);
  // Forgets all that is in memory. Call this when a state transfer has changed the rows.
  void clear();

  [[nodiscard]] std::size_t live_bytes() const { return live_.bytes(); }
  [[nodiscard]] std::size_t bytes() const {
    return live_bytes() + (frozen_ ? frozen_->bytes() : 0);
  }

 private:
  struct Session {
    unsigned reads = 0;                        // since the last scan
    std::optional<std::uint64_t> no_row_from;  // the sequence number
  };
  // False if the request surely has no row.
  [[nodiscard]] bool may_be_stored(const OpId& id, Hours hours);
  [[nodiscard]] bool may_have_row_from(const OpId& id, Hours hours) const;

  const Store& store_;
  OpOutcomes live_;                           // since the last freeze
  std::shared_ptr<const OpOutcomes> frozen_;  // in the checkpoint being written
  // Both hold for the present rows only.
  Hours hours_;
  std::unordered_map<std::uint64_t, Session> sessions_;
};

}  // namespace starling::replica
