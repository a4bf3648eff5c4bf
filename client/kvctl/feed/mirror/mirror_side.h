// The edge or the hub, as the mirror of one prefix uses it.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <starling/client.h>

#include "client/kvctl/feed/mirror/mirror_link.h"

namespace starling::cli {

// Reads and writes go through the watch of the prefix, so its cursor covers all of them.
// Within the mirror, expiry times are those of the clock of the edge.
class MirrorSide {
 public:
  enum class Role : std::uint8_t { edge, hub };
  enum class CursorState : std::uint8_t {
    valid,
    expired,  // the side no longer knows all changes since the cursor
    behind,   // its node lacks writes that the mirror has seen
    foreign,  // the side is another cluster: new, restored from a backup, or a wrong one
  };

  MirrorSide(Role role, const Options& options, WatchOptions scope, MirrorLink& link);

  // Continues behind the cursor. It reads the first page, which `next` then returns.
  [[nodiscard]] Result<CursorState> resume(std::string cursor);
  // Begins with all keys. The cursor then already tells this cluster from others.
  [[nodiscard]] Result<void> restart();
  // Changes of keys, without `reset` and `synced`. Fails with ErrorReason::cursor_expired if the
  // feed has to begin again, also after a flush.
  [[nodiscard]] Result<std::vector<KeyChange>> next(std::chrono::milliseconds timeout = {});
  [[nodiscard]] std::string cursor() const { return watch_.cursor(); }
  // At the last `next`. A later `run` sees more, if only the writes of the mirror itself.
  [[nodiscard]] bool is_caught_up() const { return !first_page_ && was_caught_up_; }
  // True if `next` returns the page that `resume` has read, which lacks all later writes.
  [[nodiscard]] bool has_old_page() const { return first_page_.has_value(); }
  [[nodiscard]] bool is_scanning() const { return !watch_.is_synced(); }

  [[nodiscard]] Result<RedisReplies> run(std::vector<RedisCommand> commands);
  // Fails if one of the commands does.
  [[nodiscard]] Result<std::vector<starling::RedisReply>> read(
      const std::vector<RedisCommand>& commands);

  // For native commands, which no cursor covers.
  [[nodiscard]] Client& client() { return client_; }
  [[nodiscard]] CallOptions native_call(std::size_t request_bytes) const;
  [[nodiscard]] std::uint8_t db() const { return scope_.db; }

  [[nodiscard]] std::int64_t clock_skew_ms() const { return clock_skew_ms_; }
  void set_clock_skew(std::int64_t ahead_of_edge_ms) { clock_skew_ms_ = ahead_of_edge_ms; }
  // From a reply of this side. A negative number means that there is no TTL.
  [[nodiscard]] std::optional<std::int64_t> expiry_of(std::optional<std::int64_t> own_ms) const;
  // For a command to this side.
  [[nodiscard]] std::string expiry_text(std::int64_t edge_ms) const;

 private:
  void follow(std::string cursor);
  // Returns the bytes since its last call.
  std::uint64_t note_round_trip(std::chrono::steady_clock::time_point began);

  const Role role_;
  const WatchOptions scope_;
  const std::chrono::milliseconds deadline_;
  MirrorLink& link_;
  Client client_;
  Watch watch_ = client_.watch(scope_);
  bool expects_reset_ = true;
  bool was_caught_up_ = false;
  std::optional<std::vector<KeyChange>> first_page_;
  PageSize page_size_{2048};
  std::uint64_t bytes_sent_ = 0;
  std::uint64_t bytes_received_ = 0;
  std::int64_t clock_skew_ms_ = 0;
};

// Measures by how much the clock of the hub is ahead, and returns the skew that the mirror should
// use. That stays `assumed_ms` within the error of the measurement, and without the permission.
[[nodiscard]] Result<std::int64_t> measure_clock_skew(MirrorSide& edge, MirrorSide& hub,
                                                      std::int64_t assumed_ms);

// True for a limit or a refusal that concerns one key, so that other keys can still be copied.
[[nodiscard]] bool is_about_key(const Error& error);
// The error of a reply, with the name and the key of its command.
[[nodiscard]] Error error_of_command(const RedisCommand& command, Error error);
// Fails if one of the replies is an error.
[[nodiscard]] Result<std::vector<starling::RedisReply>> all_replies(
    Result<RedisReplies> replies, const std::vector<RedisCommand>& commands);

}  // namespace starling::cli
