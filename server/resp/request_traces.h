// Decides which requests of clients are recorded as parts of traces.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "wire/trace_context.h"

namespace starling::resp {

// A request that is recorded, from its arrival to its answer.
struct TracedRequest {
  wire::TraceContext context;  // its `span` is that of the request
  std::string carried;         // by the writes of the request: wire::encode_trace(context)
  std::uint64_t parent = 0;    // the span of the client; 0: none
  std::uint64_t since_us = 0;  // monotonic
};

// The listeners ask it about each request. Node has one only if it exports traces.
// Runs on: main thread.
class RequestTraces {
 public:
  RequestTraces() = default;
  RequestTraces(const RequestTraces&) = delete;
  RequestTraces& operator=(const RequestTraces&) = delete;
  virtual ~RequestTraces() = default;

  // Null if the request is not recorded. A request with a context follows the decision of its
  // client. `client`: null if the request came without a context.
  [[nodiscard]] std::unique_ptr<TracedRequest> begin(const wire::TraceContext* client,
                                                     std::uint64_t since_us) {
    if (client != nullptr) {
      return client->sampled ? record(client, since_us) : nullptr;
    }
    return --until_next_ == 0 ? record(nullptr, since_us) : nullptr;
  }
  // The request is answered. Its reply leaves the node at the end of this tick. `name` must be a
  // literal, such as the name of a command in the command table.
  virtual void end(std::unique_ptr<TracedRequest> request, std::string_view name, bool failed) = 0;

 protected:
  // Also sets `until_next_` if `client` is null.
  [[nodiscard]] virtual std::unique_ptr<TracedRequest> record(const wire::TraceContext* client,
                                                              std::uint64_t since_us) = 0;

  // The number of requests without a context up to the next one that begins a trace. 0: none does.
  std::uint64_t until_next_ = 0;
};

}  // namespace starling::resp
