// The blocks and the index of a backup while it is written.
#pragma once

#include <cstdint>
#include <string_view>
#include <unordered_map>

#include "client/kvctl/backup/backup_file.h"

namespace starling::backup {

// Stores references.
class NewBackup {
 public:
  // `earlier` is null for a full backup.
  NewBackup(BackupWriter& writer, const BackupFile* earlier);

  // Each gives the entry for Index::blocks, which the caller puts in order.
  [[nodiscard]] FileResult<IndexEntry> store(const BlockHead& head, std::string_view block);
  [[nodiscard]] IndexEntry reuse(const IndexEntry& of_earlier);

  [[nodiscard]] Index& index() { return index_; }

 private:
  BackupWriter& writer_;
  const BackupFile* earlier_;
  Index index_;
  // The number of each needed file in the new index, by its number in the earlier one.
  std::unordered_map<std::uint64_t, std::uint64_t> numbers_;
};

}  // namespace starling::backup
