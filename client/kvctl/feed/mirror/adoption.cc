#include "client/kvctl/feed/mirror/adoption.h"

#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "client/kvctl/feed/mirror/change_copier.h"
#include "client/kvctl/feed/mirror/named_parts.h"
#include "common/try.h"

namespace starling::cli {
namespace {

// Returns the keys that it cannot copy.
Result<RefusedKeys> keep_values(MirrorSide& edge, const std::vector<KeyChange>& changes,
                                const std::string& kept_prefix) {
  constexpr std::chrono::seconds kept_for = std::chrono::days(7);
  std::set<std::string_view> keys;
  std::vector<RedisCommand> commands;
  for (const KeyChange& change : changes) {
    if (keys.insert(change.key).second) {
      commands.push_back({"COPY", change.key, kept_prefix + change.key});
      commands.push_back(
          {"EXPIRE", kept_prefix + change.key, std::to_string(kept_for.count()), "LT"});
    }
  }
  const auto replies = TRY(edge.run(commands));
  RefusedKeys refused;
  for (std::size_t i = 0; i < commands.size(); i += 2) {
    if (const auto& copied = replies[i]; !copied) {
      refused.emplace(commands[i][1], "COPY: " + copied.error().message);
    }
  }
  return refused;
}

// A `remove` may come before the `put` that kept a key alive. The key is then empty for a moment,
// and loses its TTL.
Result<void> copy_changes_and_ttls(CopySides& sides, std::vector<KeyChange> changes,
                                   std::set<std::string>& whole_keys) {
  std::set<std::string_view> collections;
  std::vector<KeyChange> names;
  for (const KeyChange& change : changes) {
    if ((change.kind == KeyChange::Kind::put || change.kind == KeyChange::Kind::remove) &&
        collections.insert(change.key).second) {
      names.push_back(ttl_change(change.key, std::nullopt));
    }
  }
  TRY(copy_changes(sides, std::move(changes), whole_keys));
  auto ttls = TRY(read_parts(sides.source, names));
  return compare_changes(sides, sides.source, std::move(ttls), whole_keys);
}

}  // namespace

Result<RefusedKeys> adopt_missing_keys(MirrorSide& hub, MirrorSide& edge, MirrorLink& link,
                                       StoredMirrorState& state) {
  CopySides sides{hub, edge, link, CopyMode::complete};
  do {
    state->copy_cursor = hub.cursor();
    TRY(state.store());
    auto changes = TRY(hub.next());
    std::set<std::string> keys;
    for (const KeyChange& change : changes) {
      if (change.kind != KeyChange::Kind::set) {
        keys.insert(change.key);
      }
    }
    TRY(copy_changes(sides, std::move(changes), keys));
    if (auto refused = copy_keys(sides, keys); !refused || !refused->empty()) {
      return refused;
    }
    sides.written_keys.clear();
  } while (hub.is_scanning());
  return {};
}

Result<RefusedKeys> adopt_later_uploads(MirrorSide& hub, MirrorSide& edge, MirrorLink& link,
                                        const std::string& kept_prefix) {
  for (CopySides sides{hub, edge, link}; !hub.is_caught_up(); sides.written_keys.clear()) {
    auto page = hub.next();
    if (!page && link.may_retry(page.error())) {
      continue;
    }
    auto changes = TRY(std::move(page));
    if (auto refused = keep_values(edge, changes, kept_prefix); !refused || !refused->empty()) {
      return refused;
    }
    std::set<std::string> keys;
    TRY(copy_changes_and_ttls(sides, std::move(changes), keys));
    if (auto refused = copy_keys(sides, keys); !refused || !refused->empty()) {
      return refused;
    }
  }
  return {};
}

}  // namespace starling::cli
