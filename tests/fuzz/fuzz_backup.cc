// Reads any bytes as a backup. The first byte chooses the decoder, because checksums would stop
// nearly all changed files at once.
#include <memory>
#include <string>
#include <string_view>

#include "client/kvctl/backup/backup_file.h"
#include "client/kvctl/backup/format.h"
#include "crdt/object_record.h"
#include "tests/fuzz/fuzz.h"

namespace {

using namespace starling;
using fuzz::require;

class FileInMemory final : public starling::backup::ByteSource {
 public:
  explicit FileInMemory(std::string_view bytes) : bytes_(bytes) {}
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
  [[nodiscard]] std::string read(std::uint64_t offset, std::uint64_t size) const override {
    return std::string(offset > bytes_.size() ? std::string_view() : bytes_.substr(offset, size));
  }

 private:
  std::string_view bytes_;
};

// A record that decodes has one encoding.
void read_records(std::string_view bytes) {
  while (const auto record = next_record(bytes)) {
    if (const auto decoded = decode_record(*record)) {
      std::string again;
      append_record(again, *decoded);
      require(again.ends_with(*record));
    }
  }
}

void read_file(std::string_view bytes) {
  const auto file = backup::BackupFile::open("fuzzed", std::make_unique<FileInMemory>(bytes));
  if (!file) {
    require(!file.error().what.empty());
    return;
  }
  for (const backup::IndexEntry& entry : file->index().blocks) {
    if (const auto records = file->read(entry); records && entry.file == 0) {
      read_records(*records);
    }
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view input = fuzz::as_bytes(data, size);
  if (input.empty()) {
    return 0;
  }
  const char first = input.front();
  if (first == backup::file_magic.front()) {
    read_file(input);
    return 0;
  }
  input.remove_prefix(1);
  if (first == 'i' || first == 'f') {
    const auto content = first == 'i' ? backup::Content::records : backup::Content::files;
    if (const auto index = backup::decode_index(input, content)) {
      require(backup::decode_index(backup::encode_index(*index), content) == index);
    }
  } else if (first == 'b') {
    if (const auto block = backup::decode_block(input); block && block->head.bytes < (1u << 20)) {
      (void)backup::records_of(*block);
      (void)backup::piece_of(*block);
    }
  } else {
    read_records(input);
  }
  return 0;
}
