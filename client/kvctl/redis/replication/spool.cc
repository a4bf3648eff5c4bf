#include "client/kvctl/redis/replication/spool.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <unistd.h>

#include "client/kvctl/os/temporary_file.h"

namespace starling::migration {

Spool::~Spool() {
  if (file_ >= 0) {
    (void)::close(file_);
  }
}

bool Spool::append(std::string_view bytes) {
  const std::lock_guard lock(mutex_);
  if (file_ < 0) {
    file_ = open_temporary_file();
  }
  while (!bytes.empty() && error_.empty()) {
    const ssize_t wrote =
        file_ < 0 ? -1 : ::pwrite(file_, bytes.data(), bytes.size(), static_cast<off_t>(written_));
    if (wrote > 0) {
      bytes.remove_prefix(static_cast<std::size_t>(wrote));
      written_ += static_cast<std::uint64_t>(wrote);
    } else if (errno != EINTR) {
      error_ = std::string("cannot write a temporary file: ") + std::strerror(errno) +
               "; set TMPDIR to a directory with more space";
    }
  }
  changed_.notify_all();
  return error_.empty();
}

void Spool::finish() {
  const std::lock_guard lock(mutex_);
  finished_ = true;
  changed_.notify_all();
}

std::size_t Spool::read(char* to, std::size_t size, std::chrono::milliseconds timeout) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, timeout,
                    [&] { return read_ < written_ || finished_ || !error_.empty(); });
  if (read_ == written_) {
    return 0;
  }
  const std::size_t part = std::min<std::uint64_t>(size, written_ - read_);
  const ssize_t got = ::pread(file_, to, part, static_cast<off_t>(read_));
  if (got <= 0) {
    error_ = std::string("cannot read a temporary file: ") + std::strerror(errno);
    return 0;
  }
  read_ += static_cast<std::uint64_t>(got);
  constexpr std::uint64_t worth_a_cut = 16u << 20;
  if (read_ == written_ && written_ >= worth_a_cut && ::ftruncate(file_, 0) == 0) {
    read_ = 0;
    written_ = 0;
  }
  return static_cast<std::size_t>(got);
}

bool Spool::is_complete() {
  const std::lock_guard lock(mutex_);
  return finished_;
}

bool Spool::is_finished() {
  const std::lock_guard lock(mutex_);
  return finished_ && read_ == written_;
}

std::string Spool::error() {
  const std::lock_guard lock(mutex_);
  return error_;
}

}  // namespace starling::migration
