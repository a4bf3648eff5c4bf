#include "client/kvctl/feed/read_position.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

namespace starling::cli {
namespace {

mode_t output_type() {
  struct stat status{};
  return ::fstat(STDOUT_FILENO, &status) == 0 ? status.st_mode & S_IFMT : 0;
}

// For a Unix socket the number includes overhead, which only delays the cursor.
std::uint64_t unread_output_bytes() {
  const mode_t type = output_type();
  int bytes = 0;
  if (type == S_IFIFO || type == S_IFSOCK) {
    ::ioctl(STDOUT_FILENO, type == S_IFIFO ? FIONREAD : TIOCOUTQ, &bytes);
  }
  return static_cast<std::uint64_t>(bytes);
}

}  // namespace

void ReadPosition::note_printed(std::uint64_t bytes, std::string cursor) {
  if (bytes == 0 && !marks_.empty()) {
    marks_.pop_back();
  }
  printed_bytes_ += bytes;
  marks_.push_back({printed_bytes_, std::move(cursor)});
}

std::optional<std::string> ReadPosition::take_cursor() {
  const std::uint64_t unread = unread_output_bytes();
  std::optional<std::string> cursor;
  if (is_reader_gone()) {  // checked second, because closing a socket empties it
    return cursor;
  }
  for (; !marks_.empty() && marks_.front().bytes + unread <= printed_bytes_; marks_.pop_front()) {
    cursor = std::move(marks_.front().cursor);
  }
  return cursor;
}

bool is_reader_gone(std::chrono::milliseconds timeout) {
  pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  return ::poll(&output, 1, static_cast<int>(timeout.count())) > 0;
}

bool sync_output() { return output_type() != S_IFREG || ::fdatasync(STDOUT_FILENO) == 0; }

}  // namespace starling::cli
