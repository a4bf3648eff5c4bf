#include "client/kvctl/feed/adoption.h"

#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "client/kvctl/feed/change_copier.h"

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
  const auto replies = edge.run(commands);
  if (!replies) {
    return std::unexpected(replies.error());
  }
  RefusedKeys refused;
  for (std::size_t i = 0; i < commands.size(); i += 2) {
    if (const auto& copied = (*replies)[i]; !copied) {
      refused.emplace(commands[i][1], "COPY: " + copied.error().message);
    }
  }
  return refused;
}

}  // namespace

Result<RefusedKeys> adopt_missing_keys(MirrorSide& hub, MirrorSide& edge, MirrorLink& link,
                                       StoredMirrorState& state) {
  CopySides sides{hub, edge, link, CopyMode::complete};
  do {
    state->copy_cursor = hub.cursor();
    const auto stored = state.store();
    auto changes = stored ? hub.next() : std::unexpected(stored.error());
    if (!changes) {
      return std::unexpected(changes.error());
    }
    std::set<std::string> keys;
    for (const KeyChange& change : *changes) {
      if (change.kind != KeyChange::Kind::set) {
        keys.insert(change.key);
      }
    }
    const auto copied = copy_changes(sides, std::move(*changes), keys);
    auto refused = copied ? copy_keys(sides, keys) : std::unexpected(copied.error());
    if (!refused || !refused->empty()) {
      return refused;
    }
    sides.written_keys.clear();
  } while (hub.is_scanning());
  return {};
}

Result<RefusedKeys> adopt_later_uploads(MirrorSide& hub, MirrorSide& edge, MirrorLink& link,
                                        const std::string& kept_prefix) {
  for (CopySides sides{hub, edge, link}; !hub.is_caught_up(); sides.written_keys.clear()) {
    auto changes = hub.next();
    if (!changes && link.may_retry(changes.error())) {
      continue;
    }
    auto refused =
        changes ? keep_values(edge, *changes, kept_prefix) : std::unexpected(changes.error());
    if (!refused || !refused->empty()) {
      return refused;
    }
    std::set<std::string> keys;
    const auto copied = copy_changes(sides, std::move(*changes), keys);
    refused = copied ? copy_keys(sides, keys) : std::unexpected(copied.error());
    if (!refused || !refused->empty()) {
      return refused;
    }
  }
  return {};
}

}  // namespace starling::cli
