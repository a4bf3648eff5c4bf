// A file without a name, for data that may be larger than memory.
#pragma once

#include <cstdlib>
#include <fcntl.h>
#include <string>
#include <unistd.h>

namespace starling {

[[nodiscard]] inline std::string temporary_directory() {
  const char* const chosen = std::getenv("TMPDIR");
  return chosen == nullptr || *chosen == '\0' ? "/tmp" : chosen;
}

// Returns its descriptor, or -1 with errno. Unlike std::tmpfile, it heeds TMPDIR: a dump may be
// larger than /tmp.
[[nodiscard]] inline int open_temporary_file() {
  std::string path = temporary_directory() + "/kvctl-XXXXXX";
  const int file = ::mkostemp(path.data(), O_CLOEXEC);
  if (file >= 0) {
    (void)::unlink(path.c_str());
  }
  return file;
}

}  // namespace starling
