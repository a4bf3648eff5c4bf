#include "storage/disk/scratch_folder.h"

#include <cstdlib>
#include <string>
#include <system_error>

#include "storage/disk/errors.h"

namespace starling {

StoreResult<ScratchFolder> ScratchFolder::make(const std::filesystem::path& parent) {
  std::string path = parent / "new-XXXXXX";
  if (::mkdtemp(path.data()) == nullptr) {
    return std::unexpected(error_from_errno("making a folder in", parent));
  }
  return ScratchFolder(path);
}

ScratchFolder::~ScratchFolder() {
  if (!path_.empty()) {
    std::error_code ignored;  // the next open of the store empties incoming/
    std::filesystem::remove_all(path_, ignored);
  }
}

}  // namespace starling
