// The trace of a command with --trace.
#pragma once

#include <string>

#include <starling/options.h>

#include "common/error.h"

namespace starling::cli {

// Continues the trace of $TRACEPARENT with $BAGGAGE, or begins one. The error is a sentence.
[[nodiscard]] Expected<Trace> trace_of_command();
// The id by which a trace is found: 32 hexadecimal digits.
[[nodiscard]] std::string id_of(const Trace& trace);

}  // namespace starling::cli
