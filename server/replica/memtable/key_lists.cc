#include "server/replica/memtable/key_lists.h"

namespace starling::replica {

void KeyLists::learn(std::uint8_t db, const std::vector<Key>& keys, std::uint64_t to) {
  if (large_[db]) {
    return;
  }
  lists_[db].known_to = to;
  for (const Key& key : keys) {
    if (key.first < to) {
      add(db, key);
    }
  }
}

void KeyLists::wrote(const ObjectKey& object, std::uint64_t key_hash) {
  if (const List* list = find(object.db); list != nullptr && key_hash < list->known_to) {
    add(object.db, {key_hash, object.key});
  }
}

void KeyLists::forget(std::uint8_t db, const Key& key) {
  if (const auto found = lists_.find(db); found != lists_.end()) {
    found->second.keys.erase(key);
  }
}

void KeyLists::add(std::uint8_t db, const Key& key) {
  const auto found = lists_.find(db);
  if (found == lists_.end()) {
    return;  // an earlier key has ended the list
  }
  found->second.keys.insert(key);
  if (found->second.keys.size() > max_keys || key.second.view().size() > longest_key) {
    lists_.erase(found);
    large_.set(db);
  }
}

}  // namespace starling::replica
