#include "storage/disk/small_file.h"

#include <cerrno>
#include <fcntl.h>
#include <unistd.h>

#include "common/file/atomic_file.h"
#include "common/try.h"
#include "storage/disk/errors.h"

namespace starling {
namespace {

StoreResult<void> store_result(const FileResult& result, std::string_view doing,
                               const std::filesystem::path& path) {
  if (!result) {
    return std::unexpected(error_from_errno(doing, path, result.error().value()));
  }
  return {};
}

}  // namespace

FileDescriptor::~FileDescriptor() {
  if (fd_ >= 0) {
    ::close(fd_);
  }
}

StoreResult<FileDescriptor> open_file(const std::filesystem::path& path, int flags) {
  FileDescriptor file(::open(path.c_str(), flags | O_CLOEXEC, 0644));
  if (!file.is_open()) {
    return std::unexpected(error_from_errno("opening", path));
  }
  return file;
}

StoreResult<void> remove_file(const std::filesystem::path& path) {
  if (::unlink(path.c_str()) != 0) {
    return std::unexpected(error_from_errno("removing", path));
  }
  return {};
}

StoreResult<std::string> read_small_file(const std::filesystem::path& path, std::size_t limit) {
  const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.is_open()) {
    return std::unexpected(error_from_errno("opening", path));
  }
  return read_part(file, path, 0, limit);
}

StoreResult<std::string> read_part(const FileDescriptor& file, const std::filesystem::path& path,
                                   std::uint64_t offset, std::size_t size) {
  std::string bytes;
  TRY(read_into(bytes, file, path, offset, size));
  return bytes;
}

StoreResult<void> read_into(std::string& out, const FileDescriptor& file,
                            const std::filesystem::path& path, std::uint64_t offset,
                            std::size_t size) {
  bool failed = false;
  const std::size_t before = out.size();
  out.resize_and_overwrite(before + size, [&](char* to, std::size_t /*room*/) {
    std::size_t read = 0;
    while (read < size) {
      const ssize_t some =
          ::pread(file.get(), to + before + read, size - read, static_cast<off_t>(offset + read));
      failed = some < 0 && errno != EINTR;
      if (failed || some == 0) {
        break;
      }
      read += some > 0 ? static_cast<std::size_t>(some) : 0;
    }
    return before + read;
  });
  if (failed) {
    return std::unexpected(error_from_errno("reading", path));
  }
  return {};
}

StoreResult<void> write_part(const FileDescriptor& file, const std::filesystem::path& path,
                             std::uint64_t offset, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written =
        ::pwrite(file.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (written < 0 && errno == EINTR) {
      continue;
    }
    if (written <= 0) {
      return std::unexpected(error_from_errno("writing", path));
    }
    bytes.remove_prefix(static_cast<std::size_t>(written));
    offset += static_cast<std::uint64_t>(written);
  }
  return {};
}

StoreResult<void> write_small_file(const std::filesystem::path& path, std::string_view bytes,
                                   const std::function<void()>& before_rename) {
  const std::string temporary = path.string() + ".tmp";
  auto file = AtomicFile::create(path, temporary, 0644);
  if (!file) {
    return store_result(std::unexpected(file.error()), "creating", temporary);
  }
  if (const FileResult written = file->append(bytes); !written) {
    return store_result(written, "writing", temporary);
  }
  if (before_rename) {
    before_rename();
  }
  return store_result(file->commit(), "replacing", path);
}

StoreResult<void> sync_directory(const std::filesystem::path& directory) {
  return store_result(fsync_directory(directory), "syncing directory", directory);
}

}  // namespace starling
