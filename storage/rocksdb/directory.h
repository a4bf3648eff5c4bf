// The data directory: it checks the owner and the format, and locks the directory.
#pragma once

#include <atomic>
#include <filesystem>
#include <memory>

#include "storage/disk/small_file.h"
#include "storage/store.h"

namespace starling {

// The versions of the directory that this program reads. A new directory has the first one, so that
// older programs read it as long as it has nothing that they do not know.
inline constexpr unsigned first_directory_format = 1;
inline constexpr unsigned directory_format_version = key_row_format;

// An open data directory. It is locked against other processes until this object is destroyed.
// Invariant: FORMAT names this product and a known version, and incoming/ is empty at open.
class Directory {
 public:
  // Creates the directory if its parent exists. Changes nothing in a directory of another program.
  [[nodiscard]] static StoreResult<Directory> open(const std::filesystem::path& path);

  [[nodiscard]] unsigned format() const { return *format_; }  // on any thread
  // Does nothing if the directory has this format or a later one.
  [[nodiscard]] StoreResult<void> raise_format(unsigned format);

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }
  [[nodiscard]] std::filesystem::path log() const { return path_ / "log"; }
  [[nodiscard]] std::filesystem::path state() const { return path_ / "state"; }
  [[nodiscard]] std::filesystem::path incoming() const { return path_ / "incoming"; }
  [[nodiscard]] std::filesystem::path facts() const { return path_ / "facts"; }
  [[nodiscard]] std::filesystem::path outside() const { return path_ / "outside"; }
  [[nodiscard]] std::filesystem::path ballast() const { return path_ / "ballast"; }

 private:
  Directory(std::filesystem::path path, FileDescriptor lock, unsigned format)
      : path_(std::move(path)),
        lock_(std::move(lock)),
        format_(std::make_unique<std::atomic<unsigned>>(format)) {}

  std::filesystem::path path_;
  FileDescriptor lock_;
  std::unique_ptr<std::atomic<unsigned>> format_;
};

}  // namespace starling
