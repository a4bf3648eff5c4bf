// One end of a TLS connection, without a socket: bytes in, bytes out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "common/tls/context.h"

namespace starling::tls {

// The owner passes on the bytes that it reads from the socket, and sends those in `output`.
// Runs on: one thread at a time.
class Channel {
 public:
  enum class State : std::uint8_t {
    greeting,  // the handshake is not finished
    open,
    ended,  // the other end sends no more bytes, but may still read
    failed  // send `output`, which has an alert for the other end, and close
  };

  // The server end of a connection.
  [[nodiscard]] static Channel accept(const Context& context);
  // The client end; `output` has its first message. `host` is a DNS name or an IP
  // address that the certificate of the other end must have. If it is empty, only the rules of the
  // context apply.
  [[nodiscard]] static Channel connect(const Context& context, const std::string& host);
  Channel(Channel&&) noexcept;
  Channel& operator=(Channel&&) noexcept;
  ~Channel();

  // Decrypts bytes of the other end into `plain` and returns their number. `plain` must have room
  // for `room_for(bytes.size())`.
  [[nodiscard]] std::size_t read(std::string_view bytes, std::span<char> plain);
  [[nodiscard]] static constexpr std::size_t room_for(std::size_t bytes) {
    constexpr std::size_t record = 17 << 10;  // an incomplete TLS record may be buffered
    return bytes + record;
  }
  // Encrypts bytes into `output`. Call it only while the channel is open or ended.
  void write(std::string_view plain);
  // Tells the other end that no more bytes will follow.
  void finish();

  [[nodiscard]] State state() const;
  // Bytes for the other end. The owner removes those that it sends.
  [[nodiscard]] std::string& output();
  // The reason of a failure: the second half of a sentence about the other end, such as "refuses
  // our certificate: it has expired".
  [[nodiscard]] const std::string& error() const;
  // True once a byte of TLS has arrived. After a failure, false means that the other end may not
  // speak TLS.
  [[nodiscard]] bool heard_tls() const;
  // Two reasons for which this end rejects the certificate of the other one.
  [[nodiscard]] bool has_unknown_ca() const;
  [[nodiscard]] bool has_hostname_mismatch() const;

 private:
  struct Impl;
  explicit Channel(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

// True if a connection that begins with this byte speaks TLS. No frame of our protocols and no
// request of Redis's or HTTP begins so.
[[nodiscard]] constexpr bool is_hello(char first) { return first == '\x16'; }

}  // namespace starling::tls
