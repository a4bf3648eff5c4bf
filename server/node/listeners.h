// The listeners for native clients, Redis clients, REST clients and peers, with their sockets.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "server/net/acceptor.h"
#include "server/net/client_listener.h"
#include "server/net/core.h"
#include "server/net/peer_listener.h"
#include "server/net/resp_listener.h"
#include "server/net/rest_listener.h"
#include "server/node/resources.h"
#include "server/resp/session/native_commands.h"
#include "server/runtime/driver.h"

namespace starling {

// Runs on: main thread.
class Listeners final : public net::Core {
 public:
  // Takes the sockets of `node`. `traces` may be null.
  Listeners(NodeResources& node, Driver& driver, resp::Backend& backend,
            resp::AccessTools& access_tools, resp::RequestTraces* traces);
  ~Listeners() override { node_.events.shutdown_callers = redis_.take_shutdown_callers(); }

  [[nodiscard]] net::ClientListener& native() { return native_; }
  [[nodiscard]] net::RespListener& redis() { return redis_; }
  [[nodiscard]] net::PeerListener& peers() { return peers_; }

  // Until these calls, connections wait in the backlog of their socket.
  void accept_peers();
  void accept_clients();
  void dial(const replica::Dial& dial);
  // Sends the replies and messages of a tick, and resumes clients that waited for its end.
  void flush();
  // Checks timeouts.
  void after_second();

  // Both read the current values from the node. Open connections keep their certificates.
  void apply_config();
  void apply_certificates();

  // Frees the ports, and closes each connection after its last reply.
  void drain();
  [[nodiscard]] bool empty() const { return native_.empty() && redis_.empty() && peers_.empty(); }

 private:
  void step(replica::Input input, std::size_t bytes) override {
    driver_.step(std::move(input), bytes);
  }
  bool tick_is_full() const override { return driver_.tick_is_full(); }
  bool is_fetching(replica::RequestId id) const override { return node_.core->is_fetching(id); }
  std::uint64_t now_us() const override { return node_.events.loop.now().monotonic_us; }
  wire::ServerHello server_hello() const override;

  NodeResources& node_;
  Driver& driver_;
  const std::uint64_t node_id_;
  net::ClientListener native_;
  net::PeerListener peers_;
  net::RestListener rest_;  // before `redis_`, which owns its connections
  net::RespListener redis_;
  resp::NativeCommands native_commands_{redis_.server()};
  const net::IoThreads no_threads_;  // connections to peers are few and stay on the main thread
  // Empty for a port that is off.
  std::optional<net::Acceptor> native_acceptor_;
  std::optional<net::Acceptor> peer_acceptor_;
  std::optional<net::Acceptor> redis_acceptor_;
  std::optional<net::Acceptor> unix_acceptor_;  // for Redis clients, always without TLS
  std::optional<net::Acceptor> rest_acceptor_;
  bool redis_goes_first_ = false;
  bool is_draining_ = false;
};

}  // namespace starling
