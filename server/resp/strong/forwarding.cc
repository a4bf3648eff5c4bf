#include "server/resp/strong/forwarding.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/state_machine/strong_state.h"
#include "server/replica/strong/forwarder.h"
#include "server/resp/session/permissions.h"
#include "server/resp/session/session.h"
#include "server/resp/table/command_keys.h"
#include "server/resp/table/request_problems.h"
#include "wire/resp/reply_token.h"

namespace starling::resp {
namespace {

replica::Replica& replica_of(Session& session) { return session.server().backend().replica(); }

std::uint64_t forward_call(Session& session, strong::Call call, replica::Forwarder::Done done) {
  Backend& backend = session.server().backend();
  call.client = session.id();
  backend.want_tick(0);
  return backend.replica().forwarder().forward(std::move(call), std::move(done), backend.now());
}

void interrupt_at_leader(Session& session, strong::Interrupt how) {
  strong::Call call;
  call.body = how;
  (void)forward_call(session, std::move(call), {});
}

// ---------------------------------------------------------------- requests

struct Outgoing {
  void add(const CommandInfo& info, Args args) {
    request.commands.emplace_back(args.begin(), args.end());
    writes = writes || may_write(info) || info.group == Group::scripting;
  }
  strong::RedisRequest request;
  bool writes = false;
};

// True if the command needs nothing of this node: `dispatch` would pass it to the leader anyway.
bool may_go_along(Session& session, const Command* command, Args args) {
  const strong::Settings* const rules = replica_of(session).strong_state().rules();
  if (rules == nullptr || command == nullptr || !command->on_data) {
    return false;
  }
  const CommandInfo& info = *command->info;
  return !info.has(flag::blocking) && info.takes(args.size()) && !overlong_key(info, args) &&
         std::ranges::any_of(key_positions(info, args), [&](std::size_t place) {
           return rules->rule_of(ObjectKey{session.db, args[place]}) != nullptr;
         });
}

void add_pipeline(Session& session, std::size_t max_commands, Outgoing& out) {
  constexpr std::size_t max_bytes = 256u << 10;
  std::string_view rest = session.input().upcoming().substr(0, max_bytes);
  RequestParser parser(session.server().parser_limits());
  while (out.request.commands.size() < max_commands &&
         parser.next(rest) == RequestParser::Status::request) {
    const Args args(parser.arguments().data(), parser.arguments().size());
    const Command* const command = session.server().registry().find(args[0]);
    if (!may_go_along(session, command, args)) {
      return;
    }
    out.add(*command->info, args);
    rest.remove_prefix(parser.consumed());
  }
}

// The keys are tracked from before the read. So no change is missed, and the invalidation of an
// early one follows the reply.
void track_reads(Session& session, const strong::RedisRequest& request) {
  Server& server = session.server();
  const auto remember = [&](replica::Transaction& transaction) {
    for (const strong::Words& words : request.commands) {
      const auto args = views(words);
      const Call call{server,    session,         *server.registry().find(Args(args))->info,
                      args,      session.reply(), &transaction,
                      session.db};
      server.client_tracking().remember(session, call, /*is_forwarded=*/true);
    }
  };
  (void)replica_of(session).run(remember, {}, server.backend().now());
  session.replies().hold_pushes(true);
}

// ---------------------------------------------------------------- replies

// Removes one reply with all its parts. Empty if there is none.
std::string_view take_reply(std::string_view& replies) {
  using enum ReplyToken::Type;
  const std::string_view all = replies;
  for (std::int64_t left = 1; left > 0; --left) {
    const auto token = take_token(replies);
    if (!token) {
      return {};
    }
    const ReplyToken::Type type = token->type;
    left += type == map                                    ? 2 * token->number
            : type == array || type == set || type == push ? token->number
                                                           : 0;
  }
  return all.substr(0, all.size() - replies.size());
}

void write_reply(Call& call, std::string_view bytes) {
  if (bytes.starts_with('-')) {
    call.reply.error(bytes.substr(1, bytes.find('\r') - 1));  // so that it is counted
  } else {
    call.reply.raw(bytes);
  }
}

void record(Session& session, const CommandInfo& info, Args args,
            std::optional<std::uint64_t> took_us, const auto& answer) {
  Call call{session.server(), session, info, args, session.reply(), nullptr, session.db};
  const RequestState::CallStart start = session.request().start_call(call);
  answer(call);
  if (!session.executor().is_repeat()) {
    session.request().record_call(call, start, took_us);
  }
}

// Commands about the connection or the node run here, after the others have taken effect.
void finish_exec(Call& exec, std::string_view reply) {
  Session& session = exec.session;
  std::string_view parts = reply;
  if (const auto head = take_token(parts); !head || head->type != ReplyToken::Type::array) {
    write_reply(exec, reply);
    return;
  }
  const QueuedCommands commands = session.multi().commands();
  const auto work = [&](replica::Transaction& transaction) {
    exec.reply.array(commands.size());
    for (std::size_t i = 0; i < commands.size(); ++i) {
      const Command& command = *commands[i].command;
      const auto args = views(commands[i].args);
      const bool has_run = is_repeatable(commands[i]);
      const std::string_view part = has_run ? take_reply(parts) : "";
      session.executor().note_position(i);
      record(session, *command.info, args, std::nullopt, [&](Call& call) {
        if (has_run && command.info->name != "select") {
          write_reply(call, part);
        } else if (const auto denial = exec_denial(session, call.info, args); !denial.empty()) {
          call.reply.error(denial);
        } else {
          call.tx = &transaction;
          command.run(call);
        }
      });
    }
    session.executor().note_position(commands.size());
  };
  (void)replica_of(session).run(work, {.is_internal = true}, exec.server.backend().now());
}

}  // namespace

struct Forwarding::Exchange {
  std::optional<std::uint64_t> id;  // of the call, once it is sent
  bool is_blocked = false;
  std::optional<replica::Forwarder::Result> result;
  std::size_t delivered = 0;  // replies
};

Forwarding::Forwarding(Session& session) : session_(session) {}
Forwarding::~Forwarding() = default;

void Forwarding::demand() { exchange_ = std::make_unique<Exchange>(); }

bool Forwarding::advance(const Command& command, Args args) {
  if (exchange_->result) {
    return deliver(command, args);
  }
  if (!exchange_->id) {
    send(command, args);
  }
  session_.block(exchange_->is_blocked ? BlockReason::leader_element : BlockReason::leader);
  return true;
}

void Forwarding::send(const Command& command, Args args) {
  Server& server = session_.server();
  const CommandInfo& info = *command.info;
  server.waiters().leave(session_);  // its key has become strong while it waited
  Outgoing out{{session_.auth().user()->name,
                session_.db,
                session_.protocol() == Protocol::resp3,
                session_.multi().is_watching_at_leader(),
                info.name == "exec",
                {}}};
  if (out.request.is_transaction) {
    for (const QueuedCommand& queued : session_.multi().commands()) {
      if (is_repeatable(queued)) {
        out.add(*queued.command->info, views(queued.args));
      }
    }
  } else {
    out.add(info, args);
    if (command.on_data && !info.has(flag::blocking) && !out.request.is_watching &&
        !session_.tracking && session_.request().now_us() >= server.pause().until_us) {
      add_pipeline(session_, max_ahead_, out);
    }
  }
  has_watched_ = has_watched_ || info.name == "watch";
  if (session_.tracking) {
    track_reads(session_, out.request);
  }
  const auto done = [&server, id = session_.id()](replica::Forwarder::Result result) {
    const auto found = server.sessions().find(id);
    if (found == server.sessions().end() || !found->second->forwarding().is_active()) {
      return;
    }
    Exchange& exchange = *found->second->forwarding().exchange_;
    if (result && result->outcome == strong::Answer::Outcome::blocked) {
      exchange.is_blocked = true;
    } else {
      exchange.result = std::move(result);
    }
    found->second->replies().hold_pushes(!exchange.is_blocked && found->second->tracking);
    server.wake(id);
  };
  strong::Call call;
  call.may_write = out.writes;
  call.body = std::move(out.request);
  exchange_->id = forward_call(session_, std::move(call), done);
}

bool Forwarding::deliver(const Command& command, Args args) {
  const replica::Forwarder::Result& result = *exchange_->result;
  const CommandInfo& info = *command.info;
  session_.replies().hold_pushes(false);
  if (result && result->replies.empty()) {
    exchange_.reset();
    return false;
  }
  if (result) {
    const strong::RedisReply& reply = result->replies[exchange_->delivered++];
    record(session_, info, args, reply.took_us, [&](Call& call) {
      info.name == "exec" ? finish_exec(call, reply.bytes) : write_reply(call, reply.bytes);
    });
    if (info.name == "watch" && reply.bytes.starts_with('+')) {
      session_.multi().watch_at_leader({session_.db, args[1]});
    }
  } else if (result.error().reason == wire::ErrorReason::outcome_unknown) {
    // No error of Redis says "perhaps". Clients know what a lost connection means.
    exchange_.reset();
    session_.close();
    return true;
  } else {
    session_.executor().refuse(result.error());
  }
  if (info.name == "exec") {
    session_.multi().reset();
  }
  if (!result || exchange_->delivered == result->replies.size()) {
    end_exchange();
  }
  return true;
}

void Forwarding::end_exchange() {
  constexpr std::size_t max_ahead = 1024;
  max_ahead_ = std::clamp(4 * exchange_->delivered, min_ahead, max_ahead);
  exchange_.reset();
}

bool Forwarding::interrupt(Waiters::End how) {
  if (!exchange_ || !exchange_->is_blocked || exchange_->result) {
    return false;
  }
  interrupt_at_leader(session_, how == Waiters::End::timeout ? strong::Interrupt::timeout
                                                             : strong::Interrupt::error);
  return true;
}

void Forwarding::close() {
  const bool is_pending = exchange_ && exchange_->id && !exchange_->result;
  if (is_pending) {
    replica_of(session_).forwarder().abandon(*exchange_->id);
  }
  if (std::exchange(has_watched_, false) || is_pending) {
    interrupt_at_leader(session_, strong::Interrupt::disconnect);
  }
  exchange_.reset();
}

}  // namespace starling::resp
