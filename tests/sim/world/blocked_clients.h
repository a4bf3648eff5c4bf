// Clients that wait for list elements on all nodes, and clients that push elements.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/sim/base/random.h"
#include "tests/sim/world/cluster.h"

namespace starling::sim {

// Each client waits at a node until it gets an element or gives up. Then it waits again, perhaps at
// another node.
class BlockedClients {
 public:
  BlockedClients(Cluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {}

  void begin();
  // Stops the pushes. Clients that wait now go on waiting.
  void end() { quiet_ = true; }
  // Called after all faults have healed. Checks that no client waits although there is an element,
  // then ends all clients.
  void check();

  static constexpr const char* property = "finally nobody waits beside an element";

 private:
  struct Client {
    std::size_t node = 0;
    std::size_t queue = 0;
    replica::RequestId waits = 0;  // 0: it does not wait
    std::uint64_t attempt = 0;     // events of earlier attempts are ignored
  };

  void wait(Client& client);
  void wait_later(Client& client, std::uint64_t within_us);
  void push_later();

  Cluster& cluster_;
  Random random_;
  std::array<Client, 6> clients_{};
  std::uint64_t pushed_ = 0;
  bool quiet_ = false;
};

}  // namespace starling::sim
