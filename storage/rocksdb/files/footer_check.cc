#include "storage/rocksdb/files/footer_check.h"

#include <array>
#include <bit>
#include <cstdint>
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

class FooterCheck final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "FooterCheck"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    const auto opened = target()->NewRandomAccessFile(path, options, file, debug);
    return opened.ok() && path.ends_with(".sst") ? check(path, **file) : opened;
  }

 private:
  rocksdb::IOStatus check(const std::string& path, const rocksdb::FSRandomAccessFile& file) {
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

std::shared_ptr<rocksdb::FileSystem> with_footer_check(
    const std::shared_ptr<rocksdb::FileSystem>& base) {
  return std::make_shared<FooterCheck>(base);
}

}  // namespace starling
