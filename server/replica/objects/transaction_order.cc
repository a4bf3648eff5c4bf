// Elements by their order, with the changes of the transaction. The indexes of the memtable stay as
// they are: each call merges them with the changes, at a cost that hardly grows with their number.
#include <utility>

#include "crdt/types/sorted_set.h"
#include "server/replica/memtable/cells/list_ends.h"
#include "server/replica/objects/transaction.h"

namespace starling::replica {

void Transaction::for_each_stored(const ObjectKey& object, CellKind kind,
                                  const MemTable::Visit& visit) {
  const auto walked = memtable_.for_each(
      object, CellName::first_at(kind), kind, [&](const CellName& name, const CellValue& value) {
        return spend(1) ? visit(name, value) : MemTable::Walk::stop;
      });
  if (!walked) {
    error_ = walked.error();
  }
}

// ---------------------------------------------------------------- sorted sets

ScoreIndex Transaction::few_scores(const ObjectKey& object) {
  ScoreIndexBuilder builder;
  for_each_stored(object, CellKind::scored_totals,
                  [&](const CellName& name, const CellValue& value) {
                    builder.increments(name, value);
                    return index_fits(builder.bytes()) ? MemTable::Walk::on : MemTable::Walk::stop;
                  });
  for_each_stored(object, CellKind::scored_member,
                  [&](const CellName& name, const CellValue& value) {
                    builder.member(name, value);
                    return index_fits(builder.bytes()) ? MemTable::Walk::on : MemTable::Walk::stop;
                  });
  ScoreIndex index;
  std::int64_t all = INT64_MAX;
  (void)builder.fill(index, all);
  return index;
}

// Returns null if this entry has not changed the members. Reads each member that was written since
// the last call.
const ScoreChanges* Transaction::score_changes(const ObjectKey& object, const ScoreIndex& stored) {
  Overlay::Object* const overlay = overlay_.find(object);
  if (overlay == nullptr) {
    return nullptr;
  }
  const auto& cells = overlay->cells;
  auto& scores = overlay->scores;
  if (!scores) {
    scores = std::make_unique<ScoreChanges>();
    for (const auto& [name, value] : cells) {
      if (object_type(name.kind()) == ObjectType::sorted_set) {
        scores->note(name.subkey());
      }
    }
  }
  for (const std::string& member : std::exchange(scores->unread, {})) {
    if (!spend(1)) {
      break;
    }
    const DottedCell base = dotted({object, {CellKind::scored_member, member}});
    const OriginTotals& increments = totals({object, {CellKind::scored_totals, member}});
    scores->put(member, stored.score(member), ScoreView(base, increments).score());
  }
  return scores.get();
}

void Transaction::by_score(const ObjectKey& object,
                           const std::function<void(const ScoreOrder&)>& use) {
  settle(object);
  const auto use_few = [&](const ScoreIndex& stored) {
    const ScoreChanges* const changes = error_ ? nullptr : score_changes(object, stored);
    use(error_ ? ScoreOrder(ScoreIndex()) : ScoreOrder(stored, changes));
  };
  if (error_ || killed(object)) {  // only members are left that this entry has written
    use_few(ScoreIndex());
    return;
  }
  if (!memtable_.indexes().scores.has(object)) {
    const auto counts = memtable_.counts(object);
    if (!counts) {
      error_ = counts.error();
    } else if (counts->members >= ScoreIndexes::few_members &&
               !memtable_.indexes().scores.may_defer(object)) {
      (void)spend(static_cast<std::size_t>(counts->members));
    }
    if (error_ || !memtable_.indexes().scores.admit(object, counts->members)) {
      use_few(error_ ? ScoreIndex() : few_scores(object));
      return;
    }
  }
  Yielder* const in_turns = turns();
  const auto lent = memtable_.indexes().scores.get(object, in_turns);
  if (!lent) {
    error_ = lent.error();
    use_few(ScoreIndex());
    return;
  }
  use_few(**lent);
  if (in_turns != nullptr) {
    memtable_.indexes().scores.unpin(object);
  }
}

// ---------------------------------------------------------------- lists

PositionIndex Transaction::few_positions(const ObjectKey& object) {
  PositionIndex positions;
  for_each_stored(object, CellKind::list_element,
                  [&](const CellName& name, const CellValue& value) {
                    positions.put(name.subkey(), is_present(value));
                    return MemTable::Walk::on;
                  });
  return positions;
}

std::string Transaction::position(const ObjectKey& object, ListEnd end, std::size_t number) {
  settle(object);
  if (error_) {
    return {};
  }
  static const ListChanges none;
  Overlay::Object* const overlay = overlay_.find(object);
  const ListChanges& changes = overlay == nullptr || !overlay->list ? none : *overlay->list;
  if (killed(object)) {  // only elements are left that this entry has written since
    return changes.position({}, end, number);
  }
  ListReach reach;
  (end == ListEnd::left ? reach.left : reach.right) = number + 1 + changes.removed();
  const auto unread = memtable_.indexes().positions.unread(object, reach);
  if (!unread) {
    return changes.position(few_positions(object), end, number);
  }
  constexpr std::size_t bytes_each = 40;
  if (!index_fits(number * bytes_each) ||
      (!memtable_.indexes().positions.may_defer(object) && !spend(*unread))) {
    return {};
  }
  Yielder* const in_turns = turns();
  const auto lent = memtable_.indexes().positions.get(object, reach, in_turns);
  if (!lent) {
    error_ = lent.error();
    return {};
  }
  std::string found = changes.position(**lent, end, number);
  if (in_turns != nullptr) {
    memtable_.indexes().positions.unpin(object);
  }
  return found;
}

// ---------------------------------------------------------------- consumer groups

const PendingIndex* Transaction::pending_index(const ObjectKey& stream) {
  if (error_ || has_changed(stream)) {
    return nullptr;
  }
  PendingIndexes& indexes = memtable_.indexes().pending_entries;
  if (!indexes.has(stream)) {
    const auto cells = static_cast<std::size_t>(counts(stream).stream_states);
    if (!indexes.admits(cells) || (!indexes.may_defer(stream) && !spend(cells))) {
      return nullptr;
    }
  }
  const auto index = indexes.get(stream, turns());
  if (!index) {
    fail(index.error());
  }
  return index.value_or(nullptr);
}

// ---------------------------------------------------------------- the end of a stream

std::string Transaction::last_stored(const ObjectKey& object, CellKind kind) {
  if (killed(object)) {
    return {};
  }
  if (const ListBounds* const bounds = memtable_.in_memory(object).bounds(kind);
      bounds != nullptr && bounds->last) {
    return *bounds->last;
  }
  std::optional<std::string> next = std::string();
  std::string last;
  std::size_t batch = 4;
  constexpr std::size_t max_count = 256;
  while (next && last.empty() && step(batch)) {
    auto read = walk_back(memtable_, object, kind, *next, batch,
                          [&](const CellName& name, const CellValue& value) {
                            if (is_present(value)) {
                              last = name.subkey();
                            }
                            return last.empty() ? MemTable::Walk::on : MemTable::Walk::stop;
                          });
    if (!read) {
      error_ = read.error();
      return {};
    }
    next = std::move(*read);
    batch = std::min(batch * 4, max_count);
  }
  if (!error_) {
    note_end(memtable_.in_memory(object), kind, ListEnd::right, last);
  }
  return last;
}

// The memtable remembers its first cell, so that the next entry passes over no trimmed ones.
std::string Transaction::first_name(const ObjectKey& object, CellKind kind) {
  settle(object);
  if (killed(object) || error_) {
    return {};
  }
  const ListBounds* const bounds = memtable_.in_memory(object).bounds(kind);
  std::string first = bounds != nullptr ? bounds->first : std::string();
  const auto walked =
      memtable_.for_each(object, {kind, first}, kind, [&](const CellName& name, const CellValue&) {
        first = name.subkey();
        return MemTable::Walk::stop;
      });
  if (!walked) {
    error_ = walked.error();
    return {};
  }
  note_end(memtable_.in_memory(object), kind, ListEnd::left, first);
  if (const Overlay::Object* const changed = overlay_.find(object)) {
    const auto own = changed->cells.lower_bound(CellName::first_at(kind));
    if (own != changed->cells.end() && own->first < CellName(kind, first)) {
      first = own->first.subkey();
    }
  }
  return first;
}

std::string Transaction::last_name(const ObjectKey& object, CellKind kind) {
  settle(object);
  Overlay::Object* const found = overlay_.find(object);
  if (found == nullptr) {
    return last_stored(object, kind);
  }
  Overlay::Object& changed = *found;
  if (!changed.last_stored) {
    changed.last_stored = last_stored(object, kind);
  }
  const auto behind = changed.cells.lower_bound(CellName::behind(kind));
  const bool has_own = behind != changed.cells.begin() && std::prev(behind)->first.kind() == kind;
  return std::max(*changed.last_stored,
                  has_own ? std::string(std::prev(behind)->first.subkey()) : std::string());
}

}  // namespace starling::replica
