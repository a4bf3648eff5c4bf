// SLOWLOG: the latest commands that took long.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/resp/table/command_table.h"

namespace starling::resp {

// Bounded: old entries go, and of a long request only the first arguments are kept.
class SlowLog {
 public:
  static constexpr std::int64_t max_entries = 100'000;

  struct Entry {
    std::uint64_t id = 0;
    std::uint64_t unix_s = 0;
    std::uint64_t us = 0;
    std::vector<std::string> args;
    std::string client;
    std::string client_name;
  };
  struct Client {
    std::string_view address;
    std::string_view name;
  };

  std::int64_t threshold_us = 10'000;  // negative: no command is logged

  void note(const CommandInfo& info, std::span<const std::string_view> args, std::uint64_t took_us,
            std::uint64_t unix_s, const Client& client);
  void clear() { entries_.clear(); }
  void set_max_size(std::size_t max_size);
  [[nodiscard]] std::size_t max_size() const { return max_size_; }
  // Newest first.
  [[nodiscard]] const std::deque<Entry>& entries() const { return entries_; }

 private:
  std::size_t max_size_ = 128;
  std::uint64_t next_id_ = 0;
  std::deque<Entry> entries_;
};

}  // namespace starling::resp
