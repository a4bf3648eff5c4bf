#include "client/kvctl/migrate/follow/key_refetcher.h"

#include <cstdint>
#include <ranges>
#include <utility>

#include "client/kvctl/redis/replication/key_holders.h"
#include "common/try.h"

namespace starling::cli {

using migration::KeyUse;

constexpr std::string_view expired_early =
    "key that may have expired here before its new deadline arrived";

Applied KeyRefetcher::replace(const migration::Args& args, const std::vector<KeyUse>& uses) {
  for (const KeyUse& use : uses) {
    if (const auto done = refetch(use, args[use.word]); !done) {
      return std::unexpected(done.error().failure);
    }
  }
  return {};
}

std::expected<bool, Failure> KeyRefetcher::replace_if_reviving(const migration::Args& args,
                                                               const std::vector<KeyUse>& uses) {
  if (!ttls_.revives(args, uses, sender_.change_end())) {
    return false;
  }
  // The last key first: RENAME must not lose its source if the destination cannot be read.
  for (const KeyUse& use : std::views::reverse(uses)) {
    if (auto read = refetch_if_permitted(use, args[use.word], expired_early); !read || !*read) {
      return read;
    }
  }
  return true;
}

Applied KeyRefetcher::refetch_overdue() {
  const auto overdue = ttls_.expiries().take_overdue(sender_.applied(), unix_ms());
  return overdue.empty() ? Applied() : refetch_expired_early({overdue.begin(), overdue.end()});
}

Applied KeyRefetcher::refetch_expired() {
  return refetch_expired_early(ttls_.expiries().take_doubtful());
}

Applied KeyRefetcher::refetch_expired_early(const std::vector<migration::KeyName>& keys) {
  for (const auto& [db, key] : keys) {
    TRY(refetch_if_permitted({.db = db}, key, expired_early));
  }
  TRY(sender_.end_change());
  return sender_.drain();
}

Applied KeyRefetcher::refetch_moved(std::vector<migration::KeyName>& keys) {
  std::vector<migration::KeyName> elsewhere;
  for (const migration::KeyName& name : keys) {
    const auto target = context_.target_of(name.db, name.key);
    if (!target) {
      continue;
    }
    ahead_.erase(*target, name.key);  // another master may have written the key since
    const auto read =
        TRY(refetch_if_permitted({.db = name.db}, name.key, migration::doubtful_after_move));
    if (read && ahead_.find(*target, name.key, sender_.change_end()) == nullptr) {
      elsewhere.push_back(name);
    }
    TRY(sender_.end_change());
  }
  keys = std::move(elsewhere);
  return sender_.drain();
}

// No option causes these reads, so the import continues without the permissions, and returns false.
std::expected<bool, Failure> KeyRefetcher::refetch_if_permitted(const KeyUse& use,
                                                                const std::string& key,
                                                                std::string_view why) {
  const auto done = refetch(use, key);
  if (done) {
    return true;
  }
  if (!done.error().is_denied) {
    return std::unexpected(done.error().failure);
  }
  context_.left_out.note_unwritten(
      std::string(why) +
          "; to read it again, the user needs the permissions +select +dump +pttl +multi +exec",
      key);
  return false;
}

std::expected<void, SourceReadError> KeyRefetcher::refetch(const KeyUse& use,
                                                           const std::string& key) {
  const auto target = context_.target_of(use.db, key);
  if (!target || use.kind == KeyUse::Kind::reads) {
    return {};
  }
  const std::uint64_t offset = sender_.change_end();
  const std::uint64_t hash = migration::hash_of(*target, key);
  const bool is_gone = use.kind == KeyUse::Kind::removes || use.kind == KeyUse::Kind::moves;
  if (const auto* ahead = ahead_.find(*target, key, offset)) {
    if (is_gone && ahead->is_unknown()) {
      ahead_.by_hash.erase(hash);
    }
    return {};
  }
  writer_.claim(*target, key);
  ttls_.expiries().forget({use.db, key});
  if (is_gone || !context_.options.read) {
    writer_.erase(*target, key);
    if (!is_gone) {
      ahead_.by_hash[hash] = {.db = *target, .since = offset, .key = key};
    }
    return {};
  }
  auto value = TRY(context_.options.read(use.db, key));
  if (!value) {
    return {};
  }
  ahead_.by_hash[hash] = {.db = *target, .since = offset, .until = value->offset};
  if (migration::Args& args = value->restore; args.empty()) {
    writer_.erase(*target, key);
  } else {
    args.insert(args.begin(), {std::string("RESTORE"), key});
    writer_.restore(use.db, std::move(args));
  }
  return {};
}

}  // namespace starling::cli
