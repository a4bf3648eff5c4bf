#include "storage/rocksdb/files/table_reads.h"

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <fcntl.h>
#include <string>
#include <sys/uio.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "storage/disk/small_file.h"

namespace starling {
namespace {

thread_local bool must_not_wait = false;

rocksdb::IOStatus would_wait() {
  return rocksdb::status_to_io_status(rocksdb::Status::Incomplete());
}

rocksdb::IOStatus status_of_errno(int error, const char* doing, const std::string& path) {
  const std::string what = fmt::format("While {} {}", doing, path);
  const std::string why = std::generic_category().message(error);
  return error == ENOENT ? rocksdb::IOStatus::PathNotFound(what, why)
                         : rocksdb::IOStatus::IOError(what, why);
}

// Replaces the class of RocksDB, which hides its file descriptor.
class TableFile final : public rocksdb::FSRandomAccessFile {
 public:
  TableFile(FileDescriptor file, std::string path, std::size_t max_no_wait_bytes)
      : file_(std::move(file)), path_(std::move(path)), max_no_wait_bytes_(max_no_wait_bytes) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions&,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext*) const override {
    *result = {scratch, 0};
    return must_not_wait ? read_cached(offset, {scratch, size}, *result)
                         : read(offset, {scratch, size}, *result);
  }
  rocksdb::IOStatus Prefetch(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions&,
                             rocksdb::IODebugContext*) override {
    if (!must_not_wait) {
      (void)::readahead(file_.get(), static_cast<off_t>(offset), size);
    }
    return rocksdb::IOStatus::OK();
  }
  void Hint(AccessPattern pattern) override {
    (void)::posix_fadvise(file_.get(), 0, 0,
                          pattern == kRandom       ? POSIX_FADV_RANDOM
                          : pattern == kSequential ? POSIX_FADV_SEQUENTIAL
                                                   : POSIX_FADV_NORMAL);
  }

 private:
  // The result is shorter than the buffer only at the end of the file.
  rocksdb::IOStatus read(std::uint64_t offset, iovec buffer, rocksdb::Slice& result) const {
    char* const bytes = static_cast<char*>(buffer.iov_base);
    std::size_t done = 0;
    while (done < buffer.iov_len) {
      const ssize_t got = ::pread(file_.get(), bytes + done, buffer.iov_len - done,
                                  static_cast<off_t>(offset + done));
      if (got > 0) {
        done += static_cast<std::size_t>(got);
      } else if (got == 0) {
        break;
      } else if (errno != EINTR) {
        return status_of_errno(errno, "reading", path_);
      }
    }
    result = {bytes, done};
    return rocksdb::IOStatus::OK();
  }

  // Errors and the end of the file are left to the read that waits.
  rocksdb::IOStatus read_cached(std::uint64_t offset, iovec buffer, rocksdb::Slice& result) const {
    if (buffer.iov_len > max_no_wait_bytes_.load(std::memory_order_relaxed)) {
      return would_wait();
    }
    const ssize_t got = ::preadv2(file_.get(), &buffer, 1, static_cast<off_t>(offset), RWF_NOWAIT);
    if (got < 0 && errno == EOPNOTSUPP) {
      max_no_wait_bytes_.store(0, std::memory_order_relaxed);
    }
    if (std::cmp_not_equal(got, buffer.iov_len)) {
      return would_wait();
    }
    result = {static_cast<char*>(buffer.iov_base), buffer.iov_len};
    return rocksdb::IOStatus::OK();
  }

  FileDescriptor file_;
  std::string path_;
  mutable std::atomic<std::size_t> max_no_wait_bytes_;
};

class NoWaitFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  explicit NoWaitFileSystem(std::size_t max_bytes)
      : FileSystemWrapper(FileSystem::Default()), max_bytes_(max_bytes) {}
  const char* Name() const override { return "NoWaitFileSystem"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions&,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext*) override {
    if (must_not_wait) {
      return would_wait();
    }
    FileDescriptor opened(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!opened.is_open()) {
      return status_of_errno(errno, "opening", path);
    }
    *file = std::make_unique<TableFile>(std::move(opened), path, max_bytes_);
    return rocksdb::IOStatus::OK();
  }

 private:
  std::size_t max_bytes_;
};

}  // namespace

NoWaitScope::NoWaitScope(bool is_active) : was_active_(std::exchange(must_not_wait, is_active)) {}
NoWaitScope::~NoWaitScope() { must_not_wait = was_active_; }

std::shared_ptr<rocksdb::FileSystem> no_wait_file_system(std::size_t max_bytes) {
  return std::make_shared<NoWaitFileSystem>(max_bytes);
}

}  // namespace starling
