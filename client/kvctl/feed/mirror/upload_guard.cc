#include "client/kvctl/feed/mirror/upload_guard.h"

#include <sstream>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "client/kvctl/base/self_check.h"
#include "client/kvctl/os/random_id.h"
#include "common/try.h"
#include "crdt/internal_db.h"

namespace starling::cli {
namespace {

std::string upload_count_key(const MirrorPlan& plan) {
  return plan.prefix + std::string(upload_count_infix) + std::to_string(plan.db);
}

}  // namespace

// The value is "COUNT ID".
Result<std::optional<UploadGuard::Uploads>> UploadGuard::uploads_at_hub() {
  const auto text = TRY(hub_.client().string(upload_count_key(plan_), internal_db).get());
  if (!text) {
    return std::nullopt;
  }
  Uploads uploads;
  std::istringstream(*text) >> uploads.count >> uploads.edge_id;
  return uploads;
}

std::future<Result<Reply>> UploadGuard::write_count(std::uint64_t count) {
  const std::string text = std::to_string(count) + " " + state_->edge_id;
  return hub_.client().start({{CommandCode::set, internal_db, upload_count_key(plan_), {text}}},
                             hub_.native_call(0));
}

bool UploadGuard::is_of_other_edge(const std::optional<Uploads>& uploads) const {
  return uploads && !uploads->edge_id.empty() && uploads->edge_id != state_->edge_id;
}

// The hub gets the ID before the stored state does, so an interrupted claim can be repeated.
Result<void> UploadGuard::claim_prefix(const std::optional<Uploads>& at_hub) {
  if (state_->edge_id.empty()) {
    state_->edge_id = random_hex_id();
  }
  TRY(is_of_other_edge(at_hub) ? write_count(at_hub->count).get() : Result<Reply>());
  return {};
}

// A node before 0.4.0 tells only its status, and only with the permission for that.
Result<UploadGuard::Eviction> UploadGuard::eviction_at_edge() {
  const auto page = edge_.client().call<FromRedis<starling::RedisReply>>(
      keyless_command({"CRDT.CHANGES", "NOW", "DETAIL", "EVICTION"}));
  if (page) {
    std::vector<starling::RedisReply> items = page->list();
    items.resize(6);
    return Eviction{items[4].number() == 1, items[5].number().value_or(0)};
  }
  if (page.error().code != ErrorCode::bad_request) {
    return std::unexpected(page.error());
  }
  const auto status = edge_.client().call<std::string>({.code = CommandCode::status});
  if (!status && status.error().code != ErrorCode::refused) {
    return std::unexpected(status.error());
  }
  const auto json = nlohmann::json::parse(status.value_or("{}"), nullptr, false);
  return Eviction{json.is_object() &&
                  json.value("/data/max_bytes"_json_pointer, std::uint64_t{0}) > 0 &&
                  json.value("/data/policy"_json_pointer, "") != "noeviction"};
}

// The state is stored each time, because that fails after a flush.
Result<void> UploadGuard::before_upload() {
  TRY(await_self_check(edge_.client()));  // a lost row looks like a delete
  const Eviction eviction = TRY(eviction_at_edge());
  if (eviction.is_on || eviction.periods != state_->eviction_periods) {
    return std::unexpected(Error{ErrorCode::behind, "the edge may have evicted keys"});
  }
  if (count_written_.valid()) {
    return state_.store();
  }
  const auto at_hub = TRY(uploads_at_hub());
  if (is_of_other_edge(at_hub) || (at_hub && at_hub->count > state_->uploads)) {
    return std::unexpected(
        Error{ErrorCode::behind, "the hub has uploads that this mirror has not sent"});
  }
  ++state_->uploads;
  TRY(state_.store());
  TRY(edge_.run({{"WAITAOF", "1", "0", "3000"}}));
  count_written_ = write_count(state_->uploads);
  return {};
}

Result<void> UploadGuard::end_round() {
  TRY(count_written_.valid() ? count_written_.get() : Result<Reply>());
  return {};
}

}  // namespace starling::cli
