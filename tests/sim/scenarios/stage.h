// The functions from which scenarios are written, so that they read like a specification.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/world/cluster.h"

namespace starling::sim {

using NodeIndex = std::size_t;

// A cluster without random faults: links take a millisecond, syncs and checkpoints take no time.
// The checkers watch it as in a random seed.
class Stage {
 public:
  explicit Stage(bool keep_trace);

  // -- nodes; `change` edits the configuration. All nodes but the first join the first one. --
  using Change = std::function<void(replica::Config&)>;
  NodeIndex node(const Change& change = {});
  NodeIndex absent_node(const Change& change = {});  // not started yet
  NodeIndex absent_copy(NodeIndex of);  // not started yet, on a copy of that node's directory

  // -- action --
  void start(NodeIndex node) { cluster_.start(node); }
  void kill(NodeIndex node) { cluster_.kill(node); }
  void cut_power(NodeIndex node) { cluster_.cut_power(node); }
  void hold_syncs(NodeIndex node) { cluster_.hold_syncs(node, true); }
  void isolate(NodeIndex node) { cluster_.network.split({node}); }
  void heal() { cluster_.network.heal(); }
  void run(std::uint64_t us) { cluster_.run_for(us); }
  void settle();  // runs until all nodes have the same V
  wire::Result ask(NodeIndex node, wire::Command command);
  // Sends a Redis command such as "ZADD board GT 5 ann".
  wire::Result redis(NodeIndex node, std::string_view line);
  // The same for a command that may wait. The result is set when the answer has come.
  std::shared_ptr<std::optional<wire::Response>> begin(NodeIndex node, std::string_view line);
  // Like `redis`, but on one lasting connection. Several commands form a MULTI.
  std::vector<wire::Result> redis(NodeIndex node, std::uint64_t connection,
                                  const std::vector<std::string>& lines, std::uint8_t db = 0);
  void set(NodeIndex node, const std::string& key, const std::string& value);
  void fill(NodeIndex node, std::size_t entries);  // makes `entries` writes
  void checkpoint(NodeIndex node);                 // runs a whole checkpoint
  void flood_memory(NodeIndex node);  // writes 100 KB of other keys, which evict the clean cells
  enum class Force : std::uint8_t { no, yes };
  void forget(NodeIndex by, NodeIndex whom, Force force = Force::no);
  void salvage(NodeIndex from, NodeIndex to);  // all writes that only `from` has

  // -- checks: the scenario fails if one does --
  void expect(bool holds, std::string rule, std::string sentence);
  void expect_value(NodeIndex node, const std::string& key, const std::string& value);
  void expect_redis(NodeIndex node, std::string_view line, const wire::Result& wanted);
  void expect_not_ready(NodeIndex node);

  [[nodiscard]] std::uint64_t messages() const { return cluster_.network.messages(); }
  [[nodiscard]] replica::View view(NodeIndex node) const { return cluster_.view(node); }
  [[nodiscard]] Cluster& cluster() { return cluster_; }

 private:
  Cluster cluster_;
};

inline bool contains_reason(const std::vector<std::string>& reasons, std::string_view part) {
  return std::ranges::any_of(reasons, [&](const auto& reason) { return reason.contains(part); });
}

}  // namespace starling::sim
