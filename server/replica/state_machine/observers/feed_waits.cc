#include "server/replica/state_machine/observers/feed_waits.h"

#include <algorithm>

#include "crdt/internal_db.h"

namespace starling::replica {
namespace {

ScopeLevel level_of(const Op& op) {
  const auto* const kill = std::get_if<Kill>(&op.change);
  return kill != nullptr ? kill->level : ScopeLevel::key;
}

}  // namespace

CellKey repair_cell() { return {{internal_db, scripts_key}, {CellKind::deadline, {}}}; }

bool announces_repair(const Op& op) {
  return op.key.object.db == internal_db && std::holds_alternative<Remove>(op.change) &&
         op.key == repair_cell();
}

bool FeedScope::has(const Op& op) const {
  const ScopeLevel level = level_of(op);
  const ObjectKey& key = op.key.object;
  return level == ScopeLevel::group ||
         (key.db == db && !std::holds_alternative<Seal>(op.change) &&
          (level == ScopeLevel::database || key.key.view().starts_with(prefix)));
}

FeedWaits::Wait::Wait(FeedWaits& waits, std::uint64_t reader, FeedScope scope,
                      std::uint64_t until_us)
    : waits_(waits), reader_(reader), scope_(std::move(scope)), until_us_(until_us) {
  waits_.by_prefix_.emplace(scope_.prefix, this);
  waits_.by_timeout_.emplace(std::pair(until_us_, reader_), this);
  ++waits_.lengths_[scope_.prefix.size()];
}

void FeedWaits::Wait::leave() {
  if (quiet_until_) {
    return;
  }
  const auto [first, last] = waits_.by_prefix_.equal_range(scope_.prefix);
  waits_.by_prefix_.erase(
      std::find_if(first, last, [&](const auto& entry) { return entry.second == this; }));
  waits_.by_timeout_.erase({until_us_, reader_});
  if (--waits_.lengths_[scope_.prefix.size()] == 0) {
    waits_.lengths_.erase(scope_.prefix.size());
  }
}

void FeedWaits::end(Wait& wait, const VersionVector& applied) {
  wait.leave();
  wait.quiet_until_ = applied;
  ended_.push_back(wait.reader_);
}

void FeedWaits::wrote(const Op& op, const VersionVector& applied) {
  if (level_of(op) != ScopeLevel::key || announces_repair(op)) {
    wrote_everything(applied);
    return;
  }
  const std::string_view key = op.key.object.key.view();
  std::vector<Wait*> found;
  for (auto length = lengths_.begin(); length != lengths_.end() && length->first <= key.size();
       ++length) {
    for (auto [at, last] = by_prefix_.equal_range(key.substr(0, length->first)); at != last; ++at) {
      if (at->second->scope_.db == op.key.object.db) {
        found.push_back(at->second);
      }
    }
  }
  for (Wait* wait : found) {
    end(*wait, applied);
  }
}

void FeedWaits::wrote_everything(const VersionVector& applied) {
  while (any()) {
    end(*by_timeout_.begin()->second, applied);
  }
}

std::vector<std::uint64_t> FeedWaits::take_ended(std::uint64_t now_us,
                                                 const VersionVector& applied) {
  while (any() && next_timeout_us() <= now_us) {
    end(*by_timeout_.begin()->second, applied);
  }
  return std::exchange(ended_, {});
}

}  // namespace starling::replica
