#include "storage/rocksdb/state_reader.h"

#include <fmt/format.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>

#include "common/try.h"
#include "crdt/varint.h"
#include "storage/key_row.h"
#include "storage/rocksdb/errors.h"
#include "storage/rocksdb/files/file_checks.h"
#include "storage/rocksdb/object_prefix.h"
#include "storage/rocksdb/slice.h"
#include "storage/rocksdb/state_snapshot.h"

namespace starling {

rocksdb::Options state_options(std::shared_ptr<rocksdb::Cache> block_cache) {
  constexpr double bloom_bits_per_key = 10;
  rocksdb::Options options;
  options.prefix_extractor = object_prefix_transform();
  // RocksDB aborts if only some of these threads can start. An open reads few files anyway.
  options.max_file_opening_threads = 1;
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;
  rocksdb::BlockBasedTableOptions table;
  // Not the defaults, which change: builds with RocksDB 7.8 copy and open these files, too.
  table.format_version = table_format_version;
  table.checksum = rocksdb::kXXH3;
  table.block_cache = std::move(block_cache);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(bloom_bits_per_key));
  table.whole_key_filtering = true;  // in addition to the object prefix
  // Indexes and filters count towards the block cache, so that those of a large state stay within
  // --memory.
  table.cache_index_and_filter_blocks = true;
  // In pieces of 4 KiB, because a search must not read the MiB of a whole filter when the cache is
  // smaller than all filters. Files of earlier versions have them in one piece.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

StoreResult<std::optional<std::uint64_t>> StateReader::stored_position(
    const rocksdb::Snapshot* snapshot) const {
  rocksdb::ReadOptions read = read_options();
  read.snapshot = snapshot;
  auto row = TRY(read_row(position_key, read));
  if (!row) {
    return std::nullopt;
  }
  ByteReader in(*row);
  const std::uint8_t version = in.u8();
  const auto position = in.be<std::uint64_t>();
  if (version != position_row_version || !in.complete()) {
    return std::unexpected(
        error_from(rocksdb::Status::Corruption("the row of W does not decode"), doing("opening")));
  }
  return position;
}

StoreResult<std::optional<std::string>> StateReader::read_row(
    std::string_view key, const rocksdb::ReadOptions& read) const {
  count_search();
  std::string value;
  const auto status = database_->Get(read, slice(key), &value);
  if (status.IsNotFound()) {
    return std::nullopt;
  }
  if (!status.ok()) {  // never returns "not found" here: a corrupt file would look like a missing
                       // row (bad-inputs.md 133)
    return std::unexpected(read_error(status, "reading a row of", key));
  }
  return value;
}

StoreError StateReader::read_error(const rocksdb::Status& status, std::string_view what,
                                   std::string_view row) const {
  if (status.IsIncomplete()) {
    return StoreError::not_cached(row);
  }
  StoreError error = error_from(status, doing(what));
  if (is_corruption(status)) {
    damage_->note(object_prefix_of(row) ? row : std::string_view(), error.message);
  }
  return error;
}

std::string StateReader::doing(std::string_view what) const {
  return fmt::format("{} the state in {}", what, where_);
}

}  // namespace starling
