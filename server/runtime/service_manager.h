// Tells systemd about this process, by the protocol of sd_notify(3). Does nothing for a process
// that systemd has not started.
#pragma once

#include <string_view>

namespace starling {

// For example "READY=1" or "RELOADING=1".
void tell_service_manager(std::string_view state);

}  // namespace starling
