// How recently and how often clients have used each key, at any member (R12.3).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace starling::replica {

// A set-associative table of key hashes, with four bytes a key. It is independent of the memtable,
// because the data may exceed memory. A full bucket forgets its least valuable key, and a forgotten
// key ranks lowest. So a table that is too small still protects the hottest keys.
//
// Time is counted in epochs. An epoch ends when a 64th of the keys has been used, so the resolution
// follows the rate of requests. A key is reported to the other members once an epoch, and whenever
// its frequency grows. The frequency is a logarithmic counter (Morris 1978).
// Runs on: main thread.
class KeyUses {
 public:
  // The table never shrinks, except that 0 frees it.
  void reserve(std::size_t bytes);
  [[nodiscard]] bool is_on() const { return !buckets_.empty(); }
  void set_ranks_by_frequency(bool by_frequency) { by_frequency_ = by_frequency; }
  [[nodiscard]] bool ranks_by_frequency() const { return by_frequency_; }
  void expect_keys(std::uint64_t keys);
  // After this call every key is reported again at its next use.
  void begin_epoch();

  // -- these require `is_on` --
  // A command of this node has found the key.
  void note_use(std::uint64_t key_hash);
  // An entry writes the key. Every member sees the entry, so nothing is reported.
  void note_write(std::uint64_t key_hash);
  // Keys with a lower rank are evicted first.
  [[nodiscard]] std::uint32_t rank(std::uint64_t key_hash) const;
  // About 1 + log2 of the number of uses, up to 15. 0: the key is not known.
  [[nodiscard]] unsigned frequency(std::uint64_t key_hash) const;

  // -- reports: wire::Usage::uses --
  [[nodiscard]] bool has_report() const { return !report_.empty(); }
  [[nodiscard]] std::string take_report() { return std::exchange(report_, {}); }
  void merge(std::string_view report);

 private:
  struct Slot {
    std::uint16_t epoch = 0;
    std::uint16_t tag : 12 = 0;
    std::uint16_t count : 4 = 0;  // 0: the slot is free
  };
  struct alignas(32) Bucket {
    std::array<Slot, 8> slots;
  };

  [[nodiscard]] const Slot* find(std::uint64_t key_hash) const;
  // The slot of the key, which is free if the key was not known.
  [[nodiscard]] Slot& claim(std::uint64_t key_hash);
  [[nodiscard]] unsigned age_of(const Slot& slot) const;
  [[nodiscard]] unsigned frequency_of(const Slot& slot) const;
  [[nodiscard]] std::uint32_t rank_of(const Slot& slot) const;
  [[nodiscard]] unsigned next_frequency(const Slot& slot);
  // Returns true if the slot has changed.
  bool stamp(Slot& slot, unsigned count);

  std::vector<Bucket> buckets_;  // their number is a power of two
  bool by_frequency_ = false;
  std::uint16_t epoch_ = 0;   // after it wraps, one unused key in a thousand seems recent
  std::uint64_t stamps_ = 0;  // in this epoch
  std::uint64_t stamps_per_epoch_ = 1;
  std::uint64_t random_ = 0;
  std::string report_;  // further uses are dropped while it is full
};

}  // namespace starling::replica
