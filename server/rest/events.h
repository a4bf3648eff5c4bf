// Writes subscriptions and the change feed as server-sent events (docs/guide/http.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace starling::rest {

inline constexpr std::string_view heartbeat_event = ":\n\n";  // a comment, which clients ignore

// Appends "data: message,chat,hello" for each reply of a subscriber. CR and LF become \r and \n,
// because a line break would begin another event. False unless `replies` are whole arrays.
[[nodiscard]] bool append_message_events(std::string& out, std::string_view replies);

// The last event of a stream that has failed.
[[nodiscard]] std::string error_event(std::string_view message);

// Follows CRDT.CHANGES for one reader. The id of each event is the cursor behind it.
class ChangeEvents {
 public:
  enum class Outcome : std::uint8_t {
    goes_on,
    unavailable,  // the reply is an error that another try or another node may not have
    refused,      // the reply is an error of the request
  };

  // An empty cursor begins with all keys.
  ChangeEvents(std::string prefix, std::string cursor);

  // The command for the next page. It waits for a change only after the reader has caught up.
  [[nodiscard]] std::string next_command() const;
  // Appends the events for the reply to that command.
  [[nodiscard]] Outcome add_page(std::string& out, std::string_view reply);

 private:
  std::string prefix_;
  std::string cursor_;
  bool is_synced_ = false;  // the reader has reached the end of the feed once
};

}  // namespace starling::rest
