// Kills of a whole object, of a database, or of everything (R3.6).
#pragma once

#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "server/replica/memtable/cells/cell_op.h"

namespace starling::replica {

class MemTable;

// Kills the registers in memory. If the disk may have others, a range tombstone hides them until
// the next checkpoint. Counter cells stay until a reset names them.
void kill_scope(MemTable& table, ScopeLevel level, const ObjectKey& scope,
                const OpContext& context);

}  // namespace starling::replica
