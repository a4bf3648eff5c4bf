// Measures the round trip to a peer: from a push to the Ack that covers it (R6.1).
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace starling::replica {

// One push at a time is timed. The result is the least of the latest samples, because a large push,
// a late Ack or a busy peer can only lengthen a sample. All times are monotonic.
class RoundTrip {
 public:
  // `bytes` counts all entries of the connection, as the Ack does.
  void sent(std::uint64_t bytes, std::uint64_t now_us) {
    if (!probe_) {
      probe_ = {bytes, now_us};
    }
  }
  void acknowledged(std::uint64_t bytes, std::uint64_t now_us) {
    if (probe_ && bytes >= probe_->bytes) {
      samples_us_[count_++ % samples_us_.size()] = now_us - probe_->sent_us;
      probe_.reset();
    }
  }
  // Empty until the peer has acknowledged a push.
  [[nodiscard]] std::optional<std::uint64_t> least_us() const {
    if (count_ == 0) {
      return std::nullopt;
    }
    return *std::min_element(samples_us_.begin(),
                             samples_us_.begin() + std::min(count_, samples_us_.size()));
  }

 private:
  struct Probe {
    std::uint64_t bytes;
    std::uint64_t sent_us;
  };

  std::optional<Probe> probe_;
  std::array<std::uint64_t, 16> samples_us_{};
  std::size_t count_ = 0;
};

}  // namespace starling::replica
