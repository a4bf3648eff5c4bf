#include "client/kvctl/os/partial_file.h"

#include <cerrno>
#include <filesystem>

namespace starling {

std::string partial_name(const std::string& path) {
  const std::filesystem::path whole(path);
  return whole.parent_path() / ("." + whole.filename().string() + std::string(partial_ending));
}

std::expected<PartialFile, int> PartialFile::create(const std::string& path, mode_t mode) {
  auto file = AtomicFile::create(path, partial_name(path), mode);
  if (!file) {
    return std::unexpected(file.error().value());
  }
  return PartialFile(std::move(*file));
}

bool PartialFile::finish() {
  if (const auto done = file_.commit(); !done) {
    errno = done.error().value();
    return false;
  }
  removal_.reset();  // the partial name is free for others
  return true;
}

}  // namespace starling
