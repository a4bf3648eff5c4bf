#include "client/src/convert.h"

#include <utility>

#include "crdt/entry.h"
#include "crdt/varint.h"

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
SAME(hash_set);
SAME(hash_get);
SAME(hash_del);
SAME(hash_get_all);
SAME(hash_incr);
SAME(hash_size);
SAME(flag_enable);
SAME(flag_disable);
SAME(flag_get);
SAME(mv_set);
SAME(mv_get);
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
#undef SAME

struct ToValue {
  Value operator()(wire::Nil) const { return std::monostate{}; }
  Value operator()(wire::Ok) const { return Done{}; }
  Value operator()(std::int64_t number) const { return number; }
  Value operator()(std::string& text) const { return std::move(text); }
  Value operator()(std::vector<std::string>& list) const { return std::move(list); }
  Value operator()(wire::Error&) const { return std::monostate{}; }
};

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

// Two errors of a node get the meaning that they have for a program. The protocol gives them no
// code of their own, so their texts tell (docs/internals/client-protocol.md, `redis`).
Error from_wire(wire::Error error) {
  constexpr std::string_view applied = "the command took effect at the first attempt";
  constexpr std::string_view writes = " writes; send it with the code for writes";
  Error converted{static_cast<ErrorCode>(std::to_underlying(error.code)), std::move(error.message)};
  converted.maybe_applied = converted.message.starts_with(applied);
  if (converted.message.ends_with(writes)) {
    converted.message.resize(converted.message.size() - writes.size());
    converted.message += " writes; call command() instead of query()";
  }
  return converted;
}

std::string encode_token(const VersionVector& token) {
  std::string bytes;
  put_version_vector(bytes, token);
  return bytes;
}

std::optional<VersionVector> decode_token(std::string_view bytes) {
  if (bytes.empty()) {
    return VersionVector{};
  }
  ByteReader in(bytes);
  VersionVector token = read_version_vector(in);
  return in.complete() ? std::optional(std::move(token)) : std::nullopt;
}

}  // namespace starling
