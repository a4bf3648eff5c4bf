// Records the requests of clients and the ways of their writes as spans.
#pragma once

#include <cstdint>
#include <memory>
#include <random>
#include <string_view>
#include <vector>

#include "server/replica/effects.h"
#include "server/resp/request_traces.h"
#include "server/traces/exporter.h"
#include "server/traces/span.h"

namespace starling::traces {

// Its decisions are those of OpenTelemetry's sampler parentbased_always_on: a request with a
// context is recorded if its client says so, another one begins a trace. On a busy node only one in
// N of those without a context does.
// Runs on: main thread.
class Tracer final : public resp::RequestTraces {
 public:
  // `one_in`: 0 begins no traces.
  Tracer(std::uint64_t one_in, std::uint64_t seed, Exporter& exporter);

  void end(std::unique_ptr<resp::TracedRequest> request, std::string_view name,
           bool failed) override;
  void add(std::vector<replica::TracedStep> steps);
  // Call `export_spans` when the replies of a tick leave, if there are spans. Both times are
  // the present: monotonic, and Unix time.
  [[nodiscard]] bool has_spans() const { return !spans_.empty(); }
  void export_spans(std::uint64_t now_us, std::uint64_t unix_us);

 protected:
  std::unique_ptr<resp::TracedRequest> record(const wire::TraceContext* client,
                                              std::uint64_t since_us) override;

 private:
  [[nodiscard]] std::uint64_t new_id();

  const std::uint64_t one_in_;
  std::mt19937_64 random_;
  Exporter& exporter_;
  std::vector<Span> spans_;  // of this tick, with monotonic times; end 0: now
};

}  // namespace starling::traces
