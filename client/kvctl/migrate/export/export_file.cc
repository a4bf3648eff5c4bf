#include "client/kvctl/migrate/export/export_file.h"

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace starling::cli {
namespace {

bool may_be_replaced(const struct statx& file) {
  return S_ISREG(file.stx_mode) && (file.stx_mode & S_IWUSR) != 0 && file.stx_nlink == 1 &&
         file.stx_uid == ::geteuid() && (file.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0;
}

bool copy_permissions(int file, const struct statx& earlier) {
  return ::fchown(file, earlier.stx_uid, earlier.stx_gid) == 0 &&
         ::fchmod(file, earlier.stx_mode & ACCESSPERMS) == 0;
}

}  // namespace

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
  struct statx earlier{};
  const bool exists =
      ::statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS, &earlier) == 0;
  if (exists ? may_be_replaced(earlier) : errno == ENOENT) {
    auto partial = PartialFile::create(path, exists ? S_IRUSR | S_IWUSR : DEFFILEMODE);
    if (!partial && partial.error() != EACCES && partial.error() != ENAMETOOLONG) {
      errno = partial.error() == EEXIST ? EBUSY : partial.error();
      return false;
    }
    if (partial && (!exists || copy_permissions(partial->descriptor(), earlier))) {
      file_.reset(::fdopen(::dup(partial_.emplace(std::move(*partial)).descriptor()), "wb"));
      return file_ != nullptr;
    }
  }
  in_place_ = path;
  file_.reset(std::fopen(path.c_str(), "ab"));
  return file_ != nullptr;
}

void ExportFile::begin() {
  if (!in_place_.empty()) {
    std::error_code is_pipe;  // which has nothing to cut off
    std::filesystem::resize_file(in_place_, 0, is_pipe);
  }
}

bool ExportFile::write(std::string_view bytes) {
  return std::fwrite(bytes.data(), 1, bytes.size(), file_.get()) == bytes.size();
}

bool ExportFile::finish() {
  return std::fflush(file_.get()) == 0 && (!partial_ || partial_->finish());
}

}  // namespace starling::cli
