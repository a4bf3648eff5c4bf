// The network between simulated nodes. Connections delay messages and break. On request they lose,
// repeat and reorder single frames. All frames pass the shipping codec.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "server/replica/effects.h"
#include "tests/sim/base/random.h"
#include "tests/sim/base/timeline.h"
#include "tests/sim/base/trace.h"
#include "tests/sim/checkers/coverage.h"

namespace starling::sim {

// The interface of the network to the nodes.
class Endpoints {
 public:
  virtual ~Endpoints() = default;
  [[nodiscard]] virtual std::size_t endpoints() const = 0;
  [[nodiscard]] virtual const std::string& name(std::size_t node) const = 0;
  [[nodiscard]] virtual bool reachable(std::size_t node) const = 0;  // true while its process runs
  // Grows with every start and every crash. Connections of earlier lifetimes are broken.
  [[nodiscard]] virtual std::uint64_t lifetime(std::size_t node) const = 0;
  virtual void feed(std::size_t node, replica::Input input) = 0;
  virtual void heard(std::size_t node, std::size_t from, replica::ConnectionId connection,
                     const wire::PeerMessage& message) = 0;
  virtual void broken(std::string complaint) = 0;
};

class SimNetwork {
 public:
  struct Weather {
    // A TCP connection delivers in order after a delay, until it breaks.
    std::uint64_t delay_min_us = 200;
    std::uint64_t delay_max_us = 2 * ms;
    std::uint64_t bytes_per_second = 0;  // of each direction of a connection; 0: no limit
    // Faults of single frames after the Hello. A real connection does not have them, but the
    // protocol survives them.
    double loss = 0;
    double duplication = 0;
    double reordering = 0;
  };

  SimNetwork(Endpoints& nodes, Timeline& timeline, Random& random, Coverage& coverage, Trace& trace)
      : nodes_(nodes), timeline_(timeline), random_(random), coverage_(coverage), trace_(trace) {}

  Weather weather;

  // -- faults --
  void block(std::size_t from, std::size_t to);  // one direction
  void unblock(std::size_t from, std::size_t to);
  void split(const std::set<std::size_t>& side);  // between this side and all other nodes
  void heal();
  [[nodiscard]] bool blocked(std::size_t from, std::size_t to) const {
    return blocked_.contains({from, to});
  }
  void slow(std::size_t node, std::uint64_t delay_us) { slow_[node] = delay_us; }
  // An additional delay between two nodes, in each direction.
  void set_distance(std::size_t one, std::size_t other, std::uint64_t delay_us) {
    distances_[{one, other}] = distances_[{other, one}] = delay_us;
  }
  void reset_connections(std::size_t node);
  // Drops the messages for which the filter returns true, for scenarios.
  using Filter = std::function<bool(std::size_t from, std::size_t to, const wire::PeerMessage&)>;
  void drop(Filter filter) { filter_ = std::move(filter); }

  // -- nodes --
  void dial(std::size_t from, std::size_t to, replica::DialId dial);
  void send(std::size_t from, replica::ConnectionId id, const wire::PeerMessage& message);
  void close(std::size_t from, replica::ConnectionId id);
  // Breaks all connections of the node. After a kill the kernel tells its peers; after a power cut
  // nothing does.
  void crashed(std::size_t node, std::uint64_t lifetime, bool power);
  // The node at the other end of this connection.
  [[nodiscard]] std::size_t other_end(replica::ConnectionId id) const {
    return connections_[(id - 1) / 2].side[id % 2].node;
  }
  // Bytes of entries that this end has sent and that have not arrived. Empty after a frame was
  // duplicated, because the peer then acknowledges more than was sent.
  [[nodiscard]] std::optional<std::uint64_t> unsent(replica::ConnectionId id) const {
    const Side& side = connections_[(id - 1) / 2].side[(id - 1) % 2];
    return side.repeated ? std::nullopt : std::optional(side.unsent);
  }
  [[nodiscard]] std::uint64_t messages() const { return messages_; }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

 private:
  struct Packet {
    std::string frame;          // empty: the end of the connection
    std::uint64_t entries = 0;  // bytes of entries in the frame
  };
  struct Side {
    std::size_t node = 0;
    std::uint64_t lifetime = 0;
    bool open = true;
    std::uint64_t last_delivery_us = 0;  // of the frames that it sent
    std::uint64_t busy_until_us = 0;     // with frames that it sent, if the rate is limited
    std::deque<Packet> parked;           // frames that wait for the end of a partition
    std::uint64_t unsent = 0;
    bool repeated = false;
  };
  struct Connection {
    Side side[2];
  };

  void transmit(std::size_t connection, std::size_t from, Packet packet, bool in_order);
  // The time at which the last byte of a frame leaves this side.
  [[nodiscard]] std::uint64_t departure_us(std::size_t connection, std::size_t from,
                                           std::size_t bytes);
  void arrive(std::size_t connection, std::size_t from, Packet packet);
  [[nodiscard]] std::uint64_t travel_us(std::size_t from, std::size_t to);
  [[nodiscard]] bool alive(const Side& side) const {
    return nodes_.reachable(side.node) && nodes_.lifetime(side.node) == side.lifetime;
  }
  // Side 0 has dialled side 1.
  static replica::ConnectionId id_of(std::size_t connection, std::size_t side) {
    return connection * 2 + side + 1;
  }

  Endpoints& nodes_;
  Timeline& timeline_;
  Random& random_;
  Coverage& coverage_;
  Trace& trace_;
  std::deque<Connection> connections_;
  std::set<std::pair<std::size_t, std::size_t>> blocked_;
  std::map<std::size_t, std::uint64_t> slow_;
  std::map<std::pair<std::size_t, std::size_t>, std::uint64_t> distances_;
  Filter filter_;
  std::uint64_t messages_ = 0;
  std::uint64_t bytes_ = 0;
  std::array<std::uint64_t*, std::variant_size_v<wire::PeerMessage>>
      sent_{};  // counters in the coverage
};

}  // namespace starling::sim
