#include "server/replica/memtable/object_walk.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "server/replica/base/prefetch.h"
#include "server/replica/base/row_keys.h"

namespace starling::replica {
namespace {

std::string prefix_of(const ObjectKey& object) { return encode_object_prefix(only_group, object); }

}  // namespace

ObjectWalk::ObjectWalk(MemTable& memtable, std::uint64_t from_place)
    : memtable_(memtable), dirty_from_(from_place) {
  if (from_place >> key_hash_bits != 0) {
    return;
  }
  if (auto cursor = memtable.scan_cursors().take(from_place); cursor.rows != nullptr) {
    snapshot_ = std::move(cursor.snapshot);
    rows_ = std::move(cursor.rows);
  } else {
    snapshot_ = memtable.store().snapshot();
    rows_ = snapshot_->scan(encode_key_hash(only_group, from_place), meta_prefix);
  }
  read_stored();
  read_dirty();
  choose();
}

void ObjectWalk::suspend(std::uint64_t place) {
  object_ = nullptr;
  if (rows_ != nullptr && status_ && !memtable_.checkpoints().freezing()) {
    memtable_.scan_cursors().keep({place, std::move(snapshot_), std::move(rows_)});
  }
}

// Searches only up to the next stored object. The next dirty one may lie a million clean ones
// ahead, and most walks end after a few objects.
void ObjectWalk::read_dirty() {
  Generations& generations = memtable_.generations();
  const bool any = !generations.live().objects.empty() || generations.frozen() != nullptr;
  while (any && next_dirty_ == dirty_.size() && dirty_from_ >> key_hash_bits == 0 &&
         (!stored_ || dirty_from_ <= stored_place_)) {
    std::vector<ObjectTable::Slot> objects;
    dirty_from_ = memtable_.objects().list(dirty_from_, objects);
    for (const ObjectTable::Slot& object : objects) {
      prefetch_line(object.entry());
    }
    dirty_.clear();
    next_dirty_ = 0;
    for (const ObjectTable::Slot& object : objects) {
      ObjectEntry& entry = *object.entry();
      if ((entry.marks & generations.dirty_marks()) != 0 && !generations.drop_if_gone(entry)) {
        prefetch_line(entry.cells.address());
        dirty_.push_back({object.key_hash(), entry.object()});
      }
    }
    std::ranges::sort(dirty_, [](const Dirty& a, const Dirty& b) {
      return a.place != b.place ? a.place < b.place : prefix_of(a.object) < prefix_of(b.object);
    });
  }
}

void ObjectWalk::read_stored() {
  stored_.reset();
  if (!rows_->valid()) {
    status_ = rows_->status();
    return;
  }
  const auto object = decode_object_prefix(rows_->key());
  if (!object) {
    status_ = std::unexpected(damaged_row());
    return;
  }
  stored_.emplace(object->db, object->key);
  stored_place_ = hash_key(*stored_);
  stored_prefix_ = object->prefix;
}

// Chooses the first of the next dirty and the next stored object. Different objects rarely have the
// same key hash.
void ObjectWalk::choose() {
  object_ = nullptr;
  if (!status_) {
    return;
  }
  if (next_dirty_ < dirty_.size()) {
    object_ = &dirty_[next_dirty_].object;
    place_ = dirty_[next_dirty_].place;
  }
  const auto stored_is_first = [&] {
    return stored_place_ != place_ ? stored_place_ < place_ : stored_prefix_ < prefix_of(*object_);
  };
  if (stored_ && (object_ == nullptr || stored_is_first())) {
    object_ = &*stored_;
    place_ = stored_place_;
  }
}

// Most objects have only a few rows, and a few steps are cheaper than a seek.
void ObjectWalk::skip_rows(const std::string& prefix) {
  constexpr int steps = 16;
  for (int step = 0; rows_->valid() && rows_->key().starts_with(prefix); ++step) {
    if (step < steps) {
      rows_->next();
    } else {
      rows_->seek(prefix_end(prefix));
    }
  }
}

void ObjectWalk::next() {
  const bool dirty = next_dirty_ < dirty_.size() && dirty_[next_dirty_].object == *object_;
  const bool stored = stored_ && *stored_ == *object_;
  if (stored) {
    skip_rows(stored_prefix_);
    read_stored();
  }
  next_dirty_ += dirty ? 1 : 0;
  read_dirty();
  choose();
}

StoreResult<void> ObjectWalk::cells(const MemTable::Visit& visit) {
  if (stored_ && object_ == &*stored_) {
    return stored_cells(visit);
  }
  return CellWalk(memtable_, *object_, CellName::first_at(CellKind{0}), CellKind{0xFF}).run(visit);
}

StoreResult<void> ObjectWalk::counters(const MemTable::Visit& visit) {
  const std::size_t kind_at = stored_prefix_.size();
  while (stored_ && object_ == &*stored_ && rows_->valid() &&
         rows_->key().starts_with(stored_prefix_) && rows_->key().size() > kind_at &&
         !is_totals(static_cast<CellKind>(rows_->key()[kind_at]))) {
    skip_rows(std::string(rows_->key().substr(0, kind_at + 1)));
  }
  return cells(visit);
}

StoreResult<void> ObjectWalk::stored_cells(const MemTable::Visit& visit) {
  while (rows_->valid() && rows_->key().starts_with(stored_prefix_)) {
    auto key = decode_cell_key(rows_->key());
    if (!key) {
      return std::unexpected(damaged_row());
    }
    auto value = TRY(memtable_.loader().decode(key->object, key->cell.kind(), rows_->value()));
    memtable_.generations().apply_tombstones(key->object, value);
    const MemTable::Walk walk = is_empty(value) ? MemTable::Walk::on : visit(key->cell, value);
    if (walk == MemTable::Walk::stop) {
      break;
    }
    if (walk == MemTable::Walk::next_kind &&
        (is_element(key->cell.kind()) || key->cell.kind() == CellKind::json_node)) {
      skip_rows(stored_prefix_ + static_cast<char>(key->cell.kind()));
    } else {
      rows_->next();
    }
  }
  return rows_->status();
}

}  // namespace starling::replica
