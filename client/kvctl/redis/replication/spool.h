// Bytes that one thread writes and another one reads later.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>

namespace starling::migration {

// The bytes are in a temporary file without a name, so that the writer never waits for the reader.
class Spool {
 public:
  Spool() = default;
  Spool(const Spool&) = delete;
  Spool& operator=(const Spool&) = delete;
  ~Spool();

  // False if there is no room for the file; `error` then says so.
  bool append(std::string_view bytes);
  void finish();  // no more bytes will come

  // Waits until there are bytes, the end, or `timeout` is over. Returns 0 in the last two cases.
  std::size_t read(char* to, std::size_t size, std::chrono::milliseconds timeout);
  [[nodiscard]] bool is_complete();  // no more bytes will come
  [[nodiscard]] bool is_finished();  // and everything is read
  [[nodiscard]] std::string error();

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int file_ = -1;
  std::uint64_t written_ = 0;
  std::uint64_t read_ = 0;
  bool finished_ = false;
  std::string error_;
};

}  // namespace starling::migration
