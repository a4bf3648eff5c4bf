#include "server/replica/objects/key_uses.h"

#include <algorithm>
#include <bit>

#include "common/free_buffer.h"
#include "crdt/cell_key.h"
#include "crdt/varint.h"
#include "server/replica/base/splitmix.h"

namespace starling::replica {
namespace {

constexpr unsigned highest_frequency = 15;

// The low bits of the hash choose the bucket.
unsigned use_tag(std::uint64_t key_hash) { return (key_hash >> (key_hash_bits - 12)) & 0xFFF; }

}  // namespace

// A slot lacks the bits that tell its new bucket. So each of them gets a copy, which ages out.
void KeyUses::reserve(std::size_t bytes) {
  const std::size_t before = buckets_.size();
  const std::size_t wanted = std::bit_floor(std::max<std::size_t>(bytes / sizeof(Bucket), 1));
  if (bytes == 0) {
    free_buffer(buckets_);
    free_buffer(report_);
  } else if (wanted > before) {
    buckets_.resize(wanted);
    for (std::size_t i = before; before > 0 && i < wanted; ++i) {
      buckets_[i] = buckets_[i - before];
    }
  }
}

void KeyUses::expect_keys(std::uint64_t keys) {
  stamps_per_epoch_ = std::max<std::uint64_t>(keys / 64, 8);
}

void KeyUses::begin_epoch() {
  ++epoch_;
  stamps_ = 0;
}

void KeyUses::note_use(std::uint64_t key_hash) {
  constexpr std::size_t max_report_bytes = 256u << 10;
  if (!is_on()) {  // the policy has changed during a long command
    return;
  }
  Slot& slot = claim(key_hash);
  if (stamp(slot, next_frequency(slot)) && report_.size() < max_report_bytes) {
    put_be(report_, std::uint64_t{slot.count} << key_hash_bits | key_hash);
  }
}

void KeyUses::note_write(std::uint64_t key_hash) {
  Slot& slot = claim(key_hash);
  stamp(slot, next_frequency(slot));
}

// The members share one counter for a key: each continues from the highest value.
void KeyUses::merge(std::string_view report) {
  ByteReader in(report);
  for (std::size_t left = report.size() / sizeof(std::uint64_t); left > 0; --left) {
    const auto use = in.be<std::uint64_t>();
    Slot& slot = claim(use & ((std::uint64_t{1} << key_hash_bits) - 1));
    const auto told = static_cast<unsigned>(use >> key_hash_bits);
    stamp(slot, std::clamp(std::max(told, frequency_of(slot)), 1U, highest_frequency));
  }
}

std::uint32_t KeyUses::rank(std::uint64_t key_hash) const {
  const Slot* const slot = find(key_hash);
  return slot != nullptr ? rank_of(*slot) : 0;
}

unsigned KeyUses::frequency(std::uint64_t key_hash) const {
  const Slot* const slot = find(key_hash);
  return slot != nullptr ? frequency_of(*slot) : 0;
}

const KeyUses::Slot* KeyUses::find(std::uint64_t key_hash) const {
  for (const Slot& slot : buckets_[key_hash & (buckets_.size() - 1)].slots) {
    if (slot.count != 0 && slot.tag == use_tag(key_hash)) {
      return &slot;
    }
  }
  return nullptr;
}

KeyUses::Slot& KeyUses::claim(std::uint64_t key_hash) {
  auto& slots = buckets_[key_hash & (buckets_.size() - 1)].slots;
  if (const Slot* const known = find(key_hash)) {
    return slots[static_cast<std::size_t>(known - slots.data())];
  }
  Slot& coldest =
      *std::ranges::min_element(slots, {}, [&](const Slot& one) { return rank_of(one); });
  coldest.tag = use_tag(key_hash) & 0xFFFU;
  coldest.count = 0;
  return coldest;
}

unsigned KeyUses::age_of(const Slot& slot) const {
  return static_cast<std::uint16_t>(epoch_ - slot.epoch);
}

// A key that rests loses one step, which is half of its uses, every 256 epochs.
unsigned KeyUses::frequency_of(const Slot& slot) const {
  const unsigned count = slot.count;
  return count == 0 ? 0 : count - std::min(count - 1, age_of(slot) / 256);
}

std::uint32_t KeyUses::rank_of(const Slot& slot) const {
  const unsigned weight = by_frequency_ ? frequency_of(slot) : 1;
  return slot.count == 0 ? 0 : weight << 16 | (0xFFFF - age_of(slot));
}

// The frequency n grows with the probability 1 / 2^n.
unsigned KeyUses::next_frequency(const Slot& slot) {
  if (!by_frequency_) {
    return 1;
  }
  const unsigned count = frequency_of(slot);
  random_ = splitmix64(random_);
  return count < highest_frequency && random_ % (1U << count) == 0 ? count + 1 : count;
}

bool KeyUses::stamp(Slot& slot, unsigned count) {
  if (slot.epoch == epoch_ && slot.count == count) {
    return false;
  }
  slot.epoch = epoch_;
  slot.count = count & highest_frequency;
  if (++stamps_ >= stamps_per_epoch_) {
    begin_epoch();
  }
  return true;
}

}  // namespace starling::replica
