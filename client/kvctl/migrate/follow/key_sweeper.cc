#include "client/kvctl/migrate/follow/key_sweeper.h"

#include <cstddef>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/migrate/load/import_messages.h"
#include "client/kvctl/redis/replication/slot_imports.h"
#include "common/try.h"

namespace starling::cli {
namespace {

constexpr std::uint32_t last_source_database = 1'000'000;  // that --db may name
constexpr std::int64_t keys_per_page = 1000;

// Passes pages of keys to `visit`. Returns false as soon as `visit` does.
Result<bool> scan_pages(Client& client, std::uint8_t db, std::int64_t limit,
                        const std::function<bool(const Page&)>& visit) {
  std::string cursor;
  do {
    auto page = TRY(client.call<Page>(
        {.code = CommandCode::scan, .db = db, .args = {cursor}, .number = limit}));
    if (!visit(page)) {
      return false;
    }
    cursor = std::move(page.cursor);
  } while (!cursor.empty());
  return true;
}

}  // namespace

// A flush takes many entries. The resume point stays before it until the last one.
Applied KeySweeper::flush(migration::ChangeKind kind, const migration::Args& args) {
  using migration::ChangeKind;
  TRY(sender_.drain_earlier_changes());
  if (!context_.options.replaces && kind != ChangeKind::trim_slots) {
    print_import_note(
        "the source was flushed: deleting the selected keys here, also those that only Starling "
        "has");
  }
  TRY(kind == ChangeKind::flush       ? flush_databases(sender_.position().db)
      : kind == ChangeKind::flush_all ? flush_databases(std::nullopt)
                                      : flush_slots(args, kind == ChangeKind::trim_slots));
  return sender_.commit();
}

// A flush in a file may be years old, so it deletes only the keys that came from the file.
Applied KeySweeper::flush_databases(std::optional<std::uint32_t> db) {
  return context_.options.replaces ? delete_imported(db) : flush_keys(db, {});
}

// Keys that have moved to another master are deleted only if they came from this one.
Applied KeySweeper::flush_slots(const migration::Args& args, bool have_moved) {
  migration::SlotSet slots = migration::flushed_slots(args);
  if (have_moved && context_.options.trimmed_slots) {
    slots = context_.options.trimmed_slots(slots);
  }
  if (slots.none()) {
    return {};
  }
  const bool spares_others = have_moved || context_.options.replaces;
  return flush_keys(std::nullopt, [&](std::uint8_t target, const std::string& key) {
    return slots[resp::key_slot(key)] && (!spares_others || keys_.imported.contains(target, key));
  });
}

Applied KeySweeper::delete_imported(std::optional<std::uint32_t> db) {
  return flush_keys(db, [this](std::uint8_t target, const std::string& key) {
    return keys_.imported.contains(target, key);
  });
}

// An empty `is_chosen` chooses all keys.
Applied KeySweeper::flush_keys(std::optional<std::uint32_t> db, const Choice& is_chosen) {
  TRY(sender_.drain());
  const Choice is_flushed = [&](std::uint8_t target, const std::string& key) {
    return (!is_chosen || is_chosen(target, key)) &&
           keys_.ahead.find(target, key, sender_.change_end()) == nullptr;
  };
  for (std::uint32_t one = db.value_or(0); one <= db.value_or(last_source_database); ++one) {
    const auto target = context_.selection.target(one);
    if (!context_.selection.wants(one) || !target) {
      continue;
    }
    if (!is_chosen) {
      ttls_.expiries().forget_database(one);
    }
    TRY(delete_keys(one, is_flushed));
    std::erase_if(keys_.ahead.by_hash, [&](const auto& key) {
      return key.second.db == *target && key.second.is_unknown() &&
             (!is_chosen || is_chosen(*target, key.second.key));
    });
  }
  ++flushes_;
  return {};
}

Applied KeySweeper::replace_imported(const std::string& stream, const Load& load) {
  stale_.merge(std::exchange(keys_.imported.hashes, {}));
  keys_.ahead = {};
  ttls_.clear();
  if (auto loaded = load(); !loaded) {
    return loaded;  // the next attempt needs `stale_`
  }
  std::erase_if(stale_, [this](std::uint64_t key) { return keys_.imported.hashes.contains(key); });
  const auto checked = stream == sender_.position().stream ? Applied() : check_loss();
  auto done = checked ? delete_stale_if([] { return true; }) : checked;
  stale_.clear();
  return done;
}

Applied KeySweeper::check_loss() {
  constexpr std::size_t max_lost_per_kept = 9;
  const std::size_t kept = keys_.imported.hashes.size();
  if (stale_.size() <= kept * max_lost_per_kept) {
    return {};
  }
  std::size_t lost = 0;
  auto counted = delete_stale_if([&] {
    ++lost;
    return false;
  });
  if (!counted || lost <= kept * max_lost_per_kept) {
    return counted;
  }
  return std::unexpected(import_failure(
      fmt::format("import: the new copy of the source has {} keys, and lacks {} that it had; the "
                  "server may have restarted without its data, so they stay here",
                  kept, lost),
      "run the same command again to follow the server as it is now; if the keys were deleted "
      "on purpose, delete them here first"));
}

Applied KeySweeper::delete_stale_if(const std::function<bool()>& is_chosen) {
  const Choice is_stale = [&](std::uint8_t target, const std::string& key) {
    return stale_.contains(migration::hash_of(target, key)) && is_chosen();
  };
  for (std::uint32_t db = 0; db <= last_source_database && !stale_.empty(); ++db) {
    TRY(delete_keys(db, is_stale));
  }
  return {};
}

// Spares keys outside the selection, and those of other masters.
Applied KeySweeper::delete_keys(std::uint32_t db, const Choice& is_chosen) {
  const auto target = context_.selection.target(db);
  if (!target || !context_.selection.wants(db) || context_.options.is_dry) {
    return {};
  }
  const auto& holds = context_.options.holds;
  Applied done;
  const auto scanned = scan_pages(context_.client, *target, keys_per_page, [&](const Page& page) {
    std::vector<Command> deletes;
    for (const std::string& key : page.items) {
      if (context_.selection.matches(key) && (!holds || holds({db, key})) &&
          is_chosen(*target, key)) {
        deletes.push_back({.code = CommandCode::del, .db = *target, .key = key});
      }
    }
    done = deletes.empty() ? Applied() : resume_.write_fenced(std::move(deletes));
    return done.has_value();
  });
  return scanned ? done : resume_.failure(scanned.error());
}

std::optional<std::uint64_t> KeySweeper::count_imported() const {
  std::uint64_t pages_left = 100 + 4 * keys_.imported.hashes.size() / keys_per_page;
  std::uint64_t count = 0;
  for (const std::uint8_t db : keys_.imported.databases) {
    const auto add = [&](const Page& page) {
      for (const std::string& key : page.items) {
        count += context_.selection.matches(key) && keys_.imported.contains(db, key) ? 1U : 0U;
      }
      return pages_left-- > 0;
    };
    if (context_.options.is_dry ||
        !scan_pages(context_.client, db, keys_per_page, add).value_or(false)) {
      return std::nullopt;
    }
  }
  return count;
}

Result<bool> KeySweeper::is_emptied() const {
  for (const std::uint8_t db : keys_.imported.databases) {
    auto is_empty =
        scan_pages(context_.client, db, 1, [](const Page& page) { return page.items.empty(); });
    if (!is_empty || !*is_empty) {
      return is_empty;
    }
  }
  return !keys_.imported.databases.empty();
}

}  // namespace starling::cli
