#include "client/src/engine.h"

#include <algorithm>
#include <array>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/dispatch.hpp>
#include <asio/post.hpp>
#include <asio/write.hpp>

#include "client/src/convert.h"
#include "client/src/pipelines.h"
#include "crdt/entry.h"
#include "wire/codec.h"

namespace starling {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t read_size = 64u << 10;

std::uint64_t random_number() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

bool may_work_later(wire::ErrorCode code) {
  return code == wire::ErrorCode::not_ready || code == wire::ErrorCode::behind ||
         code == wire::ErrorCode::busy;
}

// True if a node finds this error only when it runs the commands. It first looks for the op id, so
// it has not applied an earlier attempt of the same request.
bool is_of_commands(ErrorCode code) {
  return code == ErrorCode::bad_request || code == ErrorCode::wrong_type ||
         code == ErrorCode::not_a_number || code == ErrorCode::overflow ||
         code == ErrorCode::too_large;
}

std::uint32_t milliseconds_until(std::chrono::steady_clock::time_point when) {
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
      when - std::chrono::steady_clock::now());
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(left.count(), 1, 3'600'000));
}

}  // namespace

std::shared_ptr<Engine> Engine::start(const Strand& strand, Options options,
                                      std::shared_ptr<EngineSession> session, std::size_t first) {
  std::shared_ptr<Engine> engine(new Engine(strand, std::move(options), std::move(session), first));
  // The completion handler owns the engine until run() ends. The coroutine frame does not own it.
  asio::co_spawn(strand, engine->run(), [engine](const std::exception_ptr&) {});
  return engine;
}

Engine::Engine(const Strand& strand, Options options, std::shared_ptr<EngineSession> session,
               std::size_t first)
    : options_(std::move(options)),
      session_(std::move(session)),
      client_(*session_->client),
      endpoints_(session_->endpoints),
      strand_(strand),
      resolver_(strand_),
      socket_(strand_),
      guard_(strand_),
      pause_timer_(strand_),
      alarm_timer_(strand_),
      random_(random_number()),
      current_(first),
      window_(static_cast<double>(options_.window)),
      reader_(wire::max_frame_body),
      input_(read_size),
      operation_session_(random_number()) {}

void Engine::close() {
  closed_ = true;
  while (!calls_.empty()) {
    fail(calls_.begin(), closed_error());
  }
  asio::error_code ignored;
  socket_.close(ignored);
  resolver_.cancel();
  guard_.cancel();
  alarm_timer_.cancel();
  pause_timer_.cancel();
}

// ---------------------------------------------------------------- a call

void Engine::accept(Call call) {
  if (closed_) {
    call.handler(std::unexpected(closed_error()));
    return;
  }
  if (call.request.commands.empty()) {
    call.handler(Reply{});
    return;
  }
  if (last_error_.code == ErrorCode::refused && call.submitted < next_login_) {
    call.handler(std::unexpected(last_error_));
    return;
  }
  if (queued_bytes_ + call.bytes > options_.queue_bytes && !calls_.empty()) {
    call.handler(
        std::unexpected(Error{ErrorCode::busy, "more than " + std::to_string(options_.queue_bytes) +
                                                   " bytes of requests are waiting; slow down"}));
    return;
  }
  if (call.bytes > max_entry_size) {
    call.handler(std::unexpected(
        Error{ErrorCode::too_large, "the request has " + std::to_string(call.bytes) +
                                        " bytes; the limit is " + std::to_string(max_entry_size)}));
    return;
  }
  const Id id = next_id_++;
  call.request.id = id;
  call.writes = std::ranges::any_of(call.request.commands, [](const wire::Command& command) {
    return wire::is_write(command.code);
  });
  if (call.writes && !call.request.op_id) {
    call.request.op_id = OpId{operation_session_, id};
  }
  queued_bytes_ += call.bytes;
  set_alarm(call.deadline, id);
  calls_.emplace(id, std::move(call));
  to_send_.push_back(id);
  if (connected_) {
    pump();
  } else if (idle_) {
    pause_timer_.cancel();
  }
}

void Engine::pump() {
  while (connected_ && !draining_ && in_flight_ < window() && !to_send_.empty()) {
    const auto call = calls_.find(to_send_.front());
    to_send_.pop_front();
    if (call == calls_.end() || call->second.sent) {
      continue;
    }
    if (call->second.stop.stop_requested()) {
      fail(call, cancelled_error());
      continue;
    }
    if (call->second.home && *call->second.home != node_ && !call->second.retry_elsewhere) {
      finish(call, std::unexpected(Error{ErrorCode::unreachable,
                                         "the write was sent to a node that does not answer any "
                                         "more; " +
                                             address() + " is another one",
                                         true}));
      continue;
    }
    send(call->second);
  }
  flush();
}

void Engine::send(Call& call) {
  wire::Request& request = call.request;
  // A node that lags behind this session may wait until it has caught up. Leave time for its answer
  // to arrive, and for an attempt at another endpoint if there is one.
  const std::uint32_t left = milliseconds_until(call.deadline);
  request.deadline_ms = std::max(
      1u, endpoints_.size() > 1 ? std::min(left / 2, 1'000u) : left - std::min(left / 10, 50u));
  {
    const std::lock_guard lock(client_.mutex);
    client_.tokens.attach(request, session_->shard);
  }
  if (!call.keeps_session) {
    request.token.clear();
  }
  // A pipeline goes on after a refused SELECT, so the session must be in its database before. The
  // node may have replaced an idle session, so a call that cannot be repeated always checks.
  const bool has_selected = std::exchange(call.has_selected, false);
  call.only_selects = call.db != 0 && !(selected_ && (has_selected || call.retry_elsewhere));
  if (call.only_selects) {
    wire::Request select = request;
    select.commands = to_wire({pipeline_of({}, request.commands.front().key, call.db)});
    select.commands.front().db = 0;
    output_ += wire::encode(wire::ClientMessage(std::move(select)));
  } else {
    wire::ClientMessage message(std::move(request));
    output_ += wire::encode(message);
    request = std::get<wire::Request>(std::move(message));
  }
  call.sent = true;
  call.delayed = false;
  call.sent_at = Clock::now();
  if (!has_selected) {
    count_attempt(call);
  }
  ++in_flight_;
}

void Engine::count_attempt(Call& call) {
  if (!std::exchange(call.was_sent, true)) {
    ++client_.requests;
    session_->retry_budget.request();
    return;
  }
  ++client_.retries;
  if (!std::exchange(call.retry_is_paid, false)) {
    session_->retry_budget.charge(call.sent_at);
  }
}

void Engine::flush() {
  if (write_under_way_ || !socket_.is_open()) {
    return;
  }
  if (channel_) {
    channel_->write(output_);
    std::swap(writing_, channel_->output());
  } else {
    std::swap(writing_, output_);
  }
  output_.clear();
  if (writing_.empty()) {
    return;
  }
  write_under_way_ = true;
  client_.bytes_sent += writing_.size();
  asio::async_write(
      socket_, asio::buffer(writing_),
      [self = shared_from_this()](const asio::error_code& /*error*/, std::size_t /*size*/) {
        // Ignore a failed write: the read fails too and ends the connection.
        self->write_under_way_ = false;
        self->writing_.clear();
        self->flush();
      });
}

// A token is joined only if the caller learns something from its answer. The token of a refusal may
// come from the other side of a partition, and no node would cover the joined one.
void Engine::note_token(const wire::Response& response, const Call* call) {
  const auto shows_data = [&](const wire::Result& result) {
    const auto* error = std::get_if<wire::Error>(&result);
    if (error == nullptr) {
      return call->request.commands.front().code != wire::CommandCode::shard_routes;
    }
    // After `moved`, the new owner must have an earlier attempt of the write to recognise it.
    return error->reason == wire::ErrorReason::moved
               ? call->home.has_value()
               : response.repeated || (error->reason != wire::ErrorReason::foreign_token &&
                                       is_of_commands(from_wire(*error).code));
  };
  // A client without a session still needs the tokens for `wait_for_replicas`.
  const bool is_used = call != nullptr && (call->keeps_session || !options_.session) &&
                       std::ranges::all_of(response.results, shows_data);
  const std::lock_guard lock(client_.mutex);
  client_.peer_name = node_name_;
  client_.tokens.join(response.shard, is_used ? response.token : VersionVector());
  if (response.shard != session_->shard &&
      !client_.tokens.descends(session_->shard, response.shard)) {
    session_->shard = response.shard;
  }
}

void Engine::answered(wire::Response response) {
  const auto call = calls_.find(response.id);
  const bool wanted = call != calls_.end() && call->second.sent;
  note_token(response, wanted ? &call->second : nullptr);
  if (wanted && !call->second.is_pipeline()) {
    latency_ += (last_heard_ - call->second.sent_at - latency_) / 8;
  }
  for (wire::Result& result : response.results) {
    if (auto* error = std::get_if<wire::Error>(&result)) {
      const bool later = may_work_later(error->code);
      if (!later) {
        serves();
      }
      if (wanted && later) {
        refused(call, from_wire(std::move(*error)));
      } else if (wanted) {
        call->second.moved_slot = moved_slot(*error);
        rejected(call, from_wire(std::move(*error)), response.repeated);
      }
      return;
    }
  }
  if (wanted && call->second.is_pipeline() && response.results.size() == 1) {
    pipeline_answered(call, from_wire(std::move(response)));
    return;
  }
  serves();
  if (!wanted) {
    return;  // the call has already failed, for example at its deadline
  }
  if (response.results.size() != call->second.request.commands.size()) {
    fail(call, {ErrorCode::protocol, "the number of results differs from the number of commands"});
    return;
  }
  finish(call, from_wire(std::move(response)));
}

// Leaves a node that is not ready. Only the caller knows whether it may repeat the commands.
void Engine::pipeline_answered(Calls::iterator call, Reply reply) {
  Call& pipeline = call->second;
  const auto* const bytes = std::get_if<std::string>(&reply.values.front());
  std::string_view replies = bytes != nullptr ? *bytes : std::string_view();
  if (pipeline.db != 0) {
    selected_ = replies.starts_with(select_reply);
    replies.remove_prefix(selected_ ? select_reply.size() : 0);
  }
  if (pipeline.only_selects && selected_) {
    pipeline.has_selected = true;
    pipeline.sent = false;
    --in_flight_;
    to_send_.push_back(call->first);
    return;
  }
  const auto error = leading_error(replies);
  if (error && error->code == ErrorCode::not_ready && endpoints_.size() > 1) {
    last_error_ = *error;
    draining_ = true;
  } else {
    serves();
  }
  finish(call, std::move(reply));
}

// Notes that the connected node serves requests, and resets the count of failures.
void Engine::serves() {
  served_ = true;
  refusal_.reset();
  failures_ = 0;
  tried_ = 0;
  endpoints_.served(current_);
  window_ = std::min(static_cast<double>(options_.window), window_ + 1 / window_);
}

std::vector<Engine::Call> Engine::release() {
  std::vector<Call> released;
  for (auto next = calls_.begin(); next != calls_.end();) {
    const auto here = next++;
    const Call& call = here->second;
    if (!call.home && !(call.sent && call.writes) && !call.must_not_repeat()) {
      released.push_back(take(here));
    }
  }
  return released;
}

bool Engine::delays_calls(Clock::time_point now) const {
  return !connected_ && now < home_until_ && has_calls_bound_home() &&
         std::ranges::any_of(calls_, [](const auto& item) { return !item.second.home; });
}

Engine::Clock::duration Engine::latency(Clock::time_point now) const {
  if (!connected_) {
    return {};
  }
  const auto oldest = std::ranges::find_if(
      calls_, [](const auto& one) { return one.second.sent && !one.second.is_pipeline(); });
  return oldest == calls_.end() ? latency_ : std::max(latency_, now - oldest->second.sent_at);
}

// The node did not run the commands now, and a retry would not help. It, or another node, may have
// applied them at an earlier attempt.
void Engine::rejected(Calls::iterator call, Error error, bool repeated) {
  const Call& rejected = call->second;
  const bool is_outcome = rejected.home == node_ && is_of_commands(error.code);
  error.maybe_applied = error.maybe_applied || (repeated && rejected.writes) ||
                        (rejected.home.has_value() && !is_outcome);
  if (session_->redirect &&
      (error.reason == ErrorReason::moved || error.reason == ErrorReason::foreign_token)) {
    session_->redirect(take(call), std::move(error));
    return;
  }
  finish(call, std::unexpected(std::move(error)));
}

// The node applied nothing and asks for a retry. Retry later, at another node if there is one.
void Engine::refused(Calls::iterator call, Error error) {
  const auto now = Clock::now();
  const auto sent_at = call->second.sent_at;
  call->second.sent = false;
  --in_flight_;
  if (error.code == ErrorCode::behind) {
    error.message += "; wait until it has caught up, or begin a new session";
  }
  if (error.code != ErrorCode::busy) {
    refusal_ = {.error = error, .endpoint = current_, .at = now};
  }
  // Each endpoint gets its attempt, even without time for retries.
  const bool goes_elsewhere = error.code != ErrorCode::busy && endpoints_.size() > 1;
  if (now >= call->second.retry_until && !goes_elsewhere) {
    fail(call, std::move(error));
    return;
  }
  last_error_ = error;
  call->second.refusal = error;
  if (goes_elsewhere) {
    to_send_.push_front(call->first);
    draining_ = true;
    return;
  }
  if (error.code == ErrorCode::busy && sent_at > window_cut_at_) {
    window_ = std::max(1.0, window_ / 2);
    window_cut_at_ = now;  // one cut for all requests that were in flight together
  }
  call->second.delayed = true;
  ++failures_;
  set_alarm(now + backoff(500ms), call->first);
}

// Ends a call without the answer of a node.
void Engine::fail(Calls::iterator call, Error error) {
  const Call& failed = call->second;
  error.maybe_applied =
      (failed.sent && failed.writes) || failed.home.has_value() || failed.must_not_repeat();
  finish(call, std::unexpected(std::move(error)));
}

void Engine::finish(Calls::iterator call, Result<Reply> result) {
  if (!result && result.error().code == ErrorCode::unreachable && !session_->shard_name.empty()) {
    Error& error = result.error();
    error.message.insert(0, "shard " + session_->shard_name + ": ");
    error.reason =
        error.reason == ErrorReason::none ? ErrorReason::shard_unreachable : error.reason;
  }
  take(call).handler(std::move(result));
}

Engine::Call Engine::take(Calls::iterator call) {
  Call taken = std::move(call->second);
  alarms_.erase({taken.deadline, call->first});
  calls_.erase(call);
  queued_bytes_ -= taken.bytes;
  if (std::exchange(taken.sent, false)) {
    --in_flight_;
  }
  taken.delayed = false;
  return taken;
}

// ---------------------------------------------------------------- time

void Engine::set_alarm(Clock::time_point when, Id id) {
  alarms_.emplace(when, id);
  if (armed_ && *armed_ <= when) {
    return;
  }
  armed_ = when;
  alarm_timer_.expires_at(when);
  alarm_timer_.async_wait([self = shared_from_this()](const asio::error_code& cancelled) {
    if (!cancelled) {
      self->alarm();
    }
  });
}

void Engine::alarm() {
  armed_.reset();
  const auto now = Clock::now();
  while (!alarms_.empty() && alarms_.begin()->first <= now) {
    const Id id = alarms_.begin()->second;
    alarms_.erase(alarms_.begin());
    const auto call = calls_.find(id);
    if (call == calls_.end()) {
      continue;
    }
    if (call->second.deadline <= now) {
      if (!extend_deadline(call, now)) {
        expired(call);
      }
    } else if (call->second.delayed && !session_->retry_budget.take(now)) {
      set_alarm(now + backoff(500ms), id);
    } else if (call->second.delayed) {
      call->second.retry_is_paid = true;
      call->second.delayed = false;
      to_send_.push_back(id);
    }
  }
  if (!alarms_.empty() && !closed_) {
    const auto [when, id] = *alarms_.begin();
    set_alarm(when, id);
  }
  pump();
  if (draining_ && in_flight_ == 0 && connected_) {
    drop_connection(last_error_);
  }
}

bool Engine::extend_deadline(Calls::iterator call, Clock::time_point now) {
  const auto extended = last_heard_ + options_.deadline;
  if (!options_.deadline_limits_silence || !call->second.sent || extended <= now) {
    return false;
  }
  call->second.deadline = extended;
  alarms_.emplace(extended, call->first);
  return true;
}

void Engine::expired(Calls::iterator call) {
  // If no bytes arrived since the request was sent, the node or the network is down, not slow.
  const bool silent =
      call->second.sent && (last_heard_ < call->second.sent_at || options_.deadline_limits_silence);
  fail(call, why_expired(call->second));
  // Without another endpoint a new connection gains nothing for a write that still has time.
  const auto write_waits = [&] {
    return endpoints_.size() == 1 && std::ranges::any_of(calls_, [](const auto& other) {
             return other.second.sent && other.second.writes;
           });
  };
  if (silent && connected_ && !write_waits()) {
    drop_connection({ErrorCode::timeout, address() + " does not answer"});
  }
}

Error Engine::why_expired(const Call& call) const {
  const bool is_recent = refusal_ && refusal_->at + longest_round_pause > call.submitted;
  if (is_recent && !(call.sent && call.writes)) {
    return refusal_->error;
  }
  if (!call.sent && attempting_ && accepted_) {
    return {ErrorCode::timeout, no_greeting()};
  }
  if (!call.sent && !connected_ && last_error_.code != ErrorCode::timeout && failures_ > 0) {
    return last_error_;
  }
  if (!call.sent && call.refusal) {
    return *call.refusal;
  }
  return {ErrorCode::timeout, "no answer from " + address() + " in time"};
}

}  // namespace starling
