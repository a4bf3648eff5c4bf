#include "server/replica/state_machine/removal_collector.h"

#include <utility>

#include "crdt/mutants.h"
#include "server/replica/objects/types/remove_wins.h"

namespace starling::replica {

void RemovalCollector::begin(StableRemovals found) {
  if (!mutant("removals_stay")) {
    found_ = std::move(found);
  }
  strong_.clear();
}

std::expected<void, wire::Error> RemovalCollector::step(Group& group, const Expiry::Time& time) {
  constexpr std::size_t cells_per_step = 100;
  constexpr std::size_t bytes_per_step = 256u << 10;
  const strong::Settings* const rules = group.strong().rules();
  const auto collect_some = [&](Transaction& transaction) {
    for (std::size_t i = 0;
         i < cells_per_step && transaction.bytes() < bytes_per_step && has_work(); ++i) {
      CellKey tombstone = std::move(found_.cells.back());
      found_.cells.pop_back();
      const ObjectKey& key = tombstone.object;
      if (rules != nullptr && rules->rule_of(key) != nullptr) {
        if (time.leads) {
          strong_.push_back(std::move(tombstone));
        }
      } else if (group.locks().allows(key.db, key.key, KeyLocks::Use::write) &&
                 !group.memtable().backfills().any_of(key)) {
        collect(transaction, tombstone);
      }
    }
  };
  return group.run(collect_some, group.stamp_ms(time.now), time.now_ms);
}

void RemovalCollector::collect_strong(Transaction& batch) {
  const CellKey tombstone = std::move(strong_.back());
  strong_.pop_back();
  collect(batch, tombstone);
}

void RemovalCollector::collect(Transaction& transaction, const CellKey& tombstone) const {
  Object object(transaction, tombstone.object, Object::Fields::named_reads);
  RemoveWins(object, object_type(tombstone.cell.kind()))
      .collect(tombstone.cell.subkey(), found_.stable);
}

}  // namespace starling::replica
