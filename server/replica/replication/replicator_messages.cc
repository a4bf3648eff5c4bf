// Published messages between nodes (decision 0024). Each one is sent once, behind the entries of
// its tick.
#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/replication/replicator.h"

namespace starling::replica {

// Sends changed interests before the entries of the tick. So if a client subscribes here and then
// writes, a peer's client that reads this write and then publishes reaches the subscriber.
void Replicator::tell_interest() {
  if (const auto interest = channels_.take_changes()) {
    for (const auto& [connection, link] : links_) {
      if (link.greeted) {
        say(connection, *interest);
      }
    }
  }
}

// Sends messages behind the entries of the tick. So a subscriber that is told of a write can nearly
// always read it.
void Replicator::send_messages(Now now) {
  if (!channels_.any_waits()) {
    return;
  }
  for (auto& [connection, link] : links_) {
    if (!link.greeted) {
      continue;
    }
    if (auto messages = channels_.take_for(connection, now.monotonic_us); !messages.empty()) {
      const std::uint64_t first = link.messages_sent + 1;
      link.messages_sent += messages.size();
      say(connection, wire::Messages{std::move(messages), first});
    }
  }
}

// An Ack costs more than a small message. So the last bytes stay unacknowledged until more come.
void Replicator::on(Link& link, wire::Messages& message) {
  // Skip messages that arrive twice or too late.
  std::uint64_t number = message.first;
  std::erase_if(message.messages, [&](const wire::Message& one) {
    link.message_bytes += wire::weight(one);
    const bool known = number <= link.messages_heard && !mutant("messages_repeated");
    link.messages_heard = std::max(link.messages_heard, number++);
    return known;
  });
  link.ack_due = link.ack_due || link.message_bytes > link.message_bytes_acknowledged +
                                                          PeerSubscription::most_unacknowledged;
  channels_.heard(std::move(message));
  wants_tick_ = true;  // the next tick passes them to the listener
}

}  // namespace starling::replica
