#include "server/traces/otlp.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <vector>

#include <nlohmann/json.hpp>

#include "common/text/hex.h"
#include "common/text/json_writer.h"
#include "common/text/percent.h"
#include "common/text/utf8.h"

namespace starling::traces {
namespace {

constexpr std::string_view member_key = "starling.member";
constexpr std::size_t max_pairs = 64;  // of the baggage of one span

// In nanoseconds, as a text.
void put_time(std::string& out, std::uint64_t us) {
  std::array<char, 20> text{};
  const auto end = std::to_chars(text.data(), text.data() + text.size(), us).ptr;
  out.append(text.data(), end).append("000");
}

std::string_view trimmed(std::string_view text) {
  const std::size_t begin = std::min(text.find_first_not_of(" \t"), text.size());
  return text.substr(begin, text.find_last_not_of(" \t") + 1 - begin);
}

void add_attribute(JsonWriter& json, std::string_view key, std::string_view value) {
  json.begin_object().key("key").value(key).key("value").begin_object();
  json.key("stringValue").value(value).end_object().end_object();
}

// Decodes %20. Bytes that are no UTF-8 afterwards become U+FFFD, as W3C says.
std::string decoded(std::string_view value) {
  std::string out = percent_decode(value).bytes;
  if (is_utf8(out)) {
    return out;
  }
  const std::string json =
      nlohmann::json(out).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return nlohmann::json::parse(json).get<std::string>();
}

// "user=alice;meta,region=eu%20west" gives user: alice, region: eu west. Of two pairs with one key
// the first counts, because keys of attributes must differ.
void add_baggage(JsonWriter& json, std::string_view baggage) {
  std::vector<std::string_view> keys{member_key};
  while (!baggage.empty() && keys.size() <= max_pairs) {
    const std::size_t end = std::min(baggage.find(','), baggage.size());
    const std::string_view pair = baggage.substr(0, baggage.find_first_of(",;"));
    baggage.remove_prefix(std::min(end + 1, baggage.size()));
    const std::size_t equals = pair.find('=');
    const std::string_view key = trimmed(pair.substr(0, equals));
    const bool is_known = std::ranges::find(keys, key) != keys.end();
    if (equals != std::string_view::npos && !key.empty() && !is_known) {
      keys.push_back(key);
      add_attribute(json, key, decoded(trimmed(pair.substr(equals + 1))));
    }
  }
}

// Appends the name of a command as Redis writes it: SET.
void put_upper_case(std::string& out, std::string_view name) {
  std::ranges::transform(name, std::back_inserter(out), [](char c) {
    return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  });
}

// Written without JsonWriter, which takes five times as long: this is most of what a trace costs.
// Only attributes have texts that must be escaped.
void put_span(std::string& out, const Span& span) {
  out.append(R"({"traceId":")");
  append_hex(out, span.trace.high);
  append_hex(out, span.trace.low);
  out.append(R"(","spanId":")");
  append_hex(out, span.id);
  if (span.parent != 0) {
    out.append(R"(","parentSpanId":")");
    append_hex(out, span.parent);
  }
  out.append(R"(","name":")");
  if (span.kind == SpanKind::server) {
    put_upper_case(out, span.name);
  } else {
    out.append(span.name);
  }
  out.append(R"(","kind":)").push_back(static_cast<char>('0' + static_cast<int>(span.kind)));
  out.append(R"(,"startTimeUnixNano":")");
  put_time(out, span.begin_us);
  out.append(R"(","endTimeUnixNano":")");
  put_time(out, std::max(span.begin_us, span.end_us));
  out.push_back('"');
  if (!span.member.empty() || !span.baggage.empty()) {
    JsonWriter attributes;
    attributes.begin_array();
    if (!span.member.empty()) {
      add_attribute(attributes, member_key, span.member);
    }
    add_baggage(attributes, span.baggage);
    attributes.end_array();
    out.append(R"(,"attributes":)").append(attributes.take());
  }
  if (!span.problem.empty()) {  // code 2: an error
    out.append(R"(,"status":{"code":2,"message":")").append(span.problem).append(R"("})");
  }
  out.push_back('}');
}

}  // namespace

std::string to_otlp(const Resource& resource, std::span<const Span> spans) {
  JsonWriter json;
  json.begin_object().key("resourceSpans").begin_array().begin_object();
  json.key("resource").begin_object().key("attributes").begin_array();
  add_attribute(json, "service.name", "starling");
  add_attribute(json, "service.namespace", resource.cluster);
  add_attribute(json, "service.instance.id", resource.node);
  add_attribute(json, "service.version", resource.version);
  json.end_array().end_object();
  json.key("scopeSpans").begin_array().begin_object();
  json.key("scope").begin_object().key("name").value("kvd").end_object();
  json.key("spans").begin_array();
  std::string text;
  for (const Span& span : spans) {
    text.clear();
    put_span(text, span);
    json.raw(text);
  }
  json.end_array().end_object().end_array();
  json.end_object().end_array().end_object();
  return json.take();
}

std::uint64_t refused_spans(std::string_view answer) {
  const auto json = nlohmann::json::parse(answer, nullptr, false);
  const auto at = nlohmann::json::json_pointer("/partialSuccess/rejectedSpans");
  if (!json.is_object() || !json.contains(at)) {
    return 0;
  }
  const auto& number = json.at(at);  // a string, as 64-bit numbers in OTLP, or a number
  if (number.is_number_unsigned()) {
    return number.get<std::uint64_t>();
  }
  std::uint64_t refused = 0;
  if (number.is_string()) {
    const auto& text = number.get_ref<const std::string&>();
    std::from_chars(text.data(), text.data() + text.size(), refused);
  }
  return refused;
}

}  // namespace starling::traces
