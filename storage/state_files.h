// The files of the state at one checkpoint, for a backup that copies them as they are.
#pragma once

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
  // Reads the rows from these files alone.
  [[nodiscard]] virtual StoreResult<std::unique_ptr<Snapshot>> open() const = 0;
  // Reads one of the files, and checks the checksums of all its blocks.
  [[nodiscard]] virtual StoreResult<void> check(std::string_view name) const = 0;
};

}  // namespace starling
