// Lets the requests of several Redis clients run together, as those of one pipeline do.
#pragma once

#include <cstddef>
#include <vector>

#include "server/replica/replica.h"
#include "server/resp/session/session.h"

namespace starling::net {

// A lone request waits for each cache miss of its key, and the system call before it has displaced
// its code from the caches. So the listener reads several sockets first. The batch then prefetches
// all their keys, and serves the clients in the order of the reads (decision 0043). A batch never
// waits for a socket: the listener runs it before the tick ends. Runs on: main thread.
class ReadBatch {
 public:
  class Client {
   public:
    Client() = default;
    Client(const Client&) = delete;
    Client& operator=(const Client&) = delete;
    virtual ~Client() = default;

    [[nodiscard]] virtual const resp::Session& session() const = 0;
    // Runs the requests in the input of the session. It may remove any client from the batch.
    virtual void serve() = 0;
  };

  // The client has got so many bytes of input. It keeps its place if it has one.
  void add(Client& client, std::size_t bytes);
  void remove(Client& client);
  [[nodiscard]] bool has(const Client& client) const;
  // A full batch must run before the next read.
  [[nodiscard]] bool is_full() const;
  void run(const replica::Replica& replica);

 private:
  void prefetch(const replica::Replica& replica) const;

  std::vector<Client*> clients_;  // null: served or removed
  std::size_t bytes_ = 0;
};

}  // namespace starling::net
