// Formats commands, results and messages for traces and reports.
#pragma once

#include <string>

#include "wire/messages.h"

namespace starling::sim {

[[nodiscard]] const char* name_of(const wire::PeerMessage& message);
[[nodiscard]] std::string describe(const wire::PeerMessage& message);
[[nodiscard]] std::string describe(const wire::Command& command);
[[nodiscard]] std::string describe(const wire::Result& result);
// "3/120": the number of components, and the ops in all of them.
[[nodiscard]] std::string describe(const VersionVector& vector);

}  // namespace starling::sim
