// Answers to clients that read a snapshot page by page: scans, exports, backups and verifications
// (R5.8).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/replica/base/clock.h"
#include "server/replica/effects.h"
#include "server/replica/pending_effects.h"
#include "server/replica/snapshots/snapshot_queue.h"
#include "server/replica/state_machine/group.h"
#include "storage/store.h"

namespace starling::replica {

// All pages of an export, a backup or a verification read one snapshot, which is pinned between two
// pages.
// Their cursor is the number of the pin (8 bytes) and the next key. Each page of a scan reads the
// newest state on the disk. Its cursor is the next key.
// Runs on: main thread.
class SnapshotPages {
 public:
  // While `awaits_repair`, a verification without findings does not make the node ready again.
  SnapshotPages(const Store& store, const Group& group, SnapshotQueue& jobs,
                PendingEffects& pending, std::function<bool()> awaits_repair)
      : store_(store),
        group_(group),
        jobs_(jobs),
        pending_(pending),
        awaits_repair_(std::move(awaits_repair)) {}

  // Reads the page that the command asks for, and answers it.
  void read(const ClientRequest& request, const wire::Command& command, Now now);
  // Releases the pinned snapshots that were not continued for 30 seconds.
  void unpin_idle(Now now);
  void unpin_all() { pinned_.clear(); }

 private:
  struct PinnedSnapshot {
    std::shared_ptr<const Snapshot> snapshot;
    std::uint64_t used_us = 0;
    std::uint64_t damaged_reads = 0;
    KeyTally keys;                      // of the pages so far
    std::int64_t cut_ms = 0;            // a backup leaves out what had expired by then
    std::string end;                    // of the part that a backup reads
    std::optional<shard::Slots> slots;  // as at the first page
  };
  struct Page {
    RequestId client = 0;
    std::uint64_t request = 0;
    SnapshotJobKind kind = SnapshotJobKind::scan;
    std::optional<std::uint16_t> bucket;  // a verification reads only this one
    std::uint64_t damaged_reads = 0;      // when the verification began
    std::int64_t cut_ms = 0;
    std::string end;
    std::optional<shard::Slots> slots;  // as at the first page
  };
  [[nodiscard]] std::string_view go_on(const wire::Command& command, SnapshotJob::Params& job,
                                       Page& page, Now now);
  void answer(const Page& page, SnapshotJobDone done, Now now);

  const Store& store_;
  const Group& group_;
  SnapshotQueue& jobs_;
  PendingEffects& pending_;
  std::function<bool()> awaits_repair_;
  std::map<std::uint64_t, PinnedSnapshot> pinned_;
  std::uint64_t last_pin_ = 0;
  std::uint64_t next_sweep_us_ = 0;
};

}  // namespace starling::replica
