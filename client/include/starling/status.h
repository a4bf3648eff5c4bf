// The state of a client's endpoints and retries, for logs and metrics.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace starling {

// The circuit breaker of an endpoint.
enum class Breaker : std::uint8_t {
  closed,     // the client may use the endpoint
  open,       // the endpoint failed or is slow; it is used only if no other one works
  half_open,  // a single request finds out whether it works again
};
[[nodiscard]] std::string_view breaker_name(Breaker state);

struct EndpointStatus {
  std::string address;
  Breaker breaker = Breaker::closed;
  std::string reason{};                  // why the breaker has opened last
  std::uint64_t openings = 0;            // how often it has opened
  std::chrono::microseconds latency{0};  // of the last probe, connection included; 0: none yet
  bool is_current = false;               // the client sends its requests there
  std::string shard{};  // its name; empty for Options::endpoints and their fellow members
};

struct ClientStatus {
  std::vector<EndpointStatus> endpoints;
  std::uint64_t requests = 0;    // without retries
  std::uint64_t retries = 0;     // requests that were sent again, to any endpoint
  std::uint64_t probes = 0;      // connections that only measured an endpoint
  std::uint64_t bytes_sent = 0;  // with those of TLS, and of the client's watches and subscriptions
  std::uint64_t bytes_received = 0;
};

}  // namespace starling
