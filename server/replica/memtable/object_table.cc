#include "server/replica/memtable/object_table.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "server/replica/base/prefetch.h"

namespace starling::replica {

// The slot is found by proportion, so that the number of slots need not be a power of two, and the
// slots are nearly in the order of key hashes.
std::size_t ObjectTable::home(const Shard& shard, std::uint64_t key_hash) {
  constexpr unsigned half = 32;
  const std::uint64_t fraction = key_hash << (64 - key_hash_bits + shard.depth) >> half;
  return fraction * shard.slots.size() >> half;
}

std::size_t ObjectTable::next(const Shard& shard, std::size_t slot) {
  return slot + 1 == shard.slots.size() ? 0 : slot + 1;
}

ObjectEntry* ObjectTable::search(const ObjectKey& key) const {
  const std::uint64_t key_hash = hash_key(key);
  last_ = {key, key_hash, nullptr};
  const Shard& shard = shard_of(key_hash);
  if (shard.slots.empty()) {
    return nullptr;
  }
  for (std::size_t i = home(shard, key_hash);; i = next(shard, i)) {
    const Slot& slot = shard.slots[i];
    if (slot.is_free() || (slot.key_hash() == key_hash && slot.entry()->is(key))) {
      return last_.entry = slot.entry();
    }
  }
}

ObjectEntry* ObjectTable::seek(Hand& hand) const {
  constexpr std::size_t ahead = 8;
  for (; hand.shard < shards_.size(); hand = {hand.shard + 1, 0}) {
    const Shard& shard = shards_[hand.shard];
    for (; shard.used > 0 && hand.slot < shard.slots.size(); ++hand.slot) {
      if (hand.slot + ahead < shard.slots.size()) {
        prefetch_line(shard.slots[hand.slot + ahead].entry());
      }
      if (ObjectEntry* const entry = shard.slots[hand.slot].entry()) {
        return entry;
      }
    }
  }
  hand = {};
  return nullptr;
}

const ObjectEntry* ObjectTable::draw(std::uint64_t random) const {
  const std::vector<Slot>& slots = shards_[random / max_slots_ % shards_.size()].slots;
  return random % max_slots_ < slots.size() ? slots[random % max_slots_].entry() : nullptr;
}

void ObjectTable::prefetch(std::uint64_t key_hash) const {
  const Shard& shard = shard_of(key_hash);
  if (!shard.slots.empty()) {
    prefetch_line(&shard.slots[home(shard, key_hash)]);
  }
}

ObjectEntry* ObjectTable::at(std::uint64_t key_hash) const {
  const Shard& shard = shard_of(key_hash);
  if (shard.slots.empty()) {
    return nullptr;
  }
  for (std::size_t i = home(shard, key_hash);; i = next(shard, i)) {
    const Slot& slot = shard.slots[i];
    if (slot.is_free() || slot.key_hash() == key_hash) {
      return slot.entry();
    }
  }
}

std::uint64_t ObjectTable::list(std::uint64_t from, std::vector<Slot>& objects) const {
  constexpr std::uint64_t slots_each = 64;
  const Shard& shard = shard_of(from);
  const std::uint64_t width = std::uint64_t{1} << (key_hash_bits - shard.depth);
  const std::uint64_t end_of_shard = (from / width + 1) * width;
  const std::size_t slots = shard.slots.size();
  if (shard.used == 0) {
    return end_of_shard;
  }
  const std::uint64_t end = std::min(end_of_shard, from + width / slots * slots_each + 1);
  // Probing may have moved objects of the last slot to free slots behind it.
  std::size_t i = home(shard, from);
  const std::size_t homes = home(shard, end - 1) - i + 1;
  for (std::size_t n = 0; n < slots && (n < homes || !shard.slots[i].is_free()); ++n) {
    if (const Slot& slot = shard.slots[i];
        !slot.is_free() && slot.key_hash() >= from && slot.key_hash() < end) {
      objects.push_back(slot);
    }
    i = next(shard, i);
  }
  std::ranges::sort(objects, {}, &Slot::key_hash);
  return end;
}

// There is always a free slot: a shard is at most three quarters full. Returns how many slots were
// taken.
std::size_t ObjectTable::put(Shard& shard, Slot slot) {
  std::size_t probes = 0;
  std::size_t i = home(shard, slot.key_hash());
  for (; !shard.slots[i].is_free(); i = next(shard, i)) {
    ++probes;
  }
  shard.slots[i] = slot;
  ++shard.used;
  return probes;
}

// Grows a full shard by a quarter. Then one slot in three is free on average; with doubling it
// would be one in two.
void ObjectTable::make_room(Shard& shard) {
  if (4 * (shard.used + 1) <= 3 * shard.slots.size()) {
    return;
  }
  constexpr std::size_t min = 8;
  const std::size_t slots = shard.slots.size();
  resize(shard, std::max(min, slots + slots / 4));
}

void ObjectTable::reserve_at(std::uint64_t key_hash, std::size_t objects) {
  while (objects >> shard_of(key_hash).depth > max_in_shard) {
    split(key_hash);
  }
  Shard& shard = shard_of(key_hash);
  if (const std::size_t slots = (objects >> shard.depth) * 3 / 2; shard.slots.size() < slots) {
    resize(shard, slots);
  }
}

void ObjectTable::resize(Shard& shard, std::size_t slots) {
  const std::vector<Slot> old = std::exchange(shard.slots, std::vector<Slot>(slots));
  shard.used = 0;
  max_slots_ = std::max(max_slots_, slots);
  for (const Slot& slot : old) {
    if (!slot.is_free()) {
      put(shard, slot);
    }
  }
}

void ObjectTable::split(std::uint64_t key_hash) {
  Shard& lower = shard_of(key_hash);
  if (lower.depth == depth_) {
    std::vector<Shard*> doubled;
    doubled.reserve(2 * directory_.size());
    for (Shard* shard : directory_) {
      doubled.insert(doubled.end(), 2, shard);
    }
    directory_ = std::move(doubled);
    ++depth_;
  }
  Shard& upper = shards_.emplace_back();
  // The directory names a shard so many times in a row.
  const std::size_t times = std::size_t{1} << (depth_ - lower.depth);
  const std::size_t first = (key_hash >> (key_hash_bits - lower.depth)) * times;
  std::fill_n(directory_.begin() + static_cast<std::ptrdiff_t>(first + times / 2), times / 2,
              &upper);
  upper.depth = ++lower.depth;
  const std::vector<Slot> old = std::exchange(lower.slots, {});
  const std::size_t used = std::exchange(lower.used, 0);
  if (used == 0) {
    return;
  }
  const auto is_upper = [&](const Slot& slot) {
    return !slot.is_free() && &shard_of(slot.key_hash()) == &upper;
  };
  const auto moved = static_cast<std::size_t>(std::ranges::count_if(old, is_upper));
  resize(upper, old.size() * moved / used + 1);
  resize(lower, old.size() * (used - moved) / used + 1);
  for (const Slot& slot : old) {
    if (!slot.is_free()) {
      Shard& shard = shard_of(slot.key_hash());
      make_room(shard);
      put(shard, slot);
    }
  }
}

// An import brings keys in the order of their hashes, so they crowd one end of a shard, and each
// one would probe past all earlier ones. Long probes therefore split a shard, too. Anybody may
// choose keys whose hashes begin alike: their shard grows, and the directory stays small.
void ObjectTable::insert(ObjectEntry& entry, std::uint64_t key_hash) {
  constexpr std::size_t min_in_shard = 512;
  constexpr std::size_t longest_probe = 128;
  constexpr unsigned small_depth = 16;  // half a megabyte of directory
  Shard& shard = shard_of(key_hash);
  make_room(shard);
  const std::size_t probes = put(shard, {key_hash, entry});
  ++size_;
  const bool is_crowded = shard.used > min_in_shard && probes > longest_probe;
  if ((shard.used > max_in_shard || is_crowded) &&
      shard.depth < std::max<std::size_t>(small_depth, std::bit_width(size_ / max_in_shard))) {
    split(key_hash);
  }
}

ObjectEntry& ObjectTable::add(const ObjectKey& key) {
  (void)find(key);
  last_.entry = ObjectEntry::make(key).release();
  insert(*last_.entry, last_.key_hash);
  bytes_ += bytes_of(*last_.entry);
  return *last_.entry;
}

void ObjectTable::erase(ObjectEntry& entry) {
  const std::uint64_t key_hash = hash_key(entry.db(), entry.key());
  Shard& shard = shard_of(key_hash);
  std::size_t i = home(shard, key_hash);
  while (shard.slots[i].entry() != &entry) {
    i = next(shard, i);
  }
  erase(shard, i);
  bytes_ -= bytes_of(entry);
  if (last_.entry == &entry) {
    last_.entry = nullptr;
  }
  ObjectEntry::Delete()(&entry);
}

// Moves later entries of the probe sequence into the hole (Knuth, TAOCP 3, 6.4, algorithm R).
void ObjectTable::erase(Shard& shard, std::size_t hole) {
  const auto behind = [&](std::size_t slot, std::size_t other) {
    return slot >= other ? slot - other : slot + shard.slots.size() - other;
  };
  shard.slots[hole] = {};
  for (std::size_t i = next(shard, hole); !shard.slots[i].is_free(); i = next(shard, i)) {
    if (behind(i, home(shard, shard.slots[i].key_hash())) >= behind(i, hole)) {
      shard.slots[hole] = std::exchange(shard.slots[i], {});
      hole = i;
    }
  }
  --shard.used;
  --size_;
}

ObjectTable::~ObjectTable() {
  for (Hand hand; ObjectEntry* const entry = seek(hand); ++hand.slot) {
    ObjectEntry::Delete()(entry);
  }
}

}  // namespace starling::replica
