// The figures of strong keys, for status, health and metrics.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/text/json_writer.h"
#include "server/raft/settings.h"
#include "server/replica/problem.h"

namespace starling::replica {

struct StrongView {
  struct Voter {
    std::uint64_t node = 0;
    std::string name;
    bool is_connected = false;  // to this node
  };
  std::vector<Voter> voters;
  std::vector<strong::Rule> rules;
  std::string obstacle;  // see Administration
  bool follows_callers = false;

  // -- as the leader has announced it --
  std::string leader;  // empty: this node hears none, so it has no quorum
  bool leads = false;
  bool is_stalled = false;
  std::uint64_t term = 0;
  std::uint64_t recent_commit_us = 0;
  std::uint64_t without_leader_us = 0;

  // -- of this process --
  std::string abstention;
  std::uint64_t commits = 0;  // as the leader
  std::uint64_t commit_us = 0;
  std::uint64_t calls_answered = 0;  // of its clients
  std::uint64_t calls_refused = 0;
  std::uint64_t calls_unknown = 0;

  [[nodiscard]] std::size_t connected_voters() const;
  [[nodiscard]] std::vector<Problem> problems() const;
  // The object "strong" of `status` and /health (docs/reference/kvctl.md).
  void write(JsonWriter& json) const;
};

}  // namespace starling::replica
