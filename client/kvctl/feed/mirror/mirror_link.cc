#include "client/kvctl/feed/mirror/mirror_link.h"

#include <thread>

namespace starling::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t min_step_bytes = 2u << 10;
constexpr std::size_t max_step_bytes = 1u << 20;

bool is_of_link(const Error& error) {
  return error.code == ErrorCode::timeout || error.code == ErrorCode::unreachable;
}

}  // namespace

std::size_t MirrorLink::max_dump_bytes() const {
  return std::min(32 * step_bytes_, max_step_bytes);
}

std::chrono::milliseconds MirrorLink::transfer_time(std::size_t bytes) const {
  constexpr std::size_t max_step_ms = 16'000;
  return std::chrono::milliseconds(max_step_ms * bytes / step_bytes_);
}

void MirrorLink::note_round_trip(std::uint64_t sent, std::uint64_t received,
                                 std::chrono::steady_clock::duration time) {
  total_bytes_ += sent + received;
  if (report_ != nullptr) {
    report_->add_bytes(sent, received);
  }
  if (received == 0) {
    return;
  }
  min_round_trip_ = std::min(min_round_trip_, time);
  const auto transfer = time - min_round_trip_;
  if (sent + received < step_bytes_ / 2) {
    return;  // it tells nothing about the rate, and may have waited for a change
  }
  if (transfer < 1s) {
    step_bytes_ = std::min(2 * step_bytes_, max_step_bytes);
  } else if (transfer * step_bytes_ > 6s * (sent + received)) {
    step_bytes_ = std::max(step_bytes_ / 2, min_step_bytes);
  }
}

void MirrorLink::note_failure(const Error& error) {
  if (is_of_link(error)) {
    step_bytes_ = std::max(step_bytes_ / 4, min_step_bytes);
  }
  if (report_ != nullptr) {
    report_->set_problem(error.message);
  }
  outage_.failed(error.message);
  // Each attempt fetches its page again, and a full side stays so for a while.
  std::this_thread::sleep_for(error.code == ErrorCode::no_space ? 5s : 0s);
}

void MirrorLink::note_success() {
  if (report_ != nullptr) {
    report_->set_problem({});
  }
  outage_.ended();
}

bool MirrorLink::may_retry(const Error& error) {
  const bool is_transient =
      is_of_link(error) || error.code == ErrorCode::not_ready || error.code == ErrorCode::busy;
  if (!is_transient || report_ == nullptr) {
    return false;
  }
  note_failure(error);
  return true;
}

std::size_t PageSize::items(const MirrorLink& link) const {
  return std::clamp<std::size_t>(link.step_bytes() / item_bytes_, 1, 1000);
}

// A few small items do not show that the next thousand are small.
void PageSize::note_page(std::size_t items, std::uint64_t bytes) {
  if (items > 0) {
    item_bytes_ = std::max({bytes / items, item_bytes_ / 4, std::uint64_t{1}});
  }
}

}  // namespace starling::cli
