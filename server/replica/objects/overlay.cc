#include "server/replica/objects/overlay.h"

namespace starling::replica {
namespace {

// Reads under a kill find nothing without these cells. So a key that is deleted and written again
// and again leaves none behind.
void drop_killed_cells(Overlay::Object& object) {
  std::erase_if(object.cells, [](const auto& cell) { return !is_totals(cell.first.kind()); });
  object.list.reset();
  object.scores.reset();
}

}  // namespace

Overlay::Tables& Overlay::tables() {
  if (empty()) {
    tables_ = std::make_unique<Tables>();
  }
  return *tables_;
}

Overlay::Object* Overlay::search(const ObjectKey& key) const {
  const auto found = tables_->objects.find(key);
  return found == tables_->objects.end() ? nullptr : &found->second;
}

std::vector<ObjectKey> Overlay::keys(std::uint8_t db) const {
  std::vector<ObjectKey> keys;
  if (!empty()) {
    for (const auto& [key, object] : tables_->objects) {
      if (key.db == db) {
        keys.push_back(key);
      }
    }
  }
  return keys;
}

void Overlay::kill(const ObjectKey& key) {
  Object& object = (*this)[key];
  object.killed = true;
  drop_killed_cells(object);
}

void Overlay::kill_all(ScopeLevel level, std::uint8_t db) {
  Tables& all = tables();
  level == ScopeLevel::group ? all.emptied.set() : all.emptied.set(db);
  for (auto& [key, object] : all.objects) {
    if (level == ScopeLevel::group || key.db == db) {
      drop_killed_cells(object);
      object.change = {};
    }
  }
}

}  // namespace starling::replica
