// Operators of the cluster, who use commands like those of kvctl, and the accidents that they
// repair.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "tests/sim/world/cluster.h"

namespace starling::sim {

// Like `kvctl -n FROM salvage TO`. `done` gets the problem, or an empty text after success.
using Salvaged = std::function<void(const std::string& problem)>;
void salvage(Cluster& cluster, std::size_t from, std::size_t to, Salvaged done);

// Sends `kvctl forget` for this node id to all nodes that wait for it. A node that misses most
// members refuses. False if all nodes are up and none waits for it any more.
bool forget(Cluster& cluster, std::uint64_t id);
// True if a running process has this node id.
[[nodiscard]] bool runs(const Cluster& cluster, std::uint64_t id);
// True if the running node counts this node id as a member.
[[nodiscard]] bool lists(const Cluster& cluster, std::size_t node, std::uint64_t id);

// Causes and repairs accidents: damaged directories, copied directories with two processes, members
// that are forgotten and return. Every accident is repaired: then all nodes are members again, and
// every acknowledged write is there unless its disk was lost.
class Operator {
 public:
  Operator(Cluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {}

  void schedule(std::uint64_t within_us);
  void begin_nothing_more();
  // The repairs that have not ended; empty if there are none.
  [[nodiscard]] std::string busy_with() const;

 private:
  void act();  // causes an accident if a node is free for it
  void damage(std::size_t node);
  void copy(std::size_t node);
  void lose_patience(std::size_t node);

  void look_after_refused();
  void wait_for_refusal(std::size_t node, std::uint64_t id);
  void end_copy(std::size_t original, std::size_t copy);
  void save(std::size_t node, std::uint64_t id);
  void replace(std::size_t node, std::uint64_t id);
  void wait_until_well(std::size_t node);
  // Repeats the command until no node waits for this node id any more.
  void forget_everywhere(std::uint64_t id, const std::function<void()>& then);

  void begin(std::size_t node, const char* kind, const std::string& what);
  void end(std::size_t node) { patients_.erase(node); }
  void order(std::size_t node, wire::CommandCode code);
  [[nodiscard]] bool refused(std::size_t node) const;
  [[nodiscard]] bool well(std::size_t node) const;
  // Another healthy node; `node` itself if there is none.
  [[nodiscard]] std::size_t other(std::size_t node);
  [[nodiscard]] bool all_list(std::uint64_t id) const;
  // True if all healthy nodes have everything that this node has.
  [[nodiscard]] bool all_have_what(std::size_t node) const;
  template <typename What>
  void soon(What what) {
    cluster_.after(random_.between(second / 2, 2 * second), std::move(what));
  }

  Cluster& cluster_;
  Random random_;
  static constexpr std::size_t max_tries = 60;
  bool over_ = false;
  std::map<std::size_t, std::string> patients_;      // the nodes with an accident, and its name
  std::map<std::uint64_t, std::size_t> vain_tries_;  // failed salvages by node id
  bool looks_ = false;  // looks for refused nodes, from the first accident on
};

}  // namespace starling::sim
