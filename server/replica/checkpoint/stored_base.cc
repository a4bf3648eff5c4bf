#include "server/replica/checkpoint/stored_base.h"

#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"

namespace starling::replica {

StoredBase::StoredBase(const Store& store, const std::vector<Origin>& origins,
                       const RangeTombstones& tombstones)
    : snapshot_(store.snapshot()), tombstones_(tombstones) {
  for (const Origin& origin : origins) {
    origins_.intern(origin);
  }
}

RowIterator& StoredBase::rows_of(const std::string& prefix,
                                 std::unique_ptr<RowIterator>& scan) const {
  if (cache_.move_to(prefix)) {
    return cache_;
  }
  if (scan == nullptr) {
    scan = snapshot_->scan(prefix, meta_prefix);
  }
  scan->seek(prefix);
  return *scan;
}

StoreResult<std::optional<std::string>> StoredBase::get(std::string_view key) const {
  if (!cache_.move_to(key)) {
    return snapshot_->get(key);
  }
  return cache_.valid() && cache_.key() == key ? std::optional<std::string>(cache_.value())
                                               : std::nullopt;
}

StoreResult<CellValue> StoredBase::cell(const std::string& key, CellKind kind) const {
  const auto stored = TRY(get(key));
  auto value = stored ? decode_stored(kind, *stored, origins_) : empty_cell(kind);
  if (!value) {
    return empty_cell(kind);
  }
  return std::move(*value);
}

std::optional<CellValue> StoredBase::joined(const ObjectKey& object, const CellName& name,
                                            const std::optional<CellView>& change,
                                            const std::optional<std::string>& stored) const {
  CellDelta joined = change ? decode_delta(*change, origins_) : CellDelta(name.kind());
  if (!joined.is_whole()) {
    CellValue base = empty_cell(name.kind());
    if (stored && !mutant("load_old_base")) {
      auto decoded = decode_stored(name.kind(), *stored, origins_);
      if (!decoded) {
        return std::nullopt;
      }
      base = std::move(*decoded);
      if (auto* dotted = std::get_if<DottedCell>(&base)) {
        tombstones_.for_each_over(object,
                                  [&](const VersionVector& killed) { dotted->kill(killed); });
      }
    }
    joined.join_onto(CellDelta::whole(std::move(base)));
  }
  return joined.value();
}

std::optional<CellValue> StoredBase::joined(const ObjectKey& object, const MergedCell& cell) const {
  return cell.name ? joined(object, *cell.name, cell.change, cell.stored) : std::nullopt;
}

StoreResult<std::optional<CellValue>> StoredBase::read(
    const ObjectKey& object, const CellName& name, const std::optional<CellView>& change) const {
  if (change && !change->state.is_partial) {
    return decode_value(*change, origins_);
  }
  const auto stored = TRY(get(encode_cell_key(only_group, {object, name})));
  return joined(object, name, change, stored);
}

}  // namespace starling::replica
