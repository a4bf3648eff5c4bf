#include "server/resp/strong/forwarding.h"

#include <algorithm>
#include <optional>
#include <span>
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

// ---------------------------------------------------------------- requests

struct Outgoing {
  void add(const CommandInfo& info, Args args) {
    request.commands.emplace_back(args.begin(), args.end());
    writes = writes || may_write(info) || info.group == Group::scripting;
    has_scripts = has_scripts || info.has(flag::runs_script);
  }
  strong::RedisRequest request;
  bool writes = false;
  bool has_scripts = false;
};

// As in Redis, a client that has waited takes from the key that it is offered.
void keep_only_key(std::string_view key, const CommandInfo& info, Args args, strong::Words& words) {
  if (info.keys.last > 0) {  // a source and a destination, as in BLMOVE
    return;
  }
  const auto keys = key_positions(info, args);
  const auto first = words.begin() + static_cast<std::ptrdiff_t>(keys.front());
  *first = key;
  words.erase(first + 1, first + static_cast<std::ptrdiff_t>(keys.size()));
  if (info.keys.search == KeySearch::counted) {
    words[2] = "1";
  } else if (info.keys.search == KeySearch::streams && info.has(flag::write)) {
    words.resize(keys.front() + 2);  // all its IDs are `>`
  }
}

// True if the command needs nothing of this node: `dispatch` would pass it to the leader anyway.
bool may_go_along(Session& session, const CommandInfo* command, Args args) {
  const strong::Settings* const rules = replica_of(session).strong_state().rules();
  if (rules == nullptr || command == nullptr || !command->has(flag::on_data)) {
    return false;
  }
  const CommandInfo& info = *command;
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
    const CommandInfo* const command = find_command(args[0]);
    if (!may_go_along(session, command, args)) {
      return;
    }
    out.add(*command, args);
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
      const Call call{server,          session,      *command_of(args), args,
                      session.reply(), &transaction, session.db};
      server.client_tracking().remember(session, call, /*is_forwarded=*/true);
    }
  };
  (void)replica_of(session).run(remember, {}, server.backend().now());
  session.replies().set_holds_pushes(true);
}

// `keys` is as in strong::Answer.
void track_script_reads(Session& session, std::span<const wire::Result> keys, std::uint64_t since) {
  const auto remember = [&](replica::Transaction& transaction) {
    for (; keys.size() >= 2; keys = keys.subspan(2)) {
      const auto* const db = std::get_if<std::int64_t>(keys.data());
      if (const auto* name = std::get_if<std::string>(&keys[1]); name != nullptr && db != nullptr) {
        const ObjectKey key{static_cast<std::uint8_t>(*db), *name};
        replica_of(session).tracked_keys().remember_since(since, key, session.id(),
                                                          transaction.next_deadline(key));
      }
    }
  };
  (void)replica_of(session).run(remember, {.is_internal = true}, session.server().backend().now());
}

// ---------------------------------------------------------------- replies

bool is_nil(std::string_view reply) {
  return reply == "*-1\r\n" || reply == "$-1\r\n" || reply == "_\r\n";
}

// `numbers` is as in strong::Answer.
std::vector<StreamId> stream_ids_in(std::span<const wire::Result> numbers) {
  std::vector<StreamId> ids;
  for (; numbers.size() >= 2; numbers = numbers.subspan(2)) {
    const auto* const ms = std::get_if<std::int64_t>(numbers.data());
    if (const auto* seq = std::get_if<std::int64_t>(&numbers[1]); seq != nullptr && ms != nullptr) {
      ids.push_back({static_cast<std::uint64_t>(*ms), static_cast<std::uint64_t>(*seq)});
    }
  }
  return ids;
}

// `results` is as in strong::Answer.
void add_audit_records(Session& session, std::span<const wire::Result> results) {
  for (; results.size() >= 2; results = results.subspan(2)) {
    const auto* const tag = std::get_if<std::string>(results.data());
    const auto* const action = std::get_if<std::string>(&results[1]);
    if (tag != nullptr && *tag == strong::Answer::audit_tag && action != nullptr) {
      session.audit(*action);
    }
  }
}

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
      const CommandInfo& command = *commands[i].command;
      const auto args = views(commands[i].args);
      const bool has_run = is_repeatable(commands[i]);
      const std::string_view part = has_run ? take_reply(parts) : "";
      session.executor().note_position(i);
      record(session, command, args, std::nullopt, [&](Call& call) {
        if (has_run && !command.has(flag::selects_db)) {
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
  bool is_try = false;
  bool is_abandoned = false;
  std::uint64_t tracked_since = 0;  // of TrackedKeys
  std::optional<replica::Forwarder::Result> result;
  std::size_t delivered = 0;  // replies
};

Forwarding::Forwarding(Session& session) : session_(session) {}
Forwarding::~Forwarding() = default;

void Forwarding::demand() { exchange_ = std::make_unique<Exchange>(); }

bool Forwarding::advance(const CommandInfo& command, Args args) {
  if (exchange_->result) {
    return deliver(command, args);
  }
  if (!exchange_->id) {
    send(command, args);
  }
  session_.block(BlockReason::leader);
  return true;
}

void Forwarding::send(const CommandInfo& command, Args args) {
  Server& server = session_.server();
  Outgoing out{{session_.auth().user()->name,
                session_.db,
                session_.protocol() == Protocol::resp3,
                session_.multi().is_watching_at_leader(),
                command.has(flag::runs_queue),
                {}}};
  if (out.request.is_transaction) {
    for (const QueuedCommand& queued : session_.multi().commands()) {
      if (is_repeatable(queued)) {
        out.add(*queued.command, views(queued.args));
      }
    }
  } else {
    out.add(command, args);
    if (const std::size_t timeout = timeout_position(command, args); timeout > 0) {
      exchange_->is_try = true;
      // A leader of version 0.3.0 knows no tries, and waits for this one millisecond.
      out.request.commands.front()[timeout] =
          command.keys.search == KeySearch::streams ? "1" : "0.001";
      if (const ObjectKey* const offered = server.waiters().offered()) {
        keep_only_key(offered->key.view(), command, args, out.request.commands.front());
      }
    }
    if (command.has(flag::on_data) && !command.has(flag::blocking) && !out.request.is_watching &&
        !session_.tracking && session_.request().now_us() >= server.pause().until_us) {
      add_pipeline(session_, max_ahead_, out);
    }
  }
  has_watched_ = has_watched_ || command.has(flag::watches_keys);
  if (session_.tracking) {
    track_reads(session_, out.request);
  }
  const auto done = [&server, id = session_.id()](replica::Forwarder::Result result) {
    const auto found = server.sessions().find(id);
    if (found == server.sessions().end() || !found->second->forwarding().is_active()) {
      return;
    }
    found->second->forwarding().exchange_->result = std::move(result);
    server.wake(id);
  };
  strong::Call call;
  call.may_write = out.writes;
  call.options = {exchange_->is_try, out.has_scripts && ClientTracking::wants_reads(session_),
                  out.writes ? session_.remote() : ""};
  if (call.options.tracks_reads) {
    exchange_->tracked_since = replica_of(session_).tracked_keys().begin_remote_read();
  }
  call.body = std::move(out.request);
  exchange_->id = forward_call(session_, std::move(call), done);
}

bool Forwarding::deliver(const CommandInfo& command, Args args) {
  const replica::Forwarder::Result& result = *exchange_->result;
  session_.replies().set_holds_pushes(false);
  if (result && result->replies.empty()) {
    return end_try(/*has_run=*/false);
  }
  if (result && exchange_->is_try && is_nil(result->replies.front().bytes)) {
    read_after_ = stream_ids_in(result->results);
    return end_try(/*has_run=*/true);
  }
  if (result) {
    const strong::RedisReply& reply = result->replies[exchange_->delivered++];
    record(session_, command, args, reply.took_us, [&](Call& call) {
      command.has(flag::runs_queue) ? finish_exec(call, reply.bytes)
                                    : write_reply(call, reply.bytes);
    });
    if (exchange_->delivered == 1) {
      add_audit_records(session_, result->results);
    }
    if (!result->results.empty() && session_.tracking) {
      track_script_reads(session_, result->results, exchange_->tracked_since);
    }
    if (command.has(flag::watches_keys) && reply.bytes.starts_with('+')) {
      session_.multi().set_watch_at_leader({session_.db, args[1]});
    }
  } else if (result.error().reason == wire::ErrorReason::outcome_unknown ||
             exchange_->is_abandoned) {
    // No error of Redis says "perhaps". Clients know what a lost connection means.
    exchange_.reset();
    session_.close();
    return true;
  } else {
    session_.executor().refuse(result.error());
  }
  if (command.has(flag::runs_queue)) {
    session_.multi().reset();
  }
  if (!result || exchange_->delivered == result->replies.size()) {
    end_exchange();
  }
  return true;
}

// The leader has found nothing, or has handed the request back. Returns as `advance`.
bool Forwarding::end_try(bool has_run) {
  exchange_.reset();
  Waiters& waiters = session_.server().waiters();
  has_found_nothing_ = has_run;
  if (has_run && waiters.hold(session_)) {
    waiters.wait_again(session_);
    session_.block(BlockReason::element);
    return true;
  }
  waiters.leave(session_);
  return false;
}

void Forwarding::end_exchange() {
  constexpr std::size_t max_ahead = 1024;
  max_ahead_ = std::clamp(4 * exchange_->delivered, min_ahead, max_ahead);
  exchange_.reset();
}

bool Forwarding::is_trying() const { return exchange_ && exchange_->is_try; }

// A client that closes only its sending side still gets an element that is there, as from Redis.
bool Forwarding::hang_up() {
  if (!is_trying() || exchange_->result) {
    return false;
  }
  replica::Forwarder& forwarder = replica_of(session_).forwarder();
  const bool has_waited = has_found_nothing_ || !forwarder.leader();
  if (has_waited && forwarder.withdraw(*exchange_->id)) {
    exchange_.reset();
    return true;
  }
  forwarder.abandon(*exchange_->id);
  exchange_->is_abandoned = true;
  return false;
}

void Forwarding::close() {
  const bool is_pending = exchange_ && exchange_->id && !exchange_->result;
  if (is_pending && (!is_trying() || !replica_of(session_).forwarder().withdraw(*exchange_->id))) {
    replica_of(session_).forwarder().abandon(*exchange_->id);
  }
  if (std::exchange(has_watched_, false) || is_pending) {
    strong::Call call;
    call.body = strong::Interrupt::disconnect;
    (void)forward_call(session_, std::move(call), {});
  }
  exchange_.reset();
}

}  // namespace starling::resp
