#include "storage/rocksdb/sorted_side_file.h"

#include <atomic>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <rocksdb/table.h>

#include "common/try.h"
#include "storage/rocksdb/errors.h"
#include "storage/rocksdb/slice.h"

namespace starling {
namespace {

rocksdb::Options side_file_options() {
  rocksdb::Options options;
  options.compression = rocksdb::kLZ4Compression;
  rocksdb::BlockBasedTableOptions table;
  table.block_size = 64 << 10;  // the index is in memory, with a key for each block
  table.no_block_cache = true;  // the file is read once, from start to end
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

class SideRows final : public RowIterator {
 public:
  // `reader` is null if the file has no rows.
  SideRows(rocksdb::SstFileReader* reader, std::string file) : file_(std::move(file)) {
    if (reader != nullptr) {
      rocksdb::ReadOptions read;
      read.readahead_size = 128 << 10;  // a merge reads many files at a time
      it_.reset(reader->NewIterator(read));
      it_->SeekToFirst();
    }
  }

  bool valid() const override { return it_ != nullptr && it_->Valid(); }
  std::string_view key() const override { return view(it_->key()); }
  std::string_view value() const override { return view(it_->value()); }
  void next() override { it_->Next(); }
  void seek(std::string_view key) override {
    if (valid() && this->key() < key) {
      it_->Seek(slice(key));
    }
  }
  StoreResult<void> status() const override {
    if (it_ != nullptr && !it_->status().ok()) {
      return std::unexpected(error_from(it_->status(), "reading " + file_));
    }
    return {};
  }

 private:
  std::string file_;
  std::unique_ptr<rocksdb::Iterator> it_;
};

}  // namespace

SortedSideFile::SortedSideFile(std::string file, const FreeSpace& free_space)
    : file_(std::move(file)),
      free_space_(free_space),
      options_(side_file_options()),
      writer_(rocksdb::EnvOptions(), options_) {}

SortedSideFile::~SortedSideFile() {
  std::error_code ignored;
  std::filesystem::remove(file_, ignored);
}

StoreResult<std::unique_ptr<SideFile>> SortedSideFile::begin(const std::filesystem::path& folder,
                                                             const FreeSpace& free_space) {
  static std::atomic<std::uint64_t> last = 0;
  std::unique_ptr<SortedSideFile> file(
      new SortedSideFile((folder / fmt::format("side-{}.sst", ++last)).string(), free_space));
  TRY(file->checked(file->writer_.Open(file->file_)));
  return file;
}

StoreResult<void> SortedSideFile::put(std::string_view key, std::string_view value) {
  bytes_since_space_check_ += key.size() + value.size();
  if (bytes_since_space_check_ >= bytes_between_space_checks) {
    bytes_since_space_check_ = 0;
    free_space_.ask_again();
    if (!free_space_.has_room(0)) {
      return std::unexpected(
          StoreError{StoreError::Code::no_space,
                     fmt::format("writing {}: the disk is nearly full; free space", file_)});
    }
  }
  ++rows_;
  return checked(writer_.Put(slice(key), slice(value)));
}

StoreResult<void> SortedSideFile::finish() {
  if (rows_ == 0) {
    return {};  // RocksDB cannot write empty files
  }
  TRY(checked(writer_.Finish()));
  reader_ = std::make_unique<rocksdb::SstFileReader>(options_);
  return checked(reader_->Open(file_));
}

std::unique_ptr<RowIterator> SortedSideFile::rows() const {
  return std::make_unique<SideRows>(reader_.get(), file_);
}

StoreResult<void> SortedSideFile::checked(const rocksdb::Status& status) const {
  if (!status.ok()) {
    return std::unexpected(error_from(status, "writing " + file_));
  }
  return {};
}

}  // namespace starling
