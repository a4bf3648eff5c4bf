// Open files, and the small files of a data directory.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "storage/store.h"

namespace starling {

// An open file. The destructor closes it.
class FileDescriptor {
 public:
  explicit FileDescriptor(int fd = -1) : fd_(fd) {}
  FileDescriptor(FileDescriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  FileDescriptor& operator=(FileDescriptor&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~FileDescriptor();

  [[nodiscard]] int get() const { return fd_; }
  [[nodiscard]] bool is_open() const { return fd_ >= 0; }

 private:
  int fd_;
};

// `flags` are those of open(2).
[[nodiscard]] StoreResult<FileDescriptor> open_file(const std::filesystem::path& path, int flags);
[[nodiscard]] StoreResult<void> remove_file(const std::filesystem::path& path);
// Reads at most `limit` bytes from the start of the file.
[[nodiscard]] StoreResult<std::string> read_small_file(const std::filesystem::path& path,
                                                       std::size_t limit = 4096);
// Reads `size` bytes from `offset` on; fewer at the end of the file.
[[nodiscard]] StoreResult<std::string> read_part(const FileDescriptor& file,
                                                 const std::filesystem::path& path,
                                                 std::uint64_t offset, std::size_t size);
// The same, but appends them to `out`.
[[nodiscard]] StoreResult<void> read_into(std::string& out, const FileDescriptor& file,
                                          const std::filesystem::path& path, std::uint64_t offset,
                                          std::size_t size);
[[nodiscard]] StoreResult<void> write_part(const FileDescriptor& file,
                                           const std::filesystem::path& path, std::uint64_t offset,
                                           std::string_view bytes);
// Replaces a file with AtomicFile. A crash test may stop the process before the rename.
[[nodiscard]] StoreResult<void> write_small_file(const std::filesystem::path& path,
                                                 std::string_view bytes,
                                                 const std::function<void()>& before_rename = {});
[[nodiscard]] StoreResult<void> sync_directory(const std::filesystem::path& directory);

}  // namespace starling
