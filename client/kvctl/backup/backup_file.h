// Writes and reads the files of a backup.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/backup/format.h"
#include "client/kvctl/os/partial_file.h"

namespace starling::backup {

// A problem with a file: what is wrong, where, and what to do.
struct FileProblem {
  std::string what;
  std::string where;
  std::string cause{};
  std::string advice{};
  bool may_be_valid = false;  // the conversion has failed, so the backup was not checked
};
template <typename T>
using FileResult = std::expected<T, FileProblem>;

// True for a file that begins like a backup of any version, corrupt or not.
[[nodiscard]] bool is_backup(const std::string& path);

class Backup;

// Only `finish` makes a file with the wanted name (PartialFile). Replaces only an earlier backup or
// an empty file, and follows links.
class BackupWriter {
 public:
  [[nodiscard]] static FileResult<std::unique_ptr<BackupWriter>> create(
      const std::string& path, Content content = Content::records);
  // A file of records in the temporary directory. It has no name, so no end of kvctl leaves it.
  [[nodiscard]] static FileResult<std::unique_ptr<BackupWriter>> create_temporary();

  struct Place {
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
  };
  [[nodiscard]] FileResult<Place> add_block(std::string_view block);
  [[nodiscard]] FileResult<void> finish(const Index& index);
  // Instead of `finish`, for a temporary file. `path` stands in messages.
  [[nodiscard]] FileResult<Backup> read_back(const Index& index, std::string path);
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  explicit BackupWriter(PartialFile file) : file_(std::move(file)) {}
  [[nodiscard]] FileResult<void> write(std::string_view bytes);
  [[nodiscard]] FileResult<void> write_end(const Index& index);
  [[nodiscard]] FileProblem problem_of_write() const;

  PartialFile file_;
  bool is_temporary_ = false;
  std::uint64_t bytes_ = 0;
  std::uint64_t synced_ = 0;
};

// The bytes of a file; a test has them in memory.
class ByteSource {
 public:
  ByteSource() = default;
  ByteSource(const ByteSource&) = delete;
  ByteSource& operator=(const ByteSource&) = delete;
  virtual ~ByteSource() = default;
  [[nodiscard]] virtual std::uint64_t size() const = 0;
  // Returns fewer bytes only at the end of the file and on an error.
  [[nodiscard]] virtual std::string read(std::uint64_t offset, std::uint64_t size) const = 0;
};

// Follows no link at the end of the path. The error is an `errno`.
[[nodiscard]] std::expected<std::unique_ptr<ByteSource>, int> open_regular_file(
    const std::string& path);

// One file. Everything that is read from it is checked.
class BackupFile {
 public:
  [[nodiscard]] static FileResult<BackupFile> open(const std::string& path);
  [[nodiscard]] static FileResult<BackupFile> open(std::string name,
                                                   std::unique_ptr<ByteSource> bytes);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const Index& index() const { return index_; }
  [[nodiscard]] std::uint64_t size() const { return bytes_->size(); }
  // The records of a block that lies in this file, or its piece of a file.
  [[nodiscard]] FileResult<std::string> read(const IndexEntry& entry) const;
  // Checks the checksum and the head of such a block, which is several times faster.
  [[nodiscard]] FileResult<void> check(const IndexEntry& entry) const;

 private:
  BackupFile(std::string path, std::unique_ptr<ByteSource> bytes, Index index)
      : path_(std::move(path)), bytes_(std::move(bytes)), index_(std::move(index)) {}

  std::string path_;
  std::unique_ptr<ByteSource> bytes_;
  Index index_;
};

// A backup with all files that it needs.
class Backup {
 public:
  explicit Backup(BackupFile file) { files_.push_back(std::move(file)); }  // that needs no other
  // A directory stands for the newest backup in it.
  [[nodiscard]] static FileResult<Backup> open(const std::string& path);

  [[nodiscard]] const BackupFile& file() const { return files_.front(); }
  [[nodiscard]] const Index& index() const { return files_.front().index(); }
  [[nodiscard]] FileResult<std::string> read(const IndexEntry& entry) const {
    return files_[static_cast<std::size_t>(entry.file)].read(entry);
  }
  [[nodiscard]] FileResult<void> check_blocks() const;  // as BackupFile::check

 private:
  std::vector<BackupFile> files_;  // the backup itself, then Index::needs
};

}  // namespace starling::backup
