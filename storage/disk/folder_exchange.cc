#include "storage/disk/folder_exchange.h"

#include <cerrno>
#include <cstdio>
#include <system_error>
#include <unistd.h>

#include "common/try.h"
#include "storage/disk/errors.h"
#include "storage/disk/small_file.h"

namespace starling {
namespace {

namespace fs = std::filesystem;

fs::path replaced_folder(const fs::path& own) { return own.string() + ".replaced"; }

StoreResult<void> rename_durably(const fs::path& from, const fs::path& to) {
  if (std::rename(from.c_str(), to.c_str()) != 0) {
    return std::unexpected(error_from_errno("renaming", from));
  }
  const auto synced = sync_directory(to.parent_path());
  return synced && from.parent_path() != to.parent_path() ? sync_directory(from.parent_path())
                                                          : synced;
}

}  // namespace

StoreResult<void> exchange_folders(const fs::path& own, const fs::path& other) {
  auto renamed = rename_durably(own, replaced_folder(own));
  renamed = renamed ? rename_durably(other, own) : renamed;  // the commit point
  return renamed ? rename_durably(replaced_folder(own), other) : renamed;
}

StoreResult<void> recover_folder_exchange(const fs::path& own) {
  const fs::path replaced = replaced_folder(own);
  if (::access(replaced.c_str(), F_OK) != 0 && errno == ENOENT) {
    return {};
  }
  if (::access(own.c_str(), F_OK) != 0) {
    return rename_durably(replaced, own);
  }
  TRY(sync_directory(own.parent_path()));
  std::error_code error;
  fs::remove_all(replaced, error);
  if (error) {
    return std::unexpected(
        io_or_no_space(false, "deleting " + replaced.string() + " failed: " + error.message()));
  }
  return {};
}

}  // namespace starling
