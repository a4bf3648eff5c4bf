#include "server/resp/load_shedder.h"

#include <algorithm>
#include <utility>

namespace starling::resp {

void LoadShedder::answered(Client& client, std::uint64_t waited_us, bool has_sent_more) {
  ++answers_;
  impatient_ += has_sent_more ? 1 : 0;
  if (has_sent_more && waited_us > rule_.late_us) {
    const bool is_counted = std::exchange(client.late_in_round, round_) == round_;
    late_clients_ += is_counted ? 0 : 1;
    met_again_ = met_again_ || is_counted;
    is_tick_late_ = true;
  }
}

// Judges the clients of a round, because a tick serves only some of them. A round takes a quarter
// of a second. With slow commands the node reaches few clients in that time, so the round goes on
// while it meets only late clients that it has not counted yet.
void LoadShedder::end_tick(std::uint64_t now_us) {
  if (std::exchange(is_tick_late_, false) && late_clients_ > rule_.clients) {
    late_since_us_ = late_since_us_ == 0 ? now_us : late_since_us_;
    late_until_us_ = now_us;
  }
  const std::uint64_t quarter = now_us / (rule_.patience_us / 4);
  if (std::exchange(quarter_, quarter) == quarter) {
    return;
  }
  const bool met_new = late_clients_ > std::exchange(late_clients_before_, late_clients_);
  if (!is_on_ && met_new && !met_again_ && late_clients_ <= rule_.clients) {
    return;
  }
  if (is_on_) {
    look_for_end(now_us);
  } else {
    look_for_overload(now_us);
  }
  ++round_;
  late_clients_ = late_clients_before_ = 0;
  met_again_ = false;
}

void LoadShedder::look_for_overload(std::uint64_t now_us) {
  if (!is_allowed_ || late_clients_ <= rule_.clients) {
    late_since_us_ = 0;
    return;
  }
  if (late_until_us_ >= late_since_us_ + rule_.patience_us) {
    is_on_ = true;
    // To read a socket and to send the replies takes about 10 µs, however many requests come at
    // once. If the requests of many clients waited for a short time only, the node would do little
    // else.
    constexpr std::uint64_t of_client_us = 200;
    rule_.target_us = std::max(rule_.target_us, late_clients_ * of_client_us);
    look_us_ = now_us;
    refused_before_ = refused_;
    answers_ = impatient_ = 0;
  }
}

// Ends when nothing had to be refused, or when only clients are left that wait for their replies.
void LoadShedder::look_for_end(std::uint64_t now_us) {
  if (now_us < look_us_ + rule_.patience_us) {
    return;
  }
  constexpr std::uint64_t few = 50;  // one answer in so many
  if (refused_ == refused_before_ || impatient_ * few < answers_) {
    is_on_ = false;
    late_since_us_ = 0;
  }
  look_us_ = now_us;
  refused_before_ = refused_;
  answers_ = impatient_ = 0;
}

}  // namespace starling::resp
