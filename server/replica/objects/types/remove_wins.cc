#include "server/replica/objects/types/remove_wins.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {

RemoveWins::RemoveWins(Object& object, ObjectType type)
    : object_(object),
      tx_(object.transaction()),
      type_(type),
      tombstones_(type == ObjectType::rw_set ? CellKind::rw_removal : CellKind::dw_disable) {}

bool RemoveWins::has(CellKind kind, std::string_view element) const {
  return tx_.has(object_.key(), {kind, element});
}

void RemoveWins::for_each_name(CellKind kind,
                               const std::function<void(std::string_view)>& visit) const {
  constexpr std::size_t batch_bytes = 16u << 10;
  std::optional<CellName> next = CellName::first_at(kind);
  while (next && tx_.step()) {
    std::vector<std::string> names;
    std::size_t bytes = 0;
    tx_.for_each(object_.key(), *std::exchange(next, std::nullopt), kind,
                 [&](const CellName& name, const CellValue&) {
                   if (bytes >= batch_bytes) {
                     next = name;
                     return MemTable::Walk::stop;
                   }
                   bytes += sizeof(std::string) + names.emplace_back(name.subkey()).size();
                   return MemTable::Walk::on;
                 });
    std::ranges::for_each(names, visit);
  }
}

bool RemoveWins::contains(std::string_view element) const {
  return object_.holds(type_) && has(adds(), element) &&
         (!has(tombstones_, element) || mutant("add_beats_tombstone"));
}

std::vector<std::string> RemoveWins::members() const {
  std::vector<std::string> members;
  if (object_.holds(type_)) {
    for_each_name(adds(), [&](std::string_view element) {
      if (!has(tombstones_, element) && tx_.charge(element.size())) {
        members.emplace_back(element);
      }
    });
    tx_.run_off_thread([&] { std::ranges::sort(members); });
  }
  return members;
}

std::int64_t RemoveWins::size() const {
  std::int64_t size = object_.size(type_);
  if (size > 0) {
    for_each_name(tombstones_,
                  [&](std::string_view element) { size -= has(adds(), element) ? 1 : 0; });
  }
  return std::max<std::int64_t>(size, 0);  // entries of peers arrive while a long command pauses
}

bool RemoveWins::add(std::string_view element) {
  object_.create(type_);
  bool is_new = false;
  tx_.together([&] {
    const bool was_added = has(adds(), element);
    const bool was_removed = has(tombstones_, element);
    is_new = !was_added || was_removed;
    tx_.assign(object_.cell(adds(), element), {}, {.base = presence(was_added)});
    if (was_removed && !mutant("add_keeps_tombstone")) {
      tx_.remove(object_.cell(tombstones_, element));
    }
  });
  return is_new;
}

void RemoveWins::remove_adds(std::string_view element) {
  if (has(adds(), element)) {
    tx_.remove(object_.cell(adds(), element), {.base = Presence::present});
    has_removed_adds_ = true;
  }
}

bool RemoveWins::remove(std::string_view element) {
  if (!tx_.may_write_level_6()) {
    return false;
  }
  if (object_.expired()) {
    object_.erase();  // later, expiry would delete the tombstone with the key
  }
  const bool was_in = contains(element);
  tx_.together([&] {
    if (was_in || !mutant("blind_remove_is_silent")) {
      tx_.assign(object_.cell(tombstones_, element), {});
    }
    remove_adds(element);
  });
  return was_in;
}

void RemoveWins::settle() {
  if (std::exchange(has_removed_adds_, false)) {
    object_.settle(type_);
  }
}

void RemoveWins::remove_all() {
  for_each_name(adds(), [&](std::string_view element) { remove(element); });
  settle();
}

void RemoveWins::collect(std::string_view element, const VersionVector& stable) {
  const auto removes = tx_.dotted(object_.cell(tombstones_, element)).siblings();
  const auto is_stable = [&](const Sibling& remove) { return stable.covers(remove.dot); };
  if (object_.expired() || removes.empty() || !std::ranges::all_of(removes, is_stable)) {
    return;
  }
  tx_.remove(object_.cell(tombstones_, element));
  if (!mutant("collection_unmasks")) {
    remove_adds(element);
  }
  settle();
}

}  // namespace starling::replica
