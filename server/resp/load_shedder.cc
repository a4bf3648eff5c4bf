#include "server/resp/load_shedder.h"

#include <algorithm>
#include <utility>

namespace starling::resp {

void LoadShedder::Client::sample(std::size_t buffered_bytes, std::size_t unread_bytes,
                                 std::uint64_t now_us) {
  constexpr unsigned min_peaks = 5;  // samples are rare if commands are slow
  constexpr std::uint64_t min_growth_us = 10'000'000;
  constexpr std::uint64_t min_delay_us = 2'000'000;
  const std::size_t backlog = buffered_bytes + unread_bytes;
  if (const std::uint64_t elapsed_us = now_us - sampled_us_; elapsed_us >= sample_period_us) {
    const std::uint64_t served = received_bytes_ - buffered_bytes - served_bytes_;
    const bool had_grown = std::exchange(has_grown_, backlog > peak_bytes_);
    if (has_grown_ || !had_grown) {  // a single sample without growth is noise
      peaks_ = has_grown_ ? peaks_ + 1 : 0;
      peak_bytes_ = backlog;
      first_peak_us_ = peaks_ <= 1 ? now_us : first_peak_us_;
    }
    served_bytes_ += served;
    sampled_us_ = now_us;
    set_unbounded(peaks_ >= min_peaks && (is_unbounded_ || has_grown_) &&
                  now_us >= first_peak_us_ + min_growth_us &&
                  backlog > served * min_delay_us / elapsed_us);
  }
  if (backlog == 0) {
    peaks_ = 0;
    set_unbounded(false);
  }
  if (is_unbounded_ && shedder_.is_on_) {
    episode_ = shedder_.episode_;
  }
}

bool LoadShedder::Client::refuses(std::uint64_t waited_us) {
  if (!is_shed() || waited_us <= shedder_.late_us_) {
    return false;
  }
  ++shedder_.refused_;
  shedder_.has_refused_ = true;
  return true;
}

void LoadShedder::Client::set_unbounded(bool is_unbounded) {
  shedder_.unbounded_clients_ -= std::exchange(is_unbounded_, is_unbounded) ? 1 : 0;
  shedder_.unbounded_clients_ += is_unbounded ? 1 : 0;
}

void LoadShedder::end_tick(std::uint64_t now_us) {
  constexpr std::size_t max_of_import = 32;  // connections
  // Refusals keep backlogs short, and so hide whether they would still grow.
  constexpr std::uint64_t longest_episode_us = 60'000'000;
  // To read a socket and to send the replies takes about 10 µs, however many requests come at once.
  // If the requests of many clients waited for a short time only, the node would do little else.
  constexpr std::uint64_t late_per_client_us = 200;
  if (std::exchange(has_refused_, false)) {
    last_refusal_us_ = now_us;
  }
  if (!is_allowed_ || unbounded_clients_ <= max_of_import) {
    is_on_ = is_on_ &&
             now_us < std::min(last_refusal_us_ + sample_period_us, began_us_ + longest_episode_us);
  } else if (!is_on_) {
    is_on_ = true;
    ++episode_;
    late_us_ = unbounded_clients_ * late_per_client_us;
    began_us_ = last_refusal_us_ = now_us;
  }
}

}  // namespace starling::resp
