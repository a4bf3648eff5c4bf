// Why a client is blocked, and the state that it needs to resume.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/replica.h"
#include "server/resp/protocol/arguments.h"
#include "server/resp/session/waiters.h"

namespace starling::resp {

struct UnfinishedFeedPage;

enum class BlockReason : std::uint8_t {
  none,
  // Polled: Server::resume tries again in later ticks.
  time_slice,     // the client has used up its share of this tick
  next_tick,      // Waiters has answered one request, and more are in the pipeline
  long_command,   // its command runs cooperatively, one time slice in each tick
  node_busy,      // full memory, a full queue to a peer, or a read during CLIENT PAUSE
  write_pause,    // a write during CLIENT PAUSE
  backfill,       // of one of its keys
  key_lock,       // held by a long command
  replication,    // WAIT, WAITAOF: peers lack writes of this node
  session_token,  // SESSION: this node lacks writes of peers
  log_sync,       // SAVE
  handover,       // MOVED: the new owner of the slot lacks writes of this node
  batch,          // a Proxy: the last batch of strong keys is not committed yet
  // Woken by an event.
  element,         // BLPOP and the like: Waiters offers an element
  change,          // CRDT.CHANGES: Server::resume, when FeedWaits has ended the wait
  disk_read,       // Server::wake, when the rows are in the cache
  password_hash,   // Server::wake, when the hash is computed
  unread_replies,  // the listener ends its backpressure
  leader,          // Forwarding, when the leader of strong keys has answered
};

// A command blocks by calling `block` and returning. The session discards its reply, saves its
// arguments, and later runs it again from the start. Later requests of the client wait behind it.
class BlockedState {
 public:
  void block(BlockReason reason) { reason_ = reason; }
  void unblock() { reason_ = BlockReason::none; }
  [[nodiscard]] BlockReason reason() const { return reason_; }
  [[nodiscard]] bool is_blocked() const { return reason_ != BlockReason::none; }
  [[nodiscard]] bool is_polled() const { return is_blocked() && reason_ < BlockReason::element; }
  // True if the wait may never end. A client that has hung up does not wait then.
  [[nodiscard]] bool is_open_ended() const {
    return reason_ == BlockReason::element || reason_ == BlockReason::replication ||
           reason_ == BlockReason::log_sync || reason_ == BlockReason::write_pause ||
           reason_ == BlockReason::change;
  }
  // For INFO and CLIENT LIST. A request that is on its way to the leader counts as running.
  [[nodiscard]] bool shows_as_blocked() const {
    return is_blocked() && reason_ != BlockReason::leader;
  }

  // -- the request that must run again --
  void save_request(Args args) { request_.assign(args.begin(), args.end()); }
  [[nodiscard]] bool has_request() const { return !request_.empty(); }
  [[nodiscard]] std::vector<std::string> take_request() { return std::exchange(request_, {}); }
  void end_request() {
    interruption_.reset();
    awaited_version_.reset();
    feed_wait_.reset();
    feed_page_.reset();
  }

  // The client's place in the queue for KeyLocks.
  [[nodiscard]] replica::LockWait& lock_wait() { return lock_wait_; }
  void block_on_lock(replica::KeyLocks& locks) {
    block(BlockReason::key_lock);
    lock_wait_.block(locks);
  }

  // WAIT, WAITAOF, SAVE: V of the node at the first run of the request.
  [[nodiscard]] const VersionVector& awaited_version(const replica::Replica& replica) {
    return awaited_version_ ? *awaited_version_ : awaited_version_.emplace(replica.applied());
  }
  [[nodiscard]] bool has_awaited_version() const { return awaited_version_.has_value(); }

  // Null unless CRDT.CHANGES has blocked.
  [[nodiscard]] std::unique_ptr<replica::FeedWaits::Wait>& feed_wait() { return feed_wait_; }
  // Null unless CRDT.CHANGES has yielded within a page.
  [[nodiscard]] std::shared_ptr<const UnfinishedFeedPage>& feed_page() { return feed_page_; }

  // CLIENT UNBLOCK: ends a wait for replication at its next run. False for any other reason.
  bool interrupt(Waiters::End how) {
    if (reason_ != BlockReason::replication) {
      return false;
    }
    interruption_ = how;
    return true;
  }
  [[nodiscard]] std::optional<Waiters::End> interruption() const { return interruption_; }

  // -- backpressure: no command starts while the client has too many unread replies --
  [[nodiscard]] bool has_backpressure() const { return backpressure_ != Backpressure::off; }
  void begin_backpressure() {
    if (!has_backpressure()) {
      backpressure_ = Backpressure::on;
    }
  }
  // The backpressure has stopped a request. A request that was blocked before keeps its reason.
  void stall() {
    backpressure_ = Backpressure::stalled;
    lock_wait_.leave();
    if (!has_request()) {
      block(BlockReason::unread_replies);
    }
  }
  // True if the session has stalled, and must be woken.
  [[nodiscard]] bool end_backpressure() {
    return std::exchange(backpressure_, Backpressure::off) == Backpressure::stalled;
  }

 private:
  enum class Backpressure : std::uint8_t { off, on, stalled };

  BlockReason reason_ = BlockReason::none;
  Backpressure backpressure_ = Backpressure::off;
  std::optional<Waiters::End> interruption_;
  std::vector<std::string> request_;
  replica::LockWait lock_wait_;
  std::optional<VersionVector> awaited_version_;
  std::unique_ptr<replica::FeedWaits::Wait> feed_wait_;
  std::shared_ptr<const UnfinishedFeedPage> feed_page_;
};

}  // namespace starling::resp
