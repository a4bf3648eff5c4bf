#include "server/net/read_batch.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "crdt/small_vector.h"
#include "server/resp/protocol/lookahead.h"

namespace starling::net {
namespace {

constexpr std::size_t batch_clients = 32;
// More input is a pipeline or a large value. Neither gains by company.
constexpr std::size_t batch_bytes = 4 << 10;

}  // namespace

void ReadBatch::add(Client& client, std::size_t bytes) {
  if (!has(client)) {
    clients_.push_back(&client);
  }
  bytes_ += bytes;
}

void ReadBatch::remove(Client& client) { std::ranges::replace(clients_, &client, nullptr); }

bool ReadBatch::has(const Client& client) const {
  return std::ranges::find(clients_, &client) != clients_.end();
}

bool ReadBatch::is_full() const {
  return clients_.size() >= batch_clients || bytes_ >= batch_bytes;
}

void ReadBatch::run(const replica::Replica& replica) {
  if (clients_.size() > 1) {
    prefetch(replica);
  }
  for (Client*& place : clients_) {
    if (Client* const client = std::exchange(place, nullptr)) {
      client->serve();
    }
  }
  clients_.clear();
  bytes_ = 0;
}

// Takes the first request of each client. A session prefetches its own pipeline.
void ReadBatch::prefetch(const replica::Replica& replica) const {
  SmallVector<replica::Replica::PrefetchHint, batch_clients> hints;
  std::uint8_t db = 0;
  for (const Client* client : clients_) {
    if (client == nullptr) {
      continue;
    }
    const resp::Session& session = client->session();
    if (session.db != db) {
      replica.prefetch(std::exchange(db, session.db), {hints.data(), hints.size()});
      hints.clear();
    }
    if (const resp::Ahead ahead = resp::look_ahead(session.new_requests(), 1);
        !ahead.asked.empty()) {
      hints.push_back(ahead.asked.front());
    }
  }
  replica.prefetch(db, {hints.data(), hints.size()});
}

}  // namespace starling::net
