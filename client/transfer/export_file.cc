#include "client/transfer/export_file.h"

#include <cerrno>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

namespace starling::cli {

void ExportFile::Close::operator()(std::FILE* file) const {
  if (file != stdout) {
    (void)std::fclose(file);
  }
}

bool ExportFile::open(const std::string& path) {
  if (path == "-") {
    file_.reset(stdout);
    return true;
  }
  struct stat earlier{};
  const bool exists = ::stat(path.c_str(), &earlier) == 0;
  const std::string target = backup::behind_links(path);
  const bool is_descriptor = path.starts_with("/dev/") && !path.starts_with("/dev/shm/");
  if (!exists ||
      (S_ISREG(earlier.st_mode) && !is_descriptor && ::access(path.c_str(), W_OK) == 0)) {
    auto partial = backup::PartialFile::create(target, exists ? S_IRUSR | S_IWUSR : DEFFILEMODE);
    if (partial) {
      const int file = partial_.emplace(std::move(*partial)).descriptor();
      if (exists) {
        [[maybe_unused]] const int only_for_root = ::fchown(file, earlier.st_uid, earlier.st_gid);
        (void)::fchmod(file, earlier.st_mode & ACCESSPERMS);
      }
      file_.reset(::fdopen(::dup(file), "wb"));
      return file_ != nullptr;
    }
    if (partial.error() != EACCES && partial.error() != ENAMETOOLONG) {
      errno = partial.error() == EEXIST ? EBUSY : partial.error();
      return false;
    }
  }
  file_.reset(std::fopen(path.c_str(), "wb"));
  return file_ != nullptr;
}

bool ExportFile::write(std::string_view bytes) {
  return std::fwrite(bytes.data(), 1, bytes.size(), file_.get()) == bytes.size();
}

bool ExportFile::finish() {
  return std::fflush(file_.get()) == 0 && (!partial_ || partial_->finish());
}

}  // namespace starling::cli
