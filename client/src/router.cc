#include "client/src/router.h"

#include <algorithm>
#include <utility>

namespace starling {
namespace {

using namespace std::chrono_literals;

constexpr auto watch_interval = 50ms;
constexpr auto suspicious_latency = 5ms;
constexpr auto first_comparison_pause = 500ms;
constexpr auto longest_comparison_pause = 30s;
constexpr auto probe_patience = 1'000ms;

// True if the node has answered as a node that serves this client. It may refuse the request of a
// probe to a user without permissions, but not the login.
bool is_served(const Result<Reply>& result, ClientState& client) {
  const std::lock_guard lock(client.mutex);
  return result || (result.error().code == ErrorCode::refused && !client.peer_name.empty());
}

}  // namespace

Router::Router(const Engine::Strand& strand, Options options, EngineSession session)
    : options_(std::move(options)),
      strand_(strand),
      watch_timer_(strand_),
      session_(std::make_shared<EngineSession>(std::move(session))),
      engine_(Engine::start(strand_, options_, session_, 0)),
      comparison_pause_(first_comparison_pause) {
  publish();
}

void Router::close() {
  closed_ = true;
  watch_timer_.cancel();
  engine_->close();
  for (const auto& engine : std::exchange(leaving_, {})) {
    engine->close();
  }
  if (comparison_) {
    end_comparison();
  }
  for (const auto& probe : std::exchange(probes_, {})) {
    probe->engine->close();
  }
}

void Router::accept(Engine::Call call) {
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
    if (self->is_idle() && self->probes_.empty() && !self->comparison_) {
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
  options.retry_for = 0ms;
  options.connect_timeout =
      std::min<std::chrono::milliseconds>(options.connect_timeout, probe_patience);
  const auto probe = std::make_shared<Probe>();
  probe->endpoint = endpoint;
  probe->began = Clock::now();
  const auto state = std::make_shared<ClientState>();
  if (options_.session) {
    // A node that lacks writes of this session is of no use to it.
    const std::lock_guard lock(session_->client->mutex);
    state->tokens = session_->client->tokens;
  }
  const auto session = std::make_shared<EngineSession>(
      EngineSession{state, Endpoints(options.endpoints), session_->shard});
  probe->engine = Engine::start(strand_, options, session, 0);
  Engine::Call call;
  call.submitted = probe->began;
  call.deadline = probe->began + probe_patience;
  call.retry_until = probe->began;
  call.request.commands.emplace_back().code = wire::CommandCode::exists;
  call.request.commands.back().key = wire::probe_key;
  call.handler = [weak = std::weak_ptr(probe), state](const Result<Reply>& result) {
    if (const auto one = weak.lock()) {  // the probe owns the engine, and that owns this handler
      one->ended = true;
      if (is_served(result, *state)) {
        one->latency = Clock::now() - one->began;
      }
    }
  };
  ++session_->client->probes;
  probe->engine->accept(std::move(call));
  return probe;
}

void Router::publish() {
  auto status = session_->endpoints.status(engine_->endpoint());
  const std::lock_guard lock(session_->client->mutex);
  status_ = std::move(status);
}

}  // namespace starling
