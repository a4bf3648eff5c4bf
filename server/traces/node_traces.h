// The traces of a node: its decisions, its thread and its connection to the collector.
#pragma once

#include <cstdint>

#include "server/config/config.h"
#include "server/telemetry/log.h"
#include "server/traces/exporter.h"
#include "server/traces/http_post.h"
#include "server/traces/tracer.h"

namespace starling::traces {

// Runs on: main thread.
class NodeTraces {
 public:
  // Requires config.traces.
  NodeTraces(const Config& config, std::uint64_t seed, Log& log);

  [[nodiscard]] Tracer& tracer() { return tracer_; }
  // Call this when the replies of a tick leave. `now_us`: the monotonic time.
  void end_tick(std::uint64_t now_us);
  // Sends the last spans. Takes two seconds at most, unless the name of the collector is being
  // resolved.
  void stop() { exporter_.stop(); }
  [[nodiscard]] const Exporter& exporter() const { return exporter_; }

 private:
  http::HttpPost post_;
  Exporter exporter_;
  Tracer tracer_;
};

}  // namespace starling::traces
