#include "wire/trace_context.h"

#include <algorithm>

#include "common/text/hex.h"
#include "crdt/varint.h"

namespace starling::wire {
namespace {

constexpr std::size_t traceparent_size = 55;

}  // namespace

bool is_baggage(std::string_view text) {
  return text.size() <= max_baggage_size &&
         std::ranges::all_of(text, [](char c) { return (c >= ' ' && c <= '~') || c == '\t'; });
}

std::optional<TraceContext> parse_traceparent(std::string_view text) {
  if (text.size() < traceparent_size || text[2] != '-' || text[35] != '-' || text[52] != '-') {
    return std::nullopt;
  }
  const std::string_view version = text.substr(0, 2);
  const std::string_view trace = text.substr(3, 32);
  const std::string_view span = text.substr(36, 16);
  const std::string_view flags = text.substr(53, 2);
  const bool ends_well = text.size() == traceparent_size ||
                         (version != "00" && text[traceparent_size] == '-');  // of a later version
  if (!is_lower_hex(version) || version == "ff" || !is_lower_hex(trace) || !is_lower_hex(span) ||
      !is_lower_hex(flags) || !ends_well) {
    return std::nullopt;
  }
  TraceContext context;
  context.trace = {*read_hex<std::uint64_t>(trace), *read_hex<std::uint64_t>(trace.substr(16))};
  context.span = *read_hex<std::uint64_t>(span);
  context.sampled = (*read_hex<std::uint8_t>(flags) & 1) != 0;
  if (context.trace == TraceId{} || context.span == 0) {
    return std::nullopt;
  }
  return context;
}

std::string to_traceparent(const TraceContext& context) {
  std::string out = "00-";
  out.reserve(traceparent_size);
  append_hex(out, context.trace.high);
  append_hex(out, context.trace.low);
  out.push_back('-');
  append_hex(out, context.span);
  out.append(context.sampled ? "-01" : "-00");
  return out;
}

std::string encode_trace(const TraceContext& context) {
  std::string out;
  out.reserve(24 + context.baggage.size());
  put_be(out, context.trace.high);
  put_be(out, context.trace.low);
  put_be(out, context.span);
  out.append(context.baggage);
  return out;
}

std::optional<TraceContext> decode_trace(std::string_view bytes) {
  constexpr std::size_t ids = 24;
  if (bytes.size() < ids || !is_baggage(bytes.substr(ids))) {
    return std::nullopt;
  }
  ByteReader in(bytes.substr(0, ids));
  TraceContext context;
  context.trace.high = in.be<std::uint64_t>();
  context.trace.low = in.be<std::uint64_t>();
  context.span = in.be<std::uint64_t>();
  context.sampled = true;
  context.baggage = bytes.substr(ids);
  if (context.trace == TraceId{} || context.span == 0) {
    return std::nullopt;
  }
  return context;
}

}  // namespace starling::wire
