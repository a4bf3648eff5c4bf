// Fits the steps of a mirror to its link, so that each of them ends in a few seconds.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <starling/error.h>

#include "client/kvctl/feed/service.h"
#include "client/kvctl/feed/service_report.h"

namespace starling::cli {

// The link to the hub. It outlives connections, so a step that has failed is repeated in smaller
// ones.
class MirrorLink {
 public:
  // `report` is null for a mirror that runs once, and such a mirror repeats no step.
  MirrorLink(Outage outage, ServiceReport* report) : outage_(std::move(outage)), report_(report) {}

  // The bytes that one round trip should carry.
  [[nodiscard]] std::size_t step_bytes() const { return step_bytes_; }
  // A larger key is copied in parts.
  [[nodiscard]] std::size_t max_dump_bytes() const;
  // Nothing shows that a request is still on its way, so its deadline grows by this time.
  [[nodiscard]] std::chrono::milliseconds transfer_time(std::size_t bytes) const;
  [[nodiscard]] std::uint64_t total_bytes() const { return total_bytes_; }

  void note_round_trip(std::uint64_t sent, std::uint64_t received,
                       std::chrono::steady_clock::duration time);
  // Reports the error, and pauses before the next attempt.
  void note_failure(const Error& error);
  void note_success();
  // True, after `note_failure`, if the same step may succeed later. A long copy then continues
  // where it was, instead of at the stored cursors.
  [[nodiscard]] bool may_retry(const Error& error);

 private:
  Outage outage_;
  ServiceReport* report_;
  std::size_t step_bytes_ = 32u << 10;
  std::uint64_t total_bytes_ = 0;
  std::chrono::steady_clock::duration min_round_trip_ = std::chrono::seconds(10);
};

// The number of items in a step, from the sizes of the last ones.
class PageSize {
 public:
  explicit PageSize(std::uint64_t item_bytes)
      : item_bytes_(std::max<std::uint64_t>(item_bytes, 1)) {}

  [[nodiscard]] std::size_t items(const MirrorLink& link) const;
  void note_page(std::size_t items, std::uint64_t bytes);
  void shrink() { item_bytes_ = std::min<std::uint64_t>(item_bytes_ * 16, UINT32_MAX); }

 private:
  std::uint64_t item_bytes_;
};

}  // namespace starling::cli
