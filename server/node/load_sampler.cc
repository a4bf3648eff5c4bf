#include "server/node/load_sampler.h"

#include <utility>

namespace starling {

void LoadSampler::sample(const ShellCounters& counters) {
  const auto growth = [&](auto... counter) {
    return static_cast<double>(((counters.*counter - last_.*counter) + ...));
  };
  using C = ShellCounters;
  const double cpu_seconds = process_cpu_seconds();
  rates_ = {.cpu_cores = cpu_seconds - std::exchange(cpu_seconds_, cpu_seconds),
            .requests = growth(&C::client_requests, &C::resp_commands),
            .traffic_bytes =
                growth(&C::client_bytes_received, &C::client_bytes_sent, &C::resp_bytes_received,
                       &C::resp_bytes_sent, &C::peer_bytes_received, &C::peer_bytes_sent),
            .resp_commands = growth(&C::resp_commands),
            .resp_bytes_received = growth(&C::resp_bytes_received),
            .resp_bytes_sent = growth(&C::resp_bytes_sent)};
  last_ = counters;
}

}  // namespace starling
