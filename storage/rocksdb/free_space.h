// The free space of the disk. It is queried rarely, so a check is cheap.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>

namespace starling {

// Code that writes a long file checks the free space after each of these.
inline constexpr std::size_t bytes_between_space_checks = 1 << 20;

// The reserve exists because a store on a full disk cannot even free space (R2.4).
//   free < reserve      no room: new writes are refused and compactions stop. Checkpoints still
//                       run, so that the log can be truncated.
//   free < reserve / 2  deletes are refused, too
//   free < reserve / 4  exhausted: the store itself writes nothing more
// May be called from any thread.
class FreeSpace {
 public:
  // If no reserve is given: 1 % of the disk, but at least 16 MiB and at most 64 MiB.
  FreeSpace(std::filesystem::path directory, std::optional<std::uint64_t> reserve_bytes);

  // True if `bytes` more bytes fit without using the reserve.
  [[nodiscard]] bool has_room(std::uint64_t bytes) const {
    const std::uint64_t free = free_bytes();
    return free >= reserve_bytes_ && free - reserve_bytes_ >= bytes;
  }
  // The same for bytes that may use half of the reserve.
  [[nodiscard]] bool has_room_to_delete(std::uint64_t bytes) const {
    const std::uint64_t free = free_bytes();
    return free >= reserve_bytes_ / 2 && free - reserve_bytes_ / 2 >= bytes;
  }
  [[nodiscard]] bool exhausted() const { return free_bytes() < reserve_bytes_ / 4; }
  [[nodiscard]] std::uint64_t reserve_bytes() const { return reserve_bytes_; }
  [[nodiscard]] std::uint64_t free_bytes() const;
  // Call this after large changes: the next check then queries the disk again.
  void ask_again() const { next_question_ns_ = 0; }

 private:
  std::filesystem::path directory_;
  std::uint64_t reserve_bytes_;
  mutable std::atomic<bool> had_lock_ = false;  // if that file goes, the directory was deleted
  mutable std::atomic<std::int64_t> next_question_ns_{0};
  mutable std::atomic<std::uint64_t> free_bytes_{UINT64_MAX};
};

}  // namespace starling
