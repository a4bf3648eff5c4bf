#include "storage/rocksdb/state_folder.h"

#include <algorithm>
#include <fcntl.h>
#include <limits>
#include <random>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/utilities/checkpoint.h>

#include "common/try.h"
#include "storage/disk/small_file.h"
#include "storage/expanded_snapshot.h"
#include "storage/rocksdb/errors.h"
#include "storage/rocksdb/files/file_checks.h"
#include "storage/rocksdb/state_reader.h"
#include "storage/rocksdb/state_snapshot.h"
#include "storage/rocksdb/versions.h"

namespace starling {
namespace {

namespace fs = std::filesystem;

std::unique_ptr<rocksdb::Env> folder_environment() {
  return rocksdb::NewCompositeEnv(with_file_checks(rocksdb::FileSystem::Default()));
}

rocksdb::Options folder_options(rocksdb::Env& env) {
  constexpr std::size_t cache_bytes = 4 << 20;  // for indexes; a scan reads each block once
  rocksdb::Options options = state_options(rocksdb::NewLRUCache(cache_bytes));
  options.env = &env;
  options.max_open_files = 20;  // the least that RocksDB allows
  return options;
}

class StateFolder final : public Snapshot, private StateReader {
 public:
  explicit StateFolder(const fs::path& folder)
      : StateReader(folder.string(), std::make_shared<DamageNotes>()) {}
  ~StateFolder() override {
    rows_.reset();
    database_.reset();  // before its environment
  }

  StoreResult<void> open() {
    OpenedDatabase database = nullptr;
    const auto status = rocksdb::DB::OpenForReadOnly(folder_options(*env_), where_, &database);
    if (!status.ok()) {
      return std::unexpected(error_from(status, doing("opening")));
    }
    database_ = std::unique_ptr<rocksdb::DB>(std::exchange(database, nullptr));
    const auto position = TRY(stored_position(nullptr));
    rows_.emplace(static_cast<const StateReader&>(*this), nullptr, position.value_or(0),
                  Reach::disk);
    return {};
  }

  std::uint64_t position() const override { return rows_->position(); }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override {
    return rows_->get(key);
  }
  std::unique_ptr<RowIterator> scan(std::string_view from, std::string_view to) const override {
    return rows_->scan(from, to);
  }
  StoreResult<std::vector<std::string>> last_keys(std::string_view from, std::string_view to,
                                                  std::size_t count) const override {
    return rows_->last_keys(from, to, count);
  }

 private:
  std::unique_ptr<rocksdb::Env> env_ = folder_environment();
  std::optional<StateSnapshot> rows_;
};

class LinkedFiles final : public StateFiles {
 public:
  explicit LinkedFiles(const fs::path& folder) : folder_(folder.string()) {}
  ~LinkedFiles() override {
    std::error_code ignored;  // the next open empties incoming/
    fs::remove_all(folder_, ignored);
  }

  StoreResult<void> link(rocksdb::DB& state) {
    constexpr std::uint64_t no_flush = std::numeric_limits<std::uint64_t>::max();
    rocksdb::Checkpoint* created = nullptr;
    auto status = rocksdb::Checkpoint::Create(&state, &created);
    if (const std::unique_ptr<rocksdb::Checkpoint> links(created); status.ok()) {
      status = links->CreateCheckpoint(folder_, no_flush);
    }
    if (status.ok()) {
      status = state.GetEnv()->GetChildren(folder_, &names_);
    }
    if (!status.ok()) {
      return std::unexpected(error_from(status, "linking the files of the state to " + folder_));
    }
    std::ranges::sort(names_);
    for (const std::string& name : names_) {
      status = state.GetEnv()->GetFileSize(fs::path(folder_) / name, &sizes_.emplace_back());
      if (!status.ok()) {
        return std::unexpected(error_from(status, "reading the folder " + folder_));
      }
    }
    return {};
  }

  const std::string& folder() const override { return folder_; }
  const std::vector<std::string>& names() const override { return names_; }
  const std::vector<std::uint64_t>& sizes() const override { return sizes_; }
  StoreResult<void> read(std::string_view name, std::uint64_t offset, std::size_t size,
                         std::string& out) const override {
    const fs::path path = fs::path(folder_) / name;
    const auto file = TRY(open_file(path, O_RDONLY));
    return read_into(out, file, path, offset, size);
  }
  StoreResult<std::unique_ptr<Snapshot>> open() const override {
    return open_state_folder(folder_);
  }
  StoreResult<void> check(std::string_view name) const override {
    return check_state_file(fs::path(folder_) / name);
  }

 private:
  std::string folder_;
  std::vector<std::string> names_;
  std::vector<std::uint64_t> sizes_;
};

}  // namespace

// The name is random, so that kvctl on another machine finds no folder of another node under it.
StoreResult<std::unique_ptr<StateFiles>> link_state_files(rocksdb::DB& state,
                                                          const fs::path& parent) {
  std::error_code error;
  const fs::path absolute = fs::canonical(parent, error);
  if (error) {
    return std::unexpected(io_or_no_space(
        false, fmt::format("reading the folder {} failed: {}", parent.string(), error.message())));
  }
  std::random_device random;
  auto files = std::make_unique<LinkedFiles>(
      absolute / fmt::format("backup-{:08x}{:08x}", random(), random()));
  TRY(files->link(state));
  return files;
}

StoreResult<void> check_state_file(const fs::path& file) {
  if (file.extension() != ".sst") {
    return {};
  }
  const auto env = folder_environment();
  rocksdb::SstFileReader table(folder_options(*env));
  auto status = table.Open(file);
  if (status.ok()) {
    status = table.VerifyChecksum();
  }
  return status.ok() ? StoreResult<void>()
                     : std::unexpected(error_from(status, "checking " + file.string()));
}

StoreResult<std::unique_ptr<Snapshot>> open_state_folder(const fs::path& folder) {
  auto state = std::make_unique<StateFolder>(folder);
  TRY(state->open());
  return expand_key_rows(std::move(state));
}

}  // namespace starling
