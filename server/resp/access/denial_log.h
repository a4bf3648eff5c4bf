// ACL LOG: the latest requests and logins that were refused for lack of permissions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

namespace starling::resp {

// Runs on: main thread.
class DenialLog {
 public:
  struct Entry {
    std::uint64_t count = 1;   // of equal denials within a minute
    std::string_view reason;   // "command", "key", "channel" or "auth"
    std::string_view context;  // "toplevel", "multi" or "lua"
    std::string object;        // the command, key or channel
    std::string user;
    std::string client;          // as CLIENT INFO describes it
    std::uint64_t unix_ms = 0;   // of the latest denial
    std::uint64_t first_ms = 0;  // `note` sets these two
    std::uint64_t id = 0;
  };

  void note(Entry entry);
  void clear() { entries_.clear(); }
  void set_max_size(std::size_t max_size);                                     // acllog-max-len
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }  // newest first

 private:
  std::deque<Entry> entries_;
  std::uint64_t next_id_ = 0;
  std::size_t max_size_ = 128;
};

}  // namespace starling::resp
