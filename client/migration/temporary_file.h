// A file without a name, for data that may be larger than memory.
#pragma once

#include <cstdlib>
#include <fcntl.h>
#include <string>
#include <unistd.h>

namespace starling::migration {

// Returns its descriptor, or -1 with errno. Unlike std::tmpfile, it heeds TMPDIR: a dump may be
// larger than /tmp.
[[nodiscard]] inline int open_temporary_file() {
  const char* const chosen = std::getenv("TMPDIR");
  std::string path =
      std::string(chosen == nullptr || *chosen == '\0' ? "/tmp" : chosen) + "/kvctl-XXXXXX";
  const int file = ::mkostemp(path.data(), O_CLOEXEC);
  if (file >= 0) {
    (void)::unlink(path.c_str());
  }
  return file;
}

}  // namespace starling::migration
