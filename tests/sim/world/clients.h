// The clients of a simulated cluster: sessions that write, read, lose answers and retry.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/world/cluster.h"
#include "tests/sim/world/commands.h"

namespace starling::sim {

// Like the client library, a session sends one request at a time and joins the returned token into
// its own.
class Clients {
 public:
  Clients(Cluster& cluster, Random& random);

  void begin();
  void end() { quiet_ = true; }  // no new requests, no retries
  // Since `begin`: the number of commands that reached a node, the time of the last one, the keys
  // in them, and the types that they wrote.
  [[nodiscard]] std::uint64_t operations() const { return operations_; }
  [[nodiscard]] std::uint64_t latest_us() const { return latest_us_; }
  [[nodiscard]] const std::set<ObjectKey>& keys() const { return keys_; }
  [[nodiscard]] const std::set<ObjectType>& types() const { return types_; }

 private:
  struct Session {
    std::uint64_t id = 0;
    std::uint64_t sequence = 0;
    std::size_t home = 0;
    VersionVector token;
    bool busy = false;
    std::uint64_t attempt = 0;  // events of earlier attempts are ignored
  };

  void next_request();
  void act(Session& session);
  void act_natively(Session& session, wire::Request& request);
  void act_as_redis(wire::Request& request);
  void attempt(Session& session, std::size_t node, wire::Request request, int tries);
  void count(const wire::Request& request);
  void retry_later(Session& session, std::size_t node, wire::Request request, int tries,
                   const std::shared_ptr<replica::RequestId>& sent);

  Cluster& cluster_;
  Random& random_;
  std::uint64_t pace_us_;
  CommandMix commands_;
  std::vector<std::unique_ptr<Session>> sessions_;
  bool quiet_ = false;
  std::uint64_t operations_ = 0;
  std::uint64_t latest_us_ = 0;
  std::set<ObjectKey> keys_;
  std::set<ObjectType> types_;
};

}  // namespace starling::sim
