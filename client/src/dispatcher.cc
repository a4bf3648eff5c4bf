#include "client/src/dispatcher.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <asio/co_spawn.hpp>
#include <asio/dispatch.hpp>
#include <asio/post.hpp>

#include "client/src/convert.h"
#include "client/src/session_calls.h"
#include "common/try.h"

namespace starling {
namespace {

using namespace std::chrono_literals;

constexpr auto tick_interval = 20ms;
constexpr auto routes_ttl = 10s;
constexpr auto routes_ttl_after_failure = 1s;
constexpr std::size_t max_idle_spares = 64;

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
       {&options.deadline, &options.connect_timeout, &options.retry_for, &options.home_patience,
        &options.reply_margin}) {
    *time = bounded(*time);
  }
  options.window = std::max<std::size_t>(options.window, 1);
  if (options.endpoints.empty()) {
    options.endpoints = default_endpoints();
  }
  return options;
}

void fail_call(Engine::Call& call, Error error) { call.handler(std::unexpected(std::move(error))); }

// Lets a stop request answer the call, unless the engine is first. The engine keeps the call until
// its answer or deadline, but does not send it any more.
void make_cancellable(Engine::Call& call, const Engine::Strand& strand) {
  struct State {
    Engine::Handler handler;  // on the strand; empty after the answer
    std::optional<std::stop_callback<std::function<void()>>> on_stop;
  };
  const auto answer = [](Engine::Handler& handler, Result<Reply> result) {
    if (handler) {
      std::exchange(handler, nullptr)(std::move(result));
    }
  };
  Error error = cancelled_error();
  error.maybe_applied = std::ranges::any_of(call.request.commands, [&](const auto& command) {
    return wire::is_write(command.code) || (call.is_pipeline() && !call.retry_elsewhere);
  });
  const auto state = std::make_shared<State>();
  state->handler = std::move(call.handler);
  state->on_stop.emplace(call.stop, [weak = std::weak_ptr(state), strand, error, answer] {
    asio::post(strand, [weak, error, answer] {
      if (const auto open = weak.lock()) {
        answer(open->handler, std::unexpected(error));
      }
    });
  });
  call.handler = [state, answer](Result<Reply> result) {
    answer(state->handler, std::move(result));
  };
}

bool is_transient(const Error& error) {
  return error.code == ErrorCode::timeout || error.code == ErrorCode::unreachable ||
         error.code == ErrorCode::not_ready || error.code == ErrorCode::behind;
}

std::optional<ScanPosition> position_of(const Engine::Call& scan) {
  return ScanPosition::decode(scan.request.commands.front().args.front());
}

CallOptions within_deadline_of(const Engine::Call& call) {
  return {.deadline =
              std::chrono::ceil<std::chrono::milliseconds>(call.deadline - Engine::Clock::now())};
}

}  // namespace

std::shared_ptr<Dispatcher> Dispatcher::start(const asio::any_io_executor& executor,
                                              Options options) {
  std::shared_ptr<Dispatcher> self(
      new Dispatcher(executor, std::move(options), std::make_shared<ClientState>()));
  (void)self->join_token(self->options_.token);  // `target_of` reports a corrupt one
  self->seed_ = self->make_target({}, self->options_);
  return self;
}

std::shared_ptr<Dispatcher> Dispatcher::sibling(const asio::any_io_executor& executor) const {
  return sibling(executor, options_);
}

std::shared_ptr<Dispatcher> Dispatcher::sibling(const asio::any_io_executor& executor,
                                                Options options) const {
  std::shared_ptr<Dispatcher> self(new Dispatcher(executor, options, state_));
  {
    const std::lock_guard lock(state_->mutex);
    std::vector<EndpointStatus> known = seed_->router->status();
    std::ranges::rotate(known, std::ranges::find(known, true, &EndpointStatus::is_current));
    options.endpoints.clear();
    std::ranges::transform(known, std::back_inserter(options.endpoints), &EndpointStatus::address);
  }
  self->seed_ = self->make_target({}, std::move(options));
  return self;
}

std::shared_ptr<Dispatcher> Dispatcher::take_spare() {
  if (spares_.empty()) {
    return sibling(strand_);
  }
  auto spare = std::move(spares_.back());
  spares_.pop_back();
  return spare;
}

void Dispatcher::keep_spare(std::shared_ptr<Dispatcher> spare) {
  if (closed_ || spares_.size() >= max_idle_spares) {
    spare->close();
  } else {
    spares_.push_back(std::move(spare));
  }
}

std::shared_ptr<Dispatcher> Dispatcher::for_database(std::uint8_t db) {
  if (db == 0 || closed_) {
    return shared_from_this();
  }
  auto& dispatcher = databases_[db];
  if (!dispatcher) {
    dispatcher = sibling(strand_);
  }
  return dispatcher;
}

std::shared_ptr<Dispatcher> Dispatcher::for_renewals() {
  if (closed_) {
    return shared_from_this();
  }
  if (!renewals_) {
    Options options = options_;
    options.deadline_limits_silence = false;  // a renewal must end within the TTL
    renewals_ = sibling(strand_, std::move(options));
  }
  return renewals_;
}

std::shared_ptr<Dispatcher> Dispatcher::for_node(const std::string& address) {
  if (closed_) {
    return shared_from_this();
  }
  auto& dispatcher = nodes_[address];
  if (!dispatcher) {
    Options options = options_;
    options.endpoints = {address};
    options.learn_endpoints = options.route_to_shards = options.session = false;
    options.retry_for = {};
    options.token.clear();
    dispatcher = start(strand_, std::move(options));
  }
  return dispatcher;
}

Dispatcher::Dispatcher(const asio::any_io_executor& executor, Options options,
                       std::shared_ptr<ClientState> state)
    : options_(bounded(std::move(options))),
      strand_(asio::make_strand(executor)),
      tick_timer_(strand_),
      state_(std::move(state)),
      has_valid_token_(SessionTokens().join(options_.token)) {}

// ---------------------------------------------------------------- any thread

Engine::Call Dispatcher::new_call(const CallOptions& options) const {
  Call call;
  call.submitted = Clock::now();
  call.deadline = call.submitted + bounded(options.deadline.value_or(options_.deadline));
  call.retry_until = call.submitted + options_.retry_for;
  call.retry_elsewhere = options.retry_elsewhere.value_or(options_.retry_elsewhere);
  call.keeps_session = options.session.value_or(options_.session);
  return call;
}

void Dispatcher::submit(std::vector<Command> commands, const CallOptions& options,
                        Engine::Handler handler) {
  if (options.stop.stop_requested()) {
    asio::post(strand_, [handler = std::move(handler)]() mutable {
      handler(std::unexpected(cancelled_error()));
    });
    return;
  }
  if (needs_redis_session(commands)) {
    asio::co_spawn(strand_,
                   run_in_redis_session(shared_from_this(), std::move(commands.front()), options),
                   [handler = std::move(handler)](const std::exception_ptr& thrown,
                                                  Result<Reply> reply) mutable {
                     handler(thrown ? std::unexpected(closed_error()) : std::move(reply));
                   });
    return;
  }
  Call call = new_call(options);
  call.handler = std::move(handler);
  call.stop = options.stop;
  call.bytes = size_of(commands);
  if (options.operation) {
    call.request.op_id = OpId{options.operation->session, options.operation->sequence};
  }
  if (const auto& trace = options.trace ? options.trace : options_.trace) {
    call.request.trace = wire::Trace{trace->traceparent, trace->baggage, trace->begins};
  }
  if (commands.size() == 1 && commands.front().code == CommandCode::pipeline) {
    call.db = std::exchange(commands.front().db, 0);
  }
  call.request.commands = to_wire(std::move(commands));
  asio::post(strand_, [self = shared_from_this(), call = std::move(call)]() mutable {
    if (call.stop.stop_possible()) {
      make_cancellable(call, self->strand_);
    }
    self->dispatch(std::move(call));
  });
}

void Dispatcher::close() {
  asio::dispatch(strand_, [self = shared_from_this()] {
    self->closed_ = true;
    self->closing_.request_stop();
    self->tick_timer_.cancel();
    for (const auto& spare : std::exchange(self->spares_, {})) {
      spare->close();
    }
    for (const auto& [db, dispatcher] : std::exchange(self->databases_, {})) {
      dispatcher->close();
    }
    for (const auto& [address, dispatcher] : std::exchange(self->nodes_, {})) {
      dispatcher->close();
    }
    if (const auto renewals = std::exchange(self->renewals_, nullptr)) {
      renewals->close();
    }
    for (const TargetPtr& target : self->targets()) {
      target->router->close();
      for (Call& call : std::exchange(target->held, {})) {
        fail_call(call, closed_error());
      }
    }
  });
}

std::string Dispatcher::token() const {
  const std::lock_guard lock(state_->mutex);
  return state_->tokens.encode();
}

Result<void> Dispatcher::join_token(std::string_view bytes) {
  const std::lock_guard lock(state_->mutex);
  if (!state_->tokens.join(bytes)) {
    return std::unexpected(Error{ErrorCode::bad_request, "this is not a session token"});
  }
  return {};
}

void Dispatcher::reset_session() {
  const std::lock_guard lock(state_->mutex);
  state_->tokens.clear();
}

std::string Dispatcher::connected_to() const {
  const std::lock_guard lock(state_->mutex);
  return state_->peer_name;
}

ClientStatus Dispatcher::status() const {
  const std::lock_guard lock(state_->mutex);
  ClientStatus status{seed_->router->status(), state_->requests,   state_->retries,
                      state_->probes,          state_->bytes_sent, state_->bytes_received};
  for (const auto& [id, target] : shards_) {
    for (const EndpointStatus& endpoint : target->router->status()) {
      status.endpoints.emplace_back(endpoint).shard = target->router->session().shard_name;
    }
  }
  return status;
}

SessionTokens Dispatcher::tokens() const {
  const std::lock_guard lock(state_->mutex);
  return state_->tokens;
}

// ---------------------------------------------------------------- a call

void Dispatcher::dispatch(Call call) {
  const auto found = target_of(call);
  if (!found) {
    fail_call(call, found.error());
    return;
  }
  const TargetPtr& target = *found;
  if (!target->held.empty() || unknown_shards() != explained_shards_) {
    hold(target, std::move(call));
    return;
  }
  refresh_if_due(*target, call.submitted);
  is_scan(call) ? scan(target, std::move(call)) : target->router->accept(std::move(call));
}

Result<Dispatcher::TargetPtr> Dispatcher::target_of(const Call& call) {
  if (closed_) {
    return std::unexpected(closed_error());
  }
  if (!has_valid_token_) {  // without it the session could miss its own writes
    return std::unexpected(Error{ErrorCode::bad_request, "Options::token is not a session token"});
  }
  const auto position = is_scan(call) ? position_of(call) : std::nullopt;
  if (is_scan(call) && !position) {
    return std::unexpected(Error{ErrorCode::bad_request, "this is not the cursor of a scan"});
  }
  if (!is_routing()) {
    return seed_;
  }
  const auto slot =
      TRY(position ? std::optional(position->slot()) : slot_of(call.request.commands));
  const auto wanted = call.slot ? call.slot : slot;
  auto owner = wanted ? owner_of(*wanted) : seed_;
  // A shard may have claimed the slot since, so a node has to refuse the call first.
  return owner || call.redirections > 0 ? owner : seed_;
}

Result<Dispatcher::TargetPtr> Dispatcher::owner_of(shard::Slot slot) {
  const shard::Route* const route = shard::route_of(routes_, slot);
  if (route == nullptr) {
    return std::unexpected(unowned_slot_error(slot));
  }
  if (const auto known = shards_.find(route->claim.id); known != shards_.end()) {
    return known->second;
  }
  Options options = options_;
  options.endpoints = endpoints_of(*route, options_, seed_->router->session().addresses);
  options.learn_endpoints = false;  // during a split a hello lists both halves
  if (options.endpoints.empty()) {
    return std::unexpected(unowned_slot_error(slot));
  }
  TargetPtr target = make_target(route->claim, std::move(options));
  const std::lock_guard lock(state_->mutex);
  return shards_[route->claim.id] = std::move(target);
}

// A target owns its router, so the pointers back are weak. Both live while the router has calls.
Dispatcher::TargetPtr Dispatcher::make_target(const shard::Claim& claim, Options options) {
  auto target = std::make_shared<Target>();
  EngineSession session{state_, Endpoints(options.endpoints), claim.id, claim.name};
  session.redirect = [self = weak_from_this(), from = std::weak_ptr(target)](Call call,
                                                                             Error error) {
    self.lock()->redirect(from.lock(), std::move(call), std::move(error));
  };
  target->router = std::make_shared<Router>(strand_, std::move(options), std::move(session));
  return target;
}

// A write keeps its op id, and the token covers all that the refusing node has applied. So the new
// owner recognises an earlier attempt whose answer was lost.
void Dispatcher::redirect(const TargetPtr& from, Call call, Error error) {
  if (std::exchange(call.home, std::nullopt)) {
    call.keeps_session = true;
    call.handler = [handler = std::move(call.handler)](Result<Reply> result) mutable {
      if (!result) {
        result.error().maybe_applied = true;
      }
      handler(std::move(result));
    };
  }
  const auto slot = call.moved_slot;
  const bool is_first = call.redirections++ == 0;
  if (error.reason == ErrorReason::foreign_token && is_first) {
    from->router->accept(std::move(call));  // now with the token of the shard that has answered
  } else if (!options_.route_to_shards || call.is_internal) {
    fail_call(call, std::move(error));
  } else if (slot && call.slot && slot != call.slot) {
    fail_call(call, cross_slot_error(*call.slot, *slot));
  } else {
    call.slot = slot;
    hold(from, std::move(call));
  }
}

void Dispatcher::hold(const TargetPtr& target, Call call) {
  if (!call.was_sent && !target->held.empty() &&
      target->held_bytes + call.bytes > options_.queue_bytes) {
    fail_call(call, {ErrorCode::busy, "too many requests are waiting for the slot map; slow down"});
    return;
  }
  const bool is_looping = call.redirections > 1;  // the nodes disagree, so the next tick asks
  target->held_bytes += call.bytes;
  target->held.push_back(std::move(call));
  if (!is_looping) {
    ask_for_held(target);
  }
  schedule_tick();
}

void Dispatcher::ask_for_held(const TargetPtr& target) {
  if (target->held.empty() || std::exchange(target->awaits_routes, true)) {
    return;
  }
  ask_routes(*target, {},
             [weak = std::weak_ptr(target)](Dispatcher& self, const Result<Reply>& answer) {
               const TargetPtr asked = weak.lock();
               if (!asked) {
                 return;
               }
               std::vector<Call> calls = std::exchange(asked->held, {});
               asked->held_bytes = 0;
               asked->awaits_routes = false;
               std::ranges::stable_sort(calls, {}, &Call::submitted);
               for (Call& call : calls) {
                 if (answer || (is_transient(answer.error()) && Clock::now() < call.retry_until)) {
                   self.dispatch(std::move(call));
                 } else {
                   fail_call(call, answer.error());
                 }
               }
             });
}

void Dispatcher::schedule_tick() {
  if (std::exchange(is_ticking_, true)) {
    return;
  }
  tick_timer_.expires_after(tick_interval);
  tick_timer_.async_wait([self = shared_from_this()](const asio::error_code& /*cancelled*/) {
    self->is_ticking_ = false;
    if (!self->closed_) {
      self->tick();
    }
  });
}

// Runs while calls are held, or retired targets have work.
void Dispatcher::tick() {
  std::erase_if(retired_, [](const TargetPtr& target) {
    const bool is_done = target->router->is_idle() && target->held.empty();
    if (is_done) {
      target->router->close();
    }
    return is_done;
  });
  const auto now = Clock::now();
  for (const TargetPtr& target : targets()) {
    for (Call& call : std::exchange(target->held, {})) {
      if (now < call.deadline) {
        target->held.push_back(std::move(call));
      } else {
        target->held_bytes -= call.bytes;
        fail_call(call, {ErrorCode::timeout, "no node has named the owner of the key in time"});
      }
    }
    ask_for_held(target);
    if (!target->held.empty() || !retired_.empty()) {
      schedule_tick();
    }
  }
}

std::vector<Dispatcher::TargetPtr> Dispatcher::targets() const {
  std::vector<TargetPtr> all = retired_;
  all.push_back(seed_);
  for (const auto& [id, target] : shards_) {
    all.push_back(target);
  }
  return all;
}

// ---------------------------------------------------------------- the routes

// `then` does not run within the engine, which may be in a loop over its calls.
void Dispatcher::ask(Target& target, Call call, Then then) {
  call.is_internal = true;
  call.handler = [weak = weak_from_this(), then = std::move(then)](Result<Reply> answer) mutable {
    const auto self = weak.lock();
    asio::post(self->strand_, [self, then = std::move(then), answer = std::move(answer)]() mutable {
      then(*self, self->closed_ ? std::unexpected(closed_error()) : std::move(answer));
    });
  };
  target.router->accept(std::move(call));
}

void Dispatcher::ask_routes(Target& target, const CallOptions& options, Then then) {
  Call call = new_call(options);
  call.request.commands.emplace_back().code = wire::CommandCode::shard_routes;
  refreshed_at_ = call.submitted;
  ask(target, std::move(call),
      [then = std::move(then), unknown = unknown_shards()](Dispatcher& self,
                                                           Result<Reply> answer) mutable {
        const auto* bytes = answer ? std::get_if<std::string>(&answer->values.front()) : nullptr;
        if (const auto told = bytes != nullptr ? shard::decode_routes(*bytes) : std::nullopt) {
          self.explained_shards_ = std::max(self.explained_shards_, unknown);
          self.adopt(*told);
        } else if (answer) {
          answer = std::unexpected(Error{ErrorCode::protocol, "the slot map is malformed"});
        }
        then(self, std::move(answer));
      });
}

// Members change without a redirection. If those of a shard fail, the shards are asked in turn.
void Dispatcher::refresh_if_due(Target& used, Clock::time_point now) {
  const bool is_failing = used.router->is_failing();
  if (!is_routing() || now < refreshed_at_ + (is_failing ? routes_ttl_after_failure : routes_ttl)) {
    return;
  }
  Target* asked = &used;
  if (is_failing) {
    const std::size_t turn = refreshes_++ % (routes_.size() + 1);
    const bool is_shard = turn < routes_.size() && !routes_[turn].claim.slots.empty();
    asked = is_shard
                ? owner_of(routes_[turn].claim.slots.ranges().front().first).value_or(seed_).get()
                : seed_.get();
  }
  ask_routes(*asked, {}, [](Dispatcher&, const Result<Reply>&) {});
}

void Dispatcher::adopt(const shard::Routes& told) {
  routes_ = merge_routes(routes_, told);
  std::vector<TargetPtr> outdated;
  {
    const std::lock_guard lock(state_->mutex);
    state_->tokens.learn_ancestors(routes_);
    std::erase_if(shards_, [&](const auto& entry) {
      const bool stays = update_endpoints(entry.first, *entry.second);
      if (!stays) {
        outdated.push_back(entry.second);
      }
      return !stays;
    });
  }
  for (const TargetPtr& target : outdated) {
    retired_.push_back(target);
    schedule_tick();
    for (Call& call : target->router->release()) {
      call.is_internal ? target->router->accept(std::move(call)) : dispatch(std::move(call));
    }
  }
}

// Adds new members. False if the shard is gone, or one of the target's nodes has left it.
bool Dispatcher::update_endpoints(shard::ShardId id, Target& target) {
  const auto route =
      std::ranges::find(routes_, id, [](const shard::Route& one) { return one.claim.id; });
  EngineSession& session = target.router->session();
  if (route == routes_.end() || session.shard != id) {
    return false;
  }
  const auto addresses = endpoints_of(*route, options_, seed_->router->session().addresses);
  for (const std::string& address : addresses) {
    session.endpoints.add(address);
  }
  return session.endpoints.size() <= addresses.size();
}

std::size_t Dispatcher::unknown_shards() const {
  const std::lock_guard lock(state_->mutex);
  return state_->tokens.unknown_shards();
}

// A single shard with all slots is like a cluster without shards.
bool Dispatcher::is_routing() const {
  return options_.route_to_shards && !routes_.empty() &&
         routes_.front().claim.slots.size() != resp::slot_count_of_cluster;
}

// ---------------------------------------------------------------- a scan

bool Dispatcher::is_scan(const Call& call) const {
  const std::vector<wire::Command>& commands = call.request.commands;
  return options_.route_to_shards && commands.size() == 1 &&
         commands.front().code == wire::CommandCode::scan && !commands.front().args.empty();
}

void Dispatcher::scan(const TargetPtr& target, Call call) {
  ScanPosition position = *position_of(call);
  if (is_routing() && target == seed_) {  // the slot has no owner
    ++call.redirections;
    hold(target, std::move(call));
    return;
  }
  if (is_routing()) {
    position.narrow(shard::route_of(routes_, position.slot())->claim.slots);
  }
  Call page = new_call(within_deadline_of(call));
  page.bytes = call.bytes;
  page.request = call.request;
  page.request.commands.front().args.front() = position.current().cursor;
  ask(*target, std::move(page),
      [weak = std::weak_ptr(target), call = std::move(call), position = std::move(position)](
          Dispatcher& self, Result<Reply> answer) mutable {
        if (!answer || self.unknown_shards() == 0) {
          call.handler(std::move(answer));
        } else if (const TargetPtr asked = weak.lock()) {
          self.confirm_page(*asked, std::move(call), std::move(position), std::move(*answer));
        } else {
          self.dispatch(std::move(call));
        }
      });
}

// A node skips foreign keys without an error. So a page counts only if its shard still has the
// slots afterwards.
void Dispatcher::confirm_page(Target& target, Call call, ScanPosition position, Reply page) {
  const CallOptions options = within_deadline_of(call);
  ask_routes(
      target, options,
      [id = target.router->session().shard, call = std::move(call), position = std::move(position),
       page = std::move(page)](Dispatcher& self, const Result<Reply>& routes) mutable {
        auto* const items = std::get_if<std::vector<std::string>>(&page.values.front());
        const shard::Route* const owner = shard::route_of(self.routes_, position.slot());
        const shard::Slots& slots = position.current().slots;
        if (!routes) {
          fail_call(call, routes.error());
        } else if (!self.is_routing() || items == nullptr || items->empty()) {
          call.handler(std::move(page));
        } else if (owner == nullptr || owner->claim.id != id ||
                   !(slots - owner->claim.slots).empty()) {
          self.dispatch(std::move(call));
        } else {
          const auto is_foreign = [&](const std::string& key) { return !slots.has_key(key); };
          items->erase(std::remove_if(items->begin() + 1, items->end(), is_foreign), items->end());
          position.advance(items->front());
          items->front() = position.encode();
          call.handler(std::move(page));
        }
      });
}

}  // namespace starling
