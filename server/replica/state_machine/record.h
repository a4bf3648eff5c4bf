// A record: everything that one tick accepted, as one log write (R1.4).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/run.h"

namespace starling::replica {

// A run ends when it reaches this size. A peer applies a run in one step, and its clients wait
// meanwhile: with small entries for some 10 ms. A run also has to fit into one frame, and an entry
// never exceeds max_entry_size.
inline constexpr std::size_t max_run_bytes = 64u << 10;

// Runs in the order in which their entries were applied, so that replay meets every dependency.
// Consecutive entries of one origin share a run. A record has no dot and no meaning to peers.
class Record {
 public:
  // Call this before `add`: the next entry begins at dot `first` of `origin`, and `before` is the
  // state of the origin's stream before that entry.
  void begin_run(const Origin& origin, std::uint64_t first, const OriginStream& before);
  void add(std::uint64_t last, std::string_view entry);

  // The bytes of a strong::RaftRecord; empty if there is none.
  void set_raft(std::string bytes) { raft_ = std::move(bytes); }
  [[nodiscard]] const std::string& raft() const { return raft_; }

  [[nodiscard]] bool empty() const { return runs_.empty() && raft_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] const std::vector<Run>& runs() const { return runs_; }
  [[nodiscard]] std::vector<Run> take_runs() && { return std::move(runs_); }

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<Record> decode(std::string_view bytes);

 private:
  std::vector<Run> runs_;
  std::string raft_;
  std::size_t bytes_ = 0;
};

}  // namespace starling::replica
