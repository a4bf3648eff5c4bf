// Replaces a file atomically and durably. After a crash the path has the old file or the new one.
// Steps: write a temporary file, fsync, rename, fsync of the directory.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <system_error>
#include <utility>

namespace starling {

using FileResult = std::expected<void, std::error_code>;

// Without `commit`, the destructor removes the temporary file, and the old file stays.
class AtomicFile {
 public:
  // `temporary` must be in the directory of `path`. The error is `file_exists` if another
  // AtomicFile is writing to it.
  [[nodiscard]] static std::expected<AtomicFile, std::error_code> create(std::string path,
                                                                         std::string temporary,
                                                                         mode_t mode);
  AtomicFile(AtomicFile&& other) noexcept
      : path_(std::move(other.path_)),
        temporary_(std::move(other.temporary_)),
        file_(std::exchange(other.file_, -1)) {}
  AtomicFile& operator=(AtomicFile&&) = delete;
  ~AtomicFile();

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] int descriptor() const { return file_; }  // for reading and writing
  [[nodiscard]] FileResult append(std::string_view bytes);
  [[nodiscard]] FileResult commit();

 private:
  AtomicFile(std::string path, std::string temporary, int file)
      : path_(std::move(path)), temporary_(std::move(temporary)), file_(file) {}

  std::string path_;
  std::string temporary_;
  int file_;  // locked while it is open
};

// All steps in one call. The temporary file is PATH.tmp.
[[nodiscard]] FileResult write_file_atomically(const std::string& path, std::string_view bytes,
                                               mode_t mode);
// Removes the temporary file of a process that was killed. A file that is being written stays.
void remove_if_abandoned(const std::string& temporary);
// Makes the names in a directory durable.
[[nodiscard]] FileResult fsync_directory(const std::string& directory);

}  // namespace starling
