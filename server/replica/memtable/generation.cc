#include "server/replica/memtable/generation.h"

#include <memory>

#include <boost/sort/pdqsort/pdqsort.hpp>

namespace starling::replica {
namespace {

constexpr std::uint8_t mark_bits = 63;

// The change of the number of keys by this object; 0 while it is unknown.
std::int64_t difference(const ObjectChanges& object) {
  if (object.existence_is_open()) {
    return 0;
  }
  return (object.exists == Presence::present ? 1 : 0) -
         (object.existed == Presence::present ? 1 : 0);
}

std::int64_t difference(const PackedObject& packed) {
  if (packed.existed == Presence::unknown) {
    return 0;
  }
  return (packed.is_visible ? 1 : 0) - (packed.existed == Presence::present ? 1 : 0);
}

}  // namespace

// ---------------------------------------------------------------- a generation

Generation& Generation::operator=(Generation&& other) noexcept {
  if (this != &other) {
    clear();
    mark_ = other.mark_;
    objects_.splice(objects_.end(), other.objects_);
    packed_.splice(packed_.end(), other.packed_);
    keys_ = std::exchange(other.keys_, {});
    cells_ = std::exchange(other.cells_, 0);
    bytes_ = std::exchange(other.bytes_, 0);
    packed_count_ = std::exchange(other.packed_count_, 0);
    packed_bytes_ = std::exchange(other.packed_bytes_, 0);
  }
  return *this;
}

Generation::~Generation() { clear(); }

void Generation::clear() {
  objects_.clear_and_dispose(std::default_delete<ObjectChanges>());
  packed_.clear_and_dispose([](PackedObject* packed) {
    if (packed->replaced) {
      PackedObject::Delete()(packed);
    }
  });
}

ObjectChanges& Generation::enter(ObjectEntry& entry, Presence existed) {
  // NOLINTNEXTLINE(cppcoreguidelines-owning-memory): the list's; freed in `leave` and `clear`
  auto* made = new ObjectChanges(entry, mark_);
  objects_.push_back(*made);
  *std::ranges::find(entry.changes, nullptr) = made;
  // As long as nothing but attributes change, it exists if it did.
  note_existence(*made, existed, existed);
  return *made;
}

void Generation::leave(ObjectChanges& object) {
  if (const auto keys = keys_.find(object.key().db); keys != keys_.end()) {
    std::erase(keys->second.open, &object);
  }
  bytes_ -= object.bytes;
  cells_ -= object.cells.size();
  *std::ranges::find(object.entry().changes, &object) = nullptr;
  objects_.erase_and_dispose(objects_.iterator_to(object), std::default_delete<ObjectChanges>());
}

void Generation::add(ObjectChanges& object, Cells::value_type& cell) {
  cell.second.mark = mark_ & mark_bits;
  cell.second.index = static_cast<std::uint32_t>(object.cells.size());
  // A devector would put half of its new room in front, and later move its elements there.
  if (constexpr std::size_t many = 64;
      object.cells.back_free_capacity() == 0 && object.cells.size() >= many) {
    object.cells.reserve_back(2 * object.cells.size());
  }
  object.cells.push_back(&cell);
  ++cells_;
  account(object, cell_size(cell.first, cell.second));
}

void Generation::remove(ObjectChanges& object, const Cells::value_type& cell) {
  if (object.has_uncounted()) {
    object.entry().counts.reset();  // the last cell takes the place of this one
  }
  object.cells.back()->second.index = cell.second.index;
  object.cells[cell.second.index - object.first_index] = object.cells.back();
  object.cells.pop_back();
  object.counted = object.cells.size();
  --cells_;
  account(object, -cell_size(cell.first, cell.second));
}

Cells::value_type& Generation::take(ObjectChanges& object) {
  if (object.cells.size() > ObjectChanges::cells_ahead) {
    prefetch_object(object.cells[ObjectChanges::cells_ahead]);
  }
  Cells::value_type& cell = *object.cells.front();
  object.cells.pop_front();
  ++object.first_index;
  --cells_;
  return cell;
}

// Each step reads the memory that the call before has prefetched.
void Generation::prefetch_first_objects() const {
  if (objects_.size() < 4) {
    return;
  }
  auto next = std::next(objects_.begin());
  next->prefetch_first_cells();
  (++next)->prefetch_entry();
  prefetch_object(&*++next);
}

void Generation::remove_all(ObjectChanges& object, LazyFree& garbage) {
  cells_ -= object.cells.size();
  account(object, -object.bytes);
  const std::size_t nodes = object.cells.size();
  garbage.add(std::exchange(object.cells, {}), nodes);
  object.counted = 0;
}

void Generation::take_in(PackedObject& packed) {
  packed.mark = mark_ & mark_bits;
  packed_.push_back(packed);
  ++packed_count_;
  packed_bytes_ += packed.bytes();
  KeyChange& keys = keys_[packed.db()];
  keys.sum += difference(packed);
  keys.blind += packed.existed == Presence::unknown ? 1 : 0;
}

void Generation::let_go(PackedObject& packed) {
  packed.unlink();
  --packed_count_;
  packed_bytes_ -= packed.bytes();
  KeyChange& keys = keys_[packed.db()];
  keys.sum -= difference(packed);
  keys.blind -= packed.existed == Presence::unknown ? 1 : 0;
}

void Generation::note_existence(PackedObject& packed, Presence existed) {
  let_go(packed);
  packed.existed = existed;
  take_in(packed);
}

std::vector<PackedObject*> Generation::blind_writes(std::uint8_t db) {
  std::vector<PackedObject*> found;
  const std::size_t count = keys_[db].blind;
  // The latest ones are at the end of the list.
  for (auto string = packed_.rbegin(); found.size() < count; ++string) {
    if (string->existed == Presence::unknown && string->db() == db) {
      found.push_back(&*string);
    }
  }
  return found;
}

void Generation::note_existence(ObjectChanges& object, Presence existed, Presence exists) {
  KeyChange& keys = keys_[object.key().db];
  keys.sum -= difference(object);
  object.existed = existed;
  object.exists = exists;
  keys.sum += difference(object);
  if (object.existence_is_open() && !object.waits_for_look) {
    object.waits_for_look = true;
    keys.open.push_back(&object);
  }
}

// ---------------------------------------------------------------- sorted cells

// Compares numbers, because a comparison of two cells waits for their memory. Elements of a list or
// stream all have the same number, but come in order, or in reverse order if they were pushed on
// the left.
SortedCells::SortedCells(const ObjectChanges& object) {
  struct Numbered {
    std::uint64_t order = 0;
    const Cells::value_type* cell = nullptr;
  };
  std::vector<Numbered> numbered;
  numbered.reserve(object.cells.size());
  for (std::size_t i = 0; i < object.cells.size(); ++i) {
    if (i + std::size_t{cells_ahead} < object.cells.size()) {
      prefetch_line(object.cells[i + cells_ahead]);
    }
    numbered.push_back({object.cells[i]->first.order(), object.cells[i]});
  }
  const auto less = [](const Numbered& a, const Numbered& b) {
    return a.order != b.order ? a.order < b.order : a.cell->first < b.cell->first;
  };
  const auto greater = [&](const Numbered& a, const Numbered& b) { return less(b, a); };
  const auto elements = std::ranges::find_if(numbered, [](const Numbered& one) {
    return is_sequence(static_cast<CellKind>(one.order >> 32));
  });
  auto end_of_check = numbered.end();
  if (elements != numbered.end() && std::is_sorted(elements, numbered.end(), greater)) {
    std::reverse(elements, numbered.end());
    end_of_check = elements + 1;
  }
  if (!std::is_sorted(numbered.begin(), end_of_check, less)) {
    boost::sort::pdqsort_branchless(numbered.begin(), numbered.end(), less);
  }
  cells_.reserve(numbered.size());
  for (const Numbered& one : numbered) {
    cells_.push_back(one.cell);
  }
}

SortedCells::SortedCells(const Cells& cells) {
  for (const auto& cell : cells) {
    cells_.push_back(&cell);
  }
}

SortedCells::const_iterator SortedCells::lower_bound(const CellName& name) const {
  const auto found = std::ranges::lower_bound(
      cells_, name, {}, [](const auto* cell) -> const CellName& { return cell->first; });
  return {cells_.data() + (found - cells_.begin()), cells_.data() + cells_.size()};
}

const TableCell* SortedCells::find(const CellName& name) const {
  if (cells_.empty() || cells_.back()->first.kind() < name.kind()) {
    return nullptr;  // nearly no field has increments
  }
  const auto found = lower_bound(name);
  return found != end() && found->first == name ? &found->second : nullptr;
}

namespace {

// The element or field to which this cell belongs, as far as these cells tell.
Item item_of(const SortedCells& cells, const CellName& name, const TableCell& cell) {
  Item item;
  if (!has_twin(name.kind())) {
    item.kind = name.kind();
    item.base_was = cell.was;
    item.base_now = presence_of(cell);
    return item;
  }
  item.kind = item_kind(name.kind());
  const TableCell* const twin = cells.find(twin_of(name));
  const bool totals = is_totals(name.kind());
  item.totals_touched = totals || twin != nullptr;
  (totals ? item.totals_was : item.base_was) = cell.was;
  (totals ? item.totals_now : item.base_now) = presence_of(cell);
  const Presence twin_was = twin != nullptr ? twin->was : cell.twin_was;
  (totals ? item.base_was : item.totals_was) = twin_was;
  (totals ? item.base_now : item.totals_now) = twin != nullptr ? presence_of(*twin) : twin_was;
  return item;
}

}  // namespace

StoreResult<Counts> change_of(const SortedCells& cells, const ReadBase& base) {
  Counts sum;
  // Reads the base if nobody has noted whether a value existed or exists.
  const auto settle = [&](const CellName& name, Presence& was, Presence& now) -> StoreResult<void> {
    if (was != Presence::unknown && now != Presence::unknown) {
      return {};
    }
    auto stored = base(name);
    if (!stored) {
      return std::unexpected(stored.error());
    }
    was = presence_of(*stored);
    const TableCell* const cell = cells.find(name);
    if (cell == nullptr) {
      now = was;
    } else {
      CellDelta joined = *cell;
      joined.join_onto(CellDelta::whole(std::move(*stored)));
      now = presence_of(joined);
    }
    return {};
  };
  for (const auto& [name, cell] : cells) {
    // A field of which both halves are dirty is counted at its register.
    if (!is_element(name.kind()) || (is_totals(name.kind()) && cells.contains(twin_of(name)))) {
      continue;
    }
    Item item = item_of(cells, name, cell);
    if (!item.change()) {
      if (auto settled = settle({item.kind, name.subkey()}, item.base_was, item.base_now);
          !settled) {
        return std::unexpected(settled.error());
      }
      if (has_twin(item.kind)) {
        const CellName totals{twin_of(item.kind), name.subkey()};
        if (auto settled = settle(totals, item.totals_was, item.totals_now); !settled) {
          return std::unexpected(settled.error());
        }
      }
    }
    sum += *item.change();
  }
  return sum;
}

}  // namespace starling::replica
