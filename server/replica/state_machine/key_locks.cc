#include "server/replica/state_machine/key_locks.h"

#include <variant>

#include "crdt/mutants.h"

namespace starling::replica {

bool KeyLocks::allow(const Entry& entry) const {
  return !any() || mutant("locks_ignored") || std::ranges::none_of(entry.ops, [&](const Op& op) {
    const auto* kill = std::get_if<Kill>(&op.change);
    return (kill != nullptr && kill->level != ScopeLevel::key) ||
           !allows(op.key.object.db, op.key.object.key, Use::write);
  });
}

}  // namespace starling::replica
