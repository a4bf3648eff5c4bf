// Times the current request of a session, and reports it to statistics, monitors and traces.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "server/resp/server.h"

namespace starling::resp {

// A request may run many times between `begin` and `end`, but is reported once. The clock is read
// once for each command: the end of one is the start of the next. Times in µs are monotonic.
class RequestState {
 public:
  explicit RequestState(Server& server)
      : server_(server), now_(server.backend().now()), arrived_us_(now_.monotonic_us) {}

  void read_clock() { now_ = server_.backend().now(); }
  [[nodiscard]] const replica::Now& now() const { return now_; }
  [[nodiscard]] std::uint64_t now_us() const { return now_.monotonic_us; }

  // The input has been ready since then at the longest. 0: since now.
  void set_ready_since(std::uint64_t us) { ready_since_us_ = us == 0 ? now_us() : us; }
  [[nodiscard]] std::uint64_t ready_since_us() const { return ready_since_us_; }
  [[nodiscard]] std::uint64_t queue_delay_us() const {
    return now_us() - std::min(now_us(), ready_since_us_);
  }

  void begin() { arrived_us_ = now_us(); }
  // The request of a Proxy is counted at the node of its client.
  void end(bool in_multi, bool is_proxy);
  // Both stay valid until the next request, for CLIENT LIST.
  [[nodiscard]] std::uint64_t arrived_us() const { return arrived_us_; }
  [[nodiscard]] std::string_view command_name() const {
    return command_ == nullptr ? "" : command_->name;
  }
  void set_command(const CommandInfo& info) { command_ = &info; }
  [[nodiscard]] bool keeps_context() const {
    return command_ != nullptr && command_->has(flag::keeps_context);
  }

  // -- one call of a command; EXEC makes several --
  struct CallStart {
    std::uint64_t us;
    std::uint64_t errors;
    std::size_t reply_offset;
    KeyspaceLookups lookups;
  };
  [[nodiscard]] CallStart start_call(const Call& call) const {
    return {now_us(), errors_, call.reply.size(), server_.statistics().looks};
  }
  void count_error() { ++errors_; }
  // `busy_us`: the sum of the time slices of a long command.
  void record_call(const Call& call, const CallStart& start, std::optional<std::uint64_t> busy_us);
  // The call counts in another run of the request.
  void discard_call(const Call& call, const CallStart& start);

  // CLIENT TRACEPARENT: the context of the next command or transaction. Null: none.
  void set_trace_context(std::unique_ptr<wire::TraceContext> context) {
    trace_context_ = std::move(context);
  }
  void begin_trace(const CommandInfo& command);  // only if the node exports traces
  [[nodiscard]] const TracedRequest* trace() const { return trace_.get(); }  // null: not recorded

 private:
  void notify_monitors(const Call& call);
  void end_trace(bool in_multi);

  Server& server_;
  replica::Now now_;
  std::uint64_t arrived_us_;
  std::uint64_t ready_since_us_ = 0;
  const CommandInfo* command_ = nullptr;
  std::uint64_t errors_ = 0;  // error replies in this request
  bool monitors_have_it_ = false;
  std::unique_ptr<wire::TraceContext> trace_context_;
  std::unique_ptr<TracedRequest> trace_;
};

}  // namespace starling::resp
