// Overload: refuses requests of a door while clients send more of them than the node can run.
#pragma once

#include <cstddef>
#include <cstdint>

namespace starling::resp {

// A queue alone is no overload. A client that sends 10,000 commands at once waits for its own
// queue, and clients that wait for their replies before they send more cannot make the queue grow.
// So the shedder looks for clients that go on sending while their requests are late. If there are
// many of them for a whole second, requests that have waited longer than `target_us` are refused
// until the clients send no more than the node can run. The other requests are then served within
// a few milliseconds.
// The idea to judge a queue by the time in it, and not by its length, is that of CoDel (RFC 8289).
// Runs on: core strand.
class LoadShedder {
 public:
  struct Rule {
    std::uint64_t late_us = 20'000;         // a request that has waited longer is late
    std::size_t clients = 32;               // more clients than this send while they are late
    std::uint64_t patience_us = 1'000'000;  // for so long
    std::uint64_t target_us = 1'000;        // then no request waits longer
  };

  // Each connection has one, so that a late client counts once in a round.
  struct Client {
    std::uint64_t late_in_round = 0;
  };

  LoadShedder() = default;
  explicit LoadShedder(const Rule& rule) : rule_(rule) {}

  // False: nothing is refused from now on (--overload wait).
  void allow(bool allowed) {
    is_allowed_ = allowed;
    is_on_ = is_on_ && allowed;
  }
  [[nodiscard]] bool is_on() const { return is_on_; }
  // True if a request that has waited for this long must be refused. Counts the refused ones.
  [[nodiscard]] bool refuses(std::uint64_t waited_us) {
    if (!is_on_ || waited_us <= rule_.target_us) {
      return false;
    }
    ++refused_;
    return true;
  }
  void count_refused(std::uint64_t requests) { refused_ += requests; }

  // At the end of a tick, for each client that gets replies. `waited_us` is the time since its
  // first request of this tick may have arrived.
  // True if `answered` needs to know whether the client has sent more meanwhile.
  [[nodiscard]] bool asks_for_more(std::uint64_t waited_us) const {
    return is_on_ || waited_us > rule_.late_us;
  }
  void answered(Client& client, std::uint64_t waited_us, bool has_sent_more);
  void end_tick(std::uint64_t now_us);

  // -- figures --
  [[nodiscard]] std::uint64_t refused() const { return refused_; }  // since the start

 private:
  void look_for_overload(std::uint64_t now_us);
  void look_for_end(std::uint64_t now_us);

  Rule rule_;
  bool is_allowed_ = true;
  bool is_on_ = false;
  std::uint64_t refused_ = 0;

  std::uint64_t round_ = 1;
  std::size_t late_clients_ = 0;         // in this round, those that have sent more meanwhile
  std::size_t late_clients_before_ = 0;  // the same, a quarter of a second earlier
  bool met_again_ = false;               // a client was late twice in this round
  bool is_tick_late_ = false;            // a client was late in this tick
  std::uint64_t quarter_ = 0;            // the quarter of a second in which the last tick ended
  // The first and the last tick with too many late clients, in rounds that follow each other.
  std::uint64_t late_since_us_ = 0;
  std::uint64_t late_until_us_ = 0;

  // While it is on, since `look_us_`:
  std::uint64_t look_us_ = 0;
  std::uint64_t refused_before_ = 0;
  std::uint64_t answers_ = 0;
  std::uint64_t impatient_ = 0;  // answers to clients that had sent more meanwhile
};

}  // namespace starling::resp
