#include "server/node/state_rewrite.h"

#include <string>

namespace starling {

bool StateRewrite::request() {
  is_requested_ = true;
  return stage_ == Stage::none;
}

void StateRewrite::run() {
  if (stage_ == Stage::compaction) {
    if (const auto result = store_.full_compaction_result()) {
      end(*result);
    }
  }
  if (stage_ == Stage::none && std::exchange(is_requested_, false)) {
    begin();
  }
  if (stage_ == Stage::checkpoint && store_.state_position() >= position_) {
    begin_compaction();
  }
}

void StateRewrite::begin() {
  stage_ = Stage::checkpoint;
  begun_ = std::chrono::steady_clock::now();
  position_ = store_.bounds().last;
  ++history_.count;
  request_checkpoint_();
}

void StateRewrite::begin_compaction() {
  stage_ = Stage::compaction;
  bytes_before_ = store_.state_bytes();
  if (const auto begun = store_.begin_full_compaction(); !begun) {
    end(begun);
  }
}

void StateRewrite::end(const StoreResult<void>& result) {
  stage_ = Stage::none;
  history_.last_seconds = seconds();
  if (!result) {
    ++history_.failures_in_a_row;
    log_.warning("BGREWRITEAOF has failed", {{"error", result.error().message}});
    return;
  }
  history_.failures_in_a_row = 0;
  log_.info("BGREWRITEAOF has ended", {{"bytes_before", std::to_string(bytes_before_)},
                                       {"bytes", std::to_string(store_.state_bytes())},
                                       {"seconds", std::to_string(history_.last_seconds)}});
}

std::int64_t StateRewrite::seconds() const {
  return (std::chrono::steady_clock::now() - begun_) / std::chrono::seconds(1);
}

resp::RewriteFacts StateRewrite::facts() const {
  resp::RewriteFacts facts = history_;
  if (stage_ != Stage::none) {
    facts.current_seconds = seconds();
    facts.is_scheduled = is_requested_;
  } else if (is_requested_) {  // it begins at the end of this tick
    facts.current_seconds = 0;
    ++facts.count;
  }
  return facts;
}

}  // namespace starling
