// The work of a process that its own CPU clock does not show.
#pragma once

#include <sys/types.h>

namespace starling::bench {

// The user and system time of the child processes whose end the process has awaited.
[[nodiscard]] double cpu_us_of_children(pid_t process);
// True until their time is part of `cpu_us_of_children`.
[[nodiscard]] bool has_children(pid_t process);
// True if one of its threads does.
[[nodiscard]] bool waits_for_disk(pid_t process);

}  // namespace starling::bench
