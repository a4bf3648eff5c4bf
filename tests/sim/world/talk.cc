#include "tests/sim/world/talk.h"

#include <charconv>

namespace starling::sim {

void Talk::act(std::size_t node, replica::Replica& replica) {
  const std::uint64_t number = random_.below(4);
  const auto named = [number] { return "channel " + std::to_string(number); };
  if (random_.chance(0.005)) {
    const std::string channel = named();
    std::size_t& times = listens_to_[node][channel];
    if (times > 0 && random_.chance(0.5)) {
      --times;
      replica.channels().leave(channel);
    } else {
      ++times;
      replica.channels().listen(channel);
    }
  }
  if (random_.chance(0.0005)) {
    replica.channels().listen_to_patterns(random_.chance(0.5));
  }
  if (random_.chance(0.01)) {  // rare, because each message causes ticks at its receivers
    // The last messages of a process may arrive after the first ones of the next.
    const std::size_t publisher = 1000 * node + processes_[node];
    replica.channels().publish(
        named(), std::to_string(publisher) + " " + std::to_string(++published_[node]), false);
  }
}

std::optional<std::string> Talk::hear(std::size_t node, replica::Replica& replica) {
  for (const wire::Message& message : replica.channels().take_heard()) {
    std::size_t from = 0;
    std::uint64_t number = 0;
    const char* const end = message.text.data() + message.text.size();
    const char* const space = std::from_chars(message.text.data(), end, from).ptr;
    std::from_chars(space + 1, end, number);
    std::uint64_t& last = heard_[{node, from, message.channel}];
    if (number <= last) {
      return "node " + std::to_string(node) + " hears message " + std::to_string(number) +
             " of process " + std::to_string(from) + " behind number " + std::to_string(last);
    }
    last = number;
  }
  return std::nullopt;
}

}  // namespace starling::sim
