#include "server/net/rest_connection.h"

#include <algorithm>
#include <utility>

#include "common/free_buffer.h"
#include "server/replica/shards/shards.h"
#include "server/resp/session/session_token.h"
#include "server/resp/session/trim_buffer.h"
#include "server/rest/reply_json.h"

namespace starling::net {
namespace {

using OperationKind = rest::Operation::Kind;
using ResponseContent = rest::ResponseHeader::Content;

// With more unparsed input the socket is not read. With more unsent output no request begins.
constexpr std::size_t max_rest_backlog = 64 << 10;

// Well below the 5 s after which @upstash/ratelimit allows a request that has no answer.
constexpr std::uint64_t sync_token_timeout_us = 2'000'000;

// Leaves room for the escapes of JSON around the largest value.
std::size_t max_rest_body(const Config& config) {
  return std::max<std::size_t>(2 * config.max_value_bytes, 16u << 20);
}

}  // namespace

RestConnection::RestConnection(RestListener& listener, std::unique_ptr<Connection> socket)
    : listener_(listener), socket_(std::move(socket)), parser_(max_rest_body(listener.config_)) {}

RestConnection::~RestConnection() { listener_.connections_.erase(id_); }

void RestConnection::attach(resp::Session& session) {
  session_ = &session;
  id_ = session.id();
  last_progress_us_ = session.connected_us();
  listener_.connections_.emplace(id_, this);
  login_.emplace(session, listener_.config_.rest, listener_.rejections_, remote(),
                 [&listener = listener_, &backend = backend(), id = id_] {
                   listener.resume_later(id);
                   backend.want_tick(0);
                 });
}

void RestConnection::start(ConnectionHandler& handler) {
  handler_ = &handler;
  socket_->start(*this);
}

void RestConnection::finish() {
  is_ending_ = is_finished_ = true;
  socket_->finish();
  if (has_input_ended_) {
    resume_after_tick();
  }
}

void RestConnection::close() {
  is_ending_ = true;
  handler_ = nullptr;
  socket_->close();
}

std::size_t RestConnection::memory_bytes() const {
  return input_.capacity() + parser_.memory_bytes() + operation_.commands.capacity() +
         (results_ ? results_->memory_bytes() : 0);
}

// ---------------------------------------------------------------- the socket

void RestConnection::received(std::string_view bytes) {
  if (is_ending_ || is_streaming_) {
    return;
  }
  input_.append(bytes);
  ready_since_us_ = socket_->ready_since_us();
  advance();
  ready_since_us_ = 0;
}

// The session hears of the end only after the requests that have arrived are answered.
void RestConnection::ended() {
  has_input_ended_ = true;
  input_ended_us_ = now_us();
  hung_up();
  advance();
}

void RestConnection::hung_up() {
  if (handler_ != nullptr) {
    handler_->hung_up();
  }
}

void RestConnection::broken() {
  if (handler_ != nullptr) {
    handler_->broken();
  }
}

void RestConnection::abandoned() {
  if (handler_ != nullptr) {
    handler_->abandoned();
  }
}

void RestConnection::sent_all() {
  if (handler_ != nullptr) {
    handler_->sent_all();
    advance();
  }
}

// ---------------------------------------------------------------- requests

void RestConnection::advance() {
  if (is_given_up()) {
    abandoned();
  }
  while (!is_ending_ && !session_->closing() && step()) {
  }
  const bool is_idle = stage_ == Stage::reading && unsent() <= max_rest_backlog;
  if (is_ending_ || (has_input_ended_ && (is_idle || is_streaming_))) {
    end_session();
  } else if (input_.size() > max_rest_backlog) {
    socket_->pause_reading();
  } else {
    socket_->resume_reading();
  }
  if (handler_ != nullptr && is_finished_ && std::exchange(has_input_ended_, false)) {
    handler_->ended();
  }
}

// Its client has probably repeated it elsewhere and has written on. If it ran now, it would
// overwrite the newer values. A client that only closes its sending side gets time for an ordinary
// login.
bool RestConnection::is_given_up() const {
  constexpr std::uint64_t max_delay_us = 2'000'000;
  return has_input_ended_ && (stage_ == Stage::login || stage_ == Stage::sync) &&
         now_us() >= input_ended_us_ + max_delay_us;
}

bool RestConnection::step() {
  switch (stage_) {
    case Stage::reading:
      return has_room() && read_request();
    case Stage::login:
      return log_in();
    case Stage::sync:
      return await_sync_token();
    case Stage::ready:
      if (has_room()) {
        submit(Stage::replies, std::exchange(operation_.commands, {}));
      }
      return false;
    case Stage::multi:
    case Stage::replies:
    case Stage::subscribed:
      break;
  }
  return false;
}

bool RestConnection::has_room() {
  if (unsent() <= max_rest_backlog) {
    return true;
  }
  socket_->call_when_sent();
  return false;
}

bool RestConnection::read_request() {
  std::string_view unparsed = input_;
  const auto progress = parser_.read(unparsed);
  input_.erase(0, input_.size() - unparsed.size());
  if (!progress) {
    reject(Rejection::bad_request, progress.error());
    return false;
  }
  if (*progress != rest::HttpParser::Progress::incomplete) {
    waits_since_us_ = 0;
    route();
    return true;
  }
  if (waits_since_us_ == 0 && (parser_.has_header() || !input_.empty())) {
    waits_since_us_ = now_us();
  }
  if (parser_.memory_bytes() > max_rest_backlog) {
    session_->schedule_flush();  // the Redis listener then counts the buffers
  }
  return false;
}

void RestConnection::route() {
  const std::string& method = request().method;
  if (method == "POST" || method == "GET" || method == "PUT") {
    stage_ = Stage::login;
  } else if (method != "OPTIONS") {
    reject(Rejection::bad_method, {405, "ERR the method must be GET, POST or PUT"});
  } else if (allowed_origin().empty() && !request().origin.empty()) {
    reject(Rejection::bad_request, {403, "ERR the origin of this page is not in --rest-origin"});
  } else {
    respond({.status = 204,
             .content = ResponseContent::preflight,
             .allowed_headers = request().requested_headers},
            {});
  }
}

// A request with a large body comes here twice, so that only users can make the node buffer one.
bool RestConnection::log_in() {
  const auto verdict = login_->admit(request());
  if (!verdict) {
    if (login_->awaits_queue()) {
      resume_after_tick();
    }
    return false;
  }
  if (!*verdict) {
    refuse(verdict->error());
  } else if (parser_.is_complete()) {
    begin_operation();
  } else {
    stage_ = Stage::reading;
    std::string interim = request().expects_continue ? "HTTP/1.1 100 Continue\r\n\r\n" : "";
    send_to_socket(interim);
  }
  return true;
}

void RestConnection::begin_operation() {
  auto operation = rest::translate(request());
  parser_.free_body();
  if (!operation) {
    reject(Rejection::bad_request, operation.error());
    return;
  }
  // The last request of this connection may have come from another caller.
  session_->stream_readers = {};
  session_->client = {};
  operation_ = std::move(*operation);
  stage_ = operation_.kind == OperationKind::subscription ? Stage::ready : Stage::sync;
  if (operation_.kind == OperationKind::changes) {
    operation_.commands = changes_.emplace(operation_.prefix, operation_.cursor).next_command();
    stage_ = Stage::ready;
  } else if (operation_.kind != OperationKind::subscription) {
    results_.emplace(operation_,
                     request().wants_base64 ? rest::Encoding::base64 : rest::Encoding::text,
                     session_->server().options().max_reply_bytes);
  }
}

// After a status other than 2xx a client keeps its token, and would fail for as long as the node of
// its write is away. So a timeout has the status 200, and gives it the token of this node.
bool RestConnection::await_sync_token() {
  if (!lacks_writes_of_client()) {
    waits_since_us_ = 0;
    stage_ = Stage::ready;
    if (operation_.kind == OperationKind::transaction) {
      // Goes alone: if MULTI were refused, commands behind it would run one by one.
      submit(Stage::multi, rest::encode_command({"MULTI"}));
    }
    return true;
  }
  waits_since_us_ = waits_since_us_ == 0 ? now_us() : waits_since_us_;
  const std::uint64_t deadline_us = waits_since_us_ + sync_token_timeout_us;
  if (now_us() >= deadline_us) {
    results_->fail_all(
        "BEHIND this node lacks writes of the sync token, so the command has not run; a retry "
        "runs without them");
    respond({.status = results_->status(), .sync_token = node_sync_token()},
            std::move(results_->body()));
    return true;
  }
  backend().wake_by(deadline_us);
  resume_after_tick();
  return false;
}

// A malformed token and one of another shard ask for nothing.
bool RestConnection::lacks_writes_of_client() const {
  replica::Replica& replica = backend().replica();
  auto token = resp::parse_token(request().sync_token);
  return token && !replica.shards().localize(token->seen, token->shard) &&
         !token->seen.leq(replica.applied());
}

std::string RestConnection::node_sync_token() const {
  return resp::token_text({backend().replica().applied(), session_->server().shard().id()});
}

void RestConnection::submit(Stage next, std::string_view commands) {
  stage_ = next;
  sync_token_.clear();
  handler_->received(commands);
}

// ---------------------------------------------------------------- replies

// A token from the end of the tick would also name later writes of other clients.
void RestConnection::served() {
  if (results_ && !session_->is_blocked() && session_->input().size() == 0) {
    sync_token_ = node_sync_token();
  }
}

void RestConnection::send(std::string& replies) {
  write(replies);
  replies.clear();
}

void RestConnection::write(std::string_view replies) {
  if (replies.empty() || is_ending_) {
    return;
  }
  if (is_streaming_ && !login_->is_still_valid()) {
    end_revoked_stream();
  } else if (stage_ == Stage::multi) {
    take_multi_reply(replies);
  } else if (stage_ != Stage::replies && stage_ != Stage::subscribed) {
    refuse({503, std::string(rest::error_in(replies))});  // the listener has too many clients
  } else if (results_) {
    take_results(replies);
  } else if (changes_) {
    take_page(replies);
  } else {
    take_messages(replies);
  }
  if (stage_ == Stage::ready || !input_.empty() || has_input_ended_) {
    resume_after_tick();
  }
}

void RestConnection::take_multi_reply(std::string_view reply) {
  if (const std::string_view error = rest::error_in(reply); !error.empty()) {
    refuse({400, std::string(error)});
  } else {
    operation_.commands += rest::encode_command({"EXEC"});
    stage_ = Stage::ready;
  }
}

void RestConnection::take_results(std::string_view replies) {
  if (!results_->add(replies)) {
    end_session();
  } else if (results_->is_complete()) {
    respond({.status = results_->status(),
             .sync_token = sync_token_.empty() ? node_sync_token() : sync_token_},
            std::move(results_->body()));
  }
}

void RestConnection::take_messages(std::string_view replies) {
  std::string events;
  if (stage_ == Stage::replies && !rest::error_in(replies).empty()) {
    refuse({400, std::string(rest::error_in(replies))});
  } else if (rest::append_message_events(events, replies)) {
    stage_ = Stage::subscribed;
    send_events(std::move(events));
  } else {
    end_session();
  }
}

void RestConnection::take_page(std::string_view reply) {
  using enum rest::ChangeEvents::Outcome;
  std::string events;
  if (const auto outcome = changes_->add_page(events, reply); outcome != goes_on) {
    refuse({outcome == refused ? 400 : 503, std::string(rest::error_in(reply))});
    return;
  }
  operation_.commands = changes_->next_command();
  stage_ = Stage::ready;
  send_events(std::move(events));
}

// ---------------------------------------------------------------- responses

std::string_view RestConnection::allowed_origin() const {
  const auto& origins = listener_.config_.rest.origins;
  const auto found = std::ranges::find_if(origins, [&](const std::string& origin) {
    return origin == request().origin || (origin == "*" && !request().origin.empty());
  });
  return found == origins.end() ? std::string_view() : *found;
}

// Ends the request.
void RestConnection::respond(rest::ResponseHeader header, std::string body) {
  header.length = body.size();
  header.allowed_origin = allowed_origin();
  header.keeps_alive = request().keeps_alive && parser_.is_complete() && !is_overdue_for_login();
  std::string bytes = rest::to_text(header);
  if (request().method == "HEAD") {
    body.clear();
  }
  if (body.size() <= max_rest_backlog) {
    bytes += body;
    send_to_socket(bytes);
  } else {
    written_bytes_ += bytes.size();
    socket_->write(bytes);
    send_to_socket(body);
  }
  stage_ = Stage::reading;
  waits_since_us_ = 0;
  parser_.reset();
  free_buffer(operation_.commands);
  results_.reset();
  changes_.reset();
  if (!header.keeps_alive) {
    end_session();
  }
}

// EventSource gives up after a status other than 200, but reconnects after the end of a stream.
void RestConnection::refuse(const rest::Refusal& refusal) {
  if (is_streaming_ || (refusal.status == 503 && rest::asks_for_changes(request()))) {
    send_events(rest::error_event(refusal.message));
    end_session();
  } else {
    respond({.status = refusal.status}, rest::error_json(refusal.message));
  }
}

// The log gets only the status, since a message may quote the client.
void RestConnection::reject(Rejection reason, const rest::Refusal& refusal) {
  listener_.rejections_.note(Port::rest, reason, session_->remote(),
                             "HTTP status " + std::to_string(refusal.status));
  refuse(refusal);
}

// A client replaces its sync token by that of each response. A stream does not wait for writes, so
// it returns a token that is ahead of this node.
void RestConnection::send_events(std::string events) {
  if (!std::exchange(is_streaming_, true)) {
    const std::string token = lacks_writes_of_client() ? request().sync_token : node_sync_token();
    events.insert(0, rest::to_text({.content = ResponseContent::events,
                                    .allowed_origin = allowed_origin(),
                                    .sync_token = token}) +
                         (rest::asks_for_changes(request()) ? "retry: 1000\n\n" : ""));
    free_buffer(input_);
    socket_->resume_reading();
  }
  if (!events.empty()) {
    last_event_us_ = now_us();
    send_to_socket(events);
  }
}

void RestConnection::send_to_socket(std::string& bytes) {
  written_bytes_ += bytes.size();
  if (bytes.size() > max_rest_backlog) {
    socket_->hand_over(bytes);
    socket_->flush();
  } else {
    socket_->send(bytes);
  }
}

// Waits until the response is sent, because the Redis listener gives a closing client little time.
void RestConnection::end_session() {
  is_ending_ = true;
  if (handler_ == nullptr || session_->closing()) {
    return;
  }
  if (unsent() > 0) {
    socket_->call_when_sent();
  } else {
    session_->close();
    session_->schedule_flush();
  }
}

// ---------------------------------------------------------------- timeouts

std::uint64_t RestConnection::timeout_us() const {
  return static_cast<std::uint64_t>(listener_.config_.hello_timeout.count()) * 1000;
}

bool RestConnection::is_overdue_for_login() const {
  return !login_->has_ever_succeeded() && now_us() >= session_->connected_us() + timeout_us();
}

void RestConnection::sweep() {
  constexpr std::uint64_t heartbeat_us = 15'000'000;
  if (handler_ == nullptr || is_finished_) {
    return;
  }
  resp::trim_buffer(input_);
  if (is_slow_reader()) {
    listener_.rejections_.note(Port::rest, Rejection::slow_reader, session_->remote(),
                               "it does not read its response");
    broken();
  } else if (is_ending_ || is_given_up()) {
    advance();
  } else if (is_streaming_ && !login_->is_still_valid()) {
    end_revoked_stream();
  } else if (is_streaming_ && now_us() >= last_event_us_ + heartbeat_us) {
    send_events(std::string(rest::heartbeat_event));
  } else if (stage_ == Stage::reading) {
    check_slow_sender();
  }
}

void RestConnection::end_revoked_stream() {
  refuse({401, "NOAUTH the user is disabled, has lost a password or has left --rest-users"});
}

// A large body gets more time, for as long as it arrives at the min rate.
void RestConnection::check_slow_sender() {
  constexpr std::uint64_t min_bytes_per_second = 16 << 10;
  const std::uint64_t earned_us = parser_.body_bytes() * 1'000'000 / min_bytes_per_second;
  if (waits_since_us_ != 0 && now_us() >= waits_since_us_ + timeout_us() + earned_us) {
    reject(Rejection::slow_sender, {408, "ERR the request did not arrive in time"});
  } else if (waits_since_us_ == 0 && is_overdue_for_login()) {
    listener_.rejections_.note(Port::rest, Rejection::no_hello, remote(), "no login came in time");
    end_session();
  }
}

// The timeout is longer than for requests, because the kernel takes bytes in large steps.
bool RestConnection::is_slow_reader() {
  const std::uint64_t sent = written_bytes_ - unsent();
  if (std::exchange(sent_bytes_, sent) != sent || unsent() == 0) {
    last_progress_us_ = now_us();
  }
  return now_us() >= last_progress_us_ + 3 * timeout_us();
}

}  // namespace starling::net
