// Fields of hashes that have ended, and that expiry has not deleted yet (R4.4). Example: `a` and
// `b` have ended. `HGETALL h` hides both and writes nothing. `HINCRBY h a 1` in the same
// transaction first writes the removes of `a` and its deadline, and leaves `b` to expiry.
#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "server/replica/objects/transaction.h"

namespace starling::replica {
namespace {

constexpr std::array kinds_of_field{CellKind::field_deadline, CellKind::hash_field,
                                    CellKind::hash_totals};

bool is_of_field(CellKind kind) {
  return std::ranges::find(kinds_of_field, kind) != kinds_of_field.end();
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
  if (is_of_field(key.cell.kind())) {
    (void)write_hidden_field(key.object, key.cell.subkey());
  }
  (void)write_hidden(key.object, CellName::first_at(CellKind::header), {CellKind::deadline, {}});
}

bool Transaction::write_hidden_field(const ObjectKey& object, std::string_view field) {
  bool has_written = false;
  for (const CellKind kind : kinds_of_field) {
    const CellName name(kind, field);
    has_written = write_hidden(object, name, name) || has_written;
  }
  return has_written;
}

bool Transaction::write_hidden(const ObjectKey& object, const CellName& first, const CellName& last,
                               bool only_resets) {
  const auto found = hidden_.find(object);
  if (found == hidden_.end()) {
    return false;
  }
  auto& changes = found->second;
  const std::size_t before = changes.size();
  for (auto next = changes.lower_bound(first); next != changes.end() && next->first <= last;
       next = changes.erase(next)) {
    if (!only_resets || std::holds_alternative<Reset>(next->second)) {
      emit_change({object, next->first}, std::move(next->second));
    }
  }
  const bool has_written = changes.size() < before;
  if (changes.empty()) {
    hidden_.erase(found);
  }
  return has_written;
}

void Transaction::write_hidden(const ObjectKey& object, bool only_resets) {
  (void)write_hidden(object, CellName::first_at(CellKind{0}), CellName::first_at(CellKind{0xFF}),
                     only_resets);
}

void Transaction::write_all_hidden(std::optional<std::uint8_t> db, bool only_resets) {
  for (auto next = hidden_.begin(); next != hidden_.end();) {
    if (const ObjectKey object = (next++)->first; !db || object.db == *db) {
      write_hidden(object, only_resets);
    }
  }
}

}  // namespace starling::replica
