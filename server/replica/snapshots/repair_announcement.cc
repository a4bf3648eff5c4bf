#include "server/replica/snapshots/repair_announcement.h"

#include <string>
#include <utility>

#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "server/replica/base/facts.h"

namespace starling::replica {

RepairAnnouncement::RepairAnnouncement(const Store& store, Group& group)
    : group_(group),
      is_due_(!store.get_fact(fact_repaired).value_or(std::nullopt).value_or("").empty() &&
              !mutant("restart_keeps_cursors")) {}

void RepairAnnouncement::require(Effects& effects) {
  unsynced_.reset();
  if (!mutant("repair_keeps_cursors") && !std::exchange(is_due_, true)) {
    effects.facts.push_back({std::string(fact_repaired), "1"});
  }
}

void RepairAnnouncement::write_if_due(Effects& effects, Now now) {
  if (is_due_ && !group_.full() &&
      group_.locks().allows(internal_db, scripts_key, KeyLocks::Use::write) &&
      group_.run([](Transaction& transaction) { transaction.remove(repair_cell()); },
                 group_.stamp_ms(now), group_.deadline_clocks().now_ms(now))) {
    is_due_ = false;
    unsynced_ = group_.applied();
  }
  if (unsynced_ && unsynced_->leq(group_.durable())) {
    unsynced_.reset();
    effects.facts.push_back({std::string(fact_repaired), ""});
  }
}

}  // namespace starling::replica
