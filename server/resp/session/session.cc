#include "server/resp/session/session.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/resp/protocol/arguments.h"
#include "server/resp/protocol/lookahead.h"
#include "server/resp/session/session_turns.h"

namespace starling::resp {
namespace {

// The beginning of a TLS handshake, in any version.
constexpr std::string_view tls_greeting = "\x16\x03";

// After this time the other clients have their turn. With slow commands a tick would otherwise last
// for seconds, and nobody would get a reply before its end.
constexpr std::uint64_t longest_turn_us = 5'000;

void answer_nothing(Call& call) { call.reply.nil_array(); }
constexpr std::string_view unblocked_error = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
void answer_unblocked(Call& call) { call.reply.error(unblocked_error); }

}  // namespace

Session::Session(Server& server, std::string remote, std::string local)
    : server_(server),
      id_(server.next_id()),
      remote_(std::move(remote)),
      local_(std::move(local)),
      parser_(server.parser_limits()),
      reply_(out_),
      script_output_(server) {
  since_us = last_active_us = server_.backend().now().monotonic_us;
  hear_errors_of(reply_);
  server_.enter(*this);
  log_out();
}

Session::~Session() {
  long_.reset();
  unwatch();
  server_.leave(*this);
}

void Session::hear_errors_of(ReplyWriter& reply) {
  reply.on_overflow([this] { refuse_large_reply(); });
  reply.report_errors_to([this](std::string_view text) {
    if (exec_.is_repeat || (transaction_ != nullptr && transaction_->must_retry())) {
      return;
    }
    ++errors_;
    if (!script_output_.has_counted(text)) {
      server_.statistics().errors.note(text);
    }
  });
}

std::size_t Session::held() const {
  return in_.capacity() + out_.capacity() + (long_ ? long_->out.capacity() : 0) +
         (multi ? multi->bytes : 0) + subscribed_bytes;
}

void Session::trim_buffers() {
  if (running_) {
    return;
  }
  constexpr std::size_t most_kept = 16 << 10;
  for (std::string* buffer : {&in_, &out_}) {
    if (buffer->capacity() > std::max(most_kept, 4 * buffer->size())) {
      buffer->shrink_to_fit();
    }
  }
  events_.shrink_to_fit();
  parser_.trim();
}

void Session::push(std::string_view bytes) {
  (running_ ? pushed_ : out_).append(bytes);
  schedule_flush();
}

void Session::schedule_flush() {
  if (!flush_pending_) {
    flush_pending_ = true;
    server_.schedule_flush(*this);
    server_.backend().want_tick(0);
  }
}

// ---------------------------------------------------------------- bytes to requests

void Session::serve_input(std::uint64_t ready_since_us) {
  if (!waits_) {
    ready_since_us_ = ready_since_us;
    serve();
  }
}

void Session::resume() {
  waits_ = false;
  serve();
  if (!waits_) {
    schedule_flush();  // even without output, so that the listener reads again
  }
}

void Session::serve() {
  const auto wait = [&] {
    waits_ = true;
    if (awaits_ != Awaits::element && awaits_ != Awaits::rows) {
      server_.waits(*this);
    }
  };
  if (long_) {
    if (!take_turn()) {
      wait();
      return;
    }
    server_.waiters().serve_all();
    ready_since_us_ = 0;
  }
  if (held_back_) {
    lock_wait_.leave();
    ready_since_us_ = 0;
    waits_ = runs_when_read_ = true;
    return;
  }
  now_ = server_.backend().now();
  if (ready_since_us_ == 0 || !unanswered_.empty()) {
    ready_since_us_ = now_.monotonic_us;  // a request behind one that had to wait is not late
  }
  if (!unanswered_.empty() && !closing_) {
    const auto args = std::exchange(unanswered_, {});
    behind_ = in_;
    request(views(args));
  }
  const std::uint64_t end_us = now_.monotonic_us + longest_turn_us;
  std::size_t done = 0;
  std::size_t expected = 0;  // requests whose keys were prefetched
  bool more = true;
  while (more && unanswered_.empty() && !long_ && !closing_) {
    if (server_.backend().tick_is_full() || now_.monotonic_us > end_us) {
      drop_input(done);
      wait();  // the next tick will continue
      return;
    }
    const std::string_view rest = std::string_view(in_).substr(done);
    if (parser_.at_boundary() && rest.starts_with(tls_greeting)) {
      end(Offence::tls);  // otherwise both sides would wait for each other
      break;
    }
    if (parser_.at_boundary() && rest == tls_greeting.substr(0, 1)) {
      break;  // the next byte tells
    }
    if (expected == 0 && parser_.at_boundary()) {
      expected = prefetch(rest);
    }
    expected -= expected > 0 ? 1 : 0;
    switch (parser_.next(rest)) {
      case RequestParser::Status::incomplete:
        more = false;
        break;
      case RequestParser::Status::request: {
        const Arguments& args = parser_.arguments();
        behind_ = rest.substr(parser_.consumed());
        request({args.data(), args.size()});
        // Serves waiting clients before the next command runs, as Redis does. A command that waits
        // has changed nothing. Its own deadline may have passed already, and this session is not
        // ready to be resumed yet.
        if (unanswered_.empty()) {
          server_.waiters().serve();
        }
        break;
      }
      case RequestParser::Status::too_large: {
        const std::size_t offset = out_.size();
        error("ERR " + parser_.error());
        if (multi) {
          multi->aborted = true;
        }
        answered(offset);
        break;
      }
      case RequestParser::Status::broken:
        if (!drops_replies()) {
          error("ERR " + parser_.error());
        }
        end(Offence::not_the_protocol);
        break;
    }
    done += parser_.consumed();
  }
  drop_input(done);
  if (closing_) {
    in_.clear();
  }
  if ((!unanswered_.empty() || long_) && !closing_) {
    wait();
  }
}

void Session::drop_input(std::size_t bytes) {
  in_.erase(0, bytes);
  fetched_until_ -= std::min(fetched_until_, bytes);
}

std::size_t Session::prefetch(std::string_view bytes) {
  const Ahead ahead = look_ahead(bytes);
  if (ahead.asked.size() > 1) {
    server_.backend().replica().prefetch(db, {ahead.asked.data(), ahead.asked.size()});
  }
  return ahead.requests;
}

// Runs a request, and keeps it if it has to run again.
void Session::request(Args args) {
  const std::size_t offset = out_.size();
  if (asked_since_us_ == 0) {
    asked_since_us_ = now_.monotonic_us;
    last_active_us = now_.monotonic_us;
  }
  awaits_ = Awaits::nothing;
  running_ = true;
  reply_.limit(server_.options().max_reply_bytes);
  if (interruption_ == Waiters::End::error) {
    waits_for.reset();
    reply_.error(unblocked_error);
  } else {
    execute(args);
  }
  if (awaits_ != Awaits::lock && awaits_ != Awaits::rows) {
    lock_wait_.leave();
  }
  if (long_) {
    return;  // a long command is still running
  }
  running_ = false;
  if (awaits_ != Awaits::nothing) {
    out_.resize(offset);
    out_.append(std::exchange(pushed_, {}));
    if (hung_up_ && is_open_ended(awaits_)) {
      close();
      schedule_flush();
    } else {
      unanswered_.assign(args.begin(), args.end());
    }
    return;
  }
  answered(offset);
}

bool Session::is_long_blocked() const {
  constexpr std::uint64_t long_us = 100'000;
  return !unanswered_.empty() && (is_open_ended(awaits_) || awaits_ == Awaits::token) &&
         now_.monotonic_us >= asked_since_us_ + long_us;
}

bool Session::hang_up() {
  hung_up_ = true;
  return may_wait_for_ever();
}

bool Session::interrupt(Waiters::End how) {
  if (!waits_ || awaits_ != Awaits::others) {
    return false;
  }
  interruption_ = how;
  server_.backend().want_tick(0);
  return true;
}

void Session::hold_back(bool held) {
  held_back_ = held;
  if (!held && std::exchange(runs_when_read_, false)) {
    server_.waits(*this);
    server_.backend().want_tick(0);
  }
}

// ---------------------------------------------------------------- waiting for an element

Session::Awaits Session::take_offered() {
  now_ = server_.backend().now();
  behind_ = in_;
  const auto args = std::exchange(unanswered_, {});
  request(views(args));
  lock_wait_.leave();  // Waiters waits for its clients
  const Awaits awaits = std::exchange(awaits_, Awaits::element);
  if (awaits == Awaits::nothing) {
    awaits_ = awaits;
    go_on_later();
  }
  return awaits;
}

void Session::end_wait(Waiters::End how) {
  now_ = server_.backend().now();
  awaits_ = Awaits::nothing;
  const auto args = std::exchange(unanswered_, {});
  const auto words = views(args);
  const std::size_t offset = out_.size();
  running_ = true;
  Call call{server_, *this, *server_.registry().find(words[0])->info, words, reply_, nullptr, db};
  run_and_count(call, how == Waiters::End::timeout ? answer_nothing : answer_unblocked);
  running_ = false;
  answered(offset);
  go_on_later();
}

void Session::go_on_later() {
  ready_since_us_ = 0;
  waits_ = !in_.empty();
  if (waits_) {
    server_.waits(*this);
  }
}

// Finishes a request. Its reply begins at `offset`.
void Session::answered(std::size_t offset) {
  server_.waiters().leave(*this);
  if (reply_.overflowed()) {
    out_.resize(offset);
    error("ERR " + too_much());
  }
  for (const auto& [action, by] : audited_) {
    server_.options().access_tools->audit(action, by, remote_);
  }
  audited_.clear();
  asked_since_us_ = 0;
  fetches_ = 0;
  exec_ = {};
  backfills_.backfills.clear();
  takes_long_ = false;
  has_told_monitors_ = false;
  interruption_.reset();
  if (server_.options().traces != nullptr) {
    end_trace();
  }
  ++server_.commands_processed;
  ++server_.statistics().commands_processed;
  if (drops_replies()) {
    out_.resize(offset);
  }
  if (!pushed_.empty()) {
    out_.append(std::exchange(pushed_, {}));
  }
  if (tracking) {
    tracking->has_read = false;
    tracking->caching = tracking->caching && (multi || last_command.starts_with("client"));
  }
  if (replies == Replies::skip) {
    replies = Replies::on;
  } else if (replies == Replies::skip_next) {
    replies = Replies::skip;
  }
  // Replies count towards the size of a tick, so a pipeline with large replies waits until they
  // have left.
  server_.backend().want_tick(out_.size() - offset);
  schedule_flush();
}

// ---------------------------------------------------------------- state of the connection

void Session::unwatch() {
  for (const Watched& key : watched) {
    server_.backend().replica().watched_keys().unwatch(key.key);
  }
  watched.clear();
}

void Session::close() {
  closing_ = true;
  lock_wait_.leave();
  server_.waiters().leave(*this);
}

void Session::reset() {
  unwatch();
  server_.pubsub().leave(*this);
  server_.monitors().leave(*this);
  server_.client_tracking().stop(*this);
  monitors = false;
  multi.reset();
  db = 0;
  name.clear();
  replies = Replies::on;
  no_evict = false;
  knows_members.reset();
  trace_context.reset();
  reply_.set_protocol(Protocol::resp2);
  log_out();
}

}  // namespace starling::resp
