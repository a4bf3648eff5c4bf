// The state of Raft that a voter keeps on its disk (Ongaro and Ousterhout 2014, figure 2).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "server/raft/raft_messages.h"

namespace starling::strong {

// A change of a RaftState.
struct RaftWrite {
  std::uint64_t term = 0;
  std::uint64_t voted_for = 0;
  RaftSnapshot snapshot;
  std::uint64_t first_index = 0;  // `entries` replace the entries from here on
  std::vector<RaftEntry> entries;
};

// Every instance begins with a snapshot at index 1 and term 1, so the log has no entry about
// voters.
class RaftState {
 public:
  explicit RaftState(const Dot& instance)
      : instance_(instance), snapshot_{{.index = 1, .term = 1}, instance.n} {}

  [[nodiscard]] const Dot& instance() const { return instance_; }
  [[nodiscard]] std::uint64_t term() const { return term_; }
  [[nodiscard]] std::uint64_t voted_for() const { return voted_for_; }
  [[nodiscard]] const RaftSnapshot& snapshot() const { return snapshot_; }
  [[nodiscard]] std::uint64_t last_index() const { return snapshot_.end.index + entries_.size(); }
  // Requires that `index` is after the snapshot.
  [[nodiscard]] const RaftEntry& at(std::uint64_t index) const {
    return entries_.at(index - snapshot_.end.index - 1);
  }
  // The last dot of S in the entries up to `index`, which does not lie before the snapshot.
  [[nodiscard]] std::uint64_t last_dot(std::uint64_t index) const;
  [[nodiscard]] std::size_t bytes() const { return bytes_; }  // approximate, of all entries

  void set_vote(std::uint64_t term, std::uint64_t voted_for);
  void append(RaftEntry entry);
  void drop_from(std::uint64_t index);
  // Drops the entries that the snapshot stands for.
  void set_snapshot(const RaftSnapshot& snapshot);

  // The write that updates a copy whose entries before `first_index` are ours.
  [[nodiscard]] RaftWrite write_from(std::uint64_t first_index) const;
  void apply(const RaftWrite& write);

 private:
  Dot instance_;
  std::uint64_t term_ = 1;
  std::uint64_t voted_for_ = 0;
  RaftSnapshot snapshot_;
  std::deque<RaftEntry> entries_;
  std::size_t bytes_ = 0;
};

}  // namespace starling::strong
