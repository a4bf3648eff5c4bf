// Keeps the losses of an edge away from its hub.
#pragma once

#include <cstdint>
#include <future>
#include <optional>
#include <string>

#include "client/kvctl/feed/mirror/mirror_side.h"
#include "client/kvctl/feed/mirror/mirror_state.h"

namespace starling::cli {

// An edge that was flushed or has evicted keys would upload deletes. An edge that was restored, or
// runs on an older copy of its disk, would take the hub back in time. It cannot tell that by
// itself, so both sides count the uploads: the edge first, and on its disk. The count at the hub
// names its edge, so that a second edge with the same prefix is not taken for an older disk.
class UploadGuard {
 public:
  // Keeps references to all.
  UploadGuard(const MirrorPlan& plan, MirrorSide& edge, MirrorSide& hub, StoredMirrorState& state)
      : plan_(plan), edge_(edge), hub_(hub), state_(state) {}

  struct Uploads {
    std::uint64_t count = 0;
    std::string edge_id;
  };
  // Empty if the hub has no count.
  [[nodiscard]] Result<std::optional<Uploads>> uploads_at_hub();
  [[nodiscard]] bool is_of_other_edge(const std::optional<Uploads>& uploads) const;
  // Gives the state an ID if it has none, and replaces that of another edge at the hub.
  [[nodiscard]] Result<void> claim_prefix(const std::optional<Uploads>& at_hub);

  struct Eviction {
    bool is_on = false;
    std::int64_t periods = 0;  // how often it has been turned on
  };
  [[nodiscard]] Result<Eviction> eviction_at_edge();

  // Between a read of the edge and the write to the hub that follows from it.
  [[nodiscard]] Result<void> before_upload();
  [[nodiscard]] Result<void> end_round();

 private:
  [[nodiscard]] std::future<Result<Reply>> write_count(std::uint64_t count);

  const MirrorPlan& plan_;
  MirrorSide& edge_;
  MirrorSide& hub_;
  StoredMirrorState& state_;
  std::future<Result<Reply>> count_written_;  // valid from the first upload of a round on
};

}  // namespace starling::cli
