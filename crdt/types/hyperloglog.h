// Estimates the number of distinct elements from 16,384 small registers (HyperLogLog: Flajolet et
// al. 2007; the estimator: Ertl 2017).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace starling {

// Hash function, registers and estimator are those of Redis 7. So the same elements give the same
// count, and values can be copied between the two. A join takes the maximum of each register, which
// is associative, commutative and idempotent.
//
// There are two encodings in cells. A small value stays small, and a large one is not rewritten for
// each new element (R4.3):
//   root    {register u16, rank u8}*, at most `max_in_root` of them; or `spread`
//   chunk   256 consecutive registers: {register u8, rank u8}*, or 6 bits for each register
// A read takes the maximum over all cells and siblings. Invalid bytes, which a peer may send, count
// as nothing. All replicas have the same bytes, so all read the same value.
class HyperLogLog {
 public:
  static constexpr std::size_t register_count = 1U << 14U;
  static constexpr std::size_t chunk_registers = 256;
  static constexpr std::size_t chunk_count = register_count / chunk_registers;
  static constexpr std::size_t max_in_root = 128;
  static constexpr std::string_view spread = "*";           // root of a chunked value
  using Ranks = std::array<std::uint8_t, chunk_registers>;  // of one chunk

  // The register of an element, and the rank to which the element raises it.
  struct Register {
    std::size_t index = 0;
    std::size_t rank = 0;
  };
  [[nodiscard]] static Register register_of(std::string_view element);

  void add(std::string_view element);
  void join(const HyperLogLog& other);
  [[nodiscard]] std::uint8_t rank(std::size_t index) const {
    return ranks_of(index / chunk_registers)[index % chunk_registers];
  }
  [[nodiscard]] std::size_t used() const;  // registers that are not 0
  [[nodiscard]] std::size_t used(std::size_t chunk) const {
    return has(chunk) ? count_used(chunk) : 0;
  }
  // True if no register of `other` is greater than the same register here.
  [[nodiscard]] bool covers(const HyperLogLog& other) const;
  [[nodiscard]] bool covers(const HyperLogLog& other, std::size_t chunk) const;
  [[nodiscard]] std::uint64_t count() const;

  // -- cells --
  [[nodiscard]] std::string root() const;  // requires used() <= max_in_root
  [[nodiscard]] std::string chunk(std::size_t number) const;
  void join_root(std::string_view bytes);
  void join_chunk(std::size_t number, std::string_view bytes);
  // True if this root, or the chunk of the register, has at least its rank. Unpacks nothing.
  [[nodiscard]] static bool root_covers(std::string_view bytes, const Register& wanted);
  [[nodiscard]] static bool chunk_covers(std::string_view bytes, const Register& wanted);
  // Returns the chunk with one register raised. nullopt if the chunk must become dense.
  [[nodiscard]] static std::optional<std::string> raised_chunk(std::string_view bytes,
                                                               const Register& wanted);

  // -- as a string of Redis: it begins with "HYLL", and GET returns it --
  [[nodiscard]] std::string redis_string() const;
  // nullopt if `bytes` are not a HyperLogLog.
  [[nodiscard]] static std::optional<HyperLogLog> from_redis_string(std::string_view bytes);

  friend bool operator==(const HyperLogLog& a, const HyperLogLog& b) {
    return a.covers(b) && b.covers(a);
  }

 private:
  [[nodiscard]] bool has(std::size_t chunk) const { return places_[chunk] != 0; }
  [[nodiscard]] const Ranks& ranks_of(std::size_t chunk) const;
  [[nodiscard]] Ranks& ranks_to_raise(std::size_t chunk);
  [[nodiscard]] std::size_t count_used(std::size_t chunk) const;
  void raise(std::size_t index, std::size_t rank);
  [[nodiscard]] bool join_runs(std::string_view runs);

  // A chunk gets its memory with its first register, so PFADD of one element handles 256 bytes.
  std::vector<Ranks> chunks_;
  std::array<std::uint8_t, chunk_count>
      places_{};  // 1 + the index in `chunks_`; 0: all ranks are 0
};

}  // namespace starling
