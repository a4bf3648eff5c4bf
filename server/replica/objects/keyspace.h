// Commands on a whole database, inside one transaction: SCAN, DBSIZE, RANDOMKEY.
// A store error sticks to the transaction. Results after an error are empty.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/replica/objects/transaction.h"

namespace starling::replica {

struct ListedKey {
  std::string key;
  ObjectType type = ObjectType::none;      // the visible type
  std::optional<std::int64_t> deadline{};  // unix ms; nullopt: the key does not expire
  friend bool operator==(const ListedKey&, const ListedKey&) = default;
};

struct KeyPage {
  std::vector<ListedKey> keys;
  std::uint64_t next = 0;  // the cursor of the next page; 0: this was the last page
};

// Returns the keys from a cursor on, in hash order. Cursor 0 begins. A cursor is a key hash
// (decision 0005). A key that exists during the whole scan is returned at least once, whatever
// changes between two pages. A page never ends between two keys with the same hash.
// A page has up to `count` keys. It may be empty and not be the last: it skips at most a thousand
// keys of other databases, and ten thousand that were deleted or have expired. The first scan of a
// small database makes a list of its keys, so the next one skips none (key_lists.h).
// KEYS uses this function page by page. A page of a thousand keys takes about a millisecond.
[[nodiscard]] KeyPage scan(Transaction& transaction, std::uint8_t db, std::uint64_t cursor,
                           std::size_t count);

// The number of keys in a database. Expired keys count until they are killed, as in Redis. The
// number needs no walk: it is the count at the last checkpoint plus all changes since (R4.1).
[[nodiscard]] std::int64_t key_count(Transaction& transaction, std::uint8_t db);
// The same, but if the count needs many reads, the command waits for a checkpoint, which counts on
// another thread. That happens after a concurrent flush, or after many writes to keys
// that are not in memory.
[[nodiscard]] std::int64_t patient_key_count(Transaction& transaction, std::uint8_t db);
// For figures that people look at. If the count needs many reads, returns KeyCounts::estimate.
[[nodiscard]] std::int64_t rough_key_count(Transaction& transaction, std::uint8_t db);

// A random visible key, each with the same probability (decision 0005); nullopt if there is none.
// `random` returns 64 random bits at each call.
[[nodiscard]] std::optional<ListedKey> random_key(Transaction& transaction, std::uint8_t db,
                                                  const std::function<std::uint64_t()>& random);

}  // namespace starling::replica
