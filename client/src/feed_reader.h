// Reads the change feeds of all shards, behind Watch and AsyncWatch.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/src/pipelines.h"

namespace starling {

// It begins with one part for all slots. The answer of a shard tells its slots, and the others
// become a new part. If one part expires, all begin again, so a program never has to know slots.
// Strand: that of the dispatcher. Answers change no part before `next` or `run` takes them, so the
// caller of these may also call the other functions.
class FeedReader {
 public:
  FeedReader(std::shared_ptr<Dispatcher> dispatcher, WatchOptions options);

  [[nodiscard]] Dispatcher& dispatcher() const { return pipelines_.dispatcher(); }
  asio::awaitable<Result<std::vector<KeyChange>>> next(std::chrono::milliseconds timeout,
                                                       std::stop_token stop);
  asio::awaitable<Result<RedisReplies>> run(std::vector<RedisCommand> commands,
                                            std::chrono::milliseconds transfer_time);
  // For example "following;5f1d…;0-8191=4a07…;8192-16383=ALL". The hash is that of the scope.
  [[nodiscard]] std::string cursor() const;
  [[nodiscard]] bool is_caught_up() const;
  [[nodiscard]] bool is_synced() const { return phase_ == Phase::following; }
  void set_page_size(std::size_t changes) { page_size_ = std::max<std::size_t>(changes, 1); }

 private:
  using Clock = Pipelines::Clock;
  enum class Phase : std::uint8_t { resetting, syncing, following };
  enum class Progress : std::uint8_t { scan, more, end };
  struct Part {
    Part(const shard::Slots& slots, std::string cursor);
    [[nodiscard]] bool has_begun() const { return cursor != "ALL" && cursor != "NOW"; }

    shard::Slots slots;
    std::string key;  // in one of them
    std::string cursor;
    Progress progress = Progress::scan;
    Pipelines::Answer poll;
    Clock::time_point poll_ends;  // the end of its BLOCK
    bool polls_for_ttls = false;
  };

  [[nodiscard]] std::string scope_hash() const;
  [[nodiscard]] bool resume(std::string_view cursor);
  void restart();
  [[nodiscard]] RedisCommand request(const Part& part, std::size_t count) const;
  [[nodiscard]] Pipelines::Answer send(const Part& part, const std::vector<RedisCommand>& commands,
                                       std::chrono::milliseconds transfer_time = {});
  void poll(Part& part, Clock::time_point until);
  // Returns the replies without that of SELECT, if the first and last one are pages.
  [[nodiscard]] Result<RedisReplies> checked(Result<RedisReplies> replies) const;
  [[nodiscard]] Result<std::vector<KeyChange>> take_answers();
  [[nodiscard]] Result<std::vector<KeyChange>> leave_late_answers();
  [[nodiscard]] Result<void> take_page(std::size_t part, RedisReply page,
                                       std::vector<KeyChange>& changes);

  Pipelines pipelines_;
  WatchOptions options_;
  std::optional<Error> bad_cursor_;
  Phase phase_ = Phase::following;
  std::vector<Part> parts_;
  std::size_t page_size_ = 1000;
};

}  // namespace starling
