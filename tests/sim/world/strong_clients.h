// Clients of strong keys at all nodes, and the history of their operations.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tests/sim/base/redis_command.h"
#include "tests/sim/checkers/linearizability.h"
#include "tests/sim/world/cluster.h"

namespace starling::sim {

// All strong keys begin with "s:". A client sends one request at a time, and changes its node after
// a timeout.
class StrongClients {
 public:
  StrongClients(Cluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {}

  void begin(std::size_t clients);
  void stop() { is_over_ = true; }
  [[nodiscard]] bool is_idle() const { return running_ == 0; }
  // Reads every key at this node, so that a lost write shows. False if a read gets no answer.
  [[nodiscard]] bool read_all(std::size_t node);
  // Reports violations to the judge.
  void check();
  [[nodiscard]] std::size_t answers() const { return answers_; }

 private:
  struct Client {
    std::size_t node = 0;
    std::uint64_t connection = 0;
  };
  // An empty list: the outcome is unknown.
  using Then = std::function<void(const std::vector<wire::Result>&)>;
  struct Lease {
    std::uint64_t begin_us = 0;
    std::uint64_t end_us = 0;
  };

  void next(Client client);
  void send(Client client, wire::Request request, Then then);
  void send(Client client, const std::vector<Words>& commands, Then then);
  // `result_of` turns a reply into the result of the operation; empty: it had no effect.
  using ResultOf = std::function<std::string(const wire::Result&)>;
  void operate(Client client, KeyOperation operation, wire::Request request, ResultOf result_of);
  void act(Client client);
  void compare_and_set(Client client, const std::string& key, const std::string& value);
  void take_lease(Client client);
  void leave_queue(Client client, const std::string& queue);
  void write_ordinary(Client client);
  [[nodiscard]] std::string key_of(const char* kind);

  Cluster& cluster_;
  Random random_;
  bool is_over_ = false;
  std::size_t running_ = 0;
  std::size_t answers_ = 0;
  std::uint64_t last_number_ = 0;  // of values, connections and op ids
  std::vector<KeyOperation> history_;
  std::vector<Lease> leases_;
};

}  // namespace starling::sim
