// The files of the state at one checkpoint, for a backup or a new member that copies them as they
// are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/store.h"

namespace starling {

// A folder of hard links, so later checkpoints and compactions do not change it. The destructor
// deletes the folder, which may take long; after a crash, the next open of the store does.
// Runs on: any thread.
class StateFiles {
 public:
  StateFiles() = default;
  StateFiles(const StateFiles&) = delete;
  StateFiles& operator=(const StateFiles&) = delete;
  virtual ~StateFiles() = default;

  [[nodiscard]] virtual const std::string& folder() const = 0;  // an absolute path
  [[nodiscard]] virtual const std::vector<std::string>& names() const = 0;
  [[nodiscard]] virtual const std::vector<std::uint64_t>& sizes() const = 0;  // as `names`
  // Appends to `out`; fewer bytes at the end of the file.
  [[nodiscard]] virtual StoreResult<void> read(std::string_view name, std::uint64_t offset,
                                               std::size_t size, std::string& out) const = 0;
  // Reads the rows from these files alone.
  [[nodiscard]] virtual StoreResult<std::unique_ptr<Snapshot>> open() const = 0;
  // Reads one of the files, and checks the checksums of all its blocks.
  [[nodiscard]] virtual StoreResult<void> check(std::string_view name) const = 0;
};

// Receives the `StateFiles` of another store. Call the functions in this order. The destructor
// deletes the files, which may take long; after a crash, the next open of the store does.
// Runs on: one thread at a time.
class IncomingFiles {
 public:
  IncomingFiles() = default;
  IncomingFiles(const IncomingFiles&) = delete;
  IncomingFiles& operator=(const IncomingFiles&) = delete;
  virtual ~IncomingFiles() = default;

  // The files come one after the other, each from its start to its end.
  [[nodiscard]] virtual StoreResult<void> append(std::string_view name, std::string_view bytes) = 0;
  // Makes the files durable, and returns their rows. Fails if a file is corrupt or missing.
  [[nodiscard]] virtual StoreResult<std::unique_ptr<Snapshot>> finish() = 0;
  // Like Store::begin_new_state, but the checkpoint changes the rows of these files. The writer
  // then owns the files. Requires that the result of `finish` is closed.
  [[nodiscard]] virtual StoreResult<std::unique_ptr<CheckpointWriter>> begin_new_state(
      std::uint64_t position) = 0;
};

}  // namespace starling
