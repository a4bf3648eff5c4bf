// The interface between a session and its socket. It is free of Asio, so tests need no sockets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace starling::net {

// For the log, after `ConnectionHandler::abandoned`.
inline constexpr std::string_view abandoned_text =
    "the client had given up while this node stood still, so its requests did not run";

// The session of a connection. All calls come on the main thread. Of the functions of Connection,
// only `flush` may call the handler before it returns.
class ConnectionHandler {
 public:
  ConnectionHandler() = default;
  ConnectionHandler(const ConnectionHandler&) = delete;
  ConnectionHandler& operator=(const ConnectionHandler&) = delete;
  virtual ~ConnectionHandler() = default;

  // New bytes from the socket. The view is valid only during the call.
  virtual void received(std::string_view bytes) = 0;
  // The other side has closed its sending direction. It may still read.
  virtual void ended() = 0;
  // The same, while reading is paused. There may be unread bytes before the end.
  virtual void hung_up() {}
  // The connection failed. The handler gets no further calls.
  virtual void broken() = 0;
  // The socket has taken all bytes that had to wait for it.
  virtual void sent_all() {}
  // The TLS handshake of a connection that this node has made is finished. The handler may pass
  // the connection on: another call of `start` replaces the handler.
  virtual void secured() {}
  // True if the other side sends requests and repeats them elsewhere when no reply comes. Requests
  // that it has given up are not passed on; the handler gets `abandoned` instead.
  [[nodiscard]] virtual bool serves_client() const { return false; }
  // Like `broken`, if the connection was closed with such requests in it.
  virtual void abandoned() { broken(); }
};

// Runs on: main thread.
class Connection {
 public:
  Connection() = default;
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  virtual ~Connection() = default;  // closes at once

  // Begins to read and to call `handler`. The handler must live until the connection is closed.
  virtual void start(ConnectionHandler& handler) = 0;
  // Buffers the bytes until `flush`, so that each tick makes one write to the socket. Bytes that
  // the socket does not take at once are sent later. The session checks `unsent` to bound them.
  virtual void write(std::string_view bytes) = 0;
  // The same, but moves the buffer instead of copying it. `bytes` is empty afterwards.
  virtual void hand_over(std::string& bytes) = 0;
  // Like `write`, for bytes that other connections send, too. It may keep the pointer.
  virtual void share(const std::shared_ptr<const std::string>& bytes) { write(*bytes); }
  virtual void flush() = 0;
  // Writes and flushes. `bytes` is empty afterwards. It may keep its memory for the next bytes, and
  // the caller decides for how long.
  virtual void send(std::string& bytes) {
    constexpr std::size_t max_copied = 64 << 10;
    if (bytes.size() > max_copied) {
      hand_over(bytes);
    } else {
      write(bytes);
      bytes.clear();
    }
    flush();
  }
  [[nodiscard]] virtual std::size_t unsent() const = 0;
  // Requests a call of `sent_all`, even if the socket takes all unsent bytes at once.
  virtual void call_when_sent() {}
  // During a call of `received`: the bytes have waited since this moment (monotonic) at the
  // longest. 0: unknown.
  [[nodiscard]] virtual std::uint64_t ready_since_us() const { return 0; }
  // The bytes that have arrived and that the session has not received yet.
  [[nodiscard]] virtual std::size_t unread() const { return 0; }
  // True if a client has closed its socket, so that output is discarded. The handler still gets the
  // bytes that had arrived, and then `ended`.
  [[nodiscard]] virtual bool is_reset() const { return false; }
  virtual void pause_reading() = 0;
  virtual void resume_reading() = 0;
  // Sends the unsent bytes and then closes the sending direction. Goes on reading, because closing
  // a socket with unread bytes could discard our last message. The handler gets only `ended` and
  // `broken`.
  virtual void finish() = 0;
  // Closes the socket at once. The handler gets no further calls.
  virtual void close() = 0;
  // The addresses of both ends, as HOST:PORT.
  [[nodiscard]] virtual const std::string& remote() const = 0;
  [[nodiscard]] virtual const std::string& local() const = 0;
  // The reason why the connection broke, if it is known. It begins with a verb: "refuses our
  // certificate: it has expired".
  [[nodiscard]] virtual std::string_view failure() const { return {}; }
  // True if the other end has sent TLS.
  [[nodiscard]] virtual bool speaks_tls() const { return false; }
};

}  // namespace starling::net
