#include "storage/rocksdb/files/file_checks.h"

#include <array>
#include <bit>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include <rocksdb/table.h>

#include "crdt/varint.h"
#include "storage/rocksdb/slice.h"

namespace starling {
namespace {

// checksum type u8 | offset and size of two blocks, varints padded to 40 bytes | version u32,
// little endian | magic u64. The checksums of the two blocks find all other damage.
constexpr std::size_t footer_size = 53;
constexpr std::size_t handles_size = 40;

bool is_plausible_footer(std::string_view footer, std::uint64_t file_size) {
  ByteReader in(footer);
  const bool has_checksums = in.u8() != rocksdb::kNoChecksum;
  ByteReader handles(in.take(handles_size));
  const std::uint32_t version = std::byteswap(in.be<std::uint32_t>());
  const auto next_block_fits = [&] {
    const std::uint64_t offset = handles.varint();
    return offset < file_size && handles.varint() < file_size - offset && handles.ok();
  };
  const bool metaindex_fits = next_block_fits();
  const bool index_fits = next_block_fits();
  return version > table_format_version ||
         (version == table_format_version && has_checksums && metaindex_fits && index_fits);
}

// A MANIFEST consists of blocks. A record, or a part of one, is
// checksum u32 | size u16, little endian | type u8, 1 to 4 | content. Padding is shorter than a
// head.
constexpr std::size_t manifest_block_size = 32 << 10;
constexpr std::uint8_t max_record_type = 4;

// Zeros in the last block are allowed: a power cut may leave them, and RocksDB reads no further.
bool is_plausible_manifest(std::string_view manifest) {
  bool has_seen_zeros = false;
  for (std::size_t at = 0; at < manifest.size(); at += manifest_block_size) {
    for (ByteReader in(manifest.substr(at, manifest_block_size)); !in.at_end();) {
      in.take(sizeof(std::uint32_t));
      const std::uint16_t size = std::byteswap(in.be<std::uint16_t>());
      const std::uint8_t type = in.u8();
      if (type == 0) {
        has_seen_zeros = has_seen_zeros || in.ok();
        break;
      }
      if (has_seen_zeros || type > max_record_type) {
        return false;
      }
      in.take(size);
    }
  }
  return true;
}

class FileChecks final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "FileChecks"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    const auto opened = target()->NewRandomAccessFile(path, options, file, debug);
    return opened.ok() && path.ends_with(".sst") ? check_footer(path, **file) : opened;
  }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override {
    const auto opened = target()->NewSequentialFile(path, options, file, debug);
    const bool is_manifest =
        std::filesystem::path(path).filename().string().starts_with("MANIFEST-");
    return opened.ok() && is_manifest ? check_manifest(path) : opened;
  }

 private:
  rocksdb::IOStatus check_manifest(const std::string& path) {
    std::string manifest;
    const auto status = rocksdb::ReadFileToString(target(), path, &manifest);
    return status.ok() && !is_plausible_manifest(manifest)
               ? rocksdb::IOStatus::Corruption("a record of the MANIFEST is corrupt", path)
               : status;
  }

  rocksdb::IOStatus check_footer(const std::string& path, const rocksdb::FSRandomAccessFile& file) {
    std::uint64_t size = 0;
    std::array<char, footer_size> buffer{};
    rocksdb::Slice footer;
    auto status = GetFileSize(path, rocksdb::IOOptions(), &size, nullptr);
    if (status.ok() && size >= footer_size) {
      status = file.Read(size - footer_size, footer_size, rocksdb::IOOptions(), &footer,
                         buffer.data(), nullptr);
    }
    return !status.ok() || is_plausible_footer(view(footer), size)
               ? status
               : rocksdb::IOStatus::Corruption("the footer of a table is corrupt", path);
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> with_file_checks(
    const std::shared_ptr<rocksdb::FileSystem>& base) {
  return std::make_shared<FileChecks>(base);
}

}  // namespace starling
