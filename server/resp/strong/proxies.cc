#include "server/resp/strong/proxies.h"

#include <variant>

#include "server/replica/strong/call_queue.h"
#include "server/resp/strong/proxy.h"

namespace starling::resp {

Proxies::Proxies(Server& server) : server_(server) {}
Proxies::~Proxies() = default;

void Proxies::drop_stale() {
  replica::Replica& replica = server_.backend().replica();
  if (replica.strong_state().settings() == nullptr) {
    return;
  }
  if (const std::uint64_t generation = replica.batches().generation();
      std::exchange(generation_, generation) != generation) {
    for (const auto& [client, proxy] : std::exchange(proxies_, {})) {
      proxy->cancel(strong::Answer::Outcome::not_run);
    }
  }
  for (const replica::ConnectionId closed : replica.strong_calls().take_closed()) {
    proxies_.erase(proxies_.lower_bound({closed, 0}), proxies_.upper_bound({closed, UINT64_MAX}));
  }
}

void Proxies::drop_idle() {
  for (const Client& client : std::exchange(answered_, {})) {
    if (const auto found = proxies_.find(client);
        found != proxies_.end() && !found->second->is_needed()) {
      proxies_.erase(found);
    }
  }
}

void Proxies::run_calls() {
  Backend& backend = server_.backend();
  replica::Replica& replica = backend.replica();
  auto& calls = replica.strong_calls().of_redis();
  if (calls.empty() && answered_.empty()) {
    return;
  }
  drop_idle();
  constexpr std::uint64_t batch_us = 5000;
  const std::uint64_t end_us = backend.now().monotonic_us + batch_us;
  while (!calls.empty() && replica.batches().can_run()) {
    backend.want_tick(0);
    if (backend.now().monotonic_us > end_us) {
      return;
    }
    const replica::CallQueue::Queued queued = std::move(calls.front());
    calls.pop_front();
    const Client client{queued.caller.connection, queued.call.client};
    std::unique_ptr<Proxy>& proxy = proxies_[client];
    const auto* interrupt = std::get_if<strong::Interrupt>(&queued.call.body);
    if (proxy && (interrupt != nullptr ? *interrupt == strong::Interrupt::disconnect
                                       : !proxy->takes_calls())) {
      std::exchange(proxy, nullptr)->cancel(strong::Answer::Outcome::done);
    }
    if (interrupt == nullptr) {
      if (!proxy) {
        proxy = std::make_unique<Proxy>(server_, client, replica.node_name(queued.node));
      }
      proxy->run(queued.caller, queued.call, end_us);
    } else {
      if (proxy) {
        proxy->unblock(*interrupt);
      }
      replica.batches().answer(queued.caller, {});
    }
    if (!proxy) {
      proxies_.erase(client);
    }
    drop_idle();
  }
}

}  // namespace starling::resp
