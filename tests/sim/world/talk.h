// Published messages between simulated nodes (PUBLISH). Each arrives at most once, in order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "server/replica/replica.h"
#include "tests/sim/base/random.h"

namespace starling::sim {

// Acts for the Redis port: clients that subscribe, publish and leave at random.
class Talk {
 public:
  explicit Talk(std::uint64_t seed) : random_(~seed) {}

  void started(std::size_t node) {
    listens_to_[node].clear();
    ++processes_[node];
  }
  // Called before the end of a tick. Sometimes publishes a message or changes the subscriptions.
  void act(std::size_t node, replica::Replica& replica);
  // Checks the messages that have arrived. Returns a sentence if one is wrong.
  [[nodiscard]] std::optional<std::string> hear(std::size_t node, replica::Replica& replica);
  // The number of the last message of this publisher that has arrived; 0: none.
  [[nodiscard]] std::uint64_t last_heard(std::size_t node, std::size_t publisher,
                                         const std::string& channel) const {
    const auto found = heard_.find({node, publisher, channel});
    return found == heard_.end() ? 0 : found->second;
  }

  static constexpr const char* property =
      "what is published arrives at most once, and in each channel in the order of its publisher";

 private:
  Random random_;
  std::map<std::size_t, std::map<std::string, std::size_t>> listens_to_;
  std::map<std::size_t, std::uint64_t> published_;
  std::map<std::size_t, std::size_t> processes_;  // number of starts of each node
  // by receiver, sender and channel
  std::map<std::tuple<std::size_t, std::size_t, std::string>, std::uint64_t> heard_;
};

}  // namespace starling::sim
