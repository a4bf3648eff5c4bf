#include "server/replica/memtable/packed_writer.h"

#include <utility>

#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

std::optional<PackedObject*> PackedWriter::object_to_change(const ObjectKey& object, Form form) {
  const auto [entry, packed] = table_.find(object);
  const auto if_in_form = [&](PackedObject* found) {
    const bool fits = form == Form::string ? found->is_string() : found->is_plain;
    return fits ? std::optional(found) : std::nullopt;
  };
  if (packed != nullptr) {
    return if_in_form(packed);
  }
  if (entry == nullptr) {
    return table_.stored_.may_hold(table_.hash_of(object)) ? std::nullopt
                                                           : std::optional<PackedObject*>(nullptr);
  }
  if (!entry->complete || entry->has_changes()) {
    return std::nullopt;
  }
  if (entry->cells.empty()) {
    table_.drop(*entry);
    return nullptr;
  }
  const bool fits =
      form == Form::string ? are_string_cells(entry->cells) : are_plain_cells(entry->cells);
  return fits && table_.pack(*entry) ? if_in_form(table_.find(object).packed) : std::nullopt;
}

bool PackedWriter::encode_changed(CellKind kind, std::string_view before,
                                  const RegisterChange& change) {
  cell_.clear();
  if (!change.saw_all && !before.empty() && !mutant("packed_drops_unseen")) {
    auto survivors = std::get<DottedCell>(table_.unpacked(kind, before));
    survivors.kill(change.context);
    if (!survivors.empty()) {
      if (change.value != nullptr) {
        survivors.assign(*change.value);
      }
      append_stored(cell_, kind, CellValue(std::move(survivors)), table_.origins_);
      return true;
    }
  }
  if (change.value != nullptr) {
    append_stored(cell_, kind, *change.value, table_.origins_);
  }
  return change.value != nullptr;
}

bool PackedWriter::encode_added(std::string_view before, const TotalPart& part) {
  cell_.clear();
  if (append_counted(cell_, before, part, table_.origins_)) {
    return true;
  }
  CellValue& totals = table_.increments(before);
  std::get<OriginTotals>(totals).join(part);
  return encode_totals(totals);
}

bool PackedWriter::encode_reset(std::string_view before, const ObservedTotal& observed,
                                const Dot& reset_dot) {
  CellValue& totals = table_.increments(before);
  std::get<OriginTotals>(totals).reset(observed, reset_dot);
  return encode_totals(totals);
}

// `totals` lies in the cache of the memtable, and was changed there.
bool PackedWriter::encode_totals(const CellValue& totals) {
  cell_.clear();
  if (!is_empty(totals)) {
    append_stored(cell_, CellKind::string_totals, totals, table_.origins_);
  }
  table_.increments_.stored = cell_;
  return is_present(totals);
}

}  // namespace starling::replica
