// The place of a request in a trace: `traceparent` of W3C Trace Context, `baggage` of W3C Baggage.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace starling::wire {

// The size that W3C requires to be passed on. Longer baggage is dropped.
inline constexpr std::size_t max_baggage_size = 8192;
// False if the text is too long, or has bytes that W3C does not allow in baggage.
[[nodiscard]] bool is_baggage(std::string_view text);

struct TraceId {
  std::uint64_t high = 0;
  std::uint64_t low = 0;
  friend bool operator==(const TraceId&, const TraceId&) = default;
};

struct TraceContext {
  TraceId trace;
  std::uint64_t span = 0;  // the parent of the next spans; 0: they have none
  bool sampled = false;    // the creator of the context records the trace
  std::string baggage;     // as W3C writes it: "user=alice,region=eu%20west"
  friend bool operator==(const TraceContext&, const TraceContext&) = default;
};

// Parses "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01". Of later versions it takes the
// fields that it knows. Empty if the text is invalid by W3C's rules.
[[nodiscard]] std::optional<TraceContext> parse_traceparent(std::string_view text);
[[nodiscard]] std::string to_traceparent(const TraceContext& context);

// The form in replicated entries (Entry::trace): trace id and span as 16 and 8 bytes, then the
// baggage. Only sampled contexts are written.
[[nodiscard]] std::string encode_trace(const TraceContext& context);
[[nodiscard]] std::optional<TraceContext> decode_trace(std::string_view bytes);

}  // namespace starling::wire
