#include "client/src/convert.h"

#include <charconv>
#include <tuple>
#include <utility>

#include "wire/shard/slots.h"

namespace starling {
namespace {

struct ToValue {
  Value operator()(wire::Nil) const { return std::monostate{}; }
  Value operator()(wire::Ok) const { return Done{}; }
  Value operator()(std::int64_t number) const { return number; }
  Value operator()(std::string& text) const { return std::move(text); }
  Value operator()(std::vector<std::string>& list) const { return std::move(list); }
  Value operator()(wire::Error&) const { return std::monostate{}; }
};

// Only the next two functions read error messages, because older nodes lack the fields.

// Nodes of 0.3.0 send no slot.
std::optional<std::uint16_t> slot_of_old_node(std::string_view message) {
  constexpr std::string_view prefix = "slot ";
  shard::Slot slot = shard::last_slot + 1;
  if (message.starts_with(prefix)) {
    std::from_chars(message.data() + prefix.size(), message.data() + message.size(), slot);
  }
  return slot <= shard::last_slot ? std::optional(slot) : std::nullopt;
}

// Nodes before 0.3.0 send no reason.
ErrorReason reason_of_old_node(const Error& error) {
  using enum ErrorCode;
  using enum ErrorReason;
  constexpr std::tuple<ErrorCode, std::string_view, ErrorReason> messages[] = {
      {too_large, "the command took effect at the first attempt", already_applied},
      {bad_request, " writes; send it with the code for writes", write_in_query},
      {bad_request, "there is no such command of Redis", unknown_redis_command},
      {bad_request, "this op id was used", op_id_reused},
      {not_ready, "the other members refuse this node for good", node_expelled},
      {refused, "no other member is connected", no_repair_source},
      {refused, " use `kvctl ", salvage_unavailable},
      {refused, "this node takes only connections with TLS", tls_required}};
  for (const auto& [code, text, reason] : messages) {
    const bool matches =
        text.starts_with(' ') ? error.message.contains(text) : error.message.starts_with(text);
    if (error.code == code && matches) {
      return reason;
    }
  }
  return none;
}

}  // namespace

std::vector<wire::Command> to_wire(std::vector<Command> commands) {
  std::vector<wire::Command> converted;
  converted.reserve(commands.size());
  for (Command& command : commands) {
    converted.push_back({.code = command.code,
                         .db = command.db,
                         .key = std::move(command.key),
                         .args = std::move(command.args),
                         .number = command.number});
  }
  return converted;
}

Reply from_wire(wire::Response response) {
  Reply reply{.repeated = response.repeated, .values = {}};
  reply.values.reserve(response.results.size());
  for (wire::Result& result : response.results) {
    reply.values.push_back(std::visit(ToValue{}, result));
  }
  return reply;
}

std::optional<std::uint16_t> moved_slot(const wire::Error& error) {
  if (error.reason != wire::ErrorReason::moved) {
    return std::nullopt;
  }
  return error.slot ? error.slot : slot_of_old_node(error.message);
}

Error from_wire(wire::Error error) {
  Error converted{.code = error.code, .message = std::move(error.message), .reason = error.reason};
  if (converted.reason == ErrorReason::none) {
    converted.reason = reason_of_old_node(converted);
  }
  if (converted.message.starts_with("BUSYGROUP ")) {
    converted.reason = ErrorReason::group_exists;
  }
  converted.maybe_applied = converted.reason == ErrorReason::already_applied ||
                            converted.reason == ErrorReason::outcome_unknown;
  if (converted.reason == ErrorReason::write_in_query) {  // the node's advice is about the protocol
    converted.message = converted.message.substr(0, converted.message.find(';')) +
                        "; call command() instead of query()";
  }
  return converted;
}

}  // namespace starling
