#include "tests/sim/world/blocked_clients.h"

#include <optional>

#include "tests/sim/base/redis_command.h"
#include "tests/sim/checkers/final_checks.h"

namespace starling::sim {
namespace {

struct Queue {
  const char* wait;
  const char* push;  // the number of the element is appended
  const char* size;
};
constexpr std::array<Queue, 2> queues{{
    {"BLPOP jobs 0", "RPUSH jobs job", "LLEN jobs"},
    {"BZPOPMIN urgent 0", "ZADD urgent 1 job", "ZCARD urgent"},
}};

}  // namespace

void BlockedClients::begin() {
  for (Client& client : clients_) {
    wait_later(client, second);
  }
  push_later();
}

void BlockedClients::wait_later(Client& client, std::uint64_t within_us) {
  cluster_.after(1 + random_.below(within_us), [this, &client, mine = ++client.attempt] {
    if (client.attempt == mine) {
      wait(client);
    }
  });
}

void BlockedClients::wait(Client& client) {
  client.node = random_.below(cluster_.size());
  client.queue = random_.below(queues.size());
  const std::uint64_t mine = ++client.attempt;
  if (!cluster_.up(client.node)) {
    wait_later(client, second);
    return;
  }
  wire::Request request;
  request.commands = {redis_command(queues.at(client.queue).wait)};
  client.waits = cluster_.request(client.node, request, [this, &client, mine](const auto&) {
    if (client.attempt == mine) {
      client.waits = 0;
      wait_later(client, second);
    }
  });
  const std::uint64_t patience_us = random_.between(1 * ms, 20 * second);
  cluster_.after(patience_us, [this, &client, mine] {
    if (client.attempt == mine && !quiet_) {
      cluster_.give_up(client.node, client.waits);  // the node may have crashed meanwhile
      client.waits = 0;
      wait_later(client, second);
    }
  });
}

void BlockedClients::push_later() {
  cluster_.after(1 + random_.below(4 * second), [this] {
    const std::size_t node = random_.below(cluster_.size());
    if (quiet_) {
      return;
    }
    if (cluster_.up(node)) {
      wire::Request request;
      for (std::uint64_t left = random_.between(1, 3); left > 0; --left) {
        const Queue& queue = queues.at(random_.below(queues.size()));
        request.commands.push_back(redis_command(queue.push + std::to_string(++pushed_)));
      }
      (void)cluster_.request(node, request, [](const auto&) {});
    }
    push_later();
  });
}

void BlockedClients::check() {
  for (Client& client : clients_) {
    if (!cluster_.is_unanswered(client.waits)) {
      wait(client);
    }
  }
  cluster_.run_for(second);
  cluster_.judge().checked(property);
  for (const Client& client : clients_) {
    const replica::RequestId waits = client.waits;
    const Queue& queue = queues.at(client.queue);
    cluster_.run_for(second);  // the client may have just begun to wait
    const auto size = ask(cluster_, client.node, redis_command(queue.size));
    if (size && cluster_.is_unanswered(waits) &&
        size->results.front() != wire::Result(std::int64_t{0})) {
      cluster_.judge().complain("liveness", "a client waits at " + cluster_.name(client.node) +
                                                " in \"" + queue.wait + "\" beside an element");
    }
  }
  for (Client& client : clients_) {
    ++client.attempt;
    cluster_.give_up(client.node, client.waits);
  }
}

}  // namespace starling::sim
