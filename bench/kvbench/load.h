// A load generator that uses the native client: closed loop, or open loop at a fixed rate.
#pragma once

#include <cstdint>
#include <string>

#include "bench/kvbench/histogram.h"

namespace starling::bench {

struct LoadOptions {
  std::string node = "127.0.0.1:7001";
  std::string workload = "set";  // set get incr set-add hset
  unsigned clients = 50;         // connections
  unsigned pipeline = 1;         // requests in flight on each
  double seconds = 5;
  std::uint64_t keys = 100'000;
  std::uint64_t value_bytes = 64;
  double rate = 0;  // requests per second of all clients together; 0 = closed loop
  std::uint64_t seed = 1;
  std::string tls_ca;  // files; with the first one the connections use TLS
  std::string tls_certificate;
  std::string tls_key;
  std::string user;  // empty: without a login
  std::string password;
};

struct LoadReport {
  Histogram latency_us;  // open loop: from the time a request was due, so queueing counts
  std::uint64_t errors = 0;
  std::string first_error;
  std::uint64_t retries = 0;  // requests that were sent again
  double seconds = 0;         // until the last answer, if requests failed
  int signal = 0;             // ended the load early; 0: none
};

// Runs until the end, or until SIGINT or SIGTERM.
[[nodiscard]] LoadReport run_load(const LoadOptions& options);

}  // namespace starling::bench
