// Deletes of many keys: FLUSHALL, slots that have left, and keys that a new full copy lacks.
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/redis/replication/slot_imports.h"
#include "client/kvctl/follow/change_applier.h"

namespace starling::cli {
namespace {

constexpr std::uint32_t last_source_database = 1'000'000;  // that --db may name

constexpr std::int64_t keys_a_page = 1000;

Result<Page> page_of_keys(Client& client, std::uint8_t db, const std::string& cursor) {
  return client.call<Page>(
      {.code = CommandCode::scan, .db = db, .key = {}, .args = {cursor}, .number = keys_a_page});
}

}  // namespace

// A flush in a file may be years old, so it deletes only the keys that came from the file.
bool ChangeApplier::flush_databases(std::optional<std::uint32_t> db) {
  return options_.replaces ? delete_own_keys(db) : empty(db);
}

// Keys that have moved to another master are deleted only if they came from this one.
bool ChangeApplier::empty_slots(const std::vector<std::string>& words, bool have_moved) {
  migration::SlotSet slots = migration::flushed_slots(words);
  if (have_moved && options_.trimmed_slots) {
    slots = options_.trimmed_slots(slots);
  }
  if (slots.none()) {
    return end_change();
  }
  const bool spares_others = have_moved || options_.replaces;
  return empty(std::nullopt, [&](std::uint8_t db, const std::string& key) {
    return slots[migration::slot_of(key)] &&
           (!spares_others || known_.contains(migration::hash_of(db, key)));
  });
}

bool ChangeApplier::holds(std::uint32_t db, const std::string& key) const {
  return !options_.holds || options_.holds({db, key});
}

bool ChangeApplier::empty(std::optional<std::uint32_t> db, const Choice& is_chosen) {
  end_unit();
  if (!flush(true)) {
    return false;
  }
  for (std::uint32_t one = db.value_or(0); one <= db.value_or(last_source_database); ++one) {
    const auto target = selection_.target(one);
    if (!selection_.wants(one) || !target) {
      continue;
    }
    if (!is_chosen) {
      expiries_.forget_database(one);
    }
    if (!options_.is_dry && !delete_keys(*target, [&](const std::string& key) {
          return (!is_chosen || is_chosen(*target, key)) && holds(one, key) &&
                 !is_ahead(*target, key);
        })) {
      return false;
    }
    std::erase_if(ahead_, [&](const auto& key) {
      return key.second.db == *target && key.second.until == unknown_value &&
             (!is_chosen || is_chosen(*target, key.second.key));
    });
  }
  ++changes_;
  applied_ = at_.offset - 1;
  return true;
}

bool ChangeApplier::delete_own_keys(std::optional<std::uint32_t> db) {
  return empty(db, [this](std::uint8_t target, const std::string& key) {
    return known_.contains(migration::hash_of(target, key));
  });
}

std::optional<std::uint64_t> ChangeApplier::count_own_keys() {
  std::uint64_t pages_left = options_.is_dry ? 0 : 100 + 4 * known_.size() / keys_a_page;
  std::uint64_t count = 0;
  for (const std::uint8_t db : filled_) {
    std::string cursor;
    do {
      auto page = pages_left-- > 0 ? page_of_keys(client_, db, cursor) : std::unexpected(Error());
      if (!page) {
        return std::nullopt;
      }
      for (const std::string& key : page->items) {
        count += selection_.matches(key) ? known_.count(migration::hash_of(db, key)) : 0;
      }
      cursor = std::move(page->cursor);
    } while (!cursor.empty());
  }
  return count;
}

bool ChangeApplier::delete_missing_if(const std::function<bool()>& is_gone) {
  for (std::uint32_t one = 0; one <= last_source_database && !missing_.empty(); ++one) {
    const auto target = selection_.target(one);
    if (selection_.wants(one) && target && !delete_keys(*target, [&](const std::string& key) {
          return missing_.contains(migration::hash_of(*target, key)) && holds(one, key) &&
                 is_gone();
        })) {
      return false;
    }
  }
  return true;
}

bool ChangeApplier::delete_missing_keys(const std::string& stream) {
  std::erase_if(missing_, [this](std::uint64_t key) { return known_.contains(key); });
  constexpr std::size_t gone_per_kept = 9;
  const std::size_t most_gone = stream == at_.stream ? SIZE_MAX : known_.size() * gone_per_kept;
  std::size_t count = 0;
  const auto only_count = [&] {
    ++count;
    return false;
  };
  if (missing_.size() > most_gone && delete_missing_if(only_count) && count > most_gone) {
    failure_ = import_failure(
        fmt::format("import: the new copy of the source has {} keys, and lacks {} that it had; the "
                    "server may have restarted without its data, so they stay here",
                    known_.size(), count),
        "run the same command again to follow the server as it is now; if the keys were deleted "
        "on purpose, delete them here first");
  }
  const bool is_done = !failure_ && delete_missing_if([] { return true; });
  missing_.clear();
  return is_done;
}

bool ChangeApplier::delete_keys(std::uint8_t db,
                                const std::function<bool(const std::string& key)>& is_gone) {
  std::string cursor;
  do {
    auto page = page_of_keys(client_, db, cursor);
    std::vector<Command> deletes;
    for (std::string& key : page ? page->items : std::vector<std::string>()) {
      if (selection_.matches(key) && is_gone(key)) {
        deletes.push_back({.code = CommandCode::del, .db = db, .key = std::move(key)});
      }
    }
    const auto reply =
        page && !deletes.empty() ? execute_fenced(std::move(deletes)) : Result<Reply>(Reply{});
    if (!page || !reply) {
      return fail(page ? reply.error() : page.error(), {Unit()});
    }
    cursor = std::move(page->cursor);
  } while (!cursor.empty());
  return true;
}

}  // namespace starling::cli
