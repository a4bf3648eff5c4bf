// The listener for Redis clients. It connects their sockets to RESP sessions.
#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "server/net/connection.h"
#include "server/net/read_batch.h"
#include "server/net/translator.h"
#include "server/resp/server.h"
#include "server/telemetry/metrics.h"

namespace starling::net {

class RespConnection;

// Runs on: main thread.
class RespListener {
 public:
  struct Limits {
    std::size_t clients = 10'000;    // further clients get an error and are disconnected
    std::size_t unsent = 64u << 20;  // reply bytes of one client. Its commands wait before this
                                     // limit; published messages above it cut the client off
    std::size_t held = 512u << 20;   // buffers of all clients; above it the largest is disconnected
    // A client is disconnected if it makes no progress for this long, either in sending a request
    // that it has begun or in reading its replies.
    std::uint64_t partial_us = 60'000'000;
    std::uint64_t linger_us = 2'000'000;  // time for a client to read the last reply
    std::uint64_t login_us = 10'000'000;  // from connection to login, if clients need one
    std::size_t lingering = 64;           // clients in that state; others are closed at once
  };

  RespListener(resp::Backend& backend, const resp::Options& options, const Limits& limits,
               ShellCounters& counters, Rejections& rejections);
  ~RespListener();

  // With `user` the client has logged in already.
  void accept(std::unique_ptr<Connection> connection,
              std::shared_ptr<const resp::User> user = nullptr);
  // A client of the REST listener. It shares the limits with the others.
  void accept_translated(std::unique_ptr<Translator> translator);
  // Runs the requests that wait in the read batch. Call it before each tick ends.
  void run_batch();
  // Sends the replies of a tick after its commit, and resumes commands that waited for the tick.
  void flush();
  // Checks deadlines and updates the buffer sizes. Called once a second.
  void sweep();
  // Clients that are connected already stay.
  void change_limits(std::size_t clients, std::size_t unsent);
  // Accepts no more clients. Sends the replies of finished commands, then closes the connections.
  void drain();
  // The connections that have sent SHUTDOWN are still open. Their clients take the end of the
  // connection for the end of the node, and may start another one on its directory. Call this when
  // the loop has stopped, and close them last.
  [[nodiscard]] std::vector<std::unique_ptr<Connection>> take_shutdown_callers();
  // True if no client is connected and no command of a disconnected client still runs.
  [[nodiscard]] bool empty() const;
  // True if a stop now would keep only a part of a long command's writes, or lose an element that
  // the leader of strong keys has taken for a client, or truncate a reply that a client is reading.
  [[nodiscard]] bool owes_replies();
  [[nodiscard]] resp::Server& server() { return server_; }
  // Counts the clients whose command waits for something. Takes time linear in the number of
  // clients.
  [[nodiscard]] std::uint64_t waiting() const;

 private:
  friend class RespConnection;

  // `translator` is null, or the same object as `connection`.
  void admit(std::unique_ptr<Connection> connection, Translator* translator,
             std::shared_ptr<const resp::User> user);
  void add_to_batch(RespConnection& connection, std::size_t bytes);
  void remove(RespConnection& connection);
  void bury();
  void account(RespConnection& connection);
  void note_held(RespConnection& connection);
  [[nodiscard]] std::vector<RespConnection*> all() const;

  resp::Backend& backend_;
  resp::Server server_;
  Limits limits_;
  std::size_t max_unread_;  // a client with more unsent reply bytes has to wait with its commands
  ShellCounters& counters_;
  Rejections& rejections_;
  std::unordered_map<std::uint64_t, std::unique_ptr<RespConnection>> connections_;
  // Removed connections. A connection may be removed during a call from its own socket, so it is
  // destroyed later.
  std::vector<std::unique_ptr<RespConnection>> graveyard_;
  ReadBatch batch_;
  std::size_t lingering_ = 0;
  std::size_t held_ = 0;
  bool draining_ = false;
};

}  // namespace starling::net
