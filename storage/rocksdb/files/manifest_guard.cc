#include "storage/rocksdb/files/manifest_guard.h"

#include <filesystem>
#include <string>
#include <system_error>

#include "storage/disk/small_file.h"

namespace starling {
namespace {

bool may_be_current_manifest(const std::filesystem::path& file) {
  const std::string name = file.filename();
  if (!name.starts_with("MANIFEST-")) {
    return false;
  }
  const std::filesystem::path current = file.parent_path() / "CURRENT";
  const auto text = read_small_file(current);
  std::error_code error;
  return text ? *text == name + '\n' : std::filesystem::exists(current, error) || error;
}

class ManifestGuard final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "ManifestGuard"; }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    return may_be_current_manifest(path)
               ? rocksdb::IOStatus::Busy("CURRENT may name this file", path)
               : target()->DeleteFile(path, options, debug);
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_manifest_guard(
    const std::shared_ptr<rocksdb::FileSystem>& base) {
  return std::make_shared<ManifestGuard>(base);
}

}  // namespace starling
