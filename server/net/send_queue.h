// The bytes that a socket has not taken yet.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <sys/uio.h>

namespace starling::net {

// A list of blocks that other queues may share, and a buffer for the bytes after them. The session
// bounds the size. Runs on: the thread of the socket.
class SendQueue {
 public:
  void append(std::string_view bytes) { tail_.append(bytes); }
  // Takes the buffer itself if that saves a copy.
  void take(std::string bytes);
  void share(std::shared_ptr<const std::string> block);

  [[nodiscard]] std::size_t size() const { return block_bytes_ + tail_.size() - sent_; }
  [[nodiscard]] bool empty() const { return size() == 0; }
  // Fills `pieces` with the first bytes, and returns the used part. The queue must not be empty.
  [[nodiscard]] std::span<iovec> front(std::span<iovec> pieces) const;
  void drop_front(std::size_t bytes);

 private:
  std::list<std::shared_ptr<const std::string>> blocks_;  // an empty deque would take memory
  std::size_t block_bytes_ = 0;
  std::string tail_;
  std::size_t sent_ = 0;  // of the first block, or else of the tail
};

}  // namespace starling::net
