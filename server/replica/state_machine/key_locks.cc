#include "server/replica/state_machine/key_locks.h"

#include <variant>

#include "crdt/internal_db.h"
#include "crdt/mutants.h"

namespace starling::replica {

bool KeyLocks::allow(const Entry& entry) const {
  return !any() || mutant("locks_ignored") || std::ranges::none_of(entry.ops, [&](const Op& op) {
    const auto* kill = std::get_if<Kill>(&op.change);
    const auto& [db, key] = op.key.object;
    // A split or a rule of strong keys would refuse the later parts of a long command.
    const bool may_move_keys =
        db == internal_db &&
        ((key.view() == shard_key && !mutant("plan_passes_long_command")) ||
         (key.view() == strong_settings_key && !mutant("rule_passes_long_command")));
    return (kill != nullptr && kill->level != ScopeLevel::key) || may_move_keys ||
           !allows(db, key, Use::write);
  });
}

void KeyLocks::set_entries_wait(bool wait) {
  releases_ += entries_wait_ && !wait ? 1 : 0;
  entries_wait_ = wait && !mutant("entries_starve");
}

void LockWait::block(KeyLocks& locks) {
  if (std::exchange(locks_, &locks) == nullptr) {
    ++locks.blocked_;
  }
}

bool LockWait::enqueue(KeyLocks& locks) {
  if (ticket_ == 0) {
    leave();
    locks_ = &locks;
    ticket_ = ++locks.last_ticket_;
    locks.queue_.insert(ticket_);
  }
  return !locks.entries_wait_ && (locks.blocked_ == 0 || mutant("writers_starve")) &&
         (*locks.queue_.begin() == ticket_ || mutant("long_commands_overtake"));
}

void LockWait::remove() {
  KeyLocks& locks = *std::exchange(locks_, nullptr);
  locks.blocked_ -= ticket_ == 0 ? 1 : 0;
  locks.queue_.erase(std::exchange(ticket_, 0));
  locks.releases_ += locks.blocked_ == 0 && !locks.queue_.empty() ? 1 : 0;
}

}  // namespace starling::replica
