// Writes a file from front to back, in whole pages of the file system.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string_view>

#include "storage/disk/small_file.h"
#include "storage/store.h"

namespace starling {

inline constexpr std::size_t page_size = 4096;
[[nodiscard]] constexpr std::uint64_t whole_pages(std::uint64_t bytes) {
  return (bytes + page_size - 1) / page_size * page_size;
}

// A file may be used again and have old bytes. If a page is written as a whole, the old page need
// not be read from disk first. The rest of the last page is filled with zeros.
//
// The first write to a block makes the next fdatasync pay for the file system's journal
// (docs/internals/decisions/0030 has figures). If there are several syncs per page, the writer
// therefore writes the next blocks in advance.
class PageWriter {
 public:
  // `size` is the size of the file. `written` is true if all its blocks have been written before.
  PageWriter(std::shared_ptr<const FileDescriptor> file, std::filesystem::path path,
             std::uint64_t size, bool written);

  [[nodiscard]] std::uint64_t end() const { return begin_ + used_; }
  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] const std::shared_ptr<const FileDescriptor>& file() const { return file_; }
  [[nodiscard]] const std::filesystem::path& path() const { return path_; }

  // Adds bytes to the buffer. Only `flush` hands all of them to the operating system.
  [[nodiscard]] StoreResult<void> put(std::string_view bytes);
  // `syncs` is the number of syncs of the file since it was opened.
  [[nodiscard]] StoreResult<void> flush(std::uint64_t syncs);

 private:
  std::shared_ptr<const FileDescriptor> file_;
  std::filesystem::path path_;
  std::uint64_t size_;
  std::uint64_t written_end_;  // all blocks up to this offset were written before
  std::uint64_t syncs_at_growth_ = 0;
  std::unique_ptr<char[]> buffer_;
  std::uint64_t begin_ = 0;  // offset of the buffer in the file, at the start of a page
  std::size_t used_ = 0;
};

}  // namespace starling
