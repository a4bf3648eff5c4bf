#include "server/resp/strong/proxy.h"

#include <string_view>

#include "crdt/internal_db.h"
#include "server/replica/strong/links.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {

// False if the user is gone, or if no node of ours can have sent the request.
bool Proxy::prepare(const strong::RedisRequest& request) {
  auto user = request.user == server_.users().default_user()->name
                  ? server_.users().default_user()
                  : server_.users().find(request.user);
  if (!user || request.db == internal_db) {
    return false;
  }
  session_.auth().log_in(std::move(user));
  session_.db = request.db;
  session_.reply().set_protocol(request.speaks_resp3 ? Protocol::resp3 : Protocol::resp2);
  MultiState& multi = session_.multi();
  if (!request.is_watching) {
    multi.unwatch();
  } else if (!multi.is_watching()) {
    multi.lose_watches();
  }
  if (request.is_transaction) {
    multi.open();
  }
  std::string ignored;
  ReplyWriter queued(ignored);
  for (const strong::Words& words : request.commands) {
    const auto args = views(words);
    const CommandInfo* const command = command_of(args);
    if (command == nullptr || command->run == nullptr || !command->takes(args.size())) {
      multi.reset();
      return false;
    }
    if (request.is_transaction) {
      multi.enqueue(*command, args, queued);
    }
  }
  return true;
}

void Proxy::run(const replica::Caller& caller, const strong::Call& call, std::uint64_t end_us) {
  constexpr std::size_t max_reply_bytes = 1u << 20;
  const auto& request = std::get<strong::RedisRequest>(call.body);
  caller_ = caller;
  options_ = call.options;
  reply_bytes_ = 0;
  is_handed_back_ = has_said_blocked_ = false;
  is_in_run_ = true;
  if (!prepare(request)) {
    answer_.replies.push_back(
        {"-ERR the leader of strong keys does not know this user or this command\r\n"});
  } else if (constexpr std::string_view exec = "EXEC"; request.is_transaction) {
    session_.run_forwarded({&exec, 1});
  } else {
    for (const strong::Words& words : request.commands) {
      session_.run_forwarded(views(words));
      if (session_.is_blocked() || is_handed_back_ || reply_bytes_ > max_reply_bytes ||
          session_.request().now_us() > end_us) {
        break;
      }
    }
  }
  is_in_run_ = false;
  if (!session_.is_blocked() || !answer_.replies.empty()) {
    send_answer();  // the caller sends the other commands again
  }
}

void Proxy::note_reads(const Call& call) {
  if (options_.tracks_reads && call.info.has(flag::readonly)) {
    for (const std::size_t place : key_positions(call.info, call.args)) {
      read_keys_.insert({call.db, call[place]});
    }
  }
}

void Proxy::write_audit() {
  const std::string& remote = options_.remote.empty() ? session_.remote() : options_.remote;
  for (std::string& action : session_.effects().write_audit(remote)) {
    if (client_.first != replica::own_connection) {
      answer_.results.emplace_back(std::string(strong::Answer::audit_tag));
      answer_.results.emplace_back(std::move(action));
    }
  }
}

void Proxy::request_ended() {
  constexpr std::size_t max_frame_bytes = 72u << 20;
  std::string reply = std::exchange(session_.output(), {});
  if (reply.size() > max_frame_bytes) {
    reply = "-ERR the command has run, but a reply for strong keys may have 72 MiB at most\r\n";
  }
  is_handed_back_ = is_handed_back_ || reply.empty();  // its user was removed
  if (!is_handed_back_) {
    reply_bytes_ += reply.size();
    answer_.replies.push_back({std::move(reply), std::exchange(took_us_, 0)});
    for (const ObjectKey& key : read_keys_) {
      answer_.results.emplace_back(std::int64_t{key.db});
      answer_.results.emplace_back(std::string(key.key.view()));
    }
    for (const auto& [ms, seq] : read_after_) {
      answer_.results.emplace_back(static_cast<std::int64_t>(ms));
      answer_.results.emplace_back(static_cast<std::int64_t>(seq));
    }
  }
  read_keys_.clear();
  read_after_.clear();
  if (!is_in_run_) {
    send_answer();
  }
}

void Proxy::request_awaits_element() {
  if (caller_ && !std::exchange(has_said_blocked_, true)) {
    server_.backend().replica().batches().answer(*caller_, {strong::Answer::Outcome::blocked});
  }
}

void Proxy::unblock(strong::Interrupt how) {
  if (server_.waiters().end(session_, how == strong::Interrupt::timeout ? Waiters::End::timeout
                                                                        : Waiters::End::error)) {
    server_.waiters().serve();
  }
}

void Proxy::cancel(strong::Answer::Outcome outcome) {
  answer_ = {outcome};
  send_answer();
}

void Proxy::send_answer() {
  if (caller_) {
    server_.backend().replica().batches().answer(*std::exchange(caller_, std::nullopt),
                                                 std::exchange(answer_, {}));
    server_.backend().want_tick(0);
    server_.proxies().note_answered(client_);
  }
}

}  // namespace starling::resp
