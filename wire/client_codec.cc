#include "wire/capnp_message.h"
#include "wire/client.capnp.h"
#include "wire/plain_text.h"
#include "wire/shard/slots.h"
#include "wire/trace_context.h"

namespace starling::wire {
namespace {

template <typename Code>
constexpr bool same_number(std::uint16_t in_schema, Code code) {
  return in_schema == static_cast<std::uint16_t>(code);
}

#define STARLING_ERROR(name, in_schema) \
  static_assert(same_number(schema::ErrorCode::in_schema, ErrorCode::name))
STARLING_ERROR(bad_request, BAD_REQUEST);
STARLING_ERROR(wrong_type, WRONG_TYPE);
STARLING_ERROR(not_a_number, NOT_A_NUMBER);
STARLING_ERROR(overflow, OVERFLOW);
STARLING_ERROR(too_large, TOO_LARGE);
STARLING_ERROR(behind, BEHIND);
STARLING_ERROR(not_ready, NOT_READY);
STARLING_ERROR(no_space, NO_SPACE);
STARLING_ERROR(busy, BUSY);
STARLING_ERROR(refused, REFUSED);
STARLING_ERROR(storage, STORAGE);
STARLING_ERROR(timeout, TIMEOUT);
STARLING_ERROR(unsupported, UNSUPPORTED);
#undef STARLING_ERROR

#define STARLING_REASON(name, in_schema) \
  static_assert(same_number(schema::ErrorReason::in_schema, ErrorReason::name))
STARLING_REASON(already_applied, ALREADY_APPLIED);
STARLING_REASON(write_in_query, WRITE_IN_QUERY);
STARLING_REASON(unknown_redis_command, UNKNOWN_REDIS_COMMAND);
STARLING_REASON(op_id_reused, OP_ID_REUSED);
STARLING_REASON(node_expelled, NODE_EXPELLED);
STARLING_REASON(no_repair_source, NO_REPAIR_SOURCE);
STARLING_REASON(salvage_unavailable, SALVAGE_UNAVAILABLE);
STARLING_REASON(tls_required, TLS_REQUIRED);
STARLING_REASON(mixed_keys, MIXED_KEYS);
STARLING_REASON(rule_pending, RULE_PENDING);
STARLING_REASON(no_quorum, NO_QUORUM);
STARLING_REASON(outcome_unknown, OUTCOME_UNKNOWN);
STARLING_REASON(moved, MOVED);
STARLING_REASON(cross_slot, CROSS_SLOT);
STARLING_REASON(no_slots, NO_SLOTS);
STARLING_REASON(foreign_token, FOREIGN_TOKEN);
STARLING_REASON(splitting, SPLITTING);
STARLING_REASON(session_ended, SESSION_ENDED);
STARLING_REASON(deleting, DELETING);
#undef STARLING_REASON

// ---------------------------------------------------------------- writing

std::size_t words_of_command(const Command& command) {
  return capnp::sizeInWords<schema::Command>() + words_of(command.key) + words_of(command.args);
}

void put(schema::Command::Builder out, const Command& command) {
  out.setCode(static_cast<std::uint16_t>(command.code));
  out.setDb(command.db);
  if (!command.key.empty()) {
    out.setKey(as_data(command.key));
  }
  if (!command.args.empty()) {
    put_bytes_list(out.initArgs(list_size(command.args.size())), command.args);
  }
  out.setNumber(command.number);
}

struct ResultWords {
  std::size_t operator()(const Nil&) const { return 0; }
  std::size_t operator()(const Ok&) const { return 0; }
  std::size_t operator()(std::int64_t) const { return 0; }
  std::size_t operator()(const std::string& bytes) const { return words_of(bytes); }
  std::size_t operator()(const std::vector<std::string>& list) const { return words_of(list); }
  std::size_t operator()(const Error& error) const {
    return capnp::sizeInWords<schema::Error>() +
           words_of(std::string_view(error.message).substr(0, max_sentence_size));
  }
};

std::size_t words_of_response(const Response& response) {
  std::size_t words = capnp::sizeInWords<schema::Response>() + words_of(response.token) + 1;
  for (const Result& result : response.results) {
    words += capnp::sizeInWords<schema::Result>() + std::visit(ResultWords{}, result);
  }
  return words;
}

struct ResultWriter {
  schema::Result::Builder out;

  void operator()(const Nil&) { out.setNil(); }
  void operator()(const Ok&) { out.setOk(); }
  void operator()(std::int64_t integer) { out.setInteger(integer); }
  void operator()(const std::string& bytes) { out.setBytes(as_data(bytes)); }
  void operator()(const std::vector<std::string>& list) {
    put_bytes_list(out.initList(list_size(list.size())), list);
  }
  void operator()(const Error& error) {
    auto to = out.initError();
    to.setCode(static_cast<std::uint16_t>(error.code));
    to.setReason(static_cast<std::uint16_t>(error.reason));
    if (error.slot) {
      to.setSlot(*error.slot);
    }
    to.setMessage(as_text(make_plain_text(error.message, max_sentence_size)));
  }
};

// One overload per message, each returning its frame.
struct ClientEncoder {
  using Root = schema::ClientMessage;

  std::string operator()(const ClientHello& hello) const {
    const std::string client = make_plain_text(hello.client, max_sentence_size);
    const std::size_t words = capnp::sizeInWords<schema::ClientHello>() + words_of(client) +
                              words_of(hello.user) + words_of(hello.password);
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initClientHello();
      out.setProtocol(hello.protocol);
      out.setClient(as_text(client));
      if (!hello.user.empty()) {
        out.setUser(as_text(hello.user));
      }
      if (!hello.password.empty()) {
        out.setPassword(as_data(hello.password));
      }
    });
  }

  std::string operator()(const ServerHello& hello) const {
    const std::size_t words = capnp::sizeInWords<schema::ServerHello>() + words_of(hello.cluster) +
                              words_of(hello.name) + words_of(hello.client_addresses);
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initServerHello();
      out.setProtocol(hello.protocol);
      out.setCluster(as_text(hello.cluster));
      out.setName(as_text(hello.name));
      out.setNode(hello.node);
      auto addresses = out.initClientAddresses(list_size(hello.client_addresses.size()));
      for (kj::uint i = 0; i < addresses.size(); ++i) {
        addresses.set(i, as_text(hello.client_addresses[i]));
      }
    });
  }

  std::string operator()(const Request& request) const {
    std::size_t words = capnp::sizeInWords<schema::Request>() + words_of(request.token) +
                        capnp::sizeInWords<schema::OpId>() + 1;
    if (request.trace) {
      words += capnp::sizeInWords<schema::Trace>() + words_of(request.trace->traceparent) +
               words_of(request.trace->baggage);
    }
    for (const Command& command : request.commands) {
      words += words_of_command(command);
    }
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initRequest();
      out.setId(request.id);
      out.setDeadlineMs(request.deadline_ms);
      put_vector(request.token, [&](auto bytes) { out.setToken(bytes); });
      out.setShard(request.shard);
      if (request.op_id) {
        auto op_id = out.initOpId();
        op_id.setSession(request.op_id->session);
        op_id.setSequence(request.op_id->sequence);
      }
      auto commands = out.initCommands(list_size(request.commands.size()));
      for (kj::uint i = 0; i < commands.size(); ++i) {
        put(commands[i], request.commands[i]);
      }
      if (request.trace) {
        auto trace = out.initTrace();
        trace.setTraceparent(as_text(request.trace->traceparent));
        trace.setBaggage(as_text(request.trace->baggage));
        trace.setBegins(request.trace->begins);
      }
    });
  }

  std::string operator()(const Response& response) const {
    const std::size_t words = words_of_response(response);
    if (words > max_frame_body / 8 - 16) {
      return (*this)(too_large(response));
    }
    return build_frame<Root>(words, [&](auto root) {
      auto out = root.initResponse();
      out.setId(response.id);
      put_vector(response.token, [&](auto bytes) { out.setToken(bytes); });
      out.setRepeated(response.repeated);
      out.setShard(response.shard);
      auto results = out.initResults(list_size(response.results.size()));
      for (kj::uint i = 0; i < results.size(); ++i) {
        std::visit(ResultWriter{results[i]}, response.results[i]);
      }
    });
  }

 private:
  static Response too_large(const Response& response) {
    return {response.id,
            response.token,
            response.repeated,
            {Error{ErrorCode::too_large, "the reply does not fit into one frame; ask for less"}},
            response.shard};
  }
};

// ---------------------------------------------------------------- reading

// One overload per message; what is wrong ends up in the checker.
class ClientDecoder {
 public:
  explicit ClientDecoder(Checker& checker) : checker_(checker) {}

  ClientMessage operator()(schema::ClientMessage::Reader in) {
    switch (in.which()) {
      case schema::ClientMessage::CLIENT_HELLO:
        return client_hello(in.getClientHello());
      case schema::ClientMessage::SERVER_HELLO:
        return server_hello(in.getServerHello());
      case schema::ClientMessage::REQUEST:
        return request(in.getRequest());
      case schema::ClientMessage::RESPONSE:
        return response(in.getResponse());
    }
    checker_.fail(CodecError::unknown_message);
    return {};
  }

 private:
  ClientHello client_hello(schema::ClientHello::Reader in) {
    return {in.getProtocol(), checker_.text(in.getClient(), max_sentence_size),
            checker_.text(in.getUser(), max_sentence_size), checker_.bytes(in.getPassword())};
  }

  ServerHello server_hello(schema::ServerHello::Reader in) {
    ServerHello out;
    out.protocol = in.getProtocol();
    out.cluster = checker_.text(in.getCluster(), max_name_size);
    out.name = checker_.text(in.getName(), max_name_size);
    out.node = in.getNode();
    const auto addresses = in.getClientAddresses();
    const kj::uint size = checker_.count(addresses.size(), max_members);
    for (kj::uint i = 0; i < size; ++i) {
      out.client_addresses.push_back(checker_.text(addresses[i], max_address_size));
    }
    return out;
  }

  Request request(schema::Request::Reader in) {
    Request out;
    out.id = in.getId();
    out.deadline_ms = in.getDeadlineMs();
    out.token = checker_.vector(in.getToken());
    out.shard = in.getShard();
    if (in.hasOpId()) {
      const auto op_id = in.getOpId();
      out.op_id = OpId{op_id.getSession(), op_id.getSequence()};
    }
    const auto commands = in.getCommands();
    const kj::uint size = checker_.count(commands.size(), max_commands);
    out.commands.resize(size);
    for (kj::uint i = 0; i < size; ++i) {
      command(commands[i], out.commands[i]);
    }
    if (in.hasTrace()) {
      out.trace = trace(in.getTrace());
    }
    return out;
  }

  // A trace must not make a request fail, so a text that is too long counts as absent.
  static Trace trace(schema::Trace::Reader in) {
    const auto text = [](capnp::Text::Reader given) {
      return given.size() <= max_baggage_size ? std::string(given.begin(), given.end())
                                              : std::string();
    };
    return {text(in.getTraceparent()), text(in.getBaggage()), in.getBegins()};
  }

  void command(schema::Command::Reader in, Command& out) {
    out.code = static_cast<CommandCode>(in.getCode());
    out.db = in.getDb();
    out.key = checker_.bytes(in.getKey());
    out.args = checker_.bytes_list(in.getArgs());
    out.number = in.getNumber();
  }

  Response response(schema::Response::Reader in) {
    Response out;
    out.id = in.getId();
    out.token = checker_.vector(in.getToken());
    out.repeated = in.getRepeated();
    out.shard = in.getShard();
    const auto results = in.getResults();
    const kj::uint size = checker_.count(results.size(), max_commands);
    out.results.resize(size);
    for (kj::uint i = 0; i < size; ++i) {
      out.results[i] = result(results[i]);
    }
    return out;
  }

  Result result(schema::Result::Reader in) {
    switch (in.which()) {
      case schema::Result::NIL:
        return Nil{};
      case schema::Result::OK:
        return Ok{};
      case schema::Result::INTEGER:
        return in.getInteger();
      case schema::Result::BYTES:
        return checker_.bytes(in.getBytes());
      case schema::Result::LIST:
        return checker_.bytes_list(in.getList());
      case schema::Result::ERROR:
        return error(in.getError());
    }
    checker_.fail(CodecError::bad_value);
    return {};
  }

  Error error(schema::Error::Reader in) {
    // Later versions may have more codes; the sentence says what they mean.
    return {static_cast<ErrorCode>(in.getCode()), checker_.text(in.getMessage(), max_sentence_size),
            static_cast<ErrorReason>(in.getReason()),
            in.getSlot() <= shard::last_slot ? std::optional(in.getSlot()) : std::nullopt};
  }

  Checker& checker_;
};

}  // namespace

// The compiler names a code that is missing here, in the schema or in `native_commands`.
bool is_known(CommandCode code) {
  using C = schema::CommandCode;
  switch (code) {
#define STARLING_COMMAND(name, in_schema)                                       \
  case CommandCode::name:                                                       \
    static_assert(same_number(C::in_schema, CommandCode::name));                \
    static_assert(native_command(CommandCode::name).code == CommandCode::name); \
    return true
    STARLING_COMMAND(get, GET);
    STARLING_COMMAND(set, SET);
    STARLING_COMMAND(incr, INCR);
    STARLING_COMMAND(del, DEL);
    STARLING_COMMAND(exists, EXISTS);
    STARLING_COMMAND(type, TYPE);
    STARLING_COMMAND(expire, EXPIRE);
    STARLING_COMMAND(redis, REDIS);
    STARLING_COMMAND(redis_read, REDIS_READ);
    STARLING_COMMAND(restore, RESTORE);
    STARLING_COMMAND(set_add, SET_ADD);
    STARLING_COMMAND(set_remove, SET_REMOVE);
    STARLING_COMMAND(set_has, SET_HAS);
    STARLING_COMMAND(set_members, SET_MEMBERS);
    STARLING_COMMAND(set_size, SET_SIZE);
    STARLING_COMMAND(rw_set_add, RW_SET_ADD);
    STARLING_COMMAND(rw_set_remove, RW_SET_REMOVE);
    STARLING_COMMAND(rw_set_has, RW_SET_HAS);
    STARLING_COMMAND(rw_set_members, RW_SET_MEMBERS);
    STARLING_COMMAND(rw_set_size, RW_SET_SIZE);
    STARLING_COMMAND(hash_set, HASH_SET);
    STARLING_COMMAND(hash_get, HASH_GET);
    STARLING_COMMAND(hash_del, HASH_DEL);
    STARLING_COMMAND(hash_get_all, HASH_GET_ALL);
    STARLING_COMMAND(hash_incr, HASH_INCR);
    STARLING_COMMAND(hash_size, HASH_SIZE);
    STARLING_COMMAND(flag_enable, FLAG_ENABLE);
    STARLING_COMMAND(flag_disable, FLAG_DISABLE);
    STARLING_COMMAND(flag_get, FLAG_GET);
    STARLING_COMMAND(dw_flag_enable, DW_FLAG_ENABLE);
    STARLING_COMMAND(dw_flag_disable, DW_FLAG_DISABLE);
    STARLING_COMMAND(dw_flag_get, DW_FLAG_GET);
    STARLING_COMMAND(mv_set, MV_SET);
    STARLING_COMMAND(mv_get, MV_GET);
    STARLING_COMMAND(json_set, JSON_SET);
    STARLING_COMMAND(json_get, JSON_GET);
    STARLING_COMMAND(zset_add, ZSET_ADD);
    STARLING_COMMAND(list_push, LIST_PUSH);
    STARLING_COMMAND(stream_put, STREAM_PUT);
    STARLING_COMMAND(scan, SCAN);
    STARLING_COMMAND(export_, EXPORT);
    STARLING_COMMAND(backup, BACKUP);
    STARLING_COMMAND(why, WHY);
    STARLING_COMMAND(explain, EXPLAIN);
    STARLING_COMMAND(conflicts, CONFLICTS);
    STARLING_COMMAND(status, STATUS);
    STARLING_COMMAND(partition, PARTITION);
    STARLING_COMMAND(heal, HEAL);
    STARLING_COMMAND(forget, FORGET);
    STARLING_COMMAND(taken, TAKEN);
    STARLING_COMMAND(salvage, SALVAGE);
    STARLING_COMMAND(adopt, ADOPT);
    STARLING_COMMAND(begin_restore, BEGIN_RESTORE);
    STARLING_COMMAND(verify, VERIFY);
    STARLING_COMMAND(repair, REPAIR);
    STARLING_COMMAND(raise_format, RAISE_FORMAT);
    STARLING_COMMAND(strong, STRONG);
    STARLING_COMMAND(shard_routes, SHARD_ROUTES);
    STARLING_COMMAND(shard, SHARD);
    STARLING_COMMAND(pipeline, PIPELINE);
#undef STARLING_COMMAND
  }
  return false;
}

std::string encode(const ClientMessage& message) { return std::visit(ClientEncoder{}, message); }

std::expected<ClientMessage, CodecError> decode_client(std::string_view body) {
  return read_body<schema::ClientMessage, ClientMessage>(
      body, [](auto root, Checker& checker) { return ClientDecoder(checker)(root); });
}

}  // namespace starling::wire
