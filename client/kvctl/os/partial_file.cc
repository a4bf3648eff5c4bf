#include "client/kvctl/os/partial_file.h"

#include <cerrno>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

namespace starling::backup {
namespace {

// Locks an open file, and checks that it still has this name. A file system may have no locks.
bool take_lock(int file, const std::string& path) {
  struct stat open{};
  struct stat named{};
  return (::flock(file, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) &&
         ::fstat(file, &open) == 0 && ::lstat(path.c_str(), &named) == 0 &&
         open.st_ino == named.st_ino;
}

// So that the new name survives a power cut, too.
bool sync_directory_of(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path();
  const int directory = ::open(parent.empty() ? "." : parent.c_str(), O_RDONLY | O_CLOEXEC);
  const bool synced = directory >= 0 && ::fsync(directory) == 0;
  if (directory >= 0) {
    ::close(directory);
  }
  return synced;
}

}  // namespace

std::string partial_name(const std::string& path) {
  const std::filesystem::path whole(path);
  return whole.parent_path() / ("." + whole.filename().string() + std::string(partial_ending));
}

void remove_if_abandoned(const std::string& partial) {
  const int file = ::open(partial.c_str(), O_RDWR | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW);
  if (file < 0 ? errno != ENOENT : take_lock(file, partial)) {
    (void)::unlink(partial.c_str());
  }
  if (file >= 0) {
    ::close(file);
  }
}

std::expected<PartialFile, int> PartialFile::create(std::string path, mode_t mode) {
  const std::string partial = partial_name(path);
  remove_if_abandoned(partial);
  const int file = ::open(partial.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  if (file < 0) {
    return std::unexpected(errno);
  }
  if (!take_lock(file, partial)) {
    ::close(file);
    return std::unexpected(EEXIST);
  }
  return PartialFile(std::move(path), file);
}

PartialFile::~PartialFile() {
  if (file_ >= 0) {
    (void)::unlink(partial_name(path_).c_str());  // while the lock is held
    ::close(file_);
  }
}

bool PartialFile::finish() {
  if (::fsync(file_) != 0 || ::rename(partial_name(path_).c_str(), path_.c_str()) != 0) {
    return false;
  }
  removal_.reset();  // the partial name is free for others
  ::close(std::exchange(file_, -1));
  return sync_directory_of(path_);
}

}  // namespace starling::backup
