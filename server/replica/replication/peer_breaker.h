// The circuit breaker of a peer: whether this node waits for its answers to pulls.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace starling::replica {

enum class Breaker : std::uint8_t { closed, open, half_open };
[[nodiscard]] constexpr std::string_view name(Breaker state) {
  return state == Breaker::closed ? "closed" : state == Breaker::open ? "open" : "half open";
}

// The breaker opens when a pull has no answer in time. The other peers are then asked instead.
// After a pause the breaker is half open: the peer gets the next pull, which another peer answers
// as well. An answer in time closes the breaker. Without one it opens again, for twice as long. All
// times are monotonic.
class PeerBreaker {
 public:
  static constexpr std::uint64_t first_pause_us = 2'000'000;
  static constexpr std::uint64_t longest_pause_us = 60'000'000;

  [[nodiscard]] bool is_closed() const { return is_closed_; }
  [[nodiscard]] Breaker state(std::uint64_t now_us) const {
    return is_closed_ ? Breaker::closed : now_us < probe_us_ ? Breaker::open : Breaker::half_open;
  }
  [[nodiscard]] bool wants_probe(std::uint64_t now_us) const {
    return state(now_us) == Breaker::half_open && late_us_ == 0;
  }

  // The peer gets the pull that `wants_probe` asks for. `timeout_us`: an answer after that time is
  // too late.
  void probe(std::uint64_t now_us, std::uint64_t timeout_us) { late_us_ = now_us + timeout_us; }
  void answered(std::uint64_t now_us) {
    if (now_us < late_us_) {
      is_closed_ = true;
      pause_us_ = first_pause_us;
      late_us_ = 0;
    }
  }
  // A pull had no answer in time. A peer that alone has the entries is also asked while its breaker
  // is open. These pulls change nothing, because their answers may be those of earlier pulls.
  void missed(std::uint64_t now_us) {
    if (!is_closed_ && late_us_ == 0) {
      return;
    }
    pause_us_ = is_closed_ ? first_pause_us : std::min(2 * pause_us_, longest_pause_us);
    is_closed_ = false;
    probe_us_ = now_us + pause_us_;
    late_us_ = 0;
  }
  // Ends a probe that had no answer in time.
  void look(std::uint64_t now_us) {
    if (late_us_ != 0 && now_us >= late_us_) {
      missed(now_us);
    }
  }

 private:
  bool is_closed_ = true;
  std::uint64_t pause_us_ = first_pause_us;
  std::uint64_t probe_us_ = 0;
  std::uint64_t late_us_ = 0;  // the end of the probe in progress; 0: none
};

}  // namespace starling::replica
