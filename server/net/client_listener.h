// The listener for native clients. It owns their sessions and bounds their number and memory.
#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "server/net/connection.h"
#include "server/net/core.h"
#include "server/resp/server.h"
#include "server/telemetry/metrics.h"

namespace starling::net {

class ClientSession;
class RespListener;

// The answer to a request that CLIENT PAUSE holds.
[[nodiscard]] wire::Error pause_error();

// Runs on: main thread.
class ClientListener {
 public:
  struct Limits {
    std::size_t clients = 10'000;    // further clients get an error and are disconnected
    std::size_t in_flight = 10'000;  // requests of one client; above it we stop reading its socket
    std::size_t unsent = 64u << 20;  // reply bytes of one client; above it its requests wait
    std::size_t held = 512u << 20;   // buffers of all clients; above it the largest is disconnected
    std::uint64_t hello_us = 10'000'000;   // from connection to the first message
    std::uint64_t unread_us = 60'000'000;  // a client that reads none of these is disconnected
    std::uint64_t linger_us = 2'000'000;   // time for a client to read the last reply
    std::size_t lingering = 64;            // clients in that state; others are closed at once
  };

  ClientListener(Core& core, Limits limits, ShellCounters& counters, Rejections& rejections);
  ~ClientListener();

  // Clients log in as the users that the Redis listener has. Without this call they need no login.
  void use_users(resp::Server& server) { users_ = &server; }
  // Without this call the command `pipeline` runs nothing.
  void tunnel_to(RespListener& redis) { redis_ = &redis; }
  // Records requests for traces. Without this call none are.
  void record_in(resp::RequestTraces& traces) { traces_ = &traces; }
  void accept(std::unique_ptr<Connection> connection);
  void reply(replica::Reply reply);
  // Sends the replies of this tick, and reads again from clients that had reached a limit.
  void flush();
  // Checks deadlines and updates the buffer sizes. Called once a second.
  void sweep();
  // Clients that are connected already stay.
  void change_limits(std::size_t clients, std::size_t unsent) {
    limits_.clients = clients;
    limits_.unsent = unsent;
  }
  [[nodiscard]] resp::LoadShedder& load_shedder() { return load_shedder_; }
  // Accepts no more clients. Closes each connection after its open requests are answered.
  void drain();
  [[nodiscard]] bool empty() const { return sessions_.empty(); }

 private:
  friend class ClientSession;
  using Serial = std::uint32_t;

  void flush_after_tick(const ClientSession& session);
  void remove(ClientSession& session);
  void account(ClientSession& session);
  void cut_off_the_largest();
  void look_at_users();
  [[nodiscard]] Serial next_serial();

  Core& core_;
  Limits limits_;
  ShellCounters& counters_;
  Rejections& rejections_;
  resp::Server* users_ = nullptr;
  RespListener* redis_ = nullptr;
  resp::RequestTraces* traces_ = nullptr;
  std::uint64_t users_generation_ = 0;
  resp::LoadShedder load_shedder_;  // outlives the sessions
  std::unordered_map<Serial, std::unique_ptr<ClientSession>> sessions_;
  // Removed sessions. A session may be removed during a call from its own connection, so it is
  // destroyed later.
  std::vector<std::unique_ptr<ClientSession>> graveyard_;
  std::vector<Serial> answered_;  // sessions to flush at the end of this tick
  Serial last_serial_ = 0;
  std::size_t lingering_ = 0;
  std::size_t held_ = 0;
  bool draining_ = false;
};

}  // namespace starling::net
