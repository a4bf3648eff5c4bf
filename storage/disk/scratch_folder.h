// A temporary folder for one task.
#pragma once

#include <filesystem>
#include <utility>

#include "storage/store.h"

namespace starling {

// The destructor deletes the folder with its content. Each folder has a new name, because another
// thread may still be deleting the one before.
class ScratchFolder {
 public:
  [[nodiscard]] static StoreResult<ScratchFolder> make(const std::filesystem::path& parent);
  ScratchFolder(ScratchFolder&& other) noexcept : path_(std::exchange(other.path_, {})) {}
  ScratchFolder& operator=(ScratchFolder&&) = delete;
  ~ScratchFolder();

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }

 private:
  explicit ScratchFolder(std::filesystem::path path) : path_(std::move(path)) {}

  std::filesystem::path path_;
};

}  // namespace starling
