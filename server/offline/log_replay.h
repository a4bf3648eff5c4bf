// Applies entries of a log to the files of a backup, for `kvctl backup --from`
// (docs/internals/backup-format.md, "Replay").
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <set>

#include "crdt/run.h"
#include "server/replica/state_machine/group.h"
#include "storage/store.h"

namespace starling {

// A state machine on a scratch store. It writes no entries of its own, so nothing expires.
// Invariant: the applied entries are causally closed.
class LogReplay {
 public:
  // Moves the files of a state from `files` into a new data directory.
  [[nodiscard]] static StoreResult<std::unique_ptr<LogReplay>> open(
      const std::filesystem::path& files, const std::filesystem::path& directory, unsigned format,
      std::uint64_t memory_bytes, std::uint64_t unix_ms);

  // Runs must come in the order of a log. An entry that depends on one that has not come ends its
  // origin.
  [[nodiscard]] StoreResult<void> apply(const Run& run);
  // The state after all runs. It must not outlive this object.
  [[nodiscard]] StoreResult<std::unique_ptr<Snapshot>> finish();

  [[nodiscard]] const VersionVector& applied() const { return group_.applied(); }
  // The latest timestamp among the last entries of all origins.
  [[nodiscard]] std::uint64_t newest_ms() const;

 private:
  LogReplay(std::unique_ptr<Store> store, const replica::Group::Limits& limits,
            std::uint64_t unix_ms)
      : store_(std::move(store)), group_(*store_, limits), unix_ms_(unix_ms) {}

  [[nodiscard]] StoreResult<void> end_tick();
  [[nodiscard]] StoreResult<void> checkpoint();

  std::unique_ptr<Store> store_;
  replica::Group group_;
  std::uint64_t unix_ms_;
  std::set<Origin> ended_;
};

}  // namespace starling
