// Frames: the envelope of each message on a socket. docs/internals/peer-protocol.md describes these
// bytes.
//
//   u32 little endian   length of the body; a multiple of 8, at least 16
//   u32 little endian   checksum: the low 32 bits of XXH3-64 of the body
//   body                one Cap'n Proto message of one segment, its segment table included
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace starling::wire {

inline constexpr std::size_t frame_header_size = 8;
inline constexpr std::size_t min_frame_body = 16;  // a segment table and a root pointer

// Limits on the size of a body, one per listener and stage. They bound the memory that an unknown
// sender can make us use. An entry of `max_entry_size` and its headers fit into `max_frame_body`.
inline constexpr std::size_t max_frame_body = 80u << 20;
inline constexpr std::size_t max_client_hello_body = 64u << 10;  // before the client's hello
// Before the peer's hello. A Hello carries version vectors and the hashes of all origins that are
// not sealed yet, so it may be much larger than a client's hello.
inline constexpr std::size_t max_peer_hello_body = 1u << 20;

enum class FrameError : std::uint8_t {
  bad_length,   // zero, too short or not a multiple of 8: not our protocol
  too_large,    // over the limit of this listener
  bad_checksum  // the bytes changed in transit
};
[[nodiscard]] std::string_view message(FrameError error);

// Writes the header of a frame. The body must already be there, after `frame_header_size` bytes.
void seal_frame(std::string& frame);

// Returns a frame that contains `body`, whose size must be a multiple of 8.
[[nodiscard]] std::string encode_frame(std::string_view body);

// Splits a stream of bytes into bodies. The reader does not trust the length that a header claims:
// it reserves at most as much as an earlier body has really had. After an error the next frame
// cannot be found. The reader then stays failed, and the connection must be closed.
//
// Usage: feed the bytes that were read, call next() until it returns nothing, then read again. If
// next() is not called, the bytes stay in memory.
class FrameReader {
 public:
  // Reserves for a frame at most the size of the longest earlier one, up to `max_reserved` bytes.
  // `buffered` does not count the reserved memory.
  explicit FrameReader(std::size_t max_body, std::size_t max_reserved = 0)
      : max_body_(max_body), max_reserved_(max_reserved) {}

  // Applies from the next frame on. Listeners raise the limit after the hello.
  void set_max_body(std::size_t max_body) { max_body_ = max_body; }

  void feed(std::string_view bytes);

  // Returns the next complete body, with a verified checksum and aligned for decode_peer and
  // decode_client. Returns nothing if more bytes are needed. The view is valid until the next call
  // of next or feed.
  [[nodiscard]] std::expected<std::optional<std::string_view>, FrameError> next();

  // Removes and returns the bytes behind the last body, if the stream changes its format there.
  [[nodiscard]] std::string take_rest();

  // Bytes that were fed but not yet returned. If this is not zero at the end of the stream, the
  // stream ended inside a frame.
  [[nodiscard]] std::size_t buffered() const { return buffer_.size() - consumed_; }
  [[nodiscard]] std::size_t capacity() const { return buffer_.capacity(); }

 private:
  [[nodiscard]] std::unexpected<FrameError> fail(FrameError error);
  void drop_consumed();

  std::size_t max_body_;
  std::size_t max_reserved_;
  // The length of a frame is a multiple of 8, so every body has the alignment of the buffer.
  std::string buffer_;
  std::size_t consumed_ = 0;
  std::size_t longest_body_ = 0;  // so far, up to `max_reserved_`
  std::optional<FrameError> error_;
};

}  // namespace starling::wire
