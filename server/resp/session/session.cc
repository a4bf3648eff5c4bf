#include "server/resp/session/session.h"

#include "server/replica/strong/forwarder.h"
#include "server/resp/session/dispatch.h"
#include "server/resp/session/trim_buffer.h"
#include "server/resp/strong/proxy.h"

namespace starling::resp {
namespace {

// One client's share of a tick. With slow commands a tick would otherwise last for seconds, and no
// client would get a reply before its end.
constexpr std::uint64_t time_slice_us = 5'000;

constexpr std::string_view unblocked_error = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
void answer_unblocked(Call& call) { call.reply.error(unblocked_error); }
void answer_timeout(Call& call) { call.reply.nil_array(); }
void answer_no_leader(Call& call) { call.session.executor().refuse(replica::no_quorum_error()); }

// Probably a browser, perhaps misused by a web page to send commands.
bool is_http(Args args) { return is_word(args[0], "POST") || is_word(args[0], "HOST:"); }

}  // namespace

Session::Session(Server& server, std::string remote, std::string local, Proxy* proxy)
    : server_(server),
      id_(server.next_id()),
      remote_(std::move(remote)),
      local_(std::move(local)),
      proxy_(proxy) {
  server_.enter(*this);
  auth_.log_out();
}

Session::~Session() {
  forwarding_.close();
  executor_.abort_long();
  server_.leave(*this);
}

// ---------------------------------------------------------------- the pipeline

void Session::serve_input(std::uint64_t ready_since_us) {
  if (!is_blocked()) {
    serve(ready_since_us);
  }
}

void Session::resume() {
  // Only a wait for the next time slice is queue delay. Requests behind other waits are not late.
  const bool has_yielded = blocked_.reason() == BlockReason::time_slice && !blocked_.has_request();
  if (runs_long_command()) {
    executor_.resume_long();
    if (is_blocked()) {
      server_.poll(*this);
      return;
    }
    finish_request();
    server_.waiters().serve_all();
  }
  serve(has_yielded ? request_.ready_since_us() : 0);
  if (!is_blocked()) {
    schedule_flush();  // even without output, so that the listener reads again
  }
}

void Session::serve(std::uint64_t ready_since_us) {
  if (blocked_.has_backpressure()) {
    blocked_.stall();
    return;
  }
  blocked_.unblock();
  request_.read_clock();
  request_.set_ready_since(ready_since_us);
  if (blocked_.has_request() && !is_closing_) {
    retry_request();
  }
  if (proxy_ == nullptr) {
    serve_pipeline();
  }
  if (is_closing_ && !runs_long_command()) {
    input_.drop_all();
    blocked_.unblock();
  } else if (blocked_.is_polled()) {
    server_.poll(*this);
  }
}

void Session::serve_pipeline() {
  const std::uint64_t end_us = request_.now_us() + time_slice_us;
  while (!is_blocked() && !is_closing_) {
    if (server_.backend().tick_is_full() || request_.now_us() > end_us) {
      block(BlockReason::time_slice);
    } else if (input_.has_tls_handshake()) {
      fail(ProtocolError::tls);  // otherwise both sides would wait for each other
    } else if (!serve_next()) {
      break;
    }
  }
  input_.drop_parsed();
}

// False if the input has no further request.
bool Session::serve_next() {
  input_.prefetch_keys(server_.backend(), db);
  switch (input_.next()) {
    case RequestReader::Status::request:
      request_.begin();
      run_request(input_.args());
      // Serves blocked clients before the next command, as Redis does. Not if this request has
      // blocked: it has changed nothing, and its own timeout must not resume this session here.
      if (!blocked_.has_request()) {
        server_.waiters().serve();
      }
      return true;
    case RequestReader::Status::too_large:
      replies_.begin(server_.options().max_reply_bytes);
      reply().error("ERR " + input_.error());
      multi_.abort();
      finish_request();
      return true;
    case RequestReader::Status::broken:
      if (!replies_.is_muted()) {
        reply().error("ERR " + input_.error());
      }
      fail(ProtocolError::malformed);
      break;
    case RequestReader::Status::incomplete:
      break;
  }
  return false;
}

// ---------------------------------------------------------------- one request

void Session::run_request(Args args) {
  replies_.begin(server_.options().max_reply_bytes);
  if (blocked_.interruption() == Waiters::End::error) {
    reply().error(unblocked_error);
  } else if (is_http(args)) {
    fail(ProtocolError::http);
  } else {
    dispatch(*this, args);
  }
  if (blocked_.reason() != BlockReason::key_lock && blocked_.reason() != BlockReason::disk_read) {
    blocked_.lock_wait().leave();
  }
  if (runs_long_command()) {
    block(BlockReason::long_command);
  } else if (is_blocked()) {
    suspend_request(args);
  } else {
    finish_request();
  }
}

void Session::run_forwarded(Args args) {
  request_.read_clock();
  request_.begin();
  run_request(args);
  if (blocked_.is_polled()) {
    server_.poll(*this);
  }
}

void Session::retry_request() {
  blocked_.unblock();
  run_request(views(blocked_.take_request()));
}

void Session::suspend_request(Args args) {
  replies_.cancel();
  if (has_hung_up_ && hang_up()) {
    close();
    schedule_flush();
  } else {
    blocked_.save_request(args);
  }
  if (proxy_ != nullptr && blocked_.reason() == BlockReason::element) {
    proxy_->request_awaits_element();
  }
}

void Session::finish_request() {
  server_.waiters().leave(*this);
  if (reply().overflowed()) {
    const std::size_t max_bytes = server_.options().max_reply_bytes;
    replies_.replace_with_error("ERR " + reply_too_large(max_bytes), max_bytes);
  }
  proxy_ == nullptr ? (void)effects_.write_audit(remote_) : proxy_->write_audit();
  executor_.end_request();
  forwarding_.end_request();
  is_closing_ = is_closing_ || is_killed_ || (is_dismissed_ && !forwarding_.is_active());
  blocked_.end_request();
  request_.end(multi_.is_open(), proxy_ != nullptr);
  if (tracking) {
    tracking->has_read = false;
    tracking->caching = tracking->caching && (multi_.is_open() || request_.keeps_context());
  }
  // Replies count towards the size of a tick, so a pipeline waits until large ones have been sent.
  server_.backend().want_tick(replies_.commit());
  proxy_ == nullptr ? schedule_flush() : proxy_->request_ended();
}

// ---------------------------------------------------------------- blocked requests

// Waits for locks and memory do not count: newer commands would overtake them again and again.
bool Session::is_long_blocked() const {
  constexpr std::uint64_t long_us = 100'000;
  return (blocked_.is_open_ended() || blocked_.reason() == BlockReason::session_token) &&
         request_.now_us() >= request_.arrived_us() + long_us;
}

void Session::set_backpressure(bool is_on) {
  if (is_on) {
    blocked_.begin_backpressure();
  } else if (blocked_.end_backpressure()) {
    server_.wake(id_);
  }
}

BlockReason Session::take_offered() {
  request_.read_clock();
  retry_request();
  blocked_.lock_wait().leave();  // Waiters waits for locks on behalf of its clients
  const BlockReason reason = blocked_.reason();
  if (reason == BlockReason::none) {
    resume_pipeline_later();
  } else if (reason != BlockReason::leader) {
    block(BlockReason::element);
  }
  return reason;
}

void Session::end_wait(Waiters::End how) {
  request_.read_clock();
  blocked_.unblock();
  const auto args = blocked_.take_request();
  replies_.begin(server_.options().max_reply_bytes);
  executor_.run_handler(*find_command(args[0]), views(args),
                        how == Waiters::End::timeout ? answer_timeout
                        : how == Waiters::End::error ? answer_unblocked
                                                     : answer_no_leader);
  finish_request();
  resume_pipeline_later();
}

// Waiters answers a request in the time slice of another client.
void Session::resume_pipeline_later() {
  if (input_.size() > 0) {
    block(BlockReason::next_tick);
    server_.poll(*this);
  }
}

// ---------------------------------------------------------------- the connection

void Session::push(std::string_view message) {
  replies_.push(message);
  schedule_flush();
}

void Session::schedule_flush() {
  if (!std::exchange(is_flush_scheduled_, true)) {
    server_.schedule_flush(*this);
    server_.backend().want_tick(0);
  }
}

// A script writes all or nothing when it ends, so it can be stopped at any time.
bool Session::has_unfinished_write() const {
  return forwarding_.is_trying() ||
         (runs_long_command() && executor_.long_request()->command().has(flag::write));
}

std::size_t Session::memory_bytes() const {
  return input_.capacity() + replies_.bytes().capacity() + multi_.bytes() + subscriptions_.bytes() +
         (runs_long_command() ? executor_.long_request()->reply_capacity() : 0);
}

void Session::trim_buffers() {
  if (!replies_.is_open()) {  // a running command has views of them
    input_.trim();
    trim_buffer(replies_.bytes());
  }
}

void Session::reset() {
  multi_.reset();
  server_.pubsub().leave(*this);
  server_.monitors().leave(*this);
  server_.client_tracking().stop(*this);
  db = 0;
  client.name.clear();
  client.no_evict = false;
  client.known_member_changes.reset();
  request_.set_trace_context(nullptr);
  replies_.set_mode(ReplyMode::on);
  reply().set_protocol(Protocol::resp2);
  auth_.log_out();
}

// A blocking pop that is delayed could take an element that comes after its client has gone.
bool Session::hang_up() {
  has_hung_up_ = true;
  const bool is_delayed = is_blocked() && blocked_.reason() != BlockReason::leader;
  return blocked_.is_open_ended() || (is_delayed && executor_.is_blocking_pop()) ||
         forwarding_.hang_up();
}

void Session::kill() {
  is_killed_ = true;
  if (!forwarding_.is_trying() || hang_up()) {
    close();
    schedule_flush();  // the listener looks at sessions with pending output
  }
}

void Session::dismiss() {
  is_dismissed_ = true;
  if (!forwarding_.is_active() && !runs_long_command()) {
    close();
    schedule_flush();
  }
}

void Session::close() {
  is_closing_ = true;
  forwarding_.close();
  blocked_.lock_wait().leave();
  server_.waiters().leave(*this);
}

void Session::client_gone() {
  close();
  if (runs_long_command() && executor_.long_request()->is_read_only()) {
    executor_.abort_long();
  }
}

void Session::fail(ProtocolError error) {
  protocol_error_ = error;
  close();
  schedule_flush();
}

}  // namespace starling::resp
