// Fields of hashes that have ended, and that expiry has not deleted yet (R4.4). Example: `a` and
// `b` have ended. `HGETALL h` hides both and writes nothing. `HINCRBY h a 1` in the same
// transaction first writes the removes of `a` and its deadline, and leaves `b` to expiry.
#include <utility>
#include <variant>

#include "server/replica/objects/transaction.h"

namespace starling::replica {
namespace {

bool is_of_field(CellKind kind) {
  return kind == CellKind::hash_field || kind == CellKind::hash_totals ||
         kind == CellKind::field_deadline;
}

}  // namespace

void Transaction::hide(const std::function<void()>& work) {
  together([&] {
    is_hiding_ = true;
    work();
    is_hiding_ = false;
  });
}

void Transaction::put_hidden(const CellKey& key, Change change, Seen seen) {
  settle(key.object);
  put_change(key, change, next_dot(), seen);
  hidden_[key.object].insert_or_assign(key.cell, std::move(change));
}

// The header and the deadline of the key are hidden if the hash has no field left.
void Transaction::write_hidden_before(const CellKey& key) {
  if (!has_hidden(key.object)) {
    return;
  }
  const CellName header(CellKind::header, std::string(1, static_cast<char>(ObjectType::hash)));
  if (is_of_field(key.cell.kind())) {
    (void)write_hidden_field(key.object, key.cell.subkey());
  } else if (key.cell.kind() != CellKind::deadline && key.cell != header) {
    write_hidden(key.object);  // another type takes the place of the hash
  }
  (void)write_hidden_cell(key.object, header);
  (void)write_hidden_cell(key.object, {CellKind::deadline, {}});
}

bool Transaction::write_hidden_field(const ObjectKey& object, std::string_view field) {
  bool has_written = false;
  for (const CellKind kind :
       {CellKind::field_deadline, CellKind::hash_field, CellKind::hash_totals}) {
    has_written = write_hidden_cell(object, {kind, field}) || has_written;
  }
  return has_written;
}

bool Transaction::write_hidden_cell(const ObjectKey& object, const CellName& name) {
  const auto changes = hidden_.find(object);
  if (changes == hidden_.end()) {
    return false;
  }
  auto change = changes->second.extract(name);
  if (changes->second.empty()) {
    hidden_.erase(changes);
  }
  if (change) {
    emit_hidden(object, name, std::move(change.mapped()));
  }
  return !change.empty();
}

void Transaction::write_hidden(const ObjectKey& object, bool only_resets) {
  if (auto changes = hidden_.extract(object)) {
    for (auto& [name, change] : changes.mapped()) {
      if (!only_resets || std::holds_alternative<Reset>(change)) {
        emit_hidden(changes.key(), name, std::move(change));
      }
    }
  }
}

void Transaction::write_all_hidden() {
  while (!hidden_.empty()) {
    write_hidden(hidden_.begin()->first);
  }
}

}  // namespace starling::replica
