// The requests of a session as parts of traces.
#include <utility>

#include "server/resp/session/session.h"

namespace starling::resp {

// A request begins a trace only if it works on data, so that the traces are not full of PING. A
// request that has to run again goes on with its first record.
void Session::begin_trace(const Command& command) {
  const std::string_view name = command.info->name;
  const bool is_recorded = trace_context ? name != "multi" && !name.starts_with("client")
                                         : command.on_data || name == "exec";
  if (is_recorded && !traced_) {
    traced_ = server_.options().traces->begin(trace_context.get(), asked_since_us_);
    errors_before_trace_ = errors_;
  }
}

// The context counts for one command, or from MULTI to EXEC.
void Session::end_trace() {
  if (traced_) {
    server_.options().traces->end(std::move(traced_), last_command, errors_ > errors_before_trace_);
  }
  if (trace_context && !multi && !last_command.starts_with("client")) {
    trace_context.reset();
  }
}

}  // namespace starling::resp
