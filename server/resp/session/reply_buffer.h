// The output of a session.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "server/resp/protocol/reply_writer.h"

namespace starling::resp {

// CLIENT REPLY. `skip_next` holds during CLIENT REPLY SKIP, and `skip` for the request after it.
enum class ReplyMode : std::uint8_t { on, off, skip_next, skip };

[[nodiscard]] inline std::string reply_too_large(std::size_t max_bytes) {
  return "the reply would have more than " + std::to_string(max_bytes) +
         " bytes; ask for less at a time";
}

// Replies and push messages that the listener has not taken yet. A reply is open from `begin` to
// `commit` or `cancel`. Push messages wait meanwhile, so that they never split a reply.
class ReplyBuffer {
 public:
  ReplyBuffer() = default;
  ReplyBuffer(const ReplyBuffer&) = delete;
  ReplyBuffer& operator=(const ReplyBuffer&) = delete;

  [[nodiscard]] ReplyWriter& writer() { return writer_; }
  [[nodiscard]] Protocol protocol() const { return writer_.protocol(); }
  [[nodiscard]] std::string& bytes() { return bytes_; }
  [[nodiscard]] const std::string& bytes() const { return bytes_; }
  [[nodiscard]] std::size_t unsent_bytes() const { return bytes_.size() + deferred_.size(); }

  [[nodiscard]] ReplyMode mode() const { return mode_; }
  void set_mode(ReplyMode mode) { mode_ = mode; }
  [[nodiscard]] bool is_muted() const {
    return mode_ == ReplyMode::off || mode_ == ReplyMode::skip;
  }

  void push(std::string_view message) {
    (is_open_ || holds_pushes_ ? deferred_ : bytes_).append(message);
  }
  // They also wait while this is on, until the end of the next reply.
  void set_holds_pushes(bool is_on) { holds_pushes_ = is_on; }

  void begin(std::size_t max_bytes) {
    is_open_ = true;
    start_ = bytes_.size();
    writer_.limit(max_bytes);
  }
  [[nodiscard]] bool is_open() const { return is_open_; }
  // Adds a reply that was written elsewhere.
  void adopt(std::string reply) {
    if (bytes_.empty()) {
      bytes_.swap(reply);
    } else {
      bytes_.append(reply);
    }
  }
  // Empties the open reply.
  void rewind() { bytes_.resize(start_); }
  void replace_with_error(std::string_view error, std::size_t max_bytes) {
    rewind();
    if (writer_.overflowed()) {
      bytes_.shrink_to_fit();
    }
    writer_.limit(max_bytes);
    writer_.error(error);
  }
  // Returns the number of bytes that the output has gained since `begin`.
  std::size_t commit() {
    is_muted() ? cancel() : close();
    if (mode_ == ReplyMode::skip) {
      mode_ = ReplyMode::on;
    } else if (mode_ == ReplyMode::skip_next) {
      mode_ = ReplyMode::skip;
    }
    return bytes_.size() - start_;
  }
  void cancel() {
    rewind();
    close();
  }

 private:
  void close() {
    is_open_ = false;
    if (!deferred_.empty() && !holds_pushes_) {
      bytes_.append(std::exchange(deferred_, {}));
    }
  }

  std::string bytes_;
  ReplyWriter writer_{bytes_};
  std::string deferred_;   // push messages
  std::size_t start_ = 0;  // of the open reply in `bytes_`
  bool is_open_ = false;
  bool holds_pushes_ = false;
  ReplyMode mode_ = ReplyMode::on;
};

}  // namespace starling::resp
