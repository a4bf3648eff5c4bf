#include "client/kvctl/backup/reading.h"

#include <fmt/format.h>

#include "common/try.h"

namespace starling::backup {

FileResult<bool> read_block(const Backup& backup, const IndexEntry& entry, const UseRecord& use) {
  const auto records = TRY(backup.read(entry));
  std::string_view rest = records;
  while (!rest.empty()) {
    const auto bytes = next_record(rest);
    const auto record = bytes ? decode_record(*bytes) : std::nullopt;
    if (!record) {
      return std::unexpected(FileProblem{
          .what = fmt::format("{} has a record that this kvctl cannot read, in the block at byte "
                              "{}",
                              backup.file().path(), entry.offset),
          .where = backup.file().path(),
          .cause = "a later version has written it",
          .advice = "use a newer kvctl"});
    }
    if (!use(*record, *bytes)) {
      return false;
    }
  }
  return true;
}

std::string bytes_of_record(const ObjectRecord& record) {
  std::string bytes;
  append_record(bytes, record);
  std::string_view rest = bytes;
  return std::string(*next_record(rest));
}

}  // namespace starling::backup
