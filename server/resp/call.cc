#include "server/resp/call.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "common/text/glob.h"
#include "crdt/types/string.h"
#include "server/resp/server.h"
#include "server/resp/session/session.h"
#include "server/resp/table/refusals.h"

namespace starling::resp {
namespace {

// Counts a key that a read-only command has looked up.
void count_lookup(const Call& call, const replica::Object& object) {
  if (call.info.has(flag::readonly)) {
    KeyspaceLookups& looks = call.server.statistics().looks;
    ++(object.exists() ? looks.hits : looks.misses);
    if (!object.exists() && call.server.key_events().wants('m')) {
      call.session.effects().add_event({object.key(), "keymiss", EventClass::key_miss});
    }
  }
}

}  // namespace

replica::Object Call::object(std::string_view key, Fields fields) const {
  replica::Object object(*tx, ObjectKey{db, key}, fields);
  count_lookup(*this, object);
  return object;
}

std::optional<replica::Object> Call::object(std::string_view key, ObjectType wanted,
                                            Fields fields) {
  std::optional<replica::Object> object(std::in_place, *tx, ObjectKey{db, key}, fields);
  count_lookup(*this, *object);
  if (!object->is(wanted)) {
    wrong_type();
    object.reset();
  }
  return object;
}

void Call::add_event(const replica::Object& object, EventClass kind, std::string_view name) const {
  events->add({object.key(), name, kind});
}

void Call::syntax_error() const {
  reply.error(refusal_of_option(info.name, args.subspan(1)).value_or("ERR syntax error"));
}

bool Call::refuses_option(std::size_t i) const {
  const auto refusal = refusal_of_option(info.name, args.subspan(i, 1));
  if (refusal) {
    reply.error(*refusal);
  }
  return refusal.has_value();
}

void Call::wrong_arity() const {
  reply.error("ERR wrong number of arguments for '" + name() + "' command");
}

void Call::wrong_subcommand() const {
  reply.error("ERR unknown subcommand or wrong number of arguments for '" +
              std::string(args[1].substr(0, 128)) + "'. Try " + upper_case(args[0]) + " HELP.");
}

void Call::invalid_expire() const {
  reply.error("ERR invalid expire time in '" + name() + "' command");
}

std::optional<std::int64_t> Call::integer(std::size_t i) const {
  const auto value = parse_integer(args[i]);
  if (!value) {
    not_an_integer();
  }
  return value;
}

bool Call::value_fits(std::size_t bytes) const {
  const std::uint64_t limit = server.options().max_value_bytes;
  if (bytes <= limit) {
    return true;
  }
  constexpr std::size_t redis_limit = 512u << 20;
  if (bytes > redis_limit) {
    reply.error("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
    return false;
  }
  reply.error("ERR the value would have " + std::to_string(bytes) + " bytes; the limit is " +
              std::to_string(limit) + " (--max-value)");
  return false;
}

bool Call::element_fits(std::string_view element) const {
  if (element.size() > max_element_bytes) {
    reply.error("ERR an element or field has " + std::to_string(element.size()) +
                " bytes; the limit is " + std::to_string(max_element_bytes));
  }
  return element.size() <= max_element_bytes;
}

bool Call::elements_fit(std::size_t first, std::size_t step) const {
  for (std::size_t i = first; i < args.size(); i += step) {
    if (!element_fits(args[i])) {
      return false;
    }
  }
  return true;
}

bool Call::pattern_fits(std::string_view pattern) const {
  if (pattern.size() > max_pattern_bytes) {
    reply.error("ERR the pattern has " + std::to_string(pattern.size()) + " bytes; the limit is " +
                std::to_string(max_pattern_bytes));
  }
  return pattern.size() <= max_pattern_bytes;
}

std::string upper_case(std::string_view text) {
  std::string out(text);
  std::ranges::transform(out, out.begin(), [](unsigned char c) { return std::toupper(c); });
  return out;
}

std::string lower(std::string_view text) {
  std::string out(text);
  std::ranges::transform(out, out.begin(), [](unsigned char c) { return std::tolower(c); });
  return out;
}

std::optional<double> parse_score(std::string_view text) {
  if (text.empty() || std::isspace(static_cast<unsigned char>(text[0])) != 0) {
    return std::nullopt;
  }
  // from_chars is much faster, but differs for "+1", "0x1" and at the ends of the range.
  double usual = 0;
  const char* const last = text.data() + text.size();
  if (const auto read = std::from_chars(text.data(), last, usual);
      read.ec == std::errc() && read.ptr == last && std::isnormal(usual)) {
    return usual;
  }
  const std::string copy(text);  // strtod needs a terminating zero
  char* end = nullptr;
  errno = 0;
  const double value = std::strtod(copy.c_str(), &end);
  const bool out_of_range = errno == ERANGE && (std::isinf(value) || value == 0);
  if (end != copy.c_str() + copy.size() || std::isnan(value) || out_of_range) {
    return std::nullopt;
  }
  return value;
}

}  // namespace starling::resp
