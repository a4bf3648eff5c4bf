#include "client/kvctl/backup/new_backup.h"

#include <filesystem>

#include "client/kvctl/os/random_id.h"
#include "common/try.h"

namespace starling::backup {

NewBackup::NewBackup(BackupWriter& writer, const BackupFile* earlier)
    : writer_(writer), earlier_(earlier) {
  index_.id = random_hex_id();
}

FileResult<IndexEntry> NewBackup::store(const BlockHead& head, std::string_view block) {
  const auto place = TRY(writer_.add_block(block));
  return IndexEntry{head, 0, place.offset, place.size};
}

IndexEntry NewBackup::reuse(const IndexEntry& of_earlier) {
  std::uint64_t& number = numbers_[of_earlier.file];
  if (number == 0) {
    const Index& earlier = earlier_->index();
    index_.needs.push_back(
        of_earlier.file == 0
            ? NeededFile{std::filesystem::path(earlier_->path()).filename(), earlier.id}
            : earlier.needs[static_cast<std::size_t>(of_earlier.file - 1)]);
    number = index_.needs.size();
  }
  return {of_earlier.head, number, of_earlier.offset, of_earlier.size};
}

}  // namespace starling::backup
