#include "storage/rocksdb/checkpoint_file.h"

#include <filesystem>
#include <system_error>

#include <fmt/format.h>

#include "common/try.h"
#include "crdt/varint.h"
#include "storage/rocksdb/errors.h"
#include "storage/rocksdb/slice.h"

namespace starling {
namespace {

constexpr std::uint64_t mid_file_row = 64;  // the row at which a crash test may stop the process
constexpr std::uint64_t table_files_per_file =
    4;  // in size, so that usual checkpoints have one file

// The options of the database, or its bloom filters would not have these rows. A writer prefers the
// compression of the last level, which is a slow one during a full compaction.
rocksdb::Options writer_options(const rocksdb::DB& database) {
  rocksdb::Options options = database.GetOptions();
  options.bottommost_compression = rocksdb::kDisableCompressionOption;
  return options;
}

}  // namespace

CheckpointFile::CheckpointFile(StateDatabase& state, std::uint64_t position)
    : state_(state),
      position_(position),
      // Keep the pages in the cache, because the next reads need them.
      writer_(rocksdb::EnvOptions(), writer_options(*state.database_), nullptr,
              /*invalidate_page_cache=*/false) {}

CheckpointFile::~CheckpointFile() {
  std::error_code ignored;  // the file has moved, or the next open deletes it
  for (const std::string& file : files_) {
    std::filesystem::remove(file, ignored);
  }
  state_.incoming_bytes_ = 0;
  state_.writing_ = false;
}

StoreResult<void> CheckpointFile::open() {
  files_.push_back(state_.incoming_ /
                   fmt::format("checkpoint-{:020}-{}.sst", position_, files_.size()));
  TRY(checked(writer_.Open(files_.back())));
  hit(state_.options_.failpoint, "checkpoint begun");
  return {};
}

StoreResult<void> CheckpointFile::put(std::string_view key, std::string_view value) {
  TRY(accept(key, key.size() + value.size()));
  changes_.note_put(key, value);
  return checked(writer_.Put(slice(key), slice(value)));
}

StoreResult<void> CheckpointFile::erase(std::string_view key) {
  TRY(accept(key, key.size()));
  changes_.note_delete(key);
  return checked(writer_.Delete(slice(key)));
}

StoreResult<void> CheckpointFile::accept(std::string_view key, std::size_t row_size) {
  if (stage_ != Stage::writing) {
    return std::unexpected(refused("this checkpoint is complete or has failed"));
  }
  if (rows_ > 0 && key <= last_key_) {
    return std::unexpected(refused("checkpoint rows must be in ascending key order"));
  }
  if (key.starts_with(store_prefix)) {
    return std::unexpected(refused("rows under the store's own prefix are the store's"));
  }
  if (!position_written_ && key > position_key) {
    TRY(put_position());
  }
  bytes_since_space_check_ += row_size;
  if (bytes_since_space_check_ >= bytes_between_space_checks) {
    bytes_since_space_check_ = 0;
    state_.free_space_.ask_again();
    state_.incoming_bytes_ = bytes_before_ + writer_.FileSize();
    if (state_.free_space_.exhausted()) {
      stage_ = Stage::ended;
      return std::unexpected(
          StoreError{StoreError::Code::no_space,
                     fmt::format("checkpoint {} was given up: the disk is nearly full; free space",
                                 files_.back())});
    }
  }
  last_key_ = key;
  if (++rows_ == mid_file_row) {
    hit(state_.options_.failpoint, "checkpoint in mid-file");
  }
  const bool is_full = writer_.FileSize() >= table_files_per_file * state_.options_.file_bytes;
  return is_full ? next_file() : StoreResult<void>();
}

StoreResult<void> CheckpointFile::next_file() {
  bytes_before_ += writer_.FileSize();
  TRY(checked(writer_.Finish()));
  return open();
}

StoreResult<void> CheckpointFile::put_position() {
  std::string row;
  put_u8(row, position_row_version);
  put_be(row, position_);
  position_written_ = true;
  return checked(writer_.Put(slice(position_key), row));
}

StoreResult<void> CheckpointFile::finish() {
  if (stage_ != Stage::writing) {
    return std::unexpected(refused("this checkpoint is complete or has failed"));
  }
  if (!position_written_) {
    TRY(put_position());
  }
  stage_ = Stage::finished;
  return checked(writer_.Finish());  // syncs the file
}

StoreResult<void> CheckpointFile::ingest() {
  if (stage_ != Stage::finished) {
    TRY(finish());
  }
  stage_ = Stage::ended;
  hit(state_.options_.failpoint, "checkpoint file ready");
  return state_.ingest(files_, position_, changes_);
}

StoreResult<void> CheckpointFile::checked(const rocksdb::Status& status) {
  if (!status.ok()) {
    stage_ = Stage::ended;
    return std::unexpected(error_from(status, fmt::format("writing checkpoint {}", files_.back())));
  }
  return {};
}

}  // namespace starling
