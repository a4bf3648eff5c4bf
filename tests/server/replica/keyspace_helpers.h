// The keys of a test group: counted and listed by the functions of keyspace.h, and one by one.
#pragma once

#include <map>
#include <set>

#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/object_walk.h"
#include "server/replica/memtable/visibility.h"
#include "server/replica/objects/flush.h"
#include "server/replica/objects/keyspace.h"
#include "server/replica/objects/object.h"
#include "tests/server/replica/test_group.h"

namespace starling::test {

using replica::KeyPage;
using replica::ListedKey;
using replica::Object;
using replica::Transaction;
using Keys = std::map<std::string, ObjectType>;

inline bool there(Transaction& transaction, const ObjectKey& key) {
  replica::ExistsFinder finder;
  transaction.for_each(
      key, CellName::first_at(CellKind{0}), CellKind{0xFF},
      [&](const CellName& name, const CellValue& value) { return finder.see(name, value); });
  REQUIRE_FALSE(transaction.error());
  return finder.exists();
}

inline std::int64_t counted(TestGroup& group, std::uint8_t db = 0) {
  std::int64_t count = 0;
  group.work([&](Transaction& transaction) { count = key_count(transaction, db); });
  return count;
}

// Counts the stored keys one by one, and compares with the derived rows.
inline std::map<std::uint8_t, std::int64_t> stored_keys(Store& store) {
  const auto snapshot = store.snapshot();
  OriginTable origins;
  if (const auto bytes = *snapshot->get(replica::checkpoint_key())) {
    const auto row = replica::CheckpointRow::decode(*bytes);
    REQUIRE(row);
    for (const Origin& origin : row->origins) {
      origins.intern(origin);
    }
  }
  std::set<ObjectKey> objects;
  const auto rows = snapshot->scan({}, meta_prefix);
  for (; rows->valid(); rows->next()) {
    const CellKey key = *decode_cell_key(rows->key());
    if (replica::is_value(key.cell.kind()) &&
        is_present(*decode_stored(key.cell.kind(), rows->value(), origins))) {
      objects.insert(key.object);
    }
  }
  std::map<std::uint8_t, std::int64_t> counts;
  for (const ObjectKey& object : objects) {
    ++counts[object.db];
  }
  return counts;
}
inline std::map<std::uint8_t, std::int64_t> key_count_rows(Store& store) {
  std::map<std::uint8_t, std::int64_t> counts;
  const auto snapshot = store.snapshot();
  const auto rows = snapshot->scan(replica::key_counts_begin(), replica::key_counts_end());
  for (; rows->valid(); rows->next()) {
    counts[static_cast<std::uint8_t>(rows->key().back())] =
        replica::decode_key_count(std::string(rows->value()));
  }
  return counts;
}

// Reads all pages of a scan. A key may come twice only if it is on two pages.
inline Keys scanned(Transaction& transaction, std::uint8_t db, std::size_t count) {
  Keys keys;
  std::uint64_t cursor = 0;
  do {
    const KeyPage page = scan(transaction, db, cursor, count);
    for (const ListedKey& key : page.keys) {
      CHECK_MESSAGE(keys.emplace(key.key, key.type).second, key.key);
    }
    REQUIRE((page.next == 0 || page.next > cursor));
    cursor = page.next;
  } while (cursor != 0);
  REQUIRE_FALSE(transaction.error());
  return keys;
}

inline Keys scanned(TestGroup& group, std::size_t count = 3, std::uint8_t db = 0) {
  Keys keys;
  group.work([&](Transaction& transaction) { keys = scanned(transaction, db, count); });
  return keys;
}

inline void put_string(Transaction& transaction, const std::string& key, const std::string& value,
                       std::optional<std::int64_t> deadline = {}, std::uint8_t db = 0) {
  Object object(transaction, {db, key});
  object.clear_for(ObjectType::string);
  transaction.assign(object.cell(CellKind::string_register), value);
  if (deadline) {
    object.expire_at(*deadline);
  }
}

}  // namespace starling::test
