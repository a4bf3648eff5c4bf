// Waits for all sockets of an event loop with one epoll(7) instance.
//
// Asio re-arms epoll each time it waits for a socket. That costs one more system call for each
// command than Redis makes (decision 0043). Here a socket stays armed until its events are no
// longer wanted. Asio sees the whole set as one descriptor.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <sys/epoll.h>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>

#include "server/net/read_coalescing.h"

namespace starling::net {

// Runs on: the loop's thread.
class SocketSet {
 public:
  // A socket of the set.
  class Member {
   public:
    Member() = default;
    Member(const Member&) = delete;
    Member& operator=(const Member&) = delete;
    virtual ~Member() = default;

    // `events` has some of EPOLLIN, EPOLLOUT and EPOLLRDHUP. An error or a hang-up sets all, and
    // the next read or write returns the error. The call repeats each iteration (level-triggered)
    // until the member reads or writes, or no longer wants the event.
    virtual void ready(std::uint32_t events) = 0;

   private:
    friend SocketSet;
    ReadCoalescing::Socket coalescing_;
  };

  explicit SocketSet(asio::io_context& context);

  // Sets the events that a socket waits for. 0 removes the socket.
  // `before` is the previous value.
  void want(Member& member, int socket, std::uint32_t before, std::uint32_t events);

  // During a call of `ready`, schedules `task` to run right after the last ready socket of this
  // iteration and returns true. At other times returns false and leaves `task` alone.
  [[nodiscard]] bool run_behind_turn(std::move_only_function<void()>& task);

  // All sockets that were ready before this moment (monotonic) were served in earlier iterations.
  // So the bytes that are read now have waited since then at the longest, unless an earlier
  // iteration has left them in their socket.
  [[nodiscard]] std::uint64_t ready_since_us() const { return ready_since_us_; }

  // The read buffer that all sockets of the loop share. Its content is valid for one read only.
  using ReadBuffer = std::array<char, 64 << 10>;
  [[nodiscard]] ReadBuffer& buffer() { return *buffer_; }

 private:
  void wait();
  [[nodiscard]] bool take_turn();
  void note_turn(std::uint64_t now_us);
  void gather();

  asio::posix::stream_descriptor epoll_;
  std::unique_ptr<ReadBuffer> buffer_ = std::make_unique<ReadBuffer>();
  std::array<epoll_event, 128> events_{};
  std::span<epoll_event> untold_;  // events of this iteration that are not delivered yet
  bool in_turn_ = false;
  std::size_t sockets_ = 0;
  bool is_idle_ = true;                        // no socket was ready after the last iteration
  std::uint64_t awake_since_us_ = 0;           // when the first iteration after that began
  std::array<std::uint64_t, 128> began_us_{};  // of the latest iterations
  std::uint64_t turns_ = 0;
  std::uint64_t ready_since_us_ = 0;
  std::size_t first_ = 0;  // the place of the socket that begins an iteration under load
  std::vector<std::move_only_function<void()>> behind_;
  ReadCoalescing coalescing_;
};

}  // namespace starling::net
