// The parts that the TLS connections of one event loop share: a buffer and their deadlines.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>

#include "common/tls/channel.h"
#include "server/net/socket_set.h"

namespace starling::net {

// Ends handshakes that take too long, and bounds their number. An unfinished handshake takes 20
// KiB, or 100 if the other end sends long messages.
// Runs on: the loop's thread.
class TlsLoop {
 public:
  struct Limits {
    std::chrono::milliseconds timeout{10'000};  // for a handshake
    std::size_t handshakes = 1024;              // at one time; further ones end the oldest
  };

  // A connection with a deadline.
  class PendingConnection {
   public:
    PendingConnection() = default;
    PendingConnection(const PendingConnection&) = delete;
    PendingConnection& operator=(const PendingConnection&) = delete;
    virtual ~PendingConnection() = default;
    virtual void too_late() = 0;
    // The loop is destroyed while the handshake is under way. It makes no further calls.
    virtual void loop_ends() = 0;

   protected:
    [[nodiscard]] bool is_watched() const { return watched_; }

   private:
    friend class TlsLoop;
    std::list<PendingConnection*>::iterator place_;
    std::chrono::steady_clock::time_point deadline_;
    bool watched_ = false;
  };

  TlsLoop(asio::io_context& context, Limits limits);
  TlsLoop(const TlsLoop&) = delete;
  TlsLoop& operator=(const TlsLoop&) = delete;
  ~TlsLoop();

  // Calls `too_late` once, after the timeout has passed or when there are too many handshakes.
  void watch(PendingConnection& pending);
  void forget(PendingConnection& pending);
  void post(std::move_only_function<void()> task);

  // The decrypted bytes of one read. The content is valid for one read only.
  using Plain = std::array<char, tls::Channel::room_for(sizeof(SocketSet::ReadBuffer) + 16)>;
  [[nodiscard]] Plain& buffer();

 private:
  void arm();

  asio::io_context& context_;
  Limits limits_;
  asio::steady_timer timer_;
  std::list<PendingConnection*> pending_;  // the first has the earliest deadline
  std::unique_ptr<Plain> buffer_;          // exists from the first use on
};

}  // namespace starling::net
