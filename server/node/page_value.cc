#include "server/node/page_value.h"

#include <string>
#include <utility>
#include <vector>

#include "common/text/json_writer.h"
#include "server/node/page_data.h"
#include "server/replica/base/bytes_json.h"
#include "server/replica/objects/commands.h"
#include "server/replica/objects/object.h"
#include "server/resp/access/native_permissions.h"
#include "server/resp/session/native_commands.h"
#include "wire/resp/reply_token.h"

namespace starling {
namespace {

// All clients wait while a value is read.
constexpr std::size_t max_value_bytes = 1u << 20;
constexpr std::size_t max_value_cells = 100'000;

// The command for the value, and perhaps a second one for its full size.
std::vector<wire::Command> reads_of(ObjectType type, const http::AdminQuery& query) {
  using Code = wire::CommandCode;
  const auto native = [&](Code code) { return wire::Command{code, query.db, query.key, {}, 0}; };
  const auto command = [&](const char* name, auto... options) {
    return wire::Command{Code::redis_read, query.db, {}, {name, query.key, options...}, 0};
  };
  switch (type) {
    case ObjectType::none:
      return {command("TYPE")};
    case ObjectType::string:
    case ObjectType::bitmap:
      return {command("GETRANGE", "0", "65535"), command("STRLEN")};
    case ObjectType::hash:
      return {command("HSCAN", "0", "COUNT", "100"), command("HLEN")};
    case ObjectType::set:
      return {command("SSCAN", "0", "COUNT", "100"), command("SCARD")};
    case ObjectType::sorted_set:
      return {command("ZRANGE", "0", "99", "WITHSCORES"), command("ZCARD")};
    case ObjectType::list:
      return {command("LRANGE", "0", "99"), command("LLEN")};
    case ObjectType::stream:
      return {command("XREVRANGE", "+", "-", "COUNT", "100"), command("XLEN")};
    case ObjectType::hyperloglog:
      // It only reads, but has the flags of Redis, where it may write.
      return {{Code::redis, query.db, {}, {"PFCOUNT", query.key}, 0}};
    case ObjectType::json:
      return {command("JSON.GET", "INDENT", "  ", "NEWLINE", "\n", "SPACE", " ")};
    case ObjectType::rw_set:
      return {command("CRDT.RWMEMBERS"), command("CRDT.RWCARD")};
    case ObjectType::dw_flag:
      return {command("CRDT.DWGET")};
    case ObjectType::flag:
      return {native(Code::flag_get)};
    case ObjectType::mv_register:
      return {native(Code::mv_get)};
  }
  return {};
}

// Removes one reply of RESP2 from `replies`, and writes it with arrays, numbers and users' bytes.
void write_redis_reply(JsonWriter& json, std::string_view& replies) {
  using Type = resp::ReplyToken::Type;
  const resp::ReplyToken token = resp::take_token(replies).value_or(resp::ReplyToken());
  if (token.type == Type::array) {
    json.begin_array();
    for (std::int64_t i = 0; i < token.number; ++i) {
      write_redis_reply(json, replies);
    }
    json.end_array();
  } else if (token.type == Type::bulk) {
    replica::write_bytes(json, token.text);
  } else {
    token.type == Type::integer ? json.value(token.number) : json.null();
  }
}

void write_command_result(JsonWriter& json, const wire::Result& result) {
  if (const auto* reply = std::get_if<std::string>(&result)) {
    std::string_view rest = *reply;
    write_redis_reply(json, rest);
  } else if (const auto* values = std::get_if<std::vector<std::string>>(&result)) {
    json.begin_array();
    for (const std::string& value : *values) {
      replica::write_bytes(json, value);
    }
    json.end_array();
  } else {
    const auto* number = std::get_if<std::int64_t>(&result);
    number != nullptr ? json.value(*number) : json.null();
  }
}

http::CoreRefusal value_is_too_large() {
  return {"this value is too large for the page; read it with kvctl or redis-cli", true};
}

http::CoreAnswer value_json(replica::Transaction& transaction, resp::Server& server,
                            const resp::User& user, const http::AdminQuery& query) {
  const ObjectType type = replica::Object(transaction, {query.db, query.key}).type();
  wire::Request reads;
  reads.commands = reads_of(type, query);
  if (const auto refused = resp::native_refusal(user, reads)) {
    return std::unexpected(http::CoreRefusal{refused->error.message, true});
  }
  JsonWriter json;
  json.begin_object();
  replica::write_bytes(json.key("key"), query.key);
  json.key("type").value(type_name(type));
  resp::NativeCommands redis(server, max_value_bytes);
  const char* field = "value";
  for (const wire::Command& command : reads.commands) {
    const wire::Result result = replica::run_command(transaction, command, {.redis = &redis});
    if (const auto* error = std::get_if<wire::Error>(&result)) {
      return std::unexpected(http::CoreRefusal{error->message});
    }
    if (replica::result_bytes(result) > max_value_bytes) {
      return std::unexpected(value_is_too_large());
    }
    write_command_result(json.key(std::exchange(field, "size")), result);
  }
  json.end_object();
  return json.take();
}

}  // namespace

http::CoreAnswer read_value(resp::Server& server, const resp::User& user,
                            const http::AdminQuery& query) {
  if (!may_read_key(user, query.key)) {
    return std::unexpected(http::CoreRefusal{"this user has no permission to read this key", true});
  }
  if (query.key.size() > max_key_size) {
    return std::unexpected(http::CoreRefusal{"no key is so long", true});
  }
  resp::Backend& backend = server.backend();
  http::CoreAnswer answer;
  const auto outcome = backend.replica().run(
      [&](replica::Transaction& tx) { answer = value_json(tx, server, user, query); },
      {.max_cells = max_value_cells}, backend.now());
  backend.want_tick(0);
  using Status = replica::Replica::ExecStatus;
  if (outcome.ran == Status::takes_long ||
      (outcome.refusal && outcome.refusal->code == wire::ErrorCode::too_large)) {
    return std::unexpected(value_is_too_large());
  }
  if (outcome.ran != Status::done) {
    return std::unexpected(http::CoreRefusal{outcome.refusal ? outcome.refusal->message
                                                             : "the node is busy: try again"});
  }
  return answer;
}

}  // namespace starling
