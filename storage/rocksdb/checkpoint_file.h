// The file of one checkpoint: a sorted file in incoming/ that is then added to state/ (R5.2).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/sst_file_writer.h>

#include "storage/rocksdb/state_database.h"

namespace starling {

// Writes the rows and the position row into a file, then ingests the file into the database. If
// `ingest` is not called, the destructor deletes the file.
// A very large checkpoint has several files, which are ingested together. RocksDB keeps the filter
// and index of a file in memory while it writes them, and a compaction rewrites whole files.
//
// Runs on: checkpoint thread.
class CheckpointFile final : public CheckpointWriter {
 public:
  CheckpointFile(StateDatabase& state, std::uint64_t position);
  ~CheckpointFile() override;

  [[nodiscard]] StoreResult<void> open();

  StoreResult<void> put(std::string_view key, std::string_view value) override;
  StoreResult<void> erase(std::string_view key) override;
  StoreResult<void> finish() override;
  StoreResult<void> ingest() override;

 private:
  enum class Stage : std::uint8_t { writing, finished, ended };  // ended: ingested, or failed

  [[nodiscard]] StoreResult<void> accept(std::string_view key, std::size_t row_size);
  [[nodiscard]] StoreResult<void> put_position();
  [[nodiscard]] StoreResult<void> next_file();
  [[nodiscard]] StoreResult<void> checked(const rocksdb::Status& status);

  StateDatabase& state_;
  std::uint64_t position_;
  std::vector<std::string> files_;  // the last one is being written
  rocksdb::SstFileWriter writer_;
  std::string last_key_;
  std::uint64_t bytes_before_ = 0;  // in the other files
  std::uint64_t rows_ = 0;
  RowChanges changes_{state_.large_rows_};
  std::size_t bytes_since_space_check_ = 0;
  bool position_written_ = false;
  Stage stage_ = Stage::writing;
};

}  // namespace starling
