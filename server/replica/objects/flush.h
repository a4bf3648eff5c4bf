// FLUSHDB and FLUSHALL (R3.6).
#pragma once

#include <cstdint>

#include "server/replica/objects/transaction.h"

namespace starling::replica {

// These remove everything that the transaction sees, with one kill of the whole scope and one reset
// for each counter in it. Concurrent writes survive. Later commands of the same transaction find
// nothing. The commands read every key to find the counters.
// With many keys the command runs as a long command, where it may. It is refused if it may not, and
// the resets do not fit into one entry. A long command first deletes the keys with counters, in
// many entries. It requires that nobody else writes to the scope meanwhile (KeyLocks).
void kill_database(Transaction& transaction, std::uint8_t db);
void kill_group(Transaction& transaction);
void kill_all_databases_but(Transaction& transaction, std::uint8_t spared);

}  // namespace starling::replica
