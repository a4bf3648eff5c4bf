#include "server/traces/node_traces.h"

#include <chrono>

namespace starling::traces {

NodeTraces::NodeTraces(const Config& config, std::uint64_t seed, Log& log)
    : post_(*config.traces, "application/json"),
      exporter_(
          http::to_string(*config.traces),
          {.send = [this](std::string_view body,
                          std::chrono::milliseconds timeout) { return post_.send(body, timeout); },
           .cancel = [this] { post_.cancel(); }},
          {.cluster = config.cluster, .node = config.name, .version = version_text}, {}, log),
      tracer_(config.trace_one_in, seed, exporter_) {}

void NodeTraces::end_tick(std::uint64_t now_us) {
  if (tracer_.has_spans()) {
    const auto unix_time = std::chrono::system_clock::now().time_since_epoch();
    tracer_.export_spans(
        now_us, static_cast<std::uint64_t>(
                    std::chrono::duration_cast<std::chrono::microseconds>(unix_time).count()));
  }
}

}  // namespace starling::traces
