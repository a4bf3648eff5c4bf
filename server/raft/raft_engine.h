// Adapts cowsql's libraft to our messages, and works around its known bugs (decision 0063).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "server/raft/raft_state.h"

struct raft;
struct raft_event;
struct raft_message;
struct raft_snapshot_metadata;
struct raft_update;

namespace starling::strong {

// False in a build without the source of libraft.
extern const bool has_raft;
inline constexpr const char* lacks_raft =
    "this kvd was built without the source of libraft, which strong keys need; build it again with "
    "raft_0.22.1.orig.tar.gz in the folder that STARLING_ARCHIVES names, or install a package";

struct RaftOptions {
  std::uint64_t self = 0;
  std::vector<std::uint64_t> voters;  // distinct node ids; one of them is `self`
  std::uint32_t seed = 0;             // for the timeouts of elections
  std::uint32_t heartbeat_ms = 100;
  std::uint32_t election_timeout_ms = 600;  // an election begins after up to twice this time
};

// Assumes that every change of its state is durable at once. So the caller must hold back the
// messages and the commit index until the writes before them are synced, as Voter does. All times
// are of a monotonic clock. Runs on: main thread.
class RaftEngine {
 public:
  RaftEngine(RaftOptions options, RaftState state, std::uint64_t now_ms);
  RaftEngine(const RaftEngine&) = delete;
  RaftEngine& operator=(const RaftEngine&) = delete;
  ~RaftEngine();

  // False if no correct voter can have sent the message.
  [[nodiscard]] bool receive(std::uint64_t from, RaftMessage message, std::uint64_t now_ms);
  void advance(std::uint64_t now_ms);
  // False if this node does not lead, or is handing over.
  [[nodiscard]] bool submit(std::shared_ptr<const Batch> batch, std::uint64_t now_ms);
  // Makes the follower with the longest log the leader: one of `preferred`, if that names any.
  // False if this node cannot begin a handover.
  bool hand_over(std::uint64_t now_ms, std::span<const std::uint64_t> preferred);
  // Replaces the entries up to `index`, which is committed, by a snapshot.
  void trim(std::uint64_t index);

  [[nodiscard]] std::vector<RaftSend> take_messages() { return std::exchange(messages_, {}); }
  // The change of the state since the last call, if there is one that must be synced.
  [[nodiscard]] std::optional<RaftWrite> take_write();

  [[nodiscard]] const RaftState& state() const { return state_; }
  [[nodiscard]] std::uint64_t commit_index() const;
  [[nodiscard]] std::uint64_t leader() const;  // 0: unknown
  [[nodiscard]] bool leads() const { return leader() == options_.self; }
  [[nodiscard]] bool is_handing_over() const;
  [[nodiscard]] std::uint64_t due_ms() const;  // for `advance`
  // At the leader: the voter has confirmed the entries up to here.
  [[nodiscard]] std::uint64_t match_index(std::uint64_t voter) const;

 private:
  [[nodiscard]] bool is_valid(std::uint64_t from, const RaftMessage& message) const;
  [[nodiscard]] bool is_obsolete(std::uint64_t from, const RaftMessage& message) const;
  void fit_to_log(Append& append) const;
  [[nodiscard]] raft_snapshot_metadata metadata_of(const LogPoint& end) const;

  // `offer`: the entry or the snapshot that the event stands for. The library sees only its term.
  struct Offer {
    const RaftEntry* entry = nullptr;
    const RaftSnapshot* snapshot = nullptr;
  };
  bool step(raft_event event, Offer offer);
  bool step_for_all_followers(const raft_event& event, Offer offer);
  void store_entry(const raft_update& update, const RaftEntry* offered);
  void store_snapshot(const raft_update& update, const RaftSnapshot& snapshot);
  void note_change(std::uint64_t first_index);
  void send(const raft_message& message);

  RaftOptions options_;
  RaftState state_;
  std::unique_ptr<raft> raft_;
  std::uint64_t now_ms_;
  std::uint64_t next_heartbeat_ms_ = 0;
  std::optional<std::uint64_t> unwritten_;  // the first index of the next write
  std::vector<RaftSend> messages_;
};

}  // namespace starling::strong
