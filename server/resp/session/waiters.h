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
#include "crdt/dotted_cell.h"
#include "crdt/types/stream.h"
#include "server/replica/base/object_key_hash.h"
#include "server/resp/backend.h"
#include "server/resp/session/queue_turn.h"

namespace starling::resp {

class Session;

// A list, a sorted set, or one consumer group of a stream.
struct QueueName {
  ObjectKey key;
  std::string group{};
};

// A key has an element for a client, but this node's turn has not come yet.
struct Deferral {
  ObjectKey key;
  std::uint64_t until_us = 0;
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
// Nodes that take from the same queue take turns (QueueTurn), so that two of them rarely take the
// same element. For a strong key, the client instead keeps its place while the leader tries its
// command (Forwarding). There is one try for each element in the local copy.
// Runs on: main thread.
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
  enum class End : std::uint8_t { timeout, error, no_leader };  // the first two: CLIENT UNBLOCK
  // False if the session does not wait. A try that is on its way ends first.
  bool end(const Session& session, End how);

  // Offers elements that have come since the last call, and ends waits whose deadline has passed.
  void serve();
  // The same, and also offers elements that no client could take before. A pause, a long command or
  // a full memory may have ended.
  void serve_all();
  // The key that is being offered; null if the command runs for the first time.
  [[nodiscard]] const ObjectKey* offered() const { return offered_; }

  // The offered client needs rows from the disk. The clients behind it and the timeouts in its line
  // are held until the result is called.
  [[nodiscard]] std::function<void()> begin_disk_read(const Session& session);

  // -- strong keys --
  // True if the command of this session runs on the local copy of strong keys. It must not write.
  [[nodiscard]] bool reads_copy(Session& session) const;
  // The offered key has elements for so many clients. True if one is left for this client, whose
  // command then ends without a reply, and goes to the leader.
  [[nodiscard]] bool begin_try(Session& session, std::size_t clients);
  // The try has found nothing.
  void wait_again(const Session& session);

  // -- turns of nodes --
  // Returns the write of the first element; null if it is not known.
  using First = std::function<const Sibling*()>;
  // nullopt if the client may take the first element of the queue now.
  [[nodiscard]] std::optional<Deferral> ask_for_turn(const Session& session, const QueueName& queue,
                                                     const First& first);
  void took(const QueueName& queue);
  void found_empty(const QueueName& queue);
  // Offers the waiting client its keys again when the deferral ends. nullopt: it found no element.
  void defer(const Session& session, std::optional<Deferral> deferral);
  [[nodiscard]] bool is_deferred(const Session& session) const;

 private:
  using Ticket = std::uint64_t;  // in the order of arrival
  struct Wait {
    Session* session = nullptr;
    std::vector<ObjectKey> keys;
    ObjectType type = ObjectType::none;
    std::optional<std::uint64_t> deadline_us;
    StreamWait streams;
    std::uint64_t since_us = 0;
    std::optional<Deferral> deferral{};
    bool has_tried = false;
    std::optional<End> end{};  // that came during a try
  };
  struct Key {
    std::map<ObjectType, std::set<Ticket>> waiting;
    std::map<std::string, QueueTurn> turns;  // by QueueName::group
    bool held_up = false;                    // true if the key is in `held_up_`
    std::uint64_t idle_us = 0;               // when the last waiting client left
  };

  void note_writes(std::uint64_t now_us);
  // False if no client at all can be served now.
  bool offer(const ObjectKey& key);
  bool offer_to_line(const ObjectKey& key, ObjectType type);
  void hold_up(const ObjectKey& key);
  void offer_again(const Wait& wait);  // if it is deferred
  void offer_keys_of(const Wait& wait);
  void end_disk_read(Ticket ticket, const Wait& wait);
  void time_out(Ticket ticket);
  void end_waits();
  void end_strong_waits_without_leader();
  [[nodiscard]] bool is_strong(const ObjectKey& key) const;
  // True if the client leaves this key to those behind it, because it waits for the turn of
  // another.
  [[nodiscard]] bool passes_over(Ticket ticket, const ObjectKey& key) const;
  [[nodiscard]] std::optional<Ticket> next_in_line(const ObjectKey& key, ObjectType type,
                                                   Ticket behind) const;
  static QueueTurn& turn_of(Key& key, const std::string& group, std::uint64_t now_us);
  Key& remember(const ObjectKey& key, std::uint64_t now_us);
  void forget_idle(std::uint64_t now_us);

  Backend& backend_;
  replica::LockWait lock_wait_;
  bool is_blocked_ = false;  // a lock has stopped an offer
  std::uint64_t next_leader_check_us_ = 0;
  Ticket last_ = 0;
  std::map<Ticket, Wait> waits_;
  std::unordered_map<const Session*, Ticket> tickets_;
  std::unordered_map<ObjectKey, Key, replica::ObjectKeyHash> keys_;
  std::set<std::pair<std::uint64_t, Ticket>> deadlines_;
  std::set<std::pair<std::uint64_t, Ticket>> deferrals_;
  std::vector<std::pair<Ticket, End>> ended_;
  std::set<Ticket> disk_readers_;
  std::vector<Ticket> held_timeouts_;  // until a disk read ends
  std::vector<ObjectKey> ready_;
  std::vector<ObjectKey> held_up_;  // ready keys with a client that could not be served
  const ObjectKey* offered_ = nullptr;
  std::map<std::string, std::size_t> tries_;  // for the offered key, by QueueName::group
  // Keys without waiting clients, and since when.
  std::deque<std::pair<std::uint64_t, ObjectKey>> idle_;
};

}  // namespace starling::resp
