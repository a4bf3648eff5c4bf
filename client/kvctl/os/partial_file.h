// A file that gets its name only when all of it is on the disk. Until then it is ".NAME.partial".
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <utility>

#include "client/kvctl/os/removal_on_signal.h"
#include "common/file/atomic_file.h"

namespace starling {

inline constexpr std::string_view partial_ending = ".partial";
[[nodiscard]] std::string partial_name(const std::string& path);

// Without `finish` the destructor or Ctrl-C removes the file. An earlier one of that name stays.
class PartialFile {
 public:
  // The error is an `errno`; EEXIST if another process writes a file of this name.
  [[nodiscard]] static std::expected<PartialFile, int> create(const std::string& path, mode_t mode);

  [[nodiscard]] const std::string& path() const { return file_.path(); }
  [[nodiscard]] int descriptor() const { return file_.descriptor(); }
  // Syncs the file and gives it its name. Sets `errno` if it fails.
  [[nodiscard]] bool finish();

 private:
  explicit PartialFile(AtomicFile file)
      : file_(std::move(file)), removal_(std::make_unique<RemovalOnSignal>(partial_name(path()))) {}

  AtomicFile file_;
  std::unique_ptr<RemovalOnSignal> removal_;
};

}  // namespace starling
