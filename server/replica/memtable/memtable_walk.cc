// All cells of one object, in the order of their names.
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable.h"
#include "server/replica/memtable/visibility.h"

namespace starling::replica {
namespace {

// The rows of one object that may have a newer cell in memory or none.
class RowWalk {
 public:
  // `only_totals`: all registers on disk are killed, so they are passed over.
  // `cache`: null for a walk that is unlikely to come again. Such a walk reads `snapshot`.
  RowWalk(RowCache* cache, std::unique_ptr<Snapshot> snapshot, const ObjectKey& object,
          const CellName& first, bool only_totals)
      : snapshot_(std::move(snapshot)), object_(object), only_totals_(only_totals) {
    const std::string from = encode_cell_key(only_group, {object, first});
    std::string to = prefix_end(encode_object_prefix(only_group, object));
    rows_ = cache != nullptr ? cache->scan(from, std::move(to)) : snapshot_->scan(from, to);
    read();
  }

  // Moves to this name, or to the first one behind it.
  void seek(const CellName& name) {
    rows_->seek(encode_cell_key(only_group, {object_, name}));
    read();
  }
  void next() {
    rows_->next();
    read();
  }
  // nullopt behind the last row.
  [[nodiscard]] const std::optional<CellName>& name() const { return name_; }
  [[nodiscard]] std::string_view value() const { return rows_->value(); }
  [[nodiscard]] const StoreResult<void>& status() const { return status_; }

 private:
  void read() {
    name_.reset();
    while (rows_->valid()) {
      auto key = decode_cell_key(rows_->key());
      if (!key) {
        status_ = std::unexpected(damaged_row());
        return;
      }
      if (!only_totals_ || is_totals(key->cell.kind())) {
        name_ = std::move(key->cell);
        return;
      }
      rows_->seek(encode_cell_key(only_group, {object_, next_totals(key->cell.kind())}));
    }
    status_ = rows_->status();
  }

  static CellName next_totals(CellKind kind) {
    for (const CellKind totals :
         {CellKind::string_totals, CellKind::hash_totals, CellKind::scored_totals}) {
      if (kind < totals) {
        return CellName::first_at(totals);
      }
    }
    return CellName::first_at(CellKind{0xFF});
  }

  std::unique_ptr<Snapshot> snapshot_;
  const ObjectKey& object_;
  bool only_totals_;
  std::unique_ptr<RowIterator> rows_;
  std::optional<CellName> name_;
  StoreResult<void> status_;
};

}  // namespace

// A walk that yields continues by name, because the object may have changed meanwhile.
StoreResult<void> MemTable::for_each(const ObjectKey& object, const CellName& first, CellKind last,
                                     const Visit& visit, Yielder* turns) {
  CellName from = first;
  WalkPart part{turns};
  for (;;) {
    const auto walked = load_and_walk(object, from, last, visit, part);
    if (!walked) {
      return std::unexpected(walked.error());
    }
    if (*walked == Walked::whole) {
      return {};
    }
    if (!turns->yield()) {
      return std::unexpected(stopped());
    }
    from = *part.seen;
  }
}

StoreResult<bool> MemTable::for_each_within(const ObjectKey& object, const CellName& first,
                                            CellKind last, const Visit& visit, std::int64_t most) {
  WalkPart part{.cells = most};
  const auto walked = load_and_walk(object, first, last, visit, part);
  return walked ? StoreResult<bool>(*walked == Walked::whole) : std::unexpected(walked.error());
}

// The cursor moves with each cell, so that none is visited twice after an error.
StoreResult<bool> MemTable::for_next(BackfillStep& step, std::optional<CellCursor>& cursor,
                                     const VisitCell& visit) {
  if (!cursor) {
    return true;
  }
  const CellName from = cursor->seen.value_or(CellName::first_at(cursor->kind));
  WalkPart part{.cells = step.cells, .seen = cursor->seen};
  const auto visit_and_move = [&](const CellName& name, const CellValue& value) {
    visit(name, value);
    cursor->seen = name;
    return Walk::on;
  };
  const auto walked = load_and_walk(step.object, from, from.kind(), visit_and_move, part);
  if (!walked) {
    return std::unexpected(walked.error());
  }
  step.cells = part.cells;
  cursor->seen = std::move(part.seen);
  if (*walked == Walked::whole) {
    cursor.reset();
  }
  return !cursor;
}

// A packed object is small, so one part has all of it. If it was packed since the part before, the
// load unpacks it.
StoreResult<MemTable::Walked> MemTable::load_and_walk(const ObjectKey& object,
                                                      const CellName& first, CellKind last,
                                                      const Visit& visit, WalkPart& part) {
  if (const PackedObject* packed = find(object).packed;
      packed != nullptr && packed->is_read_in_place() && !part.seen) {
    const auto visited = visit_packed(*packed, first, last, visit, part.turns);
    return visited ? StoreResult<Walked>(Walked::whole) : std::unexpected(visited.error());
  }
  if (const auto loaded = load(object); !loaded) {
    return std::unexpected(loaded.error());
  }
  return walk(object, first, last, visit, part);
}

StoreResult<void> MemTable::for_each_and_cache(const ObjectKey& object, const CellName& first,
                                               const Visit& visit) {
  constexpr std::size_t most_bytes = 256u << 10;
  StoredCells cold;
  std::size_t cold_bytes = 0;
  auto walked =
      for_each(object, first, first.kind(), [&](const CellName& name, const CellValue& value) {
        if (&value == &scratch_ && cold_bytes < most_bytes) {  // it comes from the disk
          cold_bytes += sizeof(CellValue) + heap_size(value);
          cold.emplace_back(name, value);
        }
        return visit(name, value);
      });
  ObjectEntry* const entry = walked ? this->entry(object) : nullptr;
  for (auto& [name, value] : cold) {
    if (entry != nullptr && !entry->cells.contains(name) && bytes() < limits_.memory_bytes) {
      (void)put_clean(*entry, name, std::move(value));
    }
  }
  return walked;
}

StoreResult<void> MemTable::walk(const ObjectKey& object, const CellName& first, CellKind last,
                                 const Visit& visit) {
  if (const PackedObject* packed = find(object).packed;
      packed != nullptr && packed->is_read_in_place()) {
    return visit_packed(*packed, first, last, visit, nullptr);
  }
  WalkPart part;
  const auto walked = walk(object, first, last, visit, part);
  return walked ? StoreResult<void>() : std::unexpected(walked.error());
}

// Merges the cells in memory with the rows on disk, if there may be others. A visitor may read
// cells, which may bring them into memory.
StoreResult<MemTable::Walked> MemTable::walk(const ObjectKey& object, const CellName& first,
                                             CellKind last, const Visit& visit, WalkPart& part) {
  static Cells nothing;
  ObjectEntry* const entry = this->entry(object);
  Cells& cells = entry != nullptr ? entry->cells : nothing;
  std::optional<RowWalk> stored;
  if (entry == nullptr || !(entry->complete || entry->has_tail_from(first))) {
    RowCache* const cache = entry != nullptr && entry->loaded ? &row_cache_ : nullptr;
    stored.emplace(cache, cache != nullptr ? nullptr : rows(), object, first,
                   are_stored_registers_killed(object));
  }
  auto cell = cells.lower_bound(first);
  constexpr std::ptrdiff_t cells_ahead = 6;
  for (std::ptrdiff_t i = 1; i < cells_ahead; ++i) {
    cell.prefetch(i);
  }
  std::uint32_t version = cells.version();
  CellName name;  // a copy, because a visitor may change the map; it keeps its memory
  for (;;) {
    if (stored && !stored->status()) {
      return std::unexpected(stored->status().error());
    }
    const bool has_row = stored && stored->name();
    const bool is_here = cell != cells.end() && (!has_row || cell->first <= *stored->name());
    if (!is_here && !has_row) {
      return Walked::whole;
    }
    name = is_here ? cell->first : *stored->name();
    if (name.kind() > last) {
      return Walked::whole;
    }
    const auto row =
        has_row && *stored->name() == name ? std::optional(stored->value()) : std::nullopt;
    Walk next = Walk::on;
    if (name != part.seen) {
      const CellValue* value = &scratch_;
      if (is_here) {
        cell.prefetch(cells_ahead);
        const auto read = whole(*entry, cell, row);
        if (!read) {
          return std::unexpected(read.error());
        }
        value = *read;
      } else {
        auto read = base_of(object, name.kind(), *row);
        if (!read) {
          return std::unexpected(read.error());
        }
        scratch_ = std::move(*read);
      }
      if (!is_present(*value)) {
        dead_cells_.note_passed(object, name, *value, is_here ? &cell->second : nullptr);
      }
      next = is_empty(*value) ? Walk::on : visit(name, *value);
      if (next == Walk::stop) {
        return Walked::whole;
      }
      if (part.ends_here()) {
        part.seen = name;
        return Walked::a_part;
      }
    }
    if (row && next != Walk::next_kind) {
      stored->next();
    }
    if (next == Walk::next_kind) {
      cell = cells.lower_bound(CellName::behind(name.kind()));
      if (stored) {
        stored->seek(CellName::behind(name.kind()));
      }
    } else if (version != cells.version()) {
      cell = cells.lower_bound(name);
      if (cell != cells.end() && cell->first == name) {
        ++cell;
      }
    } else if (is_here) {
      ++cell;
    }
    version = cells.version();
  }
}

StoreResult<bool> MemTable::exists(const ObjectKey& object) {
  ExistsFinder finder;
  const auto walked =
      walk(object, CellName::first_at(CellKind{0}), CellKind{0xFF},
           [&](const CellName& name, const CellValue& value) { return finder.see(name, value); });
  return walked ? StoreResult<bool>(finder.exists()) : std::unexpected(walked.error());
}

}  // namespace starling::replica
