// Functions for tests of the store on disk: open it, read and change its files.
#pragma once

#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/rocksdb/rocksdb_store.h"
#include "tests/storage/store_helpers.h"

namespace starling::test {

inline std::unique_ptr<RocksDbStore> open(const std::filesystem::path& path,
                                          const RocksDbOptions& options = {}) {
  return must(RocksDbStore::open(path, options));
}

inline StoreResult<void> await_full_compaction(const RocksDbStore& store) {
  REQUIRE(happens_within(std::chrono::seconds(120),
                         [&] { return store.full_compaction_result().has_value(); }));
  return *store.full_compaction_result();
}

inline StoreResult<void> compact_fully(RocksDbStore& store) {
  must(store.begin_full_compaction());
  return await_full_compaction(store);
}

inline std::string refusal(const std::filesystem::path& path, const RocksDbOptions& options = {}) {
  const auto store = RocksDbStore::open(path, options);
  REQUIRE_FALSE(store.has_value());
  CHECK(store.error().code == StoreError::Code::refused);
  return store.error().message;
}

#define CHECK_SAYS(message, part) \
  CHECK_MESSAGE((message).find(part) != std::string::npos, (message))

inline void write_file(const std::filesystem::path& path, std::string_view bytes) {
  std::ofstream(path, std::ios::binary) << bytes;
}

inline std::string read_file(const std::filesystem::path& path) {
  std::ifstream in(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(in), {}};
}

inline void flip_byte(const std::filesystem::path& path, std::size_t at) {
  std::string bytes = read_file(path);
  REQUIRE(at < bytes.size());
  bytes[at] = static_cast<char>(bytes[at] ^ 0x40);
  write_file(path, bytes);
}

inline std::vector<std::filesystem::path> files_in(const std::filesystem::path& directory,
                                                   std::string_view extension = {}) {
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    if (extension.empty() || entry.path().extension() == extension) {
      files.push_back(entry.path());
    }
  }
  return files;
}

inline std::string record(std::uint64_t position) {
  return "record " + std::to_string(position) + std::string(100, '.');
}

// Writes and syncs the records 1..count, and a checkpoint at `w`.
inline void fill(const std::filesystem::path& data, std::uint64_t count, std::uint64_t w) {
  const auto store = open(data);
  for (std::uint64_t position = 1; position <= count; ++position) {
    must(store->append(position, record(position)));
  }
  must(store->sync());
  if (w > 0) {
    checkpoint(*store, w, {{member_key("s", "e"), std::to_string(w)}});
  }
}

}  // namespace starling::test
