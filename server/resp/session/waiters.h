// Clients that wait for an element, in commands such as BLPOP and BZPOPMIN, or for an entry
// (XREAD).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/hybrid_clock.h"
#include "crdt/stream.h"
#include "server/replica/base/object_key_hash.h"
#include "server/replica/state_machine/blocked_keys.h"
#include "server/resp/backend.h"

namespace starling::resp {

class Session;

// An element that a command would take: of a list or of a sorted set.
struct Offered {
  std::string name;
  std::uint64_t writer = 0;  // the node that wrote it
  Hlc written = 0;
  std::string share{};  // all elements of a share belong to the same node; empty: the name
};

// The position of a client that waits for entries of streams.
struct StreamWait {
  std::vector<StreamId> after{};       // XREAD: the ID behind which it reads each key
  std::optional<std::string> group{};  // XREADGROUP
};

// Keeps the clients that wait for elements. A client enters when its command finds nothing to take,
// and leaves when it is answered or gone. A key becomes ready when it may have an element: after a
// write of any node, after a state transfer, or when a client could not take an element before and
// now may. A ready key is offered to the waiting clients in the order of their arrival, until
// nothing is left (as in Redis).
//
// Nodes that take from the same key share its elements, so that two nodes rarely take the same one.
// Each element belongs to one of the nodes that took something lately (rendezvous hashing), and
// this node takes it at once. The other nodes leave it alone for a while, the next in rank for the
// shortest time, and longer if nodes are far apart. So a single consumer gets all elements in
// order, at whichever node it waits, and no client waits for a node that has gone (decision 0021).
// Runs on: core strand.
class Waiters {
 public:
  explicit Waiters(Backend& backend) : backend_(backend) {}

  void wait(Session& session, const std::vector<ObjectKey>& keys, ObjectType type,
            std::optional<std::uint64_t> deadline_us, StreamWait streams = {});
  // The IDs that the waiting client gave to `wait`: `$` means the last ID at that time.
  [[nodiscard]] const std::vector<StreamId>& after(const Session& session) const {
    return waits_.at(tickets_.at(&session)).streams.after;
  }
  // The session is answered or gone.
  void leave(const Session& session);
  [[nodiscard]] bool hold(const Session& session) const { return tickets_.contains(&session); }
  [[nodiscard]] std::size_t size() const { return waits_.size(); }
  enum class End : std::uint8_t { timeout, error };  // CLIENT UNBLOCK
  // False if the session does not wait.
  bool end(const Session& session, End how);

  // Offers elements that have come since the last call, and ends waits whose deadline has passed.
  void serve();
  // The same, and also offers elements that no client could take before. A pause, a long command or
  // a full memory may have ended.
  void serve_all();
  // The key that is being offered; null if the command runs for the first time.
  [[nodiscard]] const ObjectKey* offered() const { return offered_; }

  // -- sharing between nodes --
  // Returns the next `count` elements that the command would take.
  using Next = std::function<std::vector<Offered>(std::size_t count)>;
  // The index of the element that this node may take now. nullopt if there is none yet; the key is
  // then offered again later.
  [[nodiscard]] std::optional<std::size_t> choose(const ObjectKey& key, const Next& next);
  void took(const ObjectKey& key);
  // The same for a command that looks at one element after the other.
  class Turn {
   public:
    Turn(Waiters& waiters, const ObjectKey& key);
    // How long the element had to be left to other nodes; nullopt if that time is not over.
    [[nodiscard]] std::optional<std::uint64_t> patience(const Offered& offered);
    // Nothing was taken. The key is offered again when another node has had its turn.
    void pass();

   private:
    Waiters& waiters_;
    ObjectKey key_;
    replica::Now now_;
    std::map<std::string, std::uint64_t> left_;
    std::uint64_t again_us_;
  };

 private:
  using Ticket = std::uint64_t;  // in the order of arrival
  struct Wait {
    Session* session = nullptr;
    std::vector<ObjectKey> keys;
    ObjectType type = ObjectType::none;
    std::optional<std::uint64_t> deadline_us;
    StreamWait streams;
  };
  struct Key {
    std::map<ObjectType, std::set<Ticket>> waiting;
    // For each node the time when it last took something.
    std::map<std::uint64_t, std::uint64_t> takers;
    // Elements that are left to other nodes, and since when.
    std::map<std::string, std::uint64_t> left;
    bool held_up = false;        // true if the key is in `held_up_`
    std::uint64_t again_us = 0;  // time of the next offer; 0: none is planned
    std::uint64_t idle_us = 0;   // when the last waiting client left
  };

  void note(const replica::BlockedKeys::Written& written, std::uint64_t now_us);
  // False if no client at all can be served now.
  bool offer(const ObjectKey& key);
  bool offer_to_line(const ObjectKey& key, ObjectType type);
  void hold_up(const ObjectKey& key);
  void offer_again(const ObjectKey& key, std::uint64_t at_us);
  [[nodiscard]] std::optional<Ticket> next_in_line(const ObjectKey& key, ObjectType type,
                                                   Ticket behind) const;
  [[nodiscard]] std::uint64_t patience_us(const ObjectKey& key, const Offered& offered) const;
  // The wait for an element: `turns` nodes may take it in turn, and `before` of them come first.
  [[nodiscard]] std::uint64_t turns_us(std::uint64_t before, std::uint64_t turns) const;
  // True if several nodes have taken from the key lately. Otherwise elements are taken in order.
  [[nodiscard]] bool is_shared(const ObjectKey& key) const;
  Key& remember(const ObjectKey& key, std::uint64_t now_us);
  void forget_idle(std::uint64_t now_us);

  Backend& backend_;
  Ticket last_ = 0;
  std::map<Ticket, Wait> waits_;
  std::unordered_map<const Session*, Ticket> tickets_;
  std::unordered_map<ObjectKey, Key, replica::ObjectKeyHash> keys_;
  std::set<std::pair<std::uint64_t, Ticket>> deadlines_;
  // Times at which other nodes have had their turn.
  std::set<std::pair<std::uint64_t, ObjectKey>> again_;
  std::vector<std::pair<Ticket, End>> ended_;
  std::vector<ObjectKey> ready_;
  std::vector<ObjectKey> held_up_;  // ready keys with a client that could not be served
  const ObjectKey* offered_ = nullptr;
  // Keys without waiting clients, and since when.
  std::deque<std::pair<std::uint64_t, ObjectKey>> idle_;
};

}  // namespace starling::resp
