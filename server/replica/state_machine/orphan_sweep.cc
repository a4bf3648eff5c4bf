#include "server/replica/state_machine/orphan_sweep.h"

#include "server/replica/objects/types/json.h"
#include "server/replica/state_machine/applied_json_cells.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {
namespace {

// Returns true if the place had no orphans.
bool sweep_place(Transaction& transaction, const CellKey& place) {
  constexpr std::size_t changes_per_entry = 1000;
  JsonCells cells(transaction, place.object);
  json::Reader reader(cells, SIZE_MAX);
  json::Editor editor = cells.editor(reader);
  AppliedJsonCells applied(transaction.memtable(), place.object);
  const auto orphans = json::find_orphans(applied, place.cell.subkey(), changes_per_entry);
  if (applied.has_failed()) {
    return false;  // the children of a head that could not be read only look like orphans
  }
  for (const std::string& name : orphans) {
    if (editor.change_count() < changes_per_entry) {
      editor.remove_orphan(name);
    }
  }
  if (const auto changes = editor.finish()) {
    cells.write(*changes);
    cells.empty(editor.containers_to_empty());
  }
  return orphans.empty();
}

}  // namespace

void OrphanSweep::step(Group& group, Now now, std::int64_t now_ms) {
  constexpr int places_per_step = 16;
  const strong::Settings* const rules = group.strong().rules();
  auto at = places_.lower_bound(next_);
  for (int i = 0; i < places_per_step && at != places_.end() && !group.full(); ++i) {
    const ObjectKey& key = at->object;
    // This node may not write such a key any more.
    bool is_done =
        (rules != nullptr && rules->rule_of(key) != nullptr) || group.shard().has_given_away(key);
    if (!is_done && group.locks().allows(key.db, key.key, KeyLocks::Use::write)) {
      const auto ran = group.run([&](Transaction& tx) { is_done = sweep_place(tx, *at); },
                                 group.stamp_ms(now), now_ms);
      is_done = is_done && ran;
    }
    at = is_done ? places_.erase(at) : std::next(at);
  }
  next_ = at == places_.end() ? CellKey{} : *at;
}

}  // namespace starling::replica
