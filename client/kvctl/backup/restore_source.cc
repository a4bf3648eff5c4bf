#include "client/kvctl/backup/restore_source.h"

#include <numeric>

#include "client/kvctl/backup/manifest.h"
#include "client/kvctl/base/mirror_keys.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/follow/follow_notes.h"
#include "common/try.h"
#include "crdt/cell_key.h"
#include "crdt/internal_db.h"

namespace starling::backup {

bool RestoreFilter::wants(const ObjectRecord& record) const {
  // An old place would make `import --follow` repeat changes that the keys have already.
  if ((db && record.db != *db) || cli::is_follow_note(record.db, record.key)) {
    return false;
  }
  if (skips_upload_states && cli::is_upload_state(record.key)) {
    return false;
  }
  return !keys || (!is_internal(record.db, record.key) && keys->matches(record.key));
}

FileResult<RestoreSource> RestoreSource::open(Backup backup, RestoreFilter filter) {
  auto slots = TRY(slots_of(backup.file()));
  filter.skips_upload_states = backup.index().is_of_corrupt_node;
  RestoreSource source(std::move(backup), std::move(filter), std::move(slots));
  TRY(source.check());
  return source;
}

void RestoreSource::count(const ObjectRecord& record, std::string_view bytes) {
  const bool is_of_cluster = is_internal(record.db, record.key);
  if (filter_.wants(record) && (is_of_cluster || slots_.has_key(record.key))) {
    is_empty_ = false;
    if (is_of_cluster) {
      cluster_records_.emplace_back(bytes);
    }
  }
}

// Also finds the blocks that continue with the last key of the block before.
FileResult<void> RestoreSource::check() {
  const std::vector<IndexEntry>& blocks = backup_.index().blocks;
  cli::Progress progress(backup_.index().keys(), cli::Progress::Unit::keys);
  std::uint64_t keys = 0;
  std::string last;
  for (std::size_t i = 0; i < blocks.size(); ++i) {
    const std::string before = last;
    bool is_first = true;
    TRY(read_block(backup_, blocks[i], [&](const ObjectRecord& record, std::string_view bytes) {
      count(record, bytes);
      last.assign(1, static_cast<char>(record.db)).append(record.key);
      if (std::exchange(is_first, false) && last != before) {
        begins_.push_back(i);
      }
      return true;
    }));
    keys += blocks[i].head.keys;
    progress.show(keys, keys, "checks");
  }
  return {};
}

// Blocks are in the order of key hashes. Keys that come in this order fill one place of the
// node's table of objects after the other, and take it ten times as long. So the blocks are taken
// from everywhere in turn, and each time a quarter of their keys. The parts of a key stay in
// order.
FileResult<void> RestoreSource::read(const shard::Slots& slots, std::string_view doing,
                                     const UseRecord& use) const {
  const shard::Slots wanted = slots & slots_;
  constexpr std::uint64_t passes = 4;
  const std::vector<IndexEntry>& blocks = backup_.index().blocks;
  const std::size_t count = begins_.size();
  std::size_t step = count * 618 / 1000 + 1;  // the golden ratio spreads them evenly
  while (std::gcd(step, count) > 1) {
    ++step;
  }
  cli::Progress progress(backup_.index().keys(), cli::Progress::Unit::keys);
  std::uint64_t keys = 0;
  for (std::size_t i = 0; i < count * passes; ++i) {
    const std::uint64_t pass = i / count;
    const std::size_t unit = i % count * step % count;
    const std::size_t end = unit + 1 == count ? blocks.size() : begins_[unit + 1];
    for (std::size_t block = begins_[unit]; block < end; ++block) {
      const auto resumes = read_block(
          backup_, blocks[block], [&](const ObjectRecord& record, std::string_view bytes) {
            return hash_key(record.db, record.key) % passes != pass ||
                   is_internal(record.db, record.key) || !wanted.has_key(record.key) ||
                   !filter_.wants(record) || use(record, bytes);
          });
      if (!resumes || !*resumes) {
        return resumes ? FileResult<void>() : std::unexpected(resumes.error());
      }
      keys += blocks[block].head.keys;
      progress.show(keys / passes, keys / passes, doing);
    }
  }
  return {};
}

}  // namespace starling::backup
