#include "storage/disk/errors.h"

#include <cerrno>
#include <system_error>
#include <utility>

#include <fmt/format.h>

namespace starling {

std::string_view restore_advice() {
  return "restore this node from its peers: keep this directory, and start with an empty one and "
         "--join; the cluster then lacks the writes that only this node had; a sole member needs "
         "`kvctl restore` of a backup into an empty directory";
}

std::string_view restore_log_advice() {
  return "restore this node from its peers: keep this directory, and start with an empty one and "
         "--join; the cluster then lacks the writes that only this node had; a sole member can "
         "continue with what is left of the log: --accept-loss";
}

StoreError error_from_errno(std::string_view doing, const std::filesystem::path& path, int error) {
  std::string what =
      fmt::format("{} {} failed: {}", doing, path.string(), std::generic_category().message(error));
  if (error == EFBIG || error == EMFILE) {
    return {StoreError::Code::io, fmt::format("{}; raise the limit of this process (ulimit -{})",
                                              what, error == EFBIG ? 'f' : 'n')};
  }
  return io_or_no_space(error == ENOSPC || error == EDQUOT, std::move(what));
}

StoreError io_or_no_space(bool no_space, std::string what) {
  if (no_space) {
    return {StoreError::Code::no_space,
            std::move(what) + "; free space on this disk and start again"};
  }
  return {StoreError::Code::io,
          std::move(what) + "; check the disk, its permissions and the kernel log"};
}

StoreError corrupted(std::string what) {
  return {StoreError::Code::corruption, std::move(what) + "; the bytes on disk are corrupt"};
}

StoreError refused(std::string message) { return {StoreError::Code::refused, std::move(message)}; }

}  // namespace starling
