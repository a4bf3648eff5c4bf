#include "client/src/convert.h"

#include <charconv>
#include <tuple>
#include <utility>

#include "wire/shard/slots.h"

namespace starling {
namespace {

// The public header repeats the numbers of the wire protocol, so that it needs no internal header.
template <auto ours, auto theirs>
constexpr bool same = std::to_underlying(ours) == std::to_underlying(theirs);
#define SAME(name) static_assert(same<CommandCode::name, wire::CommandCode::name>)
SAME(get);
SAME(set);
SAME(incr);
SAME(del);
SAME(exists);
SAME(type);
SAME(expire);
SAME(redis);
SAME(redis_read);
SAME(restore);
SAME(set_add);
SAME(set_remove);
SAME(set_has);
SAME(set_members);
SAME(set_size);
SAME(rw_set_add);
SAME(rw_set_remove);
SAME(rw_set_has);
SAME(rw_set_members);
SAME(rw_set_size);
SAME(hash_set);
SAME(hash_get);
SAME(hash_del);
SAME(hash_get_all);
SAME(hash_incr);
SAME(hash_size);
SAME(flag_enable);
SAME(flag_disable);
SAME(flag_get);
SAME(dw_flag_enable);
SAME(dw_flag_disable);
SAME(dw_flag_get);
SAME(mv_set);
SAME(mv_get);
SAME(json_set);
SAME(json_get);
SAME(zset_add);
SAME(list_push);
SAME(stream_put);
SAME(scan);
SAME(export_);
SAME(backup);
SAME(begin_restore);
SAME(why);
SAME(explain);
SAME(conflicts);
SAME(status);
SAME(partition);
SAME(heal);
SAME(forget);
#undef SAME
#define SAME(name) static_assert(same<ErrorCode::name, wire::ErrorCode::name>)
SAME(bad_request);
SAME(wrong_type);
SAME(not_a_number);
SAME(overflow);
SAME(too_large);
SAME(behind);
SAME(not_ready);
SAME(no_space);
SAME(busy);
SAME(refused);
SAME(storage);
SAME(timeout);
SAME(unsupported);
#undef SAME
#define SAME(name) static_assert(same<ErrorReason::name, wire::ErrorReason::name>)
SAME(already_applied);
SAME(write_in_query);
SAME(unknown_redis_command);
SAME(op_id_reused);
SAME(node_expelled);
SAME(no_repair_source);
SAME(salvage_unavailable);
SAME(tls_required);
SAME(mixed_keys);
SAME(rule_pending);
SAME(no_quorum);
SAME(outcome_unknown);
SAME(moved);
SAME(cross_slot);
SAME(no_slots);
SAME(foreign_token);
SAME(splitting);
SAME(session_ended);
SAME(deleting);
#undef SAME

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
    converted.push_back({.code = static_cast<wire::CommandCode>(std::to_underlying(command.code)),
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
  Error converted{.code = static_cast<ErrorCode>(std::to_underlying(error.code)),
                  .message = std::move(error.message),
                  .reason = static_cast<ErrorReason>(std::to_underlying(error.reason))};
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
