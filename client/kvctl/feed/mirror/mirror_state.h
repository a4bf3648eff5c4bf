// The state of the mirror of one prefix, in a key of the edge (decision 0070).
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <starling/client.h>

#include "client/kvctl/feed/mirror/mirror_plan.h"

namespace starling::cli {

struct MirrorState {
  std::string owner_cursor{};  // empty: the edge has no state for this prefix
  std::string copy_cursor{};
  std::string hub{};  // its addresses
  // The edge lacks keys that the hub has to give back. `copy_cursor` tells how far that is.
  bool is_adopting = false;
  std::string edge_id{};      // for --up: random, and also beside the count of uploads at the hub
  std::uint64_t uploads = 0;  // the number of rounds that have written to the hub
  std::int64_t eviction_periods = 0;  // of the edge when it last had all of its keys
  std::int64_t clock_skew_ms = 0;     // by which the hub is ahead

  // Version 0.3.0 wrote the two cursors as two lines.
  [[nodiscard]] static MirrorState decode(const std::string& text);
  [[nodiscard]] std::string encode() const;
};

// The state lies beside the data, so a flush, a new disk or a restore changes both together.
class StoredMirrorState {
 public:
  // Keeps references to both.
  StoredMirrorState(Client& edge, const MirrorPlan& plan) : edge_(edge), plan_(plan) {}

  // True if the key has changed since the last `load` or `store`.
  [[nodiscard]] Result<bool> load();
  // Fails if something else has changed the key meanwhile.
  [[nodiscard]] Result<void> store();

  MirrorState& operator*() { return state_; }
  MirrorState* operator->() { return &state_; }

 private:
  Client& edge_;
  const MirrorPlan& plan_;
  std::optional<std::string> stored_text_;
  MirrorState state_;
};

}  // namespace starling::cli
