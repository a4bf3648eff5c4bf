#include "client/src/endpoints.h"

#include <algorithm>
#include <utility>

namespace starling {
namespace {

using namespace std::chrono_literals;

std::string in_ms(Endpoints::Duration time) {
  return std::to_string(std::chrono::duration_cast<std::chrono::milliseconds>(time).count()) +
         " ms";
}

}  // namespace

std::string_view breaker_name(Breaker state) {
  switch (state) {
    case Breaker::closed:
      return "closed";
    case Breaker::open:
      return "open";
    case Breaker::half_open:
      break;
  }
  return "half open";
}

Endpoints::Endpoints(const std::vector<std::string>& addresses) {
  for (const std::string& address : addresses) {
    all_.push_back({.status = {.address = address}});
  }
}

void Endpoints::add(const std::string& address) {
  const auto is_known = [&](const Endpoint& one) { return one.status.address == address; };
  if (all_.size() < max && std::ranges::none_of(all_, is_known)) {
    all_.push_back({.status = {.address = address}});
  }
}

void Endpoints::begin_round() {
  for (Endpoint& endpoint : all_) {
    endpoint.tried = false;
  }
}

std::size_t Endpoints::next(std::size_t current) const {
  // The lower the better; of equal ones the first behind `current`.
  const auto rank = [this](std::size_t i) {
    return (all_[i].tried ? 2 : 0) + (all_[i].status.breaker == Breaker::closed ? 0 : 1);
  };
  std::size_t best = (current + 1) % all_.size();
  for (std::size_t step = 2; step <= all_.size(); ++step) {
    const std::size_t i = (current + step) % all_.size();
    best = rank(i) < rank(best) ? i : best;
  }
  return best;
}

std::optional<std::size_t> Endpoints::alternative(std::size_t current) const {
  for (std::size_t step = 1; step < all_.size(); ++step) {
    const std::size_t i = (current + step) % all_.size();
    if (all_[i].status.breaker == Breaker::closed) {
      return i;
    }
  }
  return std::nullopt;
}

// ---------------------------------------------------------------- breakers

void Endpoints::open(Endpoint& endpoint, std::string why, Clock::time_point now) {
  if (endpoint.status.breaker == Breaker::closed) {
    endpoint.pause = first_pause;
    ++endpoint.status.openings;
  }
  endpoint.status.breaker = Breaker::open;
  endpoint.status.reason = std::move(why);
  endpoint.probe_at = now + endpoint.pause;
  endpoint.fast_probes = 0;
}

void Endpoints::failed(std::size_t i, const std::string& why, Clock::time_point now) {
  open(all_[i], why, now);
}

void Endpoints::measured(std::size_t i, Duration latency) {
  all_[i].status.latency = std::chrono::duration_cast<std::chrono::microseconds>(latency);
}

void Endpoints::is_slow(std::size_t i, Duration latency, Duration elsewhere,
                        Clock::time_point now) {
  Endpoint& endpoint = all_[i];
  endpoint.slow = true;
  measured(i, latency);
  open(endpoint,
       "a request took " + in_ms(latency) + " or more, at another endpoint " + in_ms(elsewhere),
       now);
}

void Endpoints::served(std::size_t i) {
  Endpoint& endpoint = all_[i];
  if (endpoint.status.breaker == Breaker::open && !endpoint.slow) {
    endpoint.status.breaker = Breaker::closed;
  }
}

std::optional<std::size_t> Endpoints::take_due_probe(std::size_t current, Clock::time_point now) {
  const auto due = std::ranges::find_if(all_, [&](const Endpoint& one) {
    return one.status.breaker == Breaker::open && one.probe_at <= now &&
           (&one != &all_[current] || one.slow);
  });
  if (due == all_.end()) {
    return std::nullopt;
  }
  due->status.breaker = Breaker::half_open;
  return static_cast<std::size_t>(due - all_.begin());
}

void Endpoints::probed(std::size_t i, std::optional<Duration> latency, Clock::time_point now) {
  Endpoint& endpoint = all_[i];
  if (latency) {
    measured(i, *latency);
  }
  if (latency && !is_much_slower(*latency, best_latency(endpoint))) {
    endpoint.slow = endpoint.slow && ++endpoint.fast_probes < probes_after_slowness;
    // If the breaker stays open, its pause is over, so the next probe is due at once.
    endpoint.status.breaker = endpoint.slow ? Breaker::open : Breaker::closed;
    return;
  }
  if (endpoint.status.breaker != Breaker::closed) {
    endpoint.pause = std::min(2 * endpoint.pause, longest_pause);
  }
  open(endpoint, latency ? "it is still slow: " + in_ms(*latency) : "a probe failed", now);
}

// Of the other endpoints with closed breakers. Without any, no endpoint counts as slow.
Endpoints::Duration Endpoints::best_latency(const Endpoint& besides) const {
  Duration best = Duration::max();
  for (const Endpoint& one : all_) {
    if (&one != &besides && one.status.breaker == Breaker::closed && one.status.latency > 0us) {
      best = std::min<Duration>(best, one.status.latency);
    }
  }
  return best;
}

bool Endpoints::is_much_slower(Duration latency, Duration elsewhere) {
  constexpr Duration short_time = 20ms;  // a busy machine delays a probe by as much now and then
  return latency >= short_time && latency / 5 >= elsewhere;
}

std::vector<EndpointStatus> Endpoints::status(std::size_t current) const {
  std::vector<EndpointStatus> list;
  for (const Endpoint& endpoint : all_) {
    list.push_back(endpoint.status);
  }
  list[current].is_current = true;
  return list;
}

// ---------------------------------------------------------------- retries

void RetryBudget::refill(Clock::time_point now) {
  const double seconds = std::chrono::duration<double>(now - refilled_).count();
  refilled_ = now;
  if (tokens_ < per_second) {
    tokens_ = std::min(per_second, tokens_ + seconds * per_second);
  }
}

bool RetryBudget::take(Clock::time_point now) {
  refill(now);
  if (tokens_ < 1) {
    return false;
  }
  tokens_ -= 1;
  return true;
}

void RetryBudget::charge(Clock::time_point now) {
  refill(now);
  tokens_ = std::max(tokens_ - 1, -max_debt);
}

}  // namespace starling
