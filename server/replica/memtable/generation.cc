#include "server/replica/memtable/generation.h"

namespace starling::replica {
namespace {

// The change of the number of keys by this object; 0 while it is unknown.
std::int64_t difference(const ObjectChanges& object) {
  return object.existence_is_open() ? 0 : change_of(object.existed, object.exists);
}

}  // namespace

void Generation::note_existence(ObjectChanges& object, Presence existed, Presence exists) {
  KeyChange& change = keys[object.entry->db()];
  change.sum -= difference(object);
  object.existed = existed;
  object.exists = exists;
  change.sum += difference(object);
  if (object.existence_is_open() && !object.is_listed) {
    object.is_listed = true;
    change.open.push_back(&object);
  }
}

}  // namespace starling::replica
