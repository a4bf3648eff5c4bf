#include "crdt/types/hyperloglog.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>

#include "crdt/varint.h"

namespace starling {
namespace {

using Ranks = HyperLogLog::Ranks;

constexpr unsigned index_bits = 14;
constexpr unsigned rank_bits = 6;
constexpr std::size_t highest_rank = 64 - index_bits + 1;
constexpr std::size_t dense_chunk_bytes = HyperLogLog::chunk_registers * rank_bits / 8;

std::uint64_t little_endian(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t i = bytes.size(); i > 0; --i) {
    value = value << 8U | static_cast<std::uint8_t>(bytes[i - 1]);
  }
  return value;
}

// MurmurHash64A (Austin Appleby, in the public domain), with Redis's seed.
std::uint64_t hash_of(std::string_view bytes) {
  constexpr std::uint64_t seed = 0xadc83b19;
  constexpr std::uint64_t factor = 0xc6a4a7935bd1e995;
  constexpr unsigned shift = 47;
  std::uint64_t hash = seed ^ (bytes.size() * factor);
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    std::uint64_t block = little_endian(bytes.substr(0, 8)) * factor;
    block ^= block >> shift;
    hash = (hash ^ (block * factor)) * factor;
  }
  if (!bytes.empty()) {
    hash = (hash ^ little_endian(bytes)) * factor;
  }
  hash = (hash ^ (hash >> shift)) * factor;
  return hash ^ (hash >> shift);
}

// The dense form has 6 bits for each register, so four registers in three bytes. The first one is
// in the lowest bits of the first byte.
void append_dense(std::string& out, const Ranks& ranks) {
  append_in_place(out, dense_chunk_bytes, [&](char* to) {
    for (std::size_t i = 0; i < ranks.size(); i += 4) {
      *to++ = static_cast<char>(ranks[i] | ranks[i + 1] << 6U);
      *to++ = static_cast<char>(ranks[i + 1] >> 2U | ranks[i + 2] << 4U);
      *to++ = static_cast<char>(ranks[i + 2] >> 4U | ranks[i + 3] << 2U);
    }
  });
}

// Requires `dense_chunk_bytes` bytes. A rank that no element can have counts as 0.
Ranks read_dense(std::string_view bytes) {
  Ranks ranks;
  for (std::size_t i = 0; i < ranks.size(); i += 4, bytes.remove_prefix(3)) {
    const auto byte = [&](std::size_t at) -> unsigned {
      return static_cast<std::uint8_t>(bytes[at]);
    };
    const unsigned four = byte(0) | byte(1) << 8U | byte(2) << 16U;
    ranks[i] = four & 63U;
    ranks[i + 1] = four >> 6U & 63U;
    ranks[i + 2] = four >> 12U & 63U;
    ranks[i + 3] = four >> 18U & 63U;
  }
  for (std::uint8_t& rank : ranks) {
    rank = rank > highest_rank ? 0 : rank;
  }
  return ranks;
}

// `more` is a copy. So the compiler knows that the two do not overlap, and uses vector
// instructions.
void raise_all(Ranks& ranks, const Ranks more) {
  for (std::size_t i = 0; i < ranks.size(); ++i) {
    ranks[i] = std::max(ranks[i], more[i]);
  }
}

// Adds the number of registers with each rank. A chunk has about a dozen different ranks, and a
// pass with vector instructions for each of them is faster than an increment for each register.
void tally_ranks(const Ranks& ranks, std::array<unsigned, highest_rank + 1>& having) {
  constexpr std::size_t half = HyperLogLog::chunk_registers / 2;  // its count fits into a byte
  std::uint8_t lowest = highest_rank;
  std::uint8_t highest = 0;
  for (const std::uint8_t rank : ranks) {
    lowest = rank < lowest ? rank : lowest;
    highest = rank > highest ? rank : highest;
  }
  for (std::uint8_t rank = lowest; rank <= highest; ++rank) {
    std::uint8_t lower = 0;
    std::uint8_t upper = 0;
    for (std::size_t i = 0; i < half; ++i) {
      lower = static_cast<std::uint8_t>(lower + (ranks[i] == rank ? 1 : 0));
      upper = static_cast<std::uint8_t>(upper + (ranks[half + i] == rank ? 1 : 0));
    }
    having[rank] += unsigned{lower} + upper;
  }
}

// With few elements, nearly all registers are 0. The loop skips eight zeros at a time.
template <typename Visit>
void for_each_used(const Ranks& ranks, const Visit& visit) {
  for (std::size_t i = 0; i < ranks.size(); i += 8) {
    std::uint64_t eight = 0;
    std::memcpy(&eight, ranks.data() + i, 8);
    for (std::size_t at = i; eight != 0 && at < i + 8; ++at) {
      if (ranks[at] != 0) {
        visit(at);
      }
    }
  }
}

bool rank_covers(std::size_t stored, std::size_t wanted) {
  return wanted <= stored && stored <= highest_rank;
}

// Searches {index, rank u8}*.
template <typename Index>
bool pairs_cover(std::string_view bytes, std::size_t index, std::size_t rank) {
  for (ByteReader in(bytes); in.remaining() > sizeof(Index);) {
    const bool is_wanted = in.be<Index>() == index;
    if (const std::size_t stored = in.u8(); is_wanted && rank_covers(stored, rank)) {
      return true;
    }
  }
  return false;
}

// Corrections from Ertl 2017, "New cardinality estimation algorithms for HyperLogLog sketches".
// They are the terms of the harmonic mean for registers that are still 0 and for registers at the
// highest rank.
double sigma(double share) {
  if (share == 1) {
    return std::numeric_limits<double>::infinity();
  }
  double sum = share;
  for (double before = -1, weight = 1; sum != before; weight += weight) {
    share *= share;
    before = sum;
    sum += share * weight;
  }
  return sum;
}

double tau(double share) {
  if (share == 0 || share == 1) {
    return 0;
  }
  double sum = 1 - share;
  for (double before = -1, weight = 0.5; sum != before; weight *= 0.5) {
    share = std::sqrt(share);
    before = sum;
    sum -= (1 - share) * (1 - share) * weight;
  }
  return sum / 3;
}

}  // namespace

const HyperLogLog::Ranks& HyperLogLog::ranks_of(std::size_t chunk) const {
  static constexpr Ranks zeros{};
  return has(chunk) ? chunks_[places_[chunk] - 1U] : zeros;
}

HyperLogLog::Ranks& HyperLogLog::ranks_to_raise(std::size_t chunk) {
  if (!has(chunk)) {
    chunks_.emplace_back();
    places_[chunk] = static_cast<std::uint8_t>(chunks_.size());
  }
  return chunks_[places_[chunk] - 1U];
}

void HyperLogLog::raise(std::size_t index, std::size_t rank) {
  if (index < register_count && rank <= highest_rank && rank > 0) {
    std::uint8_t& now = ranks_to_raise(index / chunk_registers)[index % chunk_registers];
    now = std::max(now, static_cast<std::uint8_t>(rank));
  }
}

HyperLogLog::Register HyperLogLog::register_of(std::string_view element) {
  const std::uint64_t hash = hash_of(element);
  const std::uint64_t rest = hash >> index_bits | std::uint64_t{1} << (64 - index_bits);
  return {hash % register_count, static_cast<std::size_t>(std::countr_zero(rest)) + 1};
}

void HyperLogLog::add(std::string_view element) {
  const auto [index, rank] = register_of(element);
  raise(index, rank);
}

void HyperLogLog::join(const HyperLogLog& other) {
  chunks_.reserve(other.chunks_.size());
  for (std::size_t chunk = 0; chunk < chunk_count; ++chunk) {
    if (other.has(chunk)) {
      raise_all(ranks_to_raise(chunk), other.ranks_of(chunk));
    }
  }
}

std::size_t HyperLogLog::used() const {
  std::size_t sum = 0;
  for (std::size_t chunk = 0; chunk < chunk_count; ++chunk) {
    sum += used(chunk);
  }
  return sum;
}

std::size_t HyperLogLog::count_used(std::size_t chunk) const {
  const Ranks& ranks = ranks_of(chunk);
  std::uint16_t sum = 0;
  for (std::size_t i = 0; i < chunk_registers; ++i) {
    sum = static_cast<std::uint16_t>(sum + (ranks[i] != 0 ? 1 : 0));
  }
  return sum;
}

bool HyperLogLog::covers(const HyperLogLog& other) const {
  for (std::size_t chunk = 0; chunk < chunk_count; ++chunk) {
    if (other.has(chunk) && !covers(other, chunk)) {
      return false;
    }
  }
  return true;
}

bool HyperLogLog::covers(const HyperLogLog& other, std::size_t chunk) const {
  Ranks both = ranks_of(chunk);
  raise_all(both, other.ranks_of(chunk));
  return both == ranks_of(chunk);
}

std::uint64_t HyperLogLog::count() const {
  std::array<unsigned, highest_rank + 1> having{};
  having[0] = static_cast<unsigned>((chunk_count - chunks_.size()) * chunk_registers);
  for (const Ranks& ranks : chunks_) {
    tally_ranks(ranks, having);
  }
  constexpr double all = register_count;
  double sum = all * tau((all - having[highest_rank]) / all);
  for (std::size_t rank = highest_rank - 1; rank > 0; --rank) {
    sum = (sum + having[rank]) * 0.5;
  }
  sum += all * sigma(having[0] / all);
  constexpr double bias = 0.721347520444481703680;  // 1 / (2 ln 2)
  return static_cast<std::uint64_t>(std::llround(bias * all * all / sum));
}

// ---------------------------------------------------------------- cells

std::string HyperLogLog::root() const {
  std::string bytes;
  for (std::size_t chunk = 0; chunk < chunk_count; ++chunk) {
    if (has(chunk)) {
      const Ranks& ranks = ranks_of(chunk);
      for_each_used(ranks, [&](std::size_t i) {
        put_be(bytes, static_cast<std::uint16_t>(chunk * chunk_registers + i));
        put_u8(bytes, ranks[i]);
      });
    }
  }
  return bytes;
}

void HyperLogLog::join_root(std::string_view bytes) {
  chunks_.reserve(std::min(chunk_count, bytes.size() / 3 + 1));
  for (ByteReader in(bytes); in.remaining() >= 3;) {
    const std::size_t index = in.be<std::uint16_t>();
    raise(index, in.u8());
  }
}

std::string HyperLogLog::chunk(std::size_t number) const {
  const Ranks& ranks = ranks_of(number);
  std::string bytes;
  if (used(number) * 2 >= dense_chunk_bytes) {
    append_dense(bytes, ranks);
  } else {
    for_each_used(ranks, [&](std::size_t i) {
      put_u8(bytes, static_cast<std::uint8_t>(i));
      put_u8(bytes, ranks[i]);
    });
  }
  return bytes;
}

void HyperLogLog::join_chunk(std::size_t number, std::string_view bytes) {
  const std::size_t first = number * chunk_registers;
  if (bytes.size() == dense_chunk_bytes && number < chunk_count) {
    raise_all(ranks_to_raise(number), read_dense(bytes));
    return;
  }
  for (ByteReader in(bytes); in.remaining() >= 2;) {
    const std::size_t index = in.u8();
    raise(first + index, in.u8());
  }
}

bool HyperLogLog::root_covers(std::string_view bytes, const Register& wanted) {
  return pairs_cover<std::uint16_t>(bytes, wanted.index, wanted.rank);
}

bool HyperLogLog::chunk_covers(std::string_view bytes, const Register& wanted) {
  const std::size_t index = wanted.index % chunk_registers;
  if (bytes.size() != dense_chunk_bytes) {
    return pairs_cover<std::uint8_t>(bytes, index, wanted.rank);
  }
  const std::size_t bit = index * rank_bits;
  return rank_covers(little_endian(bytes.substr(bit / 8, 2)) >> (bit % 8) & 63U, wanted.rank);
}

std::optional<std::string> HyperLogLog::raised_chunk(std::string_view bytes,
                                                     const Register& wanted) {
  const std::size_t index = wanted.index % chunk_registers;
  std::string raised(bytes);
  if (bytes.size() == dense_chunk_bytes) {
    for (std::size_t i = 0, bit = index * rank_bits; i < rank_bits; ++i, ++bit) {
      const std::size_t others = static_cast<std::uint8_t>(raised[bit / 8]) & ~(1U << (bit % 8));
      raised[bit / 8] = static_cast<char>(others | (wanted.rank >> i & 1U) << (bit % 8));
    }
    return raised;
  }
  std::size_t at = 0;
  while (at + 2 <= bytes.size() && static_cast<std::uint8_t>(bytes[at]) < index) {
    at += 2;
  }
  const bool is_there = at < bytes.size() && static_cast<std::uint8_t>(bytes[at]) == index;
  const std::array pair{static_cast<char>(index), static_cast<char>(wanted.rank)};
  raised.replace(at, is_there ? pair.size() : 0, pair.data(), pair.size());
  return raised.size() < dense_chunk_bytes ? std::optional(std::move(raised)) : std::nullopt;
}

// ---------------------------------------------------------------- Redis's form
//
//   "HYLL" | form u8 | 3 bytes | count u64 | registers
// The highest bit of the count means that the count is out of date. Form 0 has 6 bits for each
// register. Form 1 has runs:
//   00llllll            1 + l registers that are 0
//   01llllll llllllll   1 + l registers that are 0, up to 16,384
//   1rrrrrll            1 + l registers with the rank 1 + r

namespace {

constexpr std::string_view magic = "HYLL";
constexpr std::size_t head_bytes = 16;
constexpr std::size_t dense_bytes = HyperLogLog::register_count * rank_bits / 8;
constexpr std::size_t max_run_bytes = 3000;  // hll-sparse-max-bytes
constexpr std::size_t highest_rank_of_run = 32;

void put_run(std::string& out, std::uint8_t rank, std::size_t length) {
  while (length > 0) {
    const std::size_t max = rank == 0 ? HyperLogLog::register_count : 4;
    const std::size_t now = std::min(length, max);
    if (rank != 0) {
      put_u8(out, static_cast<std::uint8_t>(0x80U | (rank - 1U) << 2U | (now - 1)));
    } else if (now <= 64) {
      put_u8(out, static_cast<std::uint8_t>(now - 1));
    } else {
      put_be(out, static_cast<std::uint16_t>(0x4000U | (now - 1)));
    }
    length -= now;
  }
}

}  // namespace

std::string HyperLogLog::redis_string() const {
  std::vector<std::uint8_t> ranks;
  for (std::size_t chunk = 0; chunk < chunk_count; ++chunk) {
    ranks.insert(ranks.end(), ranks_of(chunk).begin(), ranks_of(chunk).end());
  }
  std::string runs;
  for (auto from = ranks.begin(); from != ranks.end();) {
    const auto to = std::find_if(from, ranks.end(), [&](std::uint8_t r) { return r != *from; });
    put_run(runs, *from, static_cast<std::size_t>(to - from));
    from = to;
  }
  const bool dense = runs.size() > max_run_bytes || std::ranges::max(ranks) > highest_rank_of_run;
  std::string bytes(magic);
  put_u8(bytes, dense ? 0 : 1);
  bytes.resize(head_bytes, '\0');
  bytes.back() = '\x80';  // tells Redis to compute the count again
  if (!dense) {
    return bytes + runs;
  }
  for (std::size_t chunk = 0; chunk < chunk_count; ++chunk) {
    append_dense(bytes, ranks_of(chunk));
  }
  return bytes;
}

bool HyperLogLog::join_runs(std::string_view runs) {
  std::size_t at = 0;
  for (ByteReader in(runs); !in.at_end();) {
    const unsigned first = in.u8();
    std::size_t length = 0;
    std::size_t rank = 0;
    if ((first & 0x80U) != 0) {
      length = 1 + (first & 3U);
      rank = 1 + (first >> 2U & 31U);
    } else {
      length = 1 + ((first & 0x40U) == 0 ? first : (first & 63U) << 8U | in.u8());
    }
    if (!in.ok() || length > register_count - at) {
      return false;
    }
    for (const std::size_t end = at + length; at < end; ++at) {
      raise(at, rank);
    }
  }
  return at == register_count;
}

std::optional<HyperLogLog> HyperLogLog::from_redis_string(std::string_view bytes) {
  if (bytes.size() < head_bytes || !bytes.starts_with(magic)) {
    return std::nullopt;
  }
  HyperLogLog value;
  const std::string_view registers = bytes.substr(head_bytes);
  if (bytes[magic.size()] == 1) {
    return value.join_runs(registers) ? std::optional(std::move(value)) : std::nullopt;
  }
  if (bytes[magic.size()] != 0 || registers.size() != dense_bytes) {
    return std::nullopt;
  }
  for (std::size_t chunk = 0; chunk < chunk_count; ++chunk) {
    value.join_chunk(chunk, registers.substr(chunk * dense_chunk_bytes, dense_chunk_bytes));
  }
  return value;
}

}  // namespace starling
