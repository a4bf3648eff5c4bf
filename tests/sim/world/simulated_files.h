// The files of a simulated state: all its rows in one sequence, cut into three files.
#pragma once

#include <memory>

#include "storage/state_files.h"

namespace starling::sim {

[[nodiscard]] std::shared_ptr<const StateFiles> files_of(const Snapshot& state);
// The rows of the files go through `store.begin_new_state`, and meet its faults there.
[[nodiscard]] std::shared_ptr<IncomingFiles> incoming_files_for(Store& store);

}  // namespace starling::sim
