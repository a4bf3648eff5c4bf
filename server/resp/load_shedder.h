// Overload: refuses requests of clients that keep sending more than the node can run.
#pragma once

#include <cstddef>
#include <cstdint>

namespace starling::resp {

// A queue alone is no overload, however long it is. A client that bounds its requests in flight
// reaches that bound, and its backlog then stops growing. So the shedder looks for clients whose
// backlog grows second after second. If there are many, an episode begins, in which their late
// requests are refused. All other clients are served (decision 0054).
// Runs on: main thread.
class LoadShedder {
 public:
  // One connection. The shedder must outlive it.
  class Client {
   public:
    explicit Client(LoadShedder& shedder) : shedder_(shedder) {}
    Client(const Client&) = delete;
    Client& operator=(const Client&) = delete;
    ~Client() { set_unbounded(false); }

    void received(std::size_t bytes) { received_bytes_ += bytes; }
    // Ask when the client gets replies. True about once a second, since a sample takes a system
    // call.
    [[nodiscard]] bool wants_sample(std::uint64_t now_us) const {
      return is_unbounded_ || now_us >= sampled_us_ + sample_period_us;
    }
    // The requests that have not run yet: `buffered_bytes` were received, `unread_bytes` were not.
    void sample(std::size_t buffered_bytes, std::size_t unread_bytes, std::uint64_t now_us);
    // True if late requests of this client are refused.
    [[nodiscard]] bool is_shed() const { return shedder_.is_on_ && episode_ == shedder_.episode_; }
    // True if a request that has waited for this long must be refused. Counts the refused ones.
    [[nodiscard]] bool refuses(std::uint64_t waited_us);

   private:
    void set_unbounded(bool is_unbounded);

    LoadShedder& shedder_;
    std::uint64_t received_bytes_ = 0;
    std::uint64_t served_bytes_ = 0;  // at the last sample
    std::uint64_t sampled_us_ = 0;
    std::uint64_t first_peak_us_ = 0;
    std::uint64_t episode_ = 0;
    std::size_t peak_bytes_ = 0;  // the greatest backlog since it began to grow
    unsigned peaks_ = 0;          // samples that have raised it
    bool has_grown_ = false;      // the last sample did
    bool is_unbounded_ = false;
  };

  // False: nothing is refused from now on (--overload wait).
  void allow(bool allowed) {
    is_allowed_ = allowed;
    is_on_ = is_on_ && allowed;
  }
  void end_tick(std::uint64_t now_us);
  [[nodiscard]] std::uint64_t refused() const { return refused_; }  // since the start

 private:
  static constexpr std::uint64_t sample_period_us = 1'000'000;

  bool is_allowed_ = true;
  bool is_on_ = false;
  std::size_t unbounded_clients_ = 0;
  std::uint64_t refused_ = 0;
  // Of the latest episode:
  std::uint64_t episode_ = 0;
  std::uint64_t late_us_ = 0;  // a request that has waited longer is late
  std::uint64_t began_us_ = 0;
  std::uint64_t last_refusal_us_ = 0;
  bool has_refused_ = false;  // in this tick
};

}  // namespace starling::resp
