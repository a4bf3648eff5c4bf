// The endpoints of a client and their circuit breakers, and the budget for its retries. Both are
// free of sockets and clocks: the caller passes the time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <starling/status.h>

namespace starling {

// A breaker opens when its endpoint fails or is slow, and the client then prefers other endpoints.
// After a pause the breaker is half open: one probe decides whether it closes. The pause doubles
// with each failed probe. A slow endpoint needs several fast probes in a row, because a node that
// runs in bursts, as under a CPU quota, is fast for the request that comes at the right moment.
// An open breaker forbids nothing. A client without a better endpoint still tries that one.
class Endpoints {
 public:
  using Clock = std::chrono::steady_clock;
  using Duration = Clock::duration;

  static constexpr std::size_t max = 256;
  static constexpr Duration first_pause = std::chrono::seconds(1);
  static constexpr Duration longest_pause = std::chrono::seconds(30);
  static constexpr int probes_after_slowness = 3;

  explicit Endpoints(const std::vector<std::string>& addresses);

  [[nodiscard]] std::size_t size() const { return all_.size(); }
  [[nodiscard]] const std::string& address(std::size_t i) const { return all_[i].status.address; }
  // Ignores known addresses, and new ones beyond `max`.
  void add(const std::string& address);

  // A round tries every endpoint once.
  void begin_round();
  void tried(std::size_t i) { all_[i].tried = true; }
  // The endpoint to use after `current`: one that this round has not tried, with a closed breaker
  // if there is one.
  [[nodiscard]] std::size_t next(std::size_t current) const;
  // Another endpoint with a closed breaker.
  [[nodiscard]] std::optional<std::size_t> alternative(std::size_t current) const;

  // -- breakers --
  void failed(std::size_t i, const std::string& why, Clock::time_point now);
  void is_slow(std::size_t i, Duration latency, Duration elsewhere, Clock::time_point now);
  // An endpoint that has served a request does not fail. It may still be slow.
  void served(std::size_t i);
  // An endpoint whose breaker is to be probed now. Its breaker is half open until `probed`. The
  // attempts to connect to `current` are probes enough, unless it is slow.
  [[nodiscard]] std::optional<std::size_t> take_due_probe(std::size_t current,
                                                          Clock::time_point now);
  // `latency`: empty if the probe failed.
  void probed(std::size_t i, std::optional<Duration> latency, Clock::time_point now);

  void measured(std::size_t i, Duration latency);

  // True if an endpoint with this latency is worth leaving for one with the other.
  [[nodiscard]] static bool is_much_slower(Duration latency, Duration elsewhere);

  [[nodiscard]] std::vector<EndpointStatus> status(std::size_t current) const;

 private:
  struct Endpoint {
    EndpointStatus status;
    bool tried = false;   // in this round
    bool slow = false;    // the breaker is open because of the latency
    int fast_probes = 0;  // in a row, while it is slow
    Duration pause = first_pause;
    Clock::time_point probe_at{};
  };

  void open(Endpoint& endpoint, std::string why, Clock::time_point now);
  [[nodiscard]] Duration best_latency(const Endpoint& besides) const;

  std::vector<Endpoint> all_;
};

// Bounds the additional load of retries to a fifth of the requests. A client that sends little may
// retry ten times a second.
class RetryBudget {
 public:
  using Clock = std::chrono::steady_clock;

  void request() { tokens_ = tokens_ + share < max ? tokens_ + share : max; }
  // Takes the token of a retry, if there is one.
  [[nodiscard]] bool take(Clock::time_point now);
  // Counts a retry that cannot wait. Later ones wait longer for it.
  void charge(Clock::time_point now);

 private:
  static constexpr double share = 0.2;
  static constexpr double per_second = 10;
  static constexpr double max = 1'000;
  static constexpr double max_debt = 10;

  void refill(Clock::time_point now);

  double tokens_ = per_second;
  Clock::time_point refilled_;
};

}  // namespace starling
