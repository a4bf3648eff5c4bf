#include "server/replica/state_machine/observers/watched_keys.h"

#include <variant>

namespace starling::replica {

WatchedKeys::Stamp WatchedKeys::watch(const ObjectKey& key) {
  Watched& watched = keys_[key];
  ++watched.watchers;
  return watched.stamp;
}

void WatchedKeys::unwatch(const ObjectKey& key) {
  const auto found = keys_.find(key);
  if (found != keys_.end() && --found->second.watchers == 0) {
    keys_.erase(found);
  }
}

bool WatchedKeys::changed(const ObjectKey& key, Stamp since, bool existed) const {
  const auto found = keys_.find(key);
  return found == keys_.end() || (existed ? found->second.stamp.writes != since.writes
                                          : found->second.stamp.additions != since.additions);
}

void WatchedKeys::wrote(const Op& op) {
  const auto& [db, key] = op.key.object;
  internal_writes_ += db == internal_db && key.view() != strong_mark_key ? 1 : 0;
  if (keys_.empty()) {
    return;
  }
  if (const auto found = keys_.find(op.key.object); found != keys_.end()) {
    ++found->second.stamp.writes;
    if (std::holds_alternative<Assign>(op.change) || std::holds_alternative<Increment>(op.change)) {
      ++found->second.stamp.additions;
    }
  }
}

void WatchedKeys::emptied(const Op& op, const std::function<bool(const ObjectKey&)>& existed) {
  const bool all = std::get<Kill>(op.change).level == ScopeLevel::group;
  internal_writes_ += all || op.key.object.db == internal_db ? 1 : 0;
  for (auto& [key, watched] : keys_) {
    if ((all || key.db == op.key.object.db) && existed(key)) {
      ++watched.stamp.writes;
    }
  }
}

void WatchedKeys::wrote_everything() {
  ++internal_writes_;
  for (auto& [key, watched] : keys_) {
    ++watched.stamp.writes;
    ++watched.stamp.additions;
  }
}

}  // namespace starling::replica
