// Lists and streams from their end.
#include <algorithm>
#include <utility>

#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// Memory and the state return at most `count` names each. If one of them has more, names before its
// first returned one may be missing, so they are left for the next call.
StoreResult<std::optional<std::string>> MemTable::for_each_back(const ObjectKey& object,
                                                                CellKind kind,
                                                                const std::string& before,
                                                                std::size_t count,
                                                                const Visit& visit) {
  const auto loaded = load(object);
  if (!loaded) {
    return std::unexpected(loaded.error());
  }
  ObjectEntry* const entry = *loaded;
  const CellName end = before.empty() ? CellName::behind(kind) : CellName(kind, before);
  // Many removed elements may lie before the first one, in memory and as tombstones of the state.
  const ListBounds* const bounds = entry->bounds(kind);
  const CellName begin(kind, bounds != nullptr ? bounds->first : std::string_view());
  if (end <= begin) {
    return std::nullopt;
  }
  std::vector<std::string> names;
  std::string told_from;  // names before this one may be missing
  const auto tell = [&](std::string_view name, std::size_t told) {
    names.emplace_back(name);
    if (told == count) {
      told_from = std::max(told_from, names.back());
    }
  };
  auto cell = entry->cells.lower_bound(end);
  for (std::size_t told = 0; told < count && cell != entry->cells.begin();) {
    const auto& [name, delta] = *--cell;
    if (name < begin) {
      break;
    }
    if (!is_present(delta.value())) {
      dead_cells_.note_passed(object, name, delta.value(), &delta);
    }
    tell(name.subkey(), ++told);
  }
  const bool is_in_tail =
      entry->has_tail_from(told_from.empty() ? begin : CellName(kind, told_from));
  if (!entry->complete && !is_in_tail &&
      (is_totals(kind) || !are_stored_registers_killed(object))) {
    const std::string from = encode_cell_key(only_group, {object, begin});
    const auto keys = rows()->last_keys(from, encode_cell_key(only_group, {object, end}), count);
    if (!keys) {
      return std::unexpected(keys.error());
    }
    std::size_t told = 0;
    for (const std::string& key : *keys) {
      tell(std::string_view(key).substr(from.size() - begin.subkey().size()), ++told);
    }
  }
  std::ranges::sort(names, std::ranges::greater());
  const auto repeated = std::ranges::unique(names);
  names.erase(repeated.begin(), repeated.end());
  for (const std::string& subkey : names) {
    if (subkey < told_from) {
      break;
    }
    const CellName name(kind, subkey);
    const auto value = read(*entry, name);
    if (!value) {
      return std::unexpected(value.error());
    }
    if (is_present(**value) && visit(name, **value) == Walk::stop) {
      return std::nullopt;
    }
  }
  return told_from.empty() ? std::nullopt : std::optional(std::move(told_from));
}

}  // namespace starling::replica
