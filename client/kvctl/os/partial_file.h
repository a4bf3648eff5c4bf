// A file that gets its name only when all of it is on the disk. Until then it is ".NAME.partial".
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <utility>

#include "client/kvctl/os/removal_on_signal.h"

namespace starling::backup {

inline constexpr std::string_view partial_ending = ".partial";
[[nodiscard]] std::string partial_name(const std::string& path);
// Removes the partial file of a process that was killed. A file that is being written stays.
void remove_if_abandoned(const std::string& partial);

// Without `finish` the destructor or Ctrl-C removes the file. An earlier one of that name stays.
class PartialFile {
 public:
  // The error is an `errno`; EEXIST if another process writes a file of this name.
  [[nodiscard]] static std::expected<PartialFile, int> create(std::string path, mode_t mode);
  PartialFile(PartialFile&& other) noexcept
      : path_(std::move(other.path_)),
        file_(std::exchange(other.file_, -1)),
        removal_(std::move(other.removal_)) {}
  PartialFile& operator=(PartialFile&&) = delete;
  PartialFile(const PartialFile&) = delete;
  PartialFile& operator=(const PartialFile&) = delete;
  ~PartialFile();

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] int descriptor() const { return file_; }
  // Syncs the file and gives it its name. Sets `errno` if it fails.
  [[nodiscard]] bool finish();

 private:
  PartialFile(std::string path, int file)
      : path_(std::move(path)),
        file_(file),
        removal_(std::make_unique<RemovalOnSignal>(partial_name(path_))) {}

  std::string path_;
  int file_;  // locked while it is open
  std::unique_ptr<RemovalOnSignal> removal_;
};

}  // namespace starling::backup
