// One of several clients of a test server.
#pragma once

#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "tests/server/resp/test_server.h"

namespace starling::test {

// It sends requests without waiting for replies.
class Guest {
 public:
  explicit Guest(TestServer& redis)
      : redis_(redis), session_(std::make_unique<resp::Session>(redis.server, "guest", "server")) {}

  Guest& sends(std::string_view line) { return sends_at_once({line}); }
  // Sends several commands in one piece, like a pipeline.
  Guest& sends_at_once(std::initializer_list<std::string_view> lines) {
    std::string bytes;
    for (const std::string_view line : lines) {
      bytes += request(words(line));
    }
    session_->received(bytes);
    return *this;
  }
  // Returns the replies since the last call; empty if there are none.
  std::string hears() {
    // Long commands take several ticks.
    const HangGuard hang;
    do {
      hang.check();
      redis_.backend.end_tick();
      redis_.server.resume();
    } while (session_->is_blocked() && !session_->blocked().is_open_ended());
    return has_heard();
  }
  // The same, but without running ticks.
  std::string has_heard() {
    const std::string bytes = std::exchange(session_->output(), {});
    std::string text;
    for (ReplyReader reader(bytes); !reader.done();) {
      text += (text.empty() ? "" : " ") + reader.read();
    }
    return text;
  }
  [[nodiscard]] resp::Session& session() { return *session_; }
  void goes() { session_.reset(); }
  [[nodiscard]] std::string id() const { return std::to_string(session_->id()); }

 private:
  TestServer& redis_;
  std::unique_ptr<resp::Session> session_;
};

}  // namespace starling::test
