// At the leader of strong keys: the sessions that stand for the Redis clients of all nodes (R10.3).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "server/replica/replication/peer_effects.h"

namespace starling::resp {

class Proxy;
class Server;

// A client has a Proxy while a call of it runs or waits, and while it watches keys.
// Runs on: main thread.
class Proxies {
 public:
  using Client = std::pair<replica::ConnectionId, std::uint64_t>;  // the id at that node

  explicit Proxies(Server& server);
  ~Proxies();

  // After each tick: this before any session resumes, and `run_calls` after all of them.
  void drop_stale();
  void run_calls();

  void note_answered(const Client& client) { answered_.push_back(client); }

 private:
  void drop_idle();

  Server& server_;
  std::map<Client, std::unique_ptr<Proxy>> proxies_;
  std::vector<Client> answered_;
  std::uint64_t generation_ = 0;  // of Batches, in which all proxies were made
};

}  // namespace starling::resp
