// Client requests that wait: until this node covers their session token, for memory, or for a
// locked key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>

#include "server/replica/effects.h"

namespace starling::replica {

// The approximate memory of a waiting request.
[[nodiscard]] std::size_t bytes_waiting(const ClientRequest& waiting);

// A queue in order of arrival, bounded in number and in bytes. A request that finds no room is
// refused, and its client may try again later. So requests that wait for memory cannot use up the
// memory (R5.2). A request that is larger than the bound may wait alone.
// Runs on: main thread.
class WaitingRequests {
 public:
  struct Waiting {
    ClientRequest request;
    std::uint64_t until_us = 0;
  };

  explicit WaitingRequests(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  // Returns false if there was no room; the request is unchanged then.
  [[nodiscard]] bool add(ClientRequest& request, std::uint64_t until_us);
  // Removes and returns the oldest request.
  [[nodiscard]] Waiting take();
  // The earliest deadline, if every request waits for writes that `applied` lacks. Else nullopt.
  [[nodiscard]] std::optional<std::uint64_t> blocked_until_us(const VersionVector& applied) const;
  void forget(const std::set<RequestId>& ids);

  [[nodiscard]] std::size_t size() const { return waiting_.size(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  static constexpr std::size_t max_waiting = 10'000;

  std::size_t max_bytes_;
  std::deque<Waiting> waiting_;
  std::size_t bytes_ = 0;
};

}  // namespace starling::replica
