#include "server/replica/memtable/pending_indexes.h"

#include <utility>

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

StoreResult<const PendingIndex*> PendingIndexes::get(const ObjectKey& stream, Yielder* turns) {
  Cached* cached = find(stream);
  if (cached == nullptr) {
    auto built = build(stream, turns);
    if (!built) {
      return std::unexpected(built.error());
    }
    cached = &add(stream, std::move(*built));  // another command may have been faster
  }
  const auto caught = catch_up(stream, *cached);
  weigh(*cached);
  use(*cached, false);
  if (!caught) {
    return std::unexpected(caught.error());
  }
  return &cached->index;
}

StoreResult<PendingIndex> PendingIndexes::build(const ObjectKey& stream, Yielder* turns) {
  PendingIndex index;
  const auto walked = cells_.for_each(
      stream, CellName::first_at(CellKind::stream_state), CellKind::stream_state,
      [&](const CellName& name, const CellValue& value) {
        index.set(name.subkey(), value);
        return MemTable::Walk::on;
      },
      turns);
  if (!walked) {
    return std::unexpected(walked.error());
  }
  return index;
}

// If a read fails, the rest stays for the next command.
StoreResult<void> PendingIndexes::catch_up(const ObjectKey& stream, Cached& cached) {
  for (; !cached.pending.empty(); cached.pending.pop_back()) {
    const std::string& subkey = cached.pending.back();
    const auto value = cells_.read(stream, {CellKind::stream_state, subkey});
    if (!value) {
      return std::unexpected(value.error());
    }
    cached.index.set(subkey, **value);
  }
  return {};
}

void PendingIndexes::note_change(const CellKey& key, const CellValue* value) {
  // A reader looks cells up without a pause, while a new index is built in turns.
  constexpr std::size_t most_lookups = 4096;
  Cached* const cached = find(key.object);
  if (cached == nullptr || !parse_pending_subkey(key.cell.subkey())) {
    return;
  }
  if (value != nullptr) {
    cached->index.set(key.cell.subkey(), *value);
    weigh(*cached);
  } else {
    cached->pending.emplace_back(key.cell.subkey());
  }
  if (cached->pending.size() > most_lookups || cached->index.bytes() > most_bytes_) {
    drop(key.object);
  }
}

}  // namespace starling::replica
