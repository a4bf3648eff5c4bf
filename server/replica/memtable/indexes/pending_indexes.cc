#include "server/replica/memtable/indexes/pending_indexes.h"

#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

std::size_t bytes_of_name(std::string_view name) {
  constexpr std::size_t node = 160;
  return node + name.size();
}

}  // namespace

void PendingIndex::set(std::string_view subkey, const CellValue& value) {
  if (const auto name = parse_pending_subkey(subkey)) {
    remove(*name);
    if (is_present(value)) {
      add(*name, pending_entry(std::get<DottedCell>(value)).consumer);
    }
  }
}

// Most new IDs are the greatest ones.
void PendingIndex::add(const PendingName& name, std::string consumer) {
  const auto [group, is_new_group] = groups_.try_emplace(std::string(name.group));
  auto& [consumers, owners] = group->second;
  const auto [owner, is_new_owner] = consumers.try_emplace(std::move(consumer));
  owner->second.insert(owner->second.end(), name.id);
  owners.emplace_hint(owners.end(), name.id, owner);
  ++size_;
  name_bytes_ += is_new_group ? bytes_of_name(group->first) : 0;
  name_bytes_ += is_new_owner ? bytes_of_name(owner->first) : 0;
}

void PendingIndex::remove(const PendingName& name) {
  const auto group = groups_.find(name.group);
  if (group == groups_.end()) {
    return;
  }
  auto& [consumers, owners] = group->second;
  const auto entry = owners.extract(name.id);
  if (entry.empty()) {
    return;
  }
  --size_;
  const auto owner = entry.mapped();
  owner->second.erase(name.id);
  if (owner->second.empty()) {
    name_bytes_ -= bytes_of_name(owner->first);
    consumers.erase(owner);
  }
  if (owners.empty()) {
    name_bytes_ -= bytes_of_name(group->first);
    groups_.erase(group);
  }
}

const PendingIndex::Consumers& PendingIndex::consumers(std::string_view group) const {
  static const Consumers none;
  const auto found = groups_.find(group);
  return found == groups_.end() ? none : found->second.consumers;
}

PendingIndexes::PendingIndexes(MemTable& cells, LazyFree& garbage, std::uint64_t& uses,
                               std::size_t few_cells, std::size_t max_bytes)
    : CellIndexes(cells, cells.backfills(), Backfill::Kind::pending_entries, garbage, uses),
      few_cells_(few_cells),
      max_bytes_(max_bytes) {}

StoreResult<const PendingIndex*> PendingIndexes::get(const ObjectKey& stream, Yielder* turns) {
  Cached* cached = find(stream);
  if (cached == nullptr) {
    cached = &add(stream, {});
    cached->unread = {CellKind::stream_state};
  }
  TRY(update(*cached, turns, [this](Cached& one, BackfillStep& step) {
    return cells_.for_next(step, one.unread, [&](const CellName& name, const CellValue& value) {
      one.index.set(name.subkey(), value);
    });
  }));
  return &cached->index;
}

StoreResult<void> PendingIndexes::look_up(const ObjectKey& stream, PendingIndex& index,
                                          const std::string& subkey) {
  const auto value = TRY(cells_.read(stream, {CellKind::stream_state, subkey}));
  index.set(subkey, *value);
  return {};
}

void PendingIndexes::note_change(const CellKey& key, const CellView& cell) {
  Cached* const cached = find(key.object);
  if (cached == nullptr || !parse_pending_subkey(key.cell.subkey())) {
    return;
  }
  if (!cell.state.is_partial || mutant("partial_pending_entry")) {
    cached->index.set(key.cell.subkey(), decode_value(cell, cells_.origins()));
    weigh(*cached);
  } else {
    cached->pending.emplace_back(key.cell.subkey());
  }
  if (is_far_behind(*cached) || cached->index.bytes() > max_bytes_) {
    drop(key.object);
  }
}

}  // namespace starling::replica
