// The life of a dirty packed object, be it a string or a collection. `PackedWriter` builds its new
// rows, a checkpoint writes them as they are, and then the object is clean without a
// copy.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

Where MemTable::where_is(const PackedObject& packed) const {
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

void MemTable::put_packed(PackedObject::Ptr made, const Below& below, const ObjectKey& object,
                          PackedObject* old) {
  made->used = true;
  made->existed = below.existed;
  if (!mutant("packed_forgets_rows")) {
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
  } else if (old == made.get()) {  // it was rewritten in place
    fresh = made.release();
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

// While memory has room, the read is worth its cost: it keeps the number of keys known. A blind
// write leaves its read to the checkpoint. So writers read again if checkpoints fall behind, which
// slows them down before memory is full and all of them have to wait. A text that is too long for a
// packed string saves nothing, because its checkpoint would read the old one.
bool MemTable::prefers_blind_write(const ObjectKey& object, std::size_t text_bytes) const {
  const std::size_t half = limits_.memory_bytes / 2;
  return text_bytes <= most_packed_bytes && bytes() > half &&
         (frozen_ == nullptr || frozen_->changes.bytes() + live_.bytes() < half) &&
         !store_.known_damage().any() && allows_blind_write(object);
}

bool MemTable::has_blind_writes() const {
  return std::ranges::any_of(live_.keys(), [](const auto& db) { return db.second.blind > 0; });
}

// A range tombstone would leave open whether the row on disk counts as a key.
bool MemTable::allows_blind_write(const ObjectKey& object) const {
  const auto [entry, packed] = find(object);
  if (entry != nullptr || packed != nullptr) {
    return false;
  }
  const std::uint64_t key_hash = hash_of(object);
  return stored_.may_hold(key_hash) &&
         (!stored_.may_hold_beyond_text(key_hash) || mutant("blind_over_anything")) &&
         !has_range_tombstone(object);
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

// Takes from both ends of the list in turn, so that two waits for memory overlap.
std::size_t MemTable::thaw_packed(std::size_t most) {
  std::size_t done = 0;
  for (; done < most && !written_.packed().empty(); ++done) {
    const bool is_front = done % 2 == 0;
    PackedObject& packed = is_front ? written_.packed().front() : written_.packed().back();
    prefetch_bytes((is_front ? packed.next : packed.previous).get(), sizeof(PackedObject));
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
