// The records that a restore takes from one backup.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/backup/reading.h"
#include "common/text/glob.h"
#include "wire/shard/slots.h"

namespace starling::backup {

struct RestoreFilter {
  std::optional<Glob> keys;        // --keys
  std::optional<std::uint8_t> db;  // --db
  bool skips_upload_states = false;

  [[nodiscard]] bool wants(const ObjectRecord& record) const;
};

class RestoreSource {
 public:
  // Reads all of the backup, so that a corrupt one changes nothing.
  [[nodiscard]] static FileResult<RestoreSource> open(Backup backup, RestoreFilter filter);

  [[nodiscard]] const Index& index() const { return backup_.index(); }
  [[nodiscard]] const shard::Slots& slots() const { return slots_; }
  [[nodiscard]] bool is_empty() const { return is_empty_; }
  // Those of scripts, functions and users.
  [[nodiscard]] const std::vector<std::string>& cluster_records() const { return cluster_records_; }
  // Passes the other records of these slots to `use`. `doing` stands in the progress line.
  [[nodiscard]] FileResult<void> read(const shard::Slots& slots, std::string_view doing,
                                      const UseRecord& use) const;

 private:
  RestoreSource(Backup backup, RestoreFilter filter, shard::Slots slots)
      : backup_(std::move(backup)), filter_(std::move(filter)), slots_(std::move(slots)) {}
  [[nodiscard]] FileResult<void> check();
  void count(const ObjectRecord& record, std::string_view bytes);

  Backup backup_;
  RestoreFilter filter_;
  shard::Slots slots_;
  bool is_empty_ = true;
  std::vector<std::size_t> begins_;  // the blocks that begin with another key than the last one
  std::vector<std::string> cluster_records_;
};

}  // namespace starling::backup
