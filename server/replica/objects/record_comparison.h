// Compares a record of a backup with the present value of its key.
#pragma once

#include <map>
#include <string>

#include "crdt/object_record.h"
#include "crdt/types/stream.h"
#include "server/replica/objects/object.h"
#include "wire/restore.h"

namespace starling::replica {

// Requires that the key has the type of the record. Lists are compared index by index.
[[nodiscard]] wire::RecordComparison compare_record(Object& object, const ObjectRecord& record);

// Where an ID has several entries, a backup has them under the next free IDs. Returns the entries
// of the stream in the range of this record, by the IDs that they have in a backup.
[[nodiscard]] std::map<StreamId, std::string> entries_apart(Object& object,
                                                            const ObjectRecord& record);

}  // namespace starling::replica
