// FLUSHDB and FLUSHALL (R3.6).
#pragma once

#include <cstdint>
#include <optional>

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

// Counters are reset by name, so the delete of a collection with many of them takes several
// entries. Writes the ops of one, and returns the `from` of the next; nullopt if the key is
// deleted.
[[nodiscard]] std::optional<CellName> delete_part(Transaction& transaction, const ObjectKey& key,
                                                  const std::optional<CellName>& from,
                                                  bool expired);

}  // namespace starling::replica
