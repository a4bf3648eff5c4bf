#include "common/file/atomic_file.h"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/try.h"

namespace starling {
namespace {

std::unexpected<std::error_code> failure(int error = errno) {
  return std::unexpected(std::error_code(error, std::generic_category()));
}

// Locks an open file, and checks that it still has this name. A file system may have no locks.
bool take_lock(int file, const std::string& path) {
  struct stat open{};
  struct stat named{};
  return (::flock(file, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) &&
         ::fstat(file, &open) == 0 && ::lstat(path.c_str(), &named) == 0 &&
         open.st_ino == named.st_ino;
}

}  // namespace

std::expected<AtomicFile, std::error_code> AtomicFile::create(std::string path,
                                                              std::string temporary, mode_t mode) {
  remove_if_abandoned(temporary);
  const int file = ::open(temporary.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (file < 0) {
    return failure();
  }
  if (!take_lock(file, temporary)) {
    ::close(file);
    return failure(EEXIST);
  }
  return AtomicFile(std::move(path), std::move(temporary), file);
}

AtomicFile::~AtomicFile() {
  if (file_ >= 0) {
    (void)::unlink(temporary_.c_str());  // while the lock is held
    ::close(file_);
  }
}

FileResult AtomicFile::append(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file_, bytes.data(), bytes.size());
    if (written > 0) {
      bytes.remove_prefix(static_cast<std::size_t>(written));
    } else if (written == 0 || errno != EINTR) {
      return failure(written == 0 ? ENOSPC : errno);
    }
  }
  return {};
}

FileResult AtomicFile::commit() {
  if (::fsync(file_) != 0 || ::rename(temporary_.c_str(), path_.c_str()) != 0) {
    return failure();
  }
  ::close(std::exchange(file_, -1));
  const FileResult synced =
      fsync_directory(path_.contains('/') ? path_.substr(0, path_.rfind('/') + 1) : ".");
  // A directory without read permission cannot be synced, nor can those of some file systems.
  const bool is_unsupported =
      !synced && (synced.error().value() == EACCES || synced.error().value() == EINVAL);
  return is_unsupported ? FileResult() : synced;
}

FileResult write_file_atomically(const std::string& path, std::string_view bytes, mode_t mode) {
  auto file = TRY(AtomicFile::create(path, path + ".tmp", mode));
  const FileResult written = file.append(bytes);
  return written ? file.commit() : written;
}

void remove_if_abandoned(const std::string& temporary) {
  const int file = ::open(temporary.c_str(), O_RDWR | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW);
  if (file < 0 ? errno != ENOENT : take_lock(file, temporary)) {
    (void)::unlink(temporary.c_str());
  }
  if (file >= 0) {
    ::close(file);
  }
}

FileResult fsync_directory(const std::string& directory) {
  const int file = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (file < 0) {
    return failure();
  }
  FileResult synced = ::fsync(file) == 0 ? FileResult() : failure();
  ::close(file);
  return synced;
}

}  // namespace starling
