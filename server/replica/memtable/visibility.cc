#include "server/replica/memtable/visibility.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "crdt/deadline.h"
#include "crdt/mutants.h"

namespace starling::replica {
namespace {

// A counter cell stores no time, so it counts as oldest. The first increment of its first live part
// stands for its creation.
Creation oldest_part(ObjectType type, const CellValue& value) {
  if (const auto* totals = std::get_if<OriginTotals>(&value)) {
    const auto first = std::ranges::find_if(totals->parts(), &TotalPart::live);
    return {type, 0, {first->origin, first->life}};
  }
  const auto oldest =
      std::ranges::min_element(std::get<DottedCell>(value).siblings(), {},
                               [](const Sibling& s) { return std::tie(s.hlc, s.dot); });
  // A bitmap without a header is the rest of a deleted one. It must not hide the string that has
  // replaced it.
  const bool is_rest = type == ObjectType::bitmap && !mutant("bitmap_rest_wins");
  return {type, is_rest ? 0 : oldest->hlc, oldest->dot};
}

}  // namespace

MemTable::Walk VisibleType::see(const CellName& name, const CellValue& value) {
  if (name.kind() == CellKind::deadline) {
    deadline_ = std::get<DottedCell>(value);
    return MemTable::Walk::on;
  }
  if (name.kind() == CellKind::field_deadline || name.kind() == CellKind::json_node ||
      is_removal(name.kind())) {
    return MemTable::Walk::next_kind;
  }
  if (name.kind() == CellKind::header) {
    const Sibling* created = std::get<DottedCell>(value).winner();
    const std::size_t type =
        name.subkey().empty() ? type_count : static_cast<unsigned char>(name.subkey()[0]);
    if (created != nullptr && type < type_count) {
      noted_[type] = Creation{static_cast<ObjectType>(type), created->hlc, created->dot};
    }
    return MemTable::Walk::on;
  }
  const ObjectType type = object_type(name.kind());
  auto& oldest = oldest_[static_cast<std::size_t>(type)];
  if (!oldest && is_present(value)) {
    oldest = oldest_part(type, value);
    if (name.kind() == CellKind::string_register) {
      const Sibling& latest = *std::get<DottedCell>(value).winner();
      string_written_ = Creation{type, latest.hlc, latest.dot};
    }
  }
  return oldest ? MemTable::Walk::next_kind : MemTable::Walk::on;
}

std::vector<Creation> VisibleType::types() const {
  std::vector<Creation> found;
  for (std::size_t type = 1; type < type_count; ++type) {
    if (oldest_[type]) {
      found.push_back(noted_[type].value_or(*oldest_[type]));
    }
  }
  std::ranges::sort(found, std::ranges::greater(),
                    [](const Creation& c) { return std::pair(c.hlc, c.type); });
  return found;
}

// Each write of a string makes it anew. Other objects are as old as their headers.
std::optional<std::int64_t> VisibleType::deadline() const {
  const auto at = deadline_of(deadline_, offsets_);
  if (!at || *at > now_ms_) {
    return at;
  }
  const auto is_newer = [&](const std::optional<Creation>& write) {
    return write && oldest_[static_cast<std::size_t>(write->type)] &&
           outlives(write->hlc, write->dot.origin.node, deadline_, now_ms_, offsets_);
  };
  return is_newer(string_written_) || std::ranges::any_of(noted_, is_newer) ? std::nullopt : at;
}

ObjectType VisibleType::type() const {
  const auto at = deadline();
  return at && *at <= now_ms_ ? ObjectType::none : stored_type();
}

ObjectType VisibleType::stored_type() const {
  std::pair<Hlc, std::size_t> latest{0, 0};
  for (std::size_t type = 1; type < type_count; ++type) {
    if (oldest_[type]) {
      latest =
          std::max(latest, std::pair((noted_[type] ? *noted_[type] : *oldest_[type]).hlc, type));
    }
  }
  return static_cast<ObjectType>(latest.second);
}

}  // namespace starling::replica
