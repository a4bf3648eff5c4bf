#include "client/kvctl/feed/mirror/mirror_state.h"

#include <utility>

#include <nlohmann/json.hpp>

#include "common/try.h"

namespace starling::cli {

MirrorState MirrorState::decode(const std::string& text) {
  if (const std::size_t line_end = text.find('\n'); line_end != std::string::npos) {
    return {.owner_cursor = text.substr(0, line_end), .copy_cursor = text.substr(line_end + 1)};
  }
  try {
    const auto json = nlohmann::json::parse(text);
    return {.owner_cursor = json.value("owner", ""),
            .copy_cursor = json.value("copy", ""),
            .hub = json.value("hub", ""),
            .is_adopting = json.value("adopting", false),
            .edge_id = json.value("edge_id", ""),
            .uploads = json.value("uploads", std::uint64_t{0}),
            .eviction_periods = json.value("eviction_periods", std::int64_t{0}),
            .clock_skew_ms = json.value("clock_skew_ms", std::int64_t{0})};
  } catch (const nlohmann::json::exception&) {
    return {};
  }
}

std::string MirrorState::encode() const {
  return nlohmann::json{{"owner", owner_cursor},
                        {"copy", copy_cursor},
                        {"hub", hub},
                        {"adopting", is_adopting},
                        {"edge_id", edge_id},
                        {"uploads", uploads},
                        {"eviction_periods", eviction_periods},
                        {"clock_skew_ms", clock_skew_ms}}
      .dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

Result<bool> StoredMirrorState::load() {
  auto text = TRY(edge_.string(plan_.state_key(), plan_.db).get());
  state_ = MirrorState::decode(text.value_or(""));
  return std::exchange(stored_text_, text) != text;
}

Result<void> StoredMirrorState::store() {
  std::string text = state_.encode();
  const RedisCommand create{"SET", plan_.state_key(), text, "NX"};
  auto reply = edge_.command(
      stored_text_ ? RedisCommand{"SET", plan_.state_key(), text, "IFEQ", *stored_text_} : create,
      plan_.db);
  if (!reply) {
    return std::unexpected(std::move(reply.error()));
  }
  if (reply->is_nil()) {
    return std::unexpected(
        Error{ErrorCode::behind, "a flush, a restore or a second mirror has changed the cursors"});
  }
  stored_text_ = std::move(text);
  return {};
}

}  // namespace starling::cli
