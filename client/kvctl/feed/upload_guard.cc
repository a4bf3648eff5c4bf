#include "client/kvctl/feed/upload_guard.h"

#include <cstdlib>
#include <string>

#include <nlohmann/json.hpp>

#include "common/try.h"
#include "crdt/internal_db.h"

namespace starling::cli {
namespace {

std::string upload_count_key(const MirrorPlan& plan) {
  return plan.prefix + std::string(upload_count_infix) + std::to_string(plan.db);
}

}  // namespace

Result<std::optional<std::uint64_t>> UploadGuard::uploads_at_hub() {
  const auto text = TRY(hub_.client().string(upload_count_key(plan_), internal_db).get());
  return text ? std::optional<std::uint64_t>(std::strtoull(text->c_str(), nullptr, 10))
              : std::nullopt;
}

Result<bool> UploadGuard::edge_evicts() {
  const auto status = edge_.client().call<std::string>({.code = CommandCode::status});
  if (!status && status.error().code != ErrorCode::refused) {
    return std::unexpected(status.error());
  }
  const auto json = nlohmann::json::parse(status.value_or("{}"), nullptr, false);
  return json.is_object() && json.value("/data/max_bytes"_json_pointer, std::uint64_t{0}) > 0 &&
         json.value("/data/policy"_json_pointer, "") != "noeviction";
}

// The status has this counter only while a bound is set.
Result<std::int64_t> UploadGuard::evicted_keys() {
  constexpr std::string_view field = "\nevicted_keys:";
  const auto info =
      edge_.client().call<FromRedis<starling::RedisReply>>(keyless_command({"INFO", "stats"}));
  if (!info && info.error().code != ErrorCode::refused) {
    return std::unexpected(info.error());
  }
  const std::string text = info ? info->text().value_or("") : "";
  const std::size_t at = text.find(field);
  return at == std::string::npos ? 0 : std::strtoll(&text[at + field.size()], nullptr, 10);
}

Result<bool> UploadGuard::note_evictions() {
  const std::int64_t evicted = TRY(evicted_keys());
  if (evicted == 0 || evicted == state_->evicted_keys) {
    state_->evicted_keys = evicted;
    return false;
  }
  TRY(require_adoption());
  return true;
}

Result<void> UploadGuard::require_adoption() {
  const std::string text = MirrorState{.is_adopting = true}.encode();
  for (const std::string& key : plan_.upload_state_keys) {
    TRY(edge_.client().command({"SET", key, text, "XX"}, plan_.db));
  }
  return {};
}

// The state is stored each time, because that fails after a flush.
Result<void> UploadGuard::before_upload() {
  const bool has_evicted = TRY(note_evictions());
  if (has_evicted) {
    return std::unexpected(Error{ErrorCode::behind, "the edge has evicted keys"});
  }
  if (count_written_.valid()) {
    return state_.store();
  }
  ++state_->uploads;
  TRY(state_.store());
  TRY(edge_.run({{"WAITAOF", "1", "0", "3000"}}));
  const std::string key = upload_count_key(plan_);
  count_written_ =
      hub_.client().start({{CommandCode::set, internal_db, key, {std::to_string(state_->uploads)}}},
                          hub_.native_call(0));
  return {};
}

Result<void> UploadGuard::end_round() {
  TRY(count_written_.valid() ? count_written_.get() : Result<Reply>());
  return {};
}

}  // namespace starling::cli
