// The deadlines of keys in the order of time. Derived data: local, never replicated (R4.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "server/replica/base/lazy_free.h"
#include "server/replica/base/linear_hash_map.h"
#include "server/replica/base/object_key_hash.h"

namespace starling::replica {

// The deadlines that have no row in the state database yet, one for each key. They are hints: the
// deadline of a key may have changed since, so the caller reads the key before it deletes anything.
//
// A heap orders the keys. A deadline that is moved to a later time, as each SET with EX does, only
// changes the note of its key. The key then has an earlier place in the heap than it needs, and
// gets the right one when that earlier time has come.
class Deadlines {
 public:
  Deadlines() = default;
  Deadlines(Deadlines&&) noexcept = default;
  Deadlines& operator=(Deadlines&&) noexcept = default;
  Deadlines(const Deadlines&) = delete;  // the heap points at the notes
  Deadlines& operator=(const Deadlines&) = delete;
  ~Deadlines() = default;

  // nullopt: the key does not expire.
  void set(const ObjectKey& object, std::optional<std::int64_t> unix_ms);
  // The same, unless the key has an earlier deadline here.
  void set_earlier(const ObjectKey& object, std::int64_t unix_ms);
  // Adds the deadlines of keys that have no earlier one here.
  void add_older(const Deadlines& older);
  // Drops the deadlines after this time. Takes time only for the deadlines that stay.
  void drop_after(std::int64_t unix_ms, LazyFree& garbage);
  // No deadline is earlier than this. nullopt: there is no deadline.
  [[nodiscard]] std::optional<std::int64_t> first() const;
  // Moves keys whose deadline has come to `due`, until `due` has `count` keys. May stop earlier,
  // and then `first` is still a time that has come.
  void take_due(std::int64_t now_ms, std::size_t count, std::vector<ObjectKey>& due);
  // Adds up to `count` keys of a database, some of those with the earliest deadlines. Reads at most
  // a thousand deadlines.
  void list(std::uint8_t db, std::size_t count, std::vector<ObjectKey>& keys) const;
  [[nodiscard]] std::size_t size() const { return notes_.size(); }

 private:
  struct Note {
    std::int64_t unix_ms = 0;
    std::size_t place = 0;  // in the heap
  };
  using Notes = LinearHashMap<ObjectKey, Note, ObjectKeyHash>;
  struct Entry {
    std::int64_t unix_ms = 0;  // not after the deadline
    Notes::value_type* note = nullptr;
  };

  void put(std::size_t place, const Entry& entry);
  void rise(std::size_t place);
  void sink(std::size_t place);
  void remove(Notes::iterator note);

  Notes notes_;
  std::deque<Entry> heap_;  // grows without a move of all entries
};

// The deadline index of the state database: one row for each key with a deadline, in the order of
// time. That of a key row may be earlier than its deadline. A deadline before 1970 is stored as 0.
// A field of a hash with a deadline has a row of its own.
[[nodiscard]] std::string deadline_row(std::int64_t unix_ms, const ObjectKey& object,
                                       std::string_view field = {});
[[nodiscard]] std::string deadline_rows_from(std::int64_t unix_ms);
[[nodiscard]] std::string deadline_rows_end();
// The time under which the index has this deadline cell; `never_expires` if it has no row.
[[nodiscard]] std::int64_t index_time(const CellValue& deadline);
// The same for an encoded cell, or for none. nullopt if the cell has several deadlines.
[[nodiscard]] std::optional<std::int64_t> plain_index_time(std::string_view stored);
struct DeadlineRow {
  std::int64_t unix_ms = 0;
  ObjectKey object;
};
[[nodiscard]] std::optional<DeadlineRow> decode_deadline_row(std::string_view row);

}  // namespace starling::replica
