// Walks through the cells of an object. They merge the overlay and the memtable, which are both
// sorted by name. A cell in the overlay hides the one in the memtable.
#include <algorithm>
#include <iterator>
#include <utility>

#include "common/try.h"
#include "server/replica/objects/transaction.h"

namespace starling::replica {

void Transaction::for_each(const ObjectKey& object, const CellName& first, CellKind last,
                           const MemTable::Visit& visit) {
  if (error_) {
    return;
  }
  settle(object);
  prepare_read(object);
  if (Overlay::Object* const overlay = overlay_.find(object)) {
    for_each_changed(object, *overlay, first, last, visit);
  } else if (!killed(object)) {
    Yielder* const in_turns = turns();
    ++walks_;
    const auto walked = request_.steps_left
                            ? for_each_limited(object, first, last, visit)
                            : memtable_.for_each(object, first, last, visit, in_turns);
    --walks_;
    if (!walked) {
      error_ = walked.error();
    }
  }
}

// Removed cells stay until a checkpoint, and very many of them make a command a long one, too.
// Expiry has no other way to pass them.
StoreResult<void> Transaction::for_each_limited(const ObjectKey& object, const CellName& first,
                                                CellKind last, const MemTable::Visit& visit) {
  constexpr std::int64_t max_removed = 16'384;
  const auto count_and_visit = [&](const CellName& name, const CellValue& value) {
    return spend(1) ? visit(name, value) : MemTable::Walk::stop;
  };
  const std::int64_t max_count =
      request_.expires_through_ms ? INT64_MAX
                                  : static_cast<std::int64_t>(*request_.steps_left) + max_removed;
  const auto is_whole =
      TRY(memtable_.for_each_within(object, first, last, count_and_visit, max_count));
  if (!is_whole) {
    (void)spend(SIZE_MAX);
  }
  return {};
}

void Transaction::for_each_changed(const ObjectKey& object, Overlay::Object& overlay,
                                   const CellName& first, CellKind last,
                                   const MemTable::Visit& visit) {
  const CellName from = overlay.empty_ranges.skip(first);
  if (from.kind() > last) {
    return;
  }
  const auto& cells = overlay.cells;
  auto mine = cells.lower_bound(from);
  bool has_found = false;
  MemTable::Walk walk = MemTable::Walk::on;
  CellKind skipped{0};  // the visitor wants no more cells of this kind
  const auto show = [&](const CellName& name, const CellValue& value) {
    if (name.kind() == skipped) {
      return MemTable::Walk::next_kind;
    }
    if (!is_empty(value)) {
      if (!std::exchange(has_found, true)) {
        overlay.empty_ranges.add(from, name);
      }
      walk = visit(name, value);
      if (walk == MemTable::Walk::next_kind) {
        skipped = name.kind();
      }
      return walk;
    }
    return MemTable::Walk::on;
  };
  const auto show_mine_before = [&](const CellName* name) {
    while (walk != MemTable::Walk::stop && mine != cells.end() && mine->first.kind() <= last &&
           (name == nullptr || mine->first < *name) && spend(1)) {
      const CellKind kind = mine->first.kind();
      if (show(mine->first, mine->second) == MemTable::Walk::next_kind) {
        mine = cells.lower_bound(CellName::behind(kind));
      } else {
        ++mine;
      }
    }
  };
  ++walks_;
  if (!killed(object)) {
    const auto below =
        memtable_.for_each(object, from, last, [&](const CellName& name, const CellValue& value) {
          show_mine_before(&name);
          if (walk == MemTable::Walk::stop || !spend(1)) {
            return MemTable::Walk::stop;
          }
          if (mine != cells.end() && mine->first == name) {
            return MemTable::Walk::on;  // the cell of the overlay follows
          }
          return show(name, value);
        });
    if (!below) {
      error_ = below.error();
    }
  }
  if (!error_) {
    show_mine_before(nullptr);
  }
  --walks_;
  if (!has_found && !error_ && last != CellKind{0xFF}) {
    overlay.empty_ranges.add(from, CellName::behind(last));
  }
}

void Transaction::for_each_back(const ObjectKey& object, CellKind kind, const std::string& before,
                                const MemTable::Visit& visit) {
  settle(object);
  if (error_) {
    return;
  }
  static const std::map<CellName, CellValue> nothing;
  Overlay::Object* const overlay = overlay_.find(object);
  const auto& cells = overlay == nullptr ? nothing : overlay->cells;
  CellName end = before.empty() ? CellName::behind(kind) : CellName(kind, before);
  if (overlay != nullptr) {
    end = overlay->empty_ranges.skip_back(end);
  }
  if (end <= CellName::first_at(kind)) {
    return;
  }
  auto mine = cells.lower_bound(end);
  bool goes_on = true;
  bool has_found = false;
  const auto show = [&](const CellName& name, const CellValue& value) {
    if (!is_present(value)) {
      return;
    }
    if (!std::exchange(has_found, true) && overlay != nullptr) {
      overlay->empty_ranges.add({kind, std::string(name.subkey()) + '\0'}, end);
    }
    goes_on = visit(name, value) == MemTable::Walk::on;
  };
  // Shows the cells of this entry that lie behind `name`.
  const auto show_mine_behind = [&](const CellName* name) {
    while (goes_on && mine != cells.begin() && std::prev(mine)->first.kind() == kind &&
           (name == nullptr || *name < std::prev(mine)->first)) {
      --mine;
      show(mine->first, mine->second);
    }
  };
  std::size_t batch = 4;  // usually the last cell is wanted
  constexpr std::size_t max_count = 256;
  std::optional<std::string> next(end.subkey());
  if (killed(object)) {
    next.reset();
  }
  while (next && goes_on && step(batch)) {
    auto read = walk_back(
        memtable_, object, kind, *next, batch, [&](const CellName& name, const CellValue& value) {
          show_mine_behind(&name);
          const bool is_mine = mine != cells.begin() && std::prev(mine)->first == name;
          if (goes_on && !is_mine) {
            show(name, value);
          }
          return goes_on ? MemTable::Walk::on : MemTable::Walk::stop;
        });
    if (!read) {
      error_ = read.error();
      return;
    }
    next = std::move(*read);
    batch = std::min(batch * 4, max_count);
  }
  if (!error_) {
    show_mine_behind(nullptr);
  }
  if (!has_found && !error_ && overlay != nullptr) {
    overlay->empty_ranges.add(CellName::first_at(kind), end);
  }
}

}  // namespace starling::replica
