#include "client/kvctl/feed/mirror/mirror_side.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "client/kvctl/base/terminal.h"
#include "common/try.h"

namespace starling::cli {
namespace {

Result<std::int64_t> unix_ms_of(MirrorSide& side) {
  const auto time =
      TRY(side.client().call<FromRedis<starling::RedisReply>>(keyless_command({"TIME"})));
  std::vector<starling::RedisReply> parts = time.list();
  parts.resize(2);
  return std::strtoll(parts[0].text().value_or("").c_str(), nullptr, 10) * 1000 +
         std::strtoll(parts[1].text().value_or("").c_str(), nullptr, 10) / 1000;
}

}  // namespace

MirrorSide::MirrorSide(Role role, const Options& options, WatchOptions scope, MirrorLink& link)
    : role_(role),
      scope_(std::move(scope)),
      deadline_(options.deadline),
      link_(link),
      client_(options) {}

// ---------------------------------------------------------------- the feed

void MirrorSide::follow(std::string cursor) {
  expects_reset_ = cursor.empty();
  was_caught_up_ = false;
  first_page_.reset();
  watch_ = client_.watch(
      {.prefix = scope_.prefix, .db = scope_.db, .cursor = std::move(cursor), .names_ttls = true});
}

Result<MirrorSide::CursorState> MirrorSide::resume(std::string cursor) {
  follow(std::move(cursor));
  // A page alone would hide the error of one shard behind the changes or the expiry of another.
  const auto checked = watch_.run({});
  auto page = checked ? next() : std::unexpected(checked.error());
  if (page) {
    first_page_ = std::move(*page);
    return CursorState::valid;
  }
  if (page.error().reason == ErrorReason::cursor_expired) {
    return CursorState::expired;
  }
  if (page.error().code == ErrorCode::behind) {
    return CursorState::behind;
  }
  if (page.error().reason == ErrorReason::foreign_cursor) {
    return CursorState::foreign;
  }
  return std::unexpected(page.error());
}

// To a user without the permission for the keys, the feed would show an empty prefix.
Result<void> MirrorSide::restart() {
  follow({});
  TRY(read({{"EXISTS", scope_.prefix}}));
  return {};
}

Result<std::vector<KeyChange>> MirrorSide::next(std::chrono::milliseconds timeout) {
  if (first_page_) {
    return *std::exchange(first_page_, std::nullopt);
  }
  const auto began = std::chrono::steady_clock::now();
  watch_.set_page_size(page_size_.items(link_));
  auto changes = watch_.next(timeout);
  const std::uint64_t bytes = note_round_trip(began);
  if (!changes) {
    return changes;
  }
  const auto erase = [&](KeyChange::Kind kind) {
    return std::erase_if(*changes, [&](const KeyChange& change) { return change.kind == kind; });
  };
  if (erase(KeyChange::Kind::reset) > 0 && !std::exchange(expects_reset_, false)) {
    return std::unexpected(Error{ErrorCode::behind, "a feed has expired or was flushed", false,
                                 ErrorReason::cursor_expired});
  }
  erase(KeyChange::Kind::synced);
  was_caught_up_ = watch_.is_caught_up();
  page_size_.note_page(changes->size(), bytes);
  for (KeyChange& change : *changes) {
    change.expires_at_ms = expiry_of(change.expires_at_ms);
  }
  return changes;
}

// ---------------------------------------------------------------- commands

Result<RedisReplies> MirrorSide::run(std::vector<RedisCommand> commands) {
  if (commands.empty()) {
    return {};
  }
  constexpr std::size_t framing_bytes = 8;
  std::size_t bytes = 0;
  for (const RedisCommand& command : commands) {
    for (const std::string& word : command) {
      bytes += word.size() + framing_bytes;
    }
  }
  const auto began = std::chrono::steady_clock::now();
  auto replies = watch_.run(std::move(commands), link_.transfer_time(bytes));
  note_round_trip(began);
  return replies;
}

Result<std::vector<starling::RedisReply>> MirrorSide::read(
    const std::vector<RedisCommand>& commands) {
  return all_replies(run(commands), commands);
}

CallOptions MirrorSide::native_call(std::size_t request_bytes) const {
  return {.deadline = deadline_ + link_.transfer_time(request_bytes), .retry_elsewhere = true};
}

std::uint64_t MirrorSide::note_round_trip(std::chrono::steady_clock::time_point began) {
  const ClientStatus status = client_.status();
  const std::uint64_t sent = status.bytes_sent - std::exchange(bytes_sent_, status.bytes_sent);
  const std::uint64_t received =
      status.bytes_received - std::exchange(bytes_received_, status.bytes_received);
  if (role_ == Role::hub) {
    link_.note_round_trip(sent, received, std::chrono::steady_clock::now() - began);
  }
  return sent + received;
}

// ---------------------------------------------------------------- clocks

std::optional<std::int64_t> MirrorSide::expiry_of(std::optional<std::int64_t> own_ms) const {
  return own_ms >= 0 ? std::optional(*own_ms - clock_skew_ms_) : std::nullopt;
}

std::string MirrorSide::expiry_text(std::int64_t edge_ms) const {
  return std::to_string(std::max<std::int64_t>(edge_ms + clock_skew_ms_, 1));
}

Result<std::int64_t> measure_clock_skew(MirrorSide& edge, MirrorSide& hub,
                                        std::int64_t assumed_ms) {
  const auto before = unix_ms_of(edge);
  const auto of_hub = before ? unix_ms_of(hub) : before;
  const auto after = of_hub ? unix_ms_of(edge) : of_hub;
  if (!after) {
    return after.error().code == ErrorCode::refused ? assumed_ms : after;
  }
  const std::int64_t measured_ms = *of_hub - (*before + *after) / 2;
  const std::int64_t error_ms = 1000 + std::abs(*after - *before) / 2;
  return std::abs(measured_ms - assumed_ms) <= error_ms ? assumed_ms
         : std::abs(measured_ms) <= error_ms            ? 0
                                                        : measured_ms;
}

// ---------------------------------------------------------------- errors

bool is_about_key(const Error& error) {
  return error.code == ErrorCode::too_large ||
         (error.code == ErrorCode::bad_request && error.reason == ErrorReason::none);
}

Error error_of_command(const RedisCommand& command, Error error) {
  error.message.insert(0, command[0] + " " + escaped_key(command[1]) + ": ");
  return error;
}

Result<std::vector<starling::RedisReply>> all_replies(Result<RedisReplies> replies,
                                                      const std::vector<RedisCommand>& commands) {
  if (!replies) {
    return std::unexpected(std::move(replies.error()));
  }
  std::vector<starling::RedisReply> values;
  for (auto& reply : *replies) {
    if (!reply) {
      return std::unexpected(error_of_command(commands[values.size()], std::move(reply.error())));
    }
    values.push_back(std::move(*reply));
  }
  return values;
}

}  // namespace starling::cli
