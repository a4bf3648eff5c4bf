// The deadlines of the fields of hashes in the order of time. Derived data: local, never replicated
// (R4.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/deadline.h"
#include "server/replica/memtable/indexes/cell_indexes.h"
#include "storage/store.h"

namespace starling::replica {

// The deadlines of the fields of one hash. If there are too many, it has only the earliest ones.
class FieldDeadlineIndex {
 public:
  FieldDeadlineIndex() = default;
  // Keeps all deadlines up to `through_ms`, and later ones while it has at most `max_bytes`.
  FieldDeadlineIndex(std::size_t max_bytes, std::int64_t through_ms)
      : max_bytes_(max_bytes), through_ms_(through_ms) {}
  FieldDeadlineIndex(FieldDeadlineIndex&&) = default;  // a copy would point into the original
  FieldDeadlineIndex& operator=(FieldDeadlineIndex&&) = default;

  // nullopt: the field does not expire.
  void set(std::string_view field, std::optional<std::int64_t> unix_ms);
  // No field ends from `from_ms` until this time; nullopt: none ends from then on.
  [[nodiscard]] std::optional<std::int64_t> first(std::int64_t from_ms = INT64_MIN) const;
  // The field with the latest deadline that the index has.
  [[nodiscard]] std::optional<std::string> last() const {
    return by_time_.empty() ? std::nullopt : std::optional(by_time_.rbegin()->second);
  }
  // True if the index has all deadlines up to this time.
  [[nodiscard]] bool reaches(std::int64_t unix_ms) const { return unix_ms < horizon_ms_; }
  // Up to `count` fields whose deadline has come, the earliest first. Some may be missing unless
  // the index reaches `now_ms`.
  [[nodiscard]] std::vector<std::string> ended(std::int64_t now_ms, std::size_t count) const;

  [[nodiscard]] std::size_t size() const { return at_.size(); }
  [[nodiscard]] std::size_t allocations() const { return 2 * size(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  using ByTime = std::set<std::pair<std::int64_t, std::string>>;
  void erase(ByTime::iterator node);

  ByTime by_time_;
  std::unordered_map<std::string_view, ByTime::iterator> at_;  // the names are in `by_time_`
  std::size_t bytes_ = 0;
  std::size_t max_bytes_ = SIZE_MAX;
  std::int64_t through_ms_ = 0;
  std::int64_t horizon_ms_ = never_expires;  // deadlines from here on may be missing
};

// The first command on a hash builds its index from all deadlines. From then on each change updates
// it. Runs on: main thread.
class FieldDeadlines : public CellIndexes<FieldDeadlineIndex> {
 public:
  // `max_bytes`: of one index, apart from the deadlines that have come.
  FieldDeadlines(MemTable& cells, LazyFree& garbage, std::uint64_t& uses, std::size_t max_bytes);

  // Like FieldDeadlineIndex::first.
  [[nodiscard]] StoreResult<std::optional<std::int64_t>> first_end(
      const ObjectKey& hash, std::int64_t from_ms = INT64_MIN);
  // Facts from which a command may tell that a field lives, without a look at each one.
  struct Outline {
    std::uint64_t max_ended = 0;      // no more fields have ended; UINT64_MAX: unknown
    std::optional<std::string> last;  // a field with a late deadline; it may have been deleted
  };
  [[nodiscard]] StoreResult<Outline> outline(const ObjectKey& hash, std::int64_t now_ms);
  // All fields whose deadline has come, for a command that has to hide them.
  [[nodiscard]] StoreResult<std::vector<std::string>> all_ended(const ObjectKey& hash,
                                                                std::int64_t now_ms);
  // Up to `count` of them, and at least one if there is any.
  [[nodiscard]] StoreResult<std::vector<std::string>> some_ended(const ObjectKey& hash,
                                                                 std::int64_t now_ms,
                                                                 std::size_t count);
  // When the first field ends, as far as memory knows. Reads nothing.
  [[nodiscard]] std::optional<std::int64_t> first_known(const ObjectKey& hash);
  // Follows the change of the deadline of a field.
  void note_change(const CellKey& key, const CellView& deadline);

  // The most fields that `all_ended` has returned since the last call.
  [[nodiscard]] std::size_t take_peak_hidden() { return std::exchange(peak_hidden_, 0); }

 private:
  [[nodiscard]] StoreResult<Cached*> get(const ObjectKey& hash);
  [[nodiscard]] StoreResult<Cached*> build(const ObjectKey& hash, std::int64_t through_ms);
  void account(Cached& cached);
  [[nodiscard]] StoreResult<Cached*> finish(Cached& cached);
  [[nodiscard]] StoreResult<void> look_up(const ObjectKey& hash, FieldDeadlineIndex& index,
                                          const std::string& field) override;
  [[nodiscard]] std::optional<std::int64_t> end_of(const CellValue& deadline) const;

  std::size_t max_bytes_;
  std::size_t peak_hidden_ = 0;
};

}  // namespace starling::replica
