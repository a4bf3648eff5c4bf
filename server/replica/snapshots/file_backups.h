// Answers to clients that copy the files of the state (docs/internals/client-protocol.md,
// "Backups").
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/base/clock.h"
#include "server/replica/effects.h"
#include "server/replica/pending_effects.h"
#include "server/replica/snapshots/snapshot_queue.h"
#include "server/replica/state_machine/group.h"
#include "storage/store.h"

namespace starling::replica {

// The first request of a backup links the files into a folder. Later ones check a file, or end the
// backup. A client on the same machine reads the folder itself, and any other asks for pieces.
// Runs on: main thread.
class FileBackups {
 public:
  // The key of a `backup` command that asks for files instead of records.
  static constexpr std::string_view key = "files";

  FileBackups(const Store& store, Group& group, SnapshotQueue& jobs, PendingEffects& pending)
      : store_(store), group_(group), jobs_(jobs), pending_(pending) {}

  void serve(const ClientRequest& request, const wire::Command& command, Now now);
  // Deletes the folders whose clients have been silent for 30 seconds.
  void end_idle(Now now);

 private:
  // Each folder keeps the disk space of files that compactions have replaced.
  static constexpr std::size_t max_folders = 8;

  struct Folder {
    std::shared_ptr<const StateFiles> files;
    // A compaction would compete with the copy for disk and processor, and free no space.
    std::shared_ptr<void> delay_of_compactions;
    std::uint64_t used_us = 0;
    std::optional<std::uint64_t> keys;
  };
  using Folders = std::map<std::string, Folder, std::less<>>;  // by path

  void begin(const ClientRequest& request, Now now);
  void check_or_read(const ClientRequest& request, const Folder& folder,
                     const std::vector<std::string>& args);
  Folders::iterator end(Folders::iterator folder);

  const Store& store_;
  Group& group_;
  SnapshotQueue& jobs_;
  PendingEffects& pending_;
  Folders folders_;
  std::size_t beginning_ = 0;  // folders that a job has yet to make
};

}  // namespace starling::replica
