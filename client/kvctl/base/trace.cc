#include "client/kvctl/base/trace.h"

#include <cstdint>
#include <cstdlib>
#include <random>

#include "wire/trace_context.h"

namespace starling::cli {
namespace {

std::uint64_t random_id() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device() | 1;  // never 0
}

}  // namespace

Expected<Trace> trace_of_command() {
  const char* traceparent = std::getenv("TRACEPARENT");
  const char* baggage = std::getenv("BAGGAGE");
  Trace trace;
  trace.baggage = baggage == nullptr ? "" : baggage;
  if (!wire::is_baggage(trace.baggage)) {
    return errors::invalid("$BAGGAGE requires pairs in ASCII, as user=alice,region=eu%20west");
  }
  wire::TraceContext context;
  if (traceparent != nullptr && *traceparent != '\0') {
    const auto given = wire::parse_traceparent(traceparent);
    if (!given) {
      return errors::invalid(
          "$TRACEPARENT requires the W3C format, such as "
          "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
    }
    context = *given;
  } else {
    context.trace = {random_id(), random_id()};
    context.span = random_id();
    trace.begins = true;
  }
  context.sampled = true;  // --trace asks for a record
  trace.traceparent = wire::to_traceparent(context);
  return trace;
}

std::string id_of(const Trace& trace) {
  constexpr std::size_t begin = 3;
  constexpr std::size_t digits = 32;
  return trace.traceparent.substr(begin, digits);
}

}  // namespace starling::cli
