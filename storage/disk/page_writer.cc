#include "storage/disk/page_writer.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "common/try.h"

namespace starling {
namespace {

constexpr std::size_t buffer_size = 16 * page_size;
constexpr std::uint64_t ahead = 256 << 10;
constexpr std::uint64_t many_syncs = 4;  // per page

}  // namespace

PageWriter::PageWriter(std::shared_ptr<const FileDescriptor> file, std::filesystem::path path,
                       std::uint64_t size, bool written)
    : file_(std::move(file)),
      path_(std::move(path)),
      size_(size),
      written_end_(written ? size : 0),
      buffer_(std::make_unique_for_overwrite<char[]>(buffer_size)) {}

StoreResult<void> PageWriter::put(std::string_view bytes) {
  while (!bytes.empty()) {
    const std::size_t size = std::min(bytes.size(), buffer_size - used_);
    std::memcpy(buffer_.get() + used_, bytes.data(), size);
    bytes.remove_prefix(size);
    used_ += size;
    if (used_ == buffer_size) {
      TRY(write_part(*file_, path_, begin_, {buffer_.get(), used_}));
      begin_ += used_;
      used_ = 0;
    }
  }
  return {};
}

StoreResult<void> PageWriter::flush(std::uint64_t syncs) {
  const std::size_t size = whole_pages(used_);
  std::memset(buffer_.get() + used_, 0, size - used_);
  TRY(write_part(*file_, path_, begin_, {buffer_.get(), size}));
  const std::uint64_t end = begin_ + size;
  const std::size_t full = used_ / page_size * page_size;
  std::memmove(buffer_.get(), buffer_.get() + full, used_ - full);
  begin_ += full;
  used_ -= full;
  if (end <= written_end_) {
    return {};
  }
  written_end_ = end;
  if (syncs - std::exchange(syncs_at_growth_, syncs) < many_syncs) {
    return {};
  }
  // Write page by page. The page cache keeps a large write as one piece, and a later write of a few
  // bytes into a large piece costs four times as much [Linux 6.18].
  static constexpr std::array<char, page_size> zeros{};
  for (const std::uint64_t enough = std::min(size_, end + ahead); written_end_ < enough;
       written_end_ += zeros.size()) {
    TRY(write_part(*file_, path_, written_end_, {zeros.data(), zeros.size()}));
  }
  return {};
}

}  // namespace starling
