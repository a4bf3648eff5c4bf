#include "client/src/router.h"

#include <algorithm>
#include <utility>

#include <asio/dispatch.hpp>
#include <asio/post.hpp>

#include "client/src/convert.h"
#include "crdt/entry.h"

namespace starling {
namespace {

using namespace std::chrono_literals;

constexpr auto watch_interval = 50ms;
constexpr auto suspicious_latency = 5ms;
constexpr auto first_comparison_pause = 500ms;
constexpr auto longest_comparison_pause = 30s;
constexpr auto probe_patience = 1'000ms;

std::size_t size_of(const std::vector<Command>& commands) {
  std::size_t bytes = 0;
  for (const Command& command : commands) {
    bytes += sizeof(wire::Command) + command.key.size();
    for (const std::string& arg : command.args) {
      bytes += sizeof(std::string) + arg.size();
    }
  }
  return bytes;
}

// Longer times overflow the clock.
std::chrono::milliseconds bounded(std::chrono::milliseconds time) {
  return std::clamp<std::chrono::milliseconds>(time, 0ms, std::chrono::days(365));
}

Options bounded(Options options) {
  for (std::chrono::milliseconds* time :
       {&options.deadline, &options.connect_timeout, &options.retry_for, &options.home_patience}) {
    *time = bounded(*time);
  }
  options.window = std::max<std::size_t>(options.window, 1);
  return options;
}

// True if the node has answered as a node that serves this client. It may refuse the request of a
// probe to a user without permissions, but not the login.
bool is_served(const Result<Reply>& result, EngineSession& session) {
  const std::lock_guard lock(session.mutex);
  return result || (result.error().code == ErrorCode::refused && !session.peer_name.empty());
}

}  // namespace

std::shared_ptr<Router> Router::start(const asio::any_io_executor& executor, Options options) {
  return std::shared_ptr<Router>(new Router(executor, std::move(options)));
}

Router::Router(const asio::any_io_executor& executor, Options options)
    : options_(bounded(std::move(options))),
      strand_(asio::make_strand(executor)),
      watch_timer_(strand_),
      session_(std::make_shared<EngineSession>(options_)),
      engine_(Engine::start(strand_, options_, session_, 0)),
      comparison_pause_(first_comparison_pause) {
  publish();
}

// ---------------------------------------------------------------- any thread

void Router::submit(std::vector<Command> commands, const CallOptions& options,
                    Engine::Handler handler) {
  const auto now = Clock::now();
  Engine::Call call;
  call.handler = std::move(handler);
  call.submitted = now;
  call.deadline = now + bounded(options.deadline.value_or(options_.deadline));
  call.retry_until = now + options_.retry_for;
  call.retry_elsewhere = options.retry_elsewhere.value_or(options_.retry_elsewhere);
  call.bytes = size_of(commands);
  if (options.operation) {
    call.request.op_id = OpId{options.operation->session, options.operation->sequence};
  }
  if (const auto& trace = options.trace ? options.trace : options_.trace) {
    call.request.trace = wire::Trace{trace->traceparent, trace->baggage, trace->begins};
  }
  call.request.commands = to_wire(std::move(commands));
  asio::post(strand_, [self = shared_from_this(), call = std::move(call)]() mutable {
    self->accept(std::move(call));
  });
}

void Router::close() {
  asio::dispatch(strand_, [self = shared_from_this()] {
    self->closed_ = true;
    self->watch_timer_.cancel();
    self->engine_->close();
    for (const auto& engine : std::exchange(self->leaving_, {})) {
      engine->close();
    }
    if (self->comparison_) {
      self->end_comparison();
    }
    for (const auto& probe : std::exchange(self->probes_, {})) {
      probe->engine->close();
    }
  });
}

std::string Router::token() const {
  const std::lock_guard lock(session_->mutex);
  return encode_token(session_->token);
}

Result<void> Router::join_token(std::string_view bytes) {
  const auto token = decode_token(bytes);
  if (!token) {
    return std::unexpected(Error{ErrorCode::bad_request, "this is not a session token"});
  }
  const std::lock_guard lock(session_->mutex);
  session_->token.join(*token);
  return {};
}

std::string Router::connected_to() const {
  const std::lock_guard lock(session_->mutex);
  return session_->peer_name;
}

ClientStatus Router::status() const {
  ClientStatus status;
  {
    const std::lock_guard lock(session_->mutex);
    status.endpoints = session_->status;
  }
  status.requests = session_->requests;
  status.retries = session_->retries;
  status.probes = session_->probes;
  return status;
}

// ---------------------------------------------------------------- on the strand

void Router::accept(Engine::Call call) {
  if (!session_->has_valid_token) {  // without it the session could miss its own writes
    call.handler(
        std::unexpected(Error{ErrorCode::bad_request, "Options::token is not a session token"}));
    return;
  }
  engine_->accept(std::move(call));
  if (!watching_ && !closed_) {
    watching_ = true;
    watch();
  }
}

// Looks at the engine while it has calls. An idle client uses no processor and no network.
void Router::watch() {
  watch_timer_.expires_after(watch_interval);
  watch_timer_.async_wait([self = shared_from_this()](const asio::error_code& cancelled) {
    if (cancelled || self->closed_) {
      return;
    }
    self->look(Clock::now());
    const bool is_idle = self->engine_->is_idle() && self->leaving_.empty() &&
                         self->probes_.empty() && !self->comparison_;
    if (is_idle) {
      self->watching_ = false;
    } else {
      self->watch();
    }
  });
}

void Router::look(Clock::time_point now) {
  std::erase_if(leaving_, [](const std::shared_ptr<Engine>& engine) {
    const bool is_done = engine->is_idle();
    if (is_done) {
      engine->close();
    }
    return is_done;
  });
  std::erase_if(probes_, [&](const std::shared_ptr<Probe>& probe) {
    if (probe->ended) {
      session_->endpoints.probed(probe->endpoint, probe->latency, now);
      probe->engine->close();
    }
    return probe->ended;
  });
  if (const auto due = session_->endpoints.take_due_probe(engine_->endpoint(), now)) {
    probes_.push_back(probe(*due));
  }
  if (engine_->delays_calls(now)) {
    if (const auto other = session_->endpoints.alternative(engine_->endpoint())) {
      move_to(*other);
    }
  }
  if (comparison_) {
    judge(now);
  } else {
    compare(now);
  }
  publish();
}

// Measures the current endpoint and another one if the answers take long. Where they always do, it
// measures less and less often, until they take much longer than usual.
void Router::compare(Clock::time_point now) {
  const auto latency = engine_->latency(now);
  const bool is_worse = latency > 4 * usual_latency_;
  if (latency < suspicious_latency || (now < next_comparison_ && !is_worse)) {
    return;
  }
  const std::size_t here = engine_->endpoint();
  const auto there = session_->endpoints.alternative(here);
  if (!there) {
    return;
  }
  usual_latency_ = latency;
  comparison_ = {probe(here), probe(*there)};
}

void Router::judge(Clock::time_point now) {
  const Probe& here = *comparison_->here;
  const Probe& there = *comparison_->there;
  Endpoints& endpoints = session_->endpoints;
  const std::size_t current = engine_->endpoint();
  if (!there.ended && current == here.endpoint) {
    return;
  }
  const auto took = here.ended ? here.latency : std::optional(now - here.began);
  const bool may_move = there.latency && current == here.endpoint;
  if (may_move && took && Endpoints::is_much_slower(*took, *there.latency)) {
    const std::size_t target = there.endpoint;
    endpoints.is_slow(here.endpoint, *took, *there.latency, now);
    endpoints.probed(target, there.latency, now);
    end_comparison();
    next_comparison_ = now + first_comparison_pause;
    comparison_pause_ = first_comparison_pause;
    usual_latency_ = {};
    move_to(target);
    return;
  }
  if (may_move && !here.ended) {
    return;  // it may still turn out to be much slower
  }
  if (there.ended) {
    endpoints.probed(there.endpoint, there.latency, now);
  }
  if (here.latency) {
    endpoints.measured(here.endpoint, *here.latency);
  }
  end_comparison();
  next_comparison_ = now + comparison_pause_;
  comparison_pause_ = std::min<Clock::duration>(2 * comparison_pause_, longest_comparison_pause);
}

void Router::end_comparison() {
  const Comparison ended = *std::exchange(comparison_, std::nullopt);
  ended.here->engine->close();
  ended.there->engine->close();
}

void Router::move_to(std::size_t endpoint) {
  std::vector<Engine::Call> calls = engine_->release();
  leaving_.push_back(std::exchange(engine_, Engine::start(strand_, options_, session_, endpoint)));
  for (Engine::Call& call : calls) {
    engine_->accept(std::move(call));
  }
}

std::shared_ptr<Router::Probe> Router::probe(std::size_t endpoint) {
  Options options = options_;
  options.endpoints = {session_->endpoints.address(endpoint)};
  options.learn_endpoints = false;
  options.token = token();  // a node that lacks writes of this session is of no use to it
  options.retry_for = 0ms;
  options.connect_timeout =
      std::min<std::chrono::milliseconds>(options.connect_timeout, probe_patience);
  const auto probe = std::make_shared<Probe>();
  probe->endpoint = endpoint;
  probe->began = Clock::now();
  const auto session = std::make_shared<EngineSession>(options);
  probe->engine = Engine::start(strand_, options, session, 0);
  Engine::Call call;
  call.submitted = probe->began;
  call.deadline = probe->began + probe_patience;
  call.retry_until = probe->began;
  call.request.commands.emplace_back().code = wire::CommandCode::exists;
  call.request.commands.back().key = wire::probe_key;
  call.handler = [weak = std::weak_ptr(probe), session](const Result<Reply>& result) {
    if (const auto one = weak.lock()) {  // the probe owns the engine, and that owns this handler
      one->ended = true;
      if (is_served(result, *session)) {
        one->latency = Clock::now() - one->began;
      }
    }
  };
  ++session_->probes;
  probe->engine->accept(std::move(call));
  return probe;
}

void Router::publish() {
  auto status = session_->endpoints.status(engine_->endpoint());
  const std::lock_guard lock(session_->mutex);
  session_->status = std::move(status);
}

}  // namespace starling
