// The disk below RocksDB, with faults on purpose.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include "storage/rocksdb/files/table_reads.h"

namespace starling::test {

// Calls on files whose path contains a given text fail. Compactions can be delayed. All other calls
// use the real disk.
class FaultyFiles final : public rocksdb::FileSystemWrapper {
 public:
  enum class Call : std::uint8_t { read, write, sync };

  FaultyFiles() : FileSystemWrapper(FileSystem::Default()) {}
  const char* Name() const override { return "FaultyFiles"; }

  // After `after` successful calls, the next `times` calls fail with EIO. Each call of `fail`
  // replaces the one before.
  void fail(Call call, std::string path, std::size_t times = 1, std::size_t after = 0) {
    const std::lock_guard lock(mutex_);
    call_ = call;
    path_ = std::move(path);
    times_ = times;
    after_ = after;
    is_full_ = false;
  }
  // The next write fails with ENOSPC. Call it before that write can begin.
  void fail_with_full_disk(std::string path) {
    fail(Call::write, std::move(path));
    const std::lock_guard lock(mutex_);
    is_full_ = true;
  }
  [[nodiscard]] bool has_failed() {
    const std::lock_guard lock(mutex_);
    return times_ == 0 && !path_.empty();
  }
  // True if all successful calls of `fail` have happened.
  [[nodiscard]] bool has_reached_fault() {
    const std::lock_guard lock(mutex_);
    return after_ == 0;
  }
  // Delays compactions. Files in incoming/ are still written.
  void hold_compactions(bool hold) {
    const std::lock_guard lock(mutex_);
    hold_compactions_ = hold;
    released_.notify_all();
  }
  // Calls `action` before each sync of a new file, on the thread that syncs.
  void before_syncs(std::function<void()> action) {
    const std::lock_guard lock(mutex_);
    before_syncs_ = std::move(action);
  }
  static constexpr std::string_view compacted = "/state/*.sst";  // as a path for `fail`

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    const auto opened = target()->NewRandomAccessFile(path, options, file, debug);
    if (opened.ok()) {
      *file = std::make_unique<ReadFile>(std::move(*file), path, *this);
    }
    return opened;
  }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    const auto opened = target()->NewWritableFile(path, options, file, debug);
    if (opened.ok()) {
      *file = std::make_unique<WrittenFile>(std::move(*file), path, *this);
    }
    return opened;
  }
  // The wrapper would leave RocksDB's own logger to the real disk.
  rocksdb::IOStatus NewLogger(const std::string& path, const rocksdb::IOOptions& options,
                              std::shared_ptr<rocksdb::Logger>* logger,
                              rocksdb::IODebugContext* debug) override {
    // NOLINTNEXTLINE(bugprone-parent-virtual-call)
    return FileSystem::NewLogger(path, options, logger, debug);
  }

 private:
  [[nodiscard]] rocksdb::IOStatus before(Call call, const std::string& path) {
    std::unique_lock lock(mutex_);
    if (const auto action = before_syncs_; action && call == Call::sync) {
      lock.unlock();
      action();
      lock.lock();
    }
    const bool is_compacted =
        call == Call::write && path.ends_with(".sst") && path.find("/state/") != std::string::npos;
    released_.wait(lock, [&] { return !is_compacted || !hold_compactions_; });
    const bool meant = path_ == compacted ? is_compacted : path.find(path_) != std::string::npos;
    if (times_ == 0 || call != call_ || !meant) {
      return rocksdb::IOStatus::OK();
    }
    if (after_ > 0) {
      --after_;
      return rocksdb::IOStatus::OK();
    }
    --times_;
    return is_full_ ? rocksdb::IOStatus::NoSpace("While using " + path)
                    : rocksdb::IOStatus::IOError("While using " + path, "Input/output error");
  }

  class ReadFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
   public:
    ReadFile(std::unique_ptr<FSRandomAccessFile> file, std::string path, FaultyFiles& disk)
        : FSRandomAccessFileOwnerWrapper(std::move(file)), path_(std::move(path)), disk_(disk) {}
    rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size,
                           const rocksdb::IOOptions& options, rocksdb::Slice* result, char* scratch,
                           rocksdb::IODebugContext* debug) const override {
      auto status = disk_.before(Call::read, path_);
      return status.ok() ? target()->Read(offset, size, options, result, scratch, debug) : status;
    }

   private:
    std::string path_;
    FaultyFiles& disk_;
  };

  class WrittenFile final : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    WrittenFile(std::unique_ptr<FSWritableFile> file, std::string path, FaultyFiles& disk)
        : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), disk_(disk) {}
    rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
      auto status = disk_.before(Call::write, path_);
      return status.ok() ? target()->Append(data, options, debug) : status;
    }
    rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                             const rocksdb::DataVerificationInfo& /*verification*/,
                             rocksdb::IODebugContext* debug) override {
      return Append(data, options, debug);
    }
    // As on Linux, the written bytes stay in the page cache.
    rocksdb::IOStatus Sync(const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
      auto status = disk_.before(Call::sync, path_);
      return status.ok() ? target()->Sync(options, debug) : status;
    }
    rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options,
                            rocksdb::IODebugContext* debug) override {
      auto status = disk_.before(Call::sync, path_);
      return status.ok() ? target()->Fsync(options, debug) : status;
    }

   private:
    std::string path_;
    FaultyFiles& disk_;
  };

  std::mutex mutex_;
  std::condition_variable released_;
  std::function<void()> before_syncs_;
  Call call_ = Call::read;
  std::string path_;
  std::size_t times_ = 0;
  std::size_t after_ = 0;
  bool is_full_ = false;
  bool hold_compactions_ = false;
};

struct FaultyDisk {
  std::shared_ptr<FaultyFiles> files = std::make_shared<FaultyFiles>();
  std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(files);
};

// As if the page cache had nothing: a read that must not wait gets only the block cache.
inline rocksdb::Env* without_page_cache() {
  static const auto env = rocksdb::NewCompositeEnv(no_wait_file_system(0));
  return env.get();
}

}  // namespace starling::test
