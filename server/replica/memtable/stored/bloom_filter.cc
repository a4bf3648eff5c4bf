#include "server/replica/memtable/stored/bloom_filter.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/replica/base/prefetch.h"
#include "server/replica/base/splitmix.h"

namespace starling::replica {
namespace {

constexpr std::size_t bits_each = 16;

// The bits of one key hash: its block, and six bits in that block.
struct Bits {
  std::uint64_t block;
  std::uint64_t bits;

  explicit Bits(std::uint64_t key_hash) : block(key_hash), bits(splitmix64(key_hash)) {}

  // Calls `visit(word, bit)` for all six bits, `bit` from 0 to 63.
  template <typename Visit>
  void for_each(const Visit& visit) const {
    constexpr int hashes = 6;
    std::uint64_t rest = bits;

#pragma GCC unroll 6
    for (int i = 0; i < hashes; ++i, rest >>= 9) {
      visit((rest >> 6) & 7u, rest & 63u);
    }
  }
};

}  // namespace

// Looks at all six bits without a branch: the processor could not predict where to stop.
// The last part has most of the keys, so the search begins there.
bool BloomFilter::finds(std::uint64_t key_hash) const {
  const Bits bits(key_hash);
  const bool is_found = std::any_of(parts_.rbegin(), parts_.rend(), [&](const Part& part) {
    const Block& block = part.blocks[part.index_of(bits.block)];
    std::uint64_t all = 1;
    bits.for_each([&](std::size_t word, std::uint64_t bit) { all &= block[word] >> bit; });
    return all != 0;
  });
  if (!is_found) {
    last_miss_ = key_hash;
  }
  return is_found;
}

void BloomFilter::prefetch(std::uint64_t key_hash) const {
  for (const Part& part : parts_) {
    prefetch_line(&part.blocks[part.index_of(Bits(key_hash).block)]);
  }
}

void BloomFilter::give_up() {
  has_all_ = true;
  parts_.clear();
  next_ = std::vector<Block>();
  bytes_ = 0;
}

std::size_t BloomFilter::next_blocks() const {
  constexpr std::size_t min_blocks = 64;
  const std::size_t last = parts_.empty() ? 0 : parts_.back().blocks.size();
  const std::size_t usual = std::max(4 * last, min_blocks);
  const std::size_t rest = (max_bytes_ - std::min(max_bytes_, bytes_)) / sizeof(Block);
  if (rest < std::max(last, min_blocks)) {
    return 0;
  }
  return rest < 2 * usual ? rest : usual;  // so the last part is the largest
}

void BloomFilter::prepare_next() {
  if (const std::size_t blocks = next_blocks(); next_.size() + parts_.back().room < blocks) {
    next_.reserve(blocks);
    next_.emplace_back();
  }
}

bool BloomFilter::make_room() {
  constexpr std::size_t hashes_per_block = 8 * sizeof(Block) / bits_each;
  if (const std::size_t blocks = next_blocks(); blocks > 0) {
    next_.resize(blocks);
    parts_.push_back({std::exchange(next_, {}), blocks * hashes_per_block});
    bytes_ += blocks * sizeof(Block);
    return true;
  }
  if (parts_.empty() || std::exchange(parts_.back().is_overfull, true)) {
    return false;
  }
  parts_.back().room = 4 * parts_.back().blocks.size() * hashes_per_block;
  return true;
}

bool BloomFilter::add(std::uint64_t key_hash) {
  if (has(key_hash)) {
    return has_all_;
  }
  if ((parts_.empty() || parts_.back().room == 0) && !make_room()) {
    give_up();
    return true;
  }
  last_miss_.reset();
  Part& part = parts_.back();
  --part.room;
  prepare_next();
  const Bits bits(key_hash);
  Block& block = part.blocks[part.index_of(bits.block)];
  bits.for_each(
      [&](std::size_t word, std::uint64_t bit) { block[word] |= std::uint64_t{1} << bit; });
  return true;
}

void BloomFilter::join(BloomFilter other) {
  last_miss_.reset();
  if (other.has_all_ || bytes_ + other.bytes_ > max_bytes_ + max_bytes_ / 2) {
    give_up();
  }
  if (has_all_) {
    return;
  }
  std::ranges::move(other.parts_, std::back_inserter(parts_));
  bytes_ += other.bytes_;
  // New objects go to the last part, and the next one is the larger the larger that is.
  std::ranges::sort(parts_, {}, [](const Part& part) { return part.blocks.size(); });
}

}  // namespace starling::replica
