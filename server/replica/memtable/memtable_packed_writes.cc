// The life of a dirty packed object, be it a string or a collection. A change builds new rows from
// the old ones, a checkpoint writes these rows as they are, and then the object is clean without a
// copy.
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

MemTable::Where MemTable::where_is(const PackedObject& packed) const {
  if (packed.mark == live_.mark()) {
    return Where::live;
  }
  return frozen_ != nullptr && packed.mark == frozen_->changes.mark() ? Where::frozen
                                                                      : Where::clean;
}

MemTable::Below MemTable::below_live(const PackedObject* packed, Where where) {
  if (packed == nullptr) {
    return {};
  }
  std::uint8_t stored = where == Where::clean ? std::uint8_t{0} : packed->stored_rows;
  if (where == Where::live) {
    return {packed->existed, stored, packed->stored_deadline()};
  }
  const std::string_view deadline = packed->deadline_cell();
  stored |= packed->is_string() ? packed->string_rows() : collection_rows;
  if (!deadline.empty()) {
    stored |= string_row(CellKind::deadline);
  }
  return {presence(packed->is_visible), stored, plain_index_time(deadline)};
}

// ---------------------------------------------------------------- changes

std::optional<PackedObject*> MemTable::packed_to_change(const ObjectKey& object, Form form) {
  const auto [entry, packed] = find(object);
  const auto if_in_form = [&](PackedObject* found) {
    const bool fits = form == Form::string ? found->is_string() : found->is_plain;
    return fits ? std::optional(found) : std::nullopt;
  };
  if (packed != nullptr) {
    return if_in_form(packed);
  }
  if (entry == nullptr) {
    return stored_.may_hold(hash_of(object)) ? std::nullopt : std::optional<PackedObject*>(nullptr);
  }
  if (!entry->complete || entry->has_changes()) {
    return std::nullopt;
  }
  if (entry->cells.empty()) {
    drop(*entry);
    return nullptr;
  }
  const bool fits = form == Form::string ? is_string(entry->cells) : is_plain(entry->cells);
  return fits && pack(*entry) ? if_in_form(find(object).packed) : std::nullopt;
}

void MemTable::append_changed(std::string& now, CellKind kind, std::string_view before,
                              const RegisterChange& change) const {
  if (!change.saw_all && !before.empty() && !mutant("packed_drops_unseen")) {
    auto survivors = std::get<DottedCell>(unpacked(kind, before));
    survivors.kill(change.context);
    if (!survivors.empty()) {
      if (change.value != nullptr) {
        survivors.assign(*change.value);
      }
      append_stored(now, kind, CellValue(std::move(survivors)), origins_);
      return;
    }
  }
  if (change.value != nullptr) {
    append_stored(now, kind, *change.value, origins_);
  }
}

void MemTable::put_packed(PackedObject::Ptr made, const Below& below, const ObjectKey& object,
                          PackedObject* old) {
  made->used = true;
  made->existed = below.existed;
  if (!mutant("string_forgets_rows")) {
    made->stored_rows = below.stored_rows & all_string_rows;
  }
  const std::uint64_t key_hash = hash_of(object);
  note_dirty(key_hash, old != nullptr && old->is_visible);
  if (!key_lists_.empty()) {
    key_lists_.wrote(object, key_hash);
  }
  PackedObject* fresh = nullptr;
  if (old == nullptr) {
    fresh = &objects_.add(std::move(made), key_hash);
  } else {
    fresh = &objects_.replace(*old, std::move(made), key_hash);
    retire(*old, where_is(*old));
  }
  live_.take_in(*fresh);
  last_found_ = {.packed = fresh};
}

void MemTable::retire(PackedObject& old, Where where) {
  if (where == Where::live) {
    live_.let_go(old);
    PackedObject::Delete()(&old);
  } else if (where == Where::frozen) {
    old.replaced = true;  // the checkpoint job reads it
  } else {
    (void)forget(old);
  }
}

// ---------------------------------------------------------------- kills of a whole database

// Clean objects are dropped and read again under the range tombstone. Dirty objects are killed as
// cells, or dropped at once if the kill covers everything; then the range tombstone deletes their
// rows.
void MemTable::kill_packed(const RangeTombstone& tombstone) {
  const auto covered_of = [&](auto& objects) {
    std::vector<PackedObject*> covered;
    for (PackedObject& packed : objects) {
      if (tombstone.covers(packed.object())) {
        covered.push_back(&packed);
      }
    }
    return covered;
  };
  last_found_ = {};
  for (PackedObject* clean : covered_of(packed_)) {
    drop_clean(*clean);
  }
  for (PackedObject* dirty : covered_of(live_.packed())) {
    if (tombstone.everything && !dirty->has_increments()) {
      (void)objects_.take(*dirty).release();
      retire(*dirty, Where::live);
    } else {
      unpack(*dirty);
    }
  }
  if (frozen_ == nullptr) {
    return;
  }
  for (PackedObject* frozen : covered_of(frozen_->changes.packed())) {
    if (frozen->replaced) {
      continue;
    }
    if (tombstone.everything && !frozen->has_increments()) {
      (void)objects_.take(*frozen).release();
      retire(*frozen, Where::frozen);
    } else {
      unpack(*frozen);
    }
  }
}

// ---------------------------------------------------------------- checkpoints

std::size_t MemTable::thaw_packed(std::size_t most) {
  std::size_t done = 0;
  for (; done < most && !written_.packed().empty(); ++done) {
    PackedObject& packed = written_.packed().front();
    if (packed.replaced) {
      written_.let_go(packed);
      PackedObject::Delete()(&packed);
    } else if (!packed.is_visible) {  // no value is left
      drop_clean(packed);
    } else {
      written_.let_go(packed);
      packed.mark = 0;
      keep_clean(packed);
    }
  }
  return done;
}

// The checkpoint has failed: frozen objects are dirty again, unless a newer version exists. That
// one has their dirty rows, too.
void MemTable::unfreeze_packed(Generation& frozen) {
  while (!frozen.packed().empty()) {
    PackedObject& packed = frozen.packed().front();
    frozen.let_go(packed);
    if (!packed.replaced) {
      live_.take_in(packed);
      continue;
    }
    const PackedObject::Ptr old(&packed);
    const auto [entry, newer] = find(packed.object());
    if (newer != nullptr && where_is(*newer) == Where::live) {
      newer->stored_rows |= packed.stored_rows;
      if (!mutant("stale_stored_deadline")) {
        newer->forget_stored_deadline();
      }
      if (!live_.keys()[packed.db()].emptied) {
        live_.note_existence(*newer, packed.existed);
      }
    } else if (ObjectChanges* const object = live_.object(entry)) {
      // A kill may have been applied since.
      live_.note_existence(*object, Presence::unknown, object->exists);
    }
  }
}

}  // namespace starling::replica
