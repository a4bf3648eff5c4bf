#include "server/replica/memtable/memtable.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "crdt/deadline.h"
#include "server/replica/base/prefetch.h"
#include "server/replica/memtable/visibility.h"

namespace starling::replica {

StoreError stopped() { return {StoreError::Code::stopped, "the read was cancelled"}; }

StoreError out_of_command_memory(std::size_t limit) {
  return {StoreError::Code::too_large,
          "the command needs more than " + std::to_string(limit >> 20) +
              " MiB of memory (--command-memory); nothing was written. Work on less at a time, or "
              "raise the limit"};
}

// ---------------------------------------------------------------- entries

ObjectEntry& MemTable::add(const ObjectKey& object) {
  ObjectEntry& entry = objects_.add(object);
  if (!filter_.may_hold(objects_.hash_of(object))) {
    entry.cells = Cells::of_new_object();
    entry.is_loaded = true;
    entry.set_shape(StoredShape::absent());
  }
  return entry;
}

StoreResult<ObjectEntry*> MemTable::load_incomplete(const ObjectKey& object) {
  if (is_nowhere(object)) {
    return nullptr;
  }
  eviction_.before_disk_read();
  ObjectEntry& entry = hold(object);
  if (!entry.is_loaded) {
    if (auto loaded = loader_.load(entry); !loaded) {
      if (entry.marks == 0) {
        generations_.drop(entry);
      }
      return std::unexpected(std::move(loaded).error());
    }
    eviction_.note_cold_read(entry);
  }
  entry.is_loaded = entry.is_used = true;
  return &entry;
}

void MemTable::free_buffers() {
  decoded_ = {};
  writer_.free_buffer();
}

// Each step reads the memory that the step before has prefetched. All hints take a step before the
// next one begins, so their cache misses overlap.
void MemTable::prefetch(std::span<const PrefetchHint> asked) const {
  constexpr std::size_t entry_bytes = 48;  // with a usual key
  constexpr std::size_t page_bytes = 256;  // all of a small page, or the slots of a full one
  asked = asked.first(std::min(asked.size(), max_prefetched));
  for (const PrefetchHint& one : asked) {
    objects_.prefetch(one.key_hash);
  }
  SmallVector<std::pair<const Cells*, std::uint32_t>, max_prefetched> found;
  for (const PrefetchHint& one : asked) {
    if (const ObjectEntry* const entry = objects_.at(one.key_hash)) {
      prefetch_bytes(entry, entry_bytes);
      found.emplace_back(&entry->cells, one.element);
    } else {
      filter_.prefetch(one.key_hash);
    }
  }
  for (const auto& [cells, element] : found) {
    if (cells->address() != nullptr) {
      prefetch_bytes(cells->address(), page_bytes);
    }
  }
  SmallVector<std::pair<const Page*, std::uint64_t>, max_prefetched> elements;
  for (const auto& [cells, element] : found) {
    if (cells->page_count() == 1 && cells->last_kind() == CellKind::list_element) {
      prefetch_bytes(&cells->page(0), cells->page(0).bytes());  // a removal moves most records
    }
    if (element == 0 || cells->page_count() < 2) {
      continue;
    }
    const auto& leaves = cells->directory().leaves;
    const std::uint64_t kind = leaves[leaves.size() / 2].last_key >> 32;
    if (has_place(static_cast<CellKind>(kind))) {
      const std::uint64_t order = kind << 32 | element;
      const Page& page = cells->page(std::min(cells->page_of(order), leaves.size() - 1));
      prefetch_bytes(&page, 2 * page_bytes);
      elements.emplace_back(&page, order);
    }
  }
  for (const auto& [page, order] : elements) {
    prefetch_line(page->address(std::min(page->lower_bound(order), page->size() - 1)));
  }
}

// ---------------------------------------------------------------- cells

StoreResult<CellView> MemTable::cell(ObjectEntry& entry, const CellName& name) {
  count_visits();
  const CellView found = entry.cells.find(name);
  return found.state.is_partial ? loader_.look_up(entry, name) : found;
}

StoreResult<CellView> MemTable::cell(const ObjectKey& object, const CellName& name) {
  const auto entry = TRY(load(object));
  return entry != nullptr ? cell(*entry, name) : CellView{name.order()};
}

StoreResult<const CellValue*> MemTable::read(const ObjectKey& object, const CellName& name) {
  const auto found = TRY(cell(object, name));
  if (found.is_empty()) {
    return &empty_cell(name.kind());
  }
  decode_value(found, origins_, decoded_);
  return &decoded_;
}

// ---------------------------------------------------------------- keys

StoreResult<Counts> MemTable::counts(const ObjectKey& object) {
  const auto entry = TRY(load(object));
  return entry != nullptr ? element_counts_.of(*entry) : Counts();
}

std::uint16_t MemTable::types_with_items(const Counts& counts) {
  const auto bit = [](std::int64_t items, ObjectType type) {
    return items > 0 ? bit_of(type) : std::uint16_t{0};
  };
  return static_cast<std::uint16_t>(
      bit(counts.elements, ObjectType::set) | bit(counts.rw_elements, ObjectType::rw_set) |
      bit(counts.fields, ObjectType::hash) | bit(counts.members, ObjectType::sorted_set) |
      bit(counts.list_elements, ObjectType::list) |
      bit(counts.stream_entries + counts.stream_states, ObjectType::stream));
}

// Adds the deadline and the types that have a single cell. Returns true if elements follow.
bool MemTable::look_at_single_cells(const Cells& cells, Look& look) const {
  Cells::Position at;
  cells.note_use(at);
  while (!cells.is_end(at) && !is_element(cells.kind(at))) {
    const CellKind kind = cells.kind(at);
    if (kind == CellKind::field_deadline || kind == CellKind::json_node || is_removal(kind) ||
        is_chunk(kind)) {
      if (kind == CellKind::field_deadline && cells.is_complete()) {
        look.first_field_ends = never_expires;  // deleted fields may have left theirs
      }
      at = cells.last_kind() == kind ? cells.end() : cells.lower_bound(CellName::behind(kind));
      continue;
    }
    if (cells.state(at).is_visible) {
      look.types |= bit_of(object_type(kind));
    }
    if (kind == CellKind::string_totals) {
      look.has_increments = !cells.cell(at).is_empty();
    } else if (kind == CellKind::deadline && !cells.cell(at).is_empty()) {
      look.has_deadline_cell = true;
      look.deadline = deadline_in(cells.cell(at), origins_, offsets());
    }
    at = cells.next(at);
  }
  return !cells.is_end(at);
}

StoreResult<MemTable::Look> MemTable::look(const ObjectKey& object) {
  const auto loaded = load(object);
  if (!loaded || *loaded == nullptr) {
    return loaded ? StoreResult<Look>() : std::unexpected(loaded.error());
  }
  ObjectEntry& entry = **loaded;
  const bool is_complete = entry.cells.is_complete();
  if (!is_complete) {
    for (const CellKind kind :
         {CellKind::deadline, CellKind::string_register, CellKind::string_totals,
          CellKind::hyperloglog_root, CellKind::bitmap_root, CellKind::json_root,
          CellKind::mv_register, CellKind::flag, CellKind::dw_flag}) {
      TRY(cell(entry, {kind, {}}));
    }
  }
  Look look;
  bool may_have_cold_deadlines = false;  // of fields; deleted ones may have left theirs
  if (look_at_single_cells(entry.cells, look) || !is_complete) {
    const auto counts = TRY(element_counts_.of(entry));
    look.types |= types_with_items(counts);
    look.list_elements = counts.list_elements;
    may_have_cold_deadlines = !is_complete && (counts.fields > 0 || look.types == 0);
  }
  if (look.first_field_ends || may_have_cold_deadlines) {
    const auto first = TRY(indexes_.field_deadlines.first_end(object));
    look.first_field_ends = first ? first : look.first_field_ends;
  }
  return look;
}

StoreResult<bool> MemTable::exists(const ObjectKey& object) {
  if (const Presence known = in_memory(object).existence(); known != Presence::unknown) {
    return known == Presence::present;
  }
  ExistsFinder finder;
  TRY(CellWalk(*this, object, CellName::first_at(CellKind{0}), CellKind{0xFF})
          .run([&](const CellName& name, const CellValue& value) {
            return finder.see(name, value);
          }));
  return StoreResult<bool>(finder.exists());
}

// ---------------------------------------------------------------- walks

StoreResult<void> MemTable::for_each(const ObjectKey& object, const CellName& first, CellKind last,
                                     const Visit& visit, Yielder* turns) {
  TRY(load(object));
  CellWalk walk(*this, object, first, last);
  for (std::int64_t cells = INT64_MAX;;) {
    const auto is_done = TRY(walk.run(visit, cells, turns));
    if (is_done) {
      return {};
    }
    if (!turns->yield()) {
      return std::unexpected(stopped());
    }
  }
}

StoreResult<void> MemTable::for_each_with_prefix(const ObjectKey& object, CellKind kind,
                                                 std::string_view prefix, const Visit& visit) {
  TRY(load(object));
  return CellWalk(*this, object, kind, prefix).run(visit);
}

StoreResult<bool> MemTable::for_each_within(const ObjectKey& object, const CellName& first,
                                            CellKind last, const Visit& visit,
                                            std::int64_t max_count) {
  TRY(load(object));
  return CellWalk(*this, object, first, last).run(visit, max_count, nullptr);
}

// The cursor also moves after an error, so that no cell is visited twice.
StoreResult<bool> MemTable::for_next(BackfillStep& step, std::optional<CellCursor>& cursor,
                                     const VisitCell& visit) {
  if (!cursor) {
    return true;
  }
  TRY(load(step.object));
  CellWalk walk(*this, step.object, cursor->seen.value_or(CellName::first_at(cursor->kind)),
                cursor->kind, cursor->seen.has_value());
  const auto visit_all = [&](const CellName& name, const CellValue& value) {
    visit(name, value);
    return Walk::on;
  };
  auto is_done = walk.run(visit_all, step.cells, nullptr);
  cursor->seen = walk.passed();
  if (is_done.value_or(false)) {
    cursor.reset();
  }
  return is_done;
}

}  // namespace starling::replica
