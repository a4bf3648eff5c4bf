// The connections to other nodes, both accepted and dialed.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "server/net/connection.h"
#include "server/net/core.h"
#include "server/telemetry/metrics.h"
#include "wire/frame.h"

namespace starling::net {

// The listener transports frames (docs/internals/peer-protocol.md). The core interprets them.
// A connection compresses from the message Compressed on. It does a limited amount of that work in
// each tick, so that a large value does not hold up clients.
// Runs on: main thread.
class PeerListener {
 public:
  struct Limits {
    std::size_t connections = 1024;       // further connections are closed
    std::size_t unsent = 192u << 20;      // above it we disconnect; the core's credit stays below
    std::uint64_t hello_us = 10'000'000;  // from connection to the first message
    std::uint64_t linger_us = 2'000'000;  // time to send the last message
  };

  PeerListener(Core& core, Limits limits, ShellCounters& counters, Rejections& rejections);
  ~PeerListener();

  void accept(std::unique_ptr<Connection> connection);
  void dialed(replica::DialId dial, std::unique_ptr<Connection> connection);
  void send(const replica::Send& send);
  // Called for the core: sends the remaining bytes, then closes.
  void close(replica::Close close);
  void flush();
  void sweep();  // once a second
  [[nodiscard]] bool empty() const { return sessions_.empty(); }

 private:
  class Session;

  void add(std::unique_ptr<Connection> connection, std::optional<replica::DialId> dial);
  void remove(Session& session);
  void continue_in_next_tick(replica::ConnectionId id);
  [[nodiscard]] const std::shared_ptr<const std::string>& frame_of(const wire::Push& push);

  Core& core_;
  Limits limits_;
  ShellCounters& counters_;
  Rejections& rejections_;
  replica::ConnectionId last_id_ = 0;
  std::unordered_map<replica::ConnectionId, std::unique_ptr<Session>> sessions_;
  std::vector<std::unique_ptr<Session>> graveyard_;  // as in ClientListener
  std::vector<replica::ConnectionId> written_;       // connections with new bytes in this tick
  std::set<replica::ConnectionId> unfinished_;       // with bytes left to compress or decompress
  std::uint64_t ticks_ = 0;
  // The pushes of this tick, by their first and last dot and their flags. Most peers get the same.
  using PushName = std::tuple<Origin, std::uint64_t, std::uint64_t, bool, bool, bool>;
  std::map<PushName, std::shared_ptr<const std::string>> push_frames_;
};

}  // namespace starling::net
