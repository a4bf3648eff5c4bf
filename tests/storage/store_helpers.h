// Functions for tests of stores: they unwrap results and build keys of the state database.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <type_traits>
#include <utility>

#include <doctest/doctest.h>

#include "crdt/cell_key.h"
#include "storage/store.h"

namespace starling::test {

using Rows = std::map<std::string, std::string, std::less<>>;

// Returns the value. An error fails the test with its message.
template <typename T>
T must(StoreResult<T> result) {
  if (!result) {
    FAIL(result.error().message);
  }
  if constexpr (!std::is_void_v<T>) {
    return *std::move(result);
  }
}

template <typename T>
std::string message_of(const StoreResult<T>& result) {
  REQUIRE_FALSE(result.has_value());
  return result.error().message;
}

bool happens_within(std::chrono::seconds limit, const auto& condition) {
  const auto deadline = std::chrono::steady_clock::now() + limit;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) {
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

inline std::string member_key(std::string_view set, std::string_view element) {
  return encode_cell_key(0, {{0, std::string(set)}, {CellKind::set_element, std::string(element)}});
}

inline void append(Store& store, std::string_view record) {
  must(store.append(store.bounds().last + 1, record));
}

// An empty value deletes the row.
using Changes = std::map<std::string, std::optional<std::string>, std::less<>>;

// Waits for the compaction if it is behind, as a replica does.
inline std::unique_ptr<CheckpointWriter> written(Store& store, std::uint64_t position,
                                                 const Changes& changes) {
  REQUIRE(happens_within(std::chrono::seconds(60), [&] { return !store.checkpoint_stalled(); }));
  auto writer = must(store.begin_checkpoint(position));
  for (const auto& [key, value] : changes) {
    must(value ? writer->put(key, *value) : writer->erase(key));
  }
  return writer;
}

inline void checkpoint(Store& store, std::uint64_t position, const Changes& changes) {
  must(written(store, position, changes)->ingest());
}

inline Rows rows_of(const Snapshot& snapshot, std::string_view from = {},
                    std::string_view to = {}) {
  Rows rows;
  const auto it = snapshot.scan(from, to);
  for (; it->valid(); it->next()) {
    const bool ascending = rows.empty() || rows.rbegin()->first < it->key();
    REQUIRE(ascending);
    rows.emplace(it->key(), it->value());
  }
  must(it->status());
  return rows;
}

inline Rows rows_of(const Store& store) { return rows_of(*store.snapshot()); }

}  // namespace starling::test
