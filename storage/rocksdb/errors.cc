#include "storage/rocksdb/errors.h"

#include <cerrno>
#include <string>
#include <system_error>
#include <utility>

#include <fmt/format.h>

namespace starling {

StoreError error_from(const rocksdb::Status& status, std::string_view doing) {
  std::string what = fmt::format("{} failed: {}", doing, status.ToString());
  if (status.IsCorruption() || status.IsNotFound()) {
    return corrupted(std::move(what));
  }
  return io_or_no_space(status.IsNoSpace(), std::move(what));
}

bool is_corruption(const rocksdb::Status& status) {
  return status.IsCorruption() || status.IsPathNotFound() ||
         (status.IsIOError() &&
          status.ToString().find(std::generic_category().message(EIO)) != std::string::npos);
}

}  // namespace starling
