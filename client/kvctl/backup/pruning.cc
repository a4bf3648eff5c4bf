#include "client/kvctl/backup/pruning.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <ranges>
#include <set>
#include <system_error>

#include <fmt/format.h>

#include "client/kvctl/backup/directory.h"
#include "common/try.h"

namespace starling::backup {
namespace {

bool has_needed_files(const Index& index, const std::vector<ListedBackup>& all) {
  return std::ranges::all_of(index.needs, [&](const NeededFile& needed) {
    const auto found = std::ranges::find(all, needed.name, &ListedBackup::name);
    return found != all.end() && found->index && found->index->id == needed.id;
  });
}

// A backup that lacks a needed file does not count, so that it pushes out no sound one. Nor
// does a backup outside `listed`, if that is given.
std::set<std::string> names_beyond(const std::vector<ListedBackup>& all, const Index& fresh,
                                   std::size_t keep,
                                   const std::optional<std::set<std::string>>& listed) {
  std::set<std::string> names;
  std::size_t kept = 1;  // the fresh one, whatever the clocks said at the time of the others
  for (auto backup = all.rbegin(); backup != all.rend(); ++backup) {
    if (!backup->is_dated || !backup->is_of(fresh.cluster) || backup->index->id == fresh.id) {
      continue;
    }
    if (kept >= keep) {
      names.insert(backup->name);
    } else if (has_needed_files(*backup->index, all) &&
               (!listed || listed->contains(backup->name))) {
      ++kept;
    }
  }
  return names;
}

std::set<std::string> without_needed(const std::set<std::string>& old,
                                     const std::vector<ListedBackup>& all) {
  std::set<std::string> names = old;
  for (const ListedBackup& backup : all) {
    if (backup.index && !old.contains(backup.name)) {
      for (const NeededFile& needed : backup.index->needs) {
        names.erase(needed.name);
      }
    }
  }
  return names;
}

// The backups before the largest and the latest fall to less than half of the keys. A split is
// none.
std::vector<const ListedBackup*> before_falls(const std::vector<ListedBackup>& all,
                                              const Index& fresh) {
  const ListedBackup* before_largest = nullptr;
  const ListedBackup* before_latest = nullptr;
  const ListedBackup* previous = nullptr;
  std::uint64_t largest = 0;
  for (const ListedBackup& backup : all) {
    if (!backup.is_dated || !backup.is_of(fresh.cluster) || !backup.index->key_count ||
        !has_needed_files(*backup.index, all)) {
      continue;
    }
    const std::uint64_t before = previous == nullptr ? 0 : previous->index->key_count.value_or(0);
    const std::uint64_t after = backup.index->key_count.value_or(0);
    if (after < before && before - after > after && previous->index->slots == backup.index->slots) {
      before_latest = previous;
      before_largest = before - after >= largest ? previous : before_largest;
      largest = std::max(largest, before - after);
    }
    previous = &backup;
  }
  return largest == 0 ? std::vector<const ListedBackup*>()
                      : std::vector{before_largest, before_latest};
}

}  // namespace

FileResult<Pruning> delete_old(const std::string& fresh, std::size_t keep,
                               const std::optional<std::set<std::string>>& listed) {
  const auto file = TRY(BackupFile::open(fresh));
  const std::string folder = std::filesystem::path(fresh).parent_path();
  const std::vector<ListedBackup> all = backups_in(folder);
  std::set<std::string> old = names_beyond(all, file.index(), keep, listed);
  Pruning pruning;
  for (const ListedBackup* backup : before_falls(all, file.index())) {
    if (file.index().covers(*backup->index) && old.erase(backup->name) > 0) {
      pruning.before_falls.push_back(backup->path);
    }
  }
  const std::set<std::string> unneeded = without_needed(old, all);
  for (const ListedBackup& backup : all) {
    if (old.contains(backup.name) && !file.index().covers(*backup.index)) {
      old.erase(backup.name);
      if (unneeded.contains(backup.name)) {  // the operator is advised to delete these
        pruning.richer.push_back(backup.path);
      }
    }
  }
  old = without_needed(old, all);
  for (const ListedBackup& backup : all) {
    if (backup.is_dated && !backup.index) {
      pruning.unreadable.push_back(backup.index.error());
    }
  }
  // The newest first: if the command ends in between, no backup lacks a file that it needs.
  for (const ListedBackup& backup : all | std::views::reverse) {
    std::error_code error;
    if (old.contains(backup.name) && std::filesystem::remove(backup.path, error)) {
      ++pruning.deleted;
    } else if (error) {
      return std::unexpected(FileProblem{
          .what = fmt::format("cannot delete {}: {}", backup.path, error.message()),
          .where = backup.path,
          .cause = {},
          .advice = "give this user the permission to delete it, or delete it by hand"});
    }
  }
  return pruning;
}

}  // namespace starling::backup
