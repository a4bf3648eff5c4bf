#include "storage/rocksdb/free_space.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <sys/statvfs.h>
#include <utility>

namespace starling {
namespace {

constexpr std::uint64_t mib = 1024 * 1024;
constexpr std::chrono::nanoseconds between_questions = std::chrono::milliseconds(100);

std::uint64_t default_reserve(const std::filesystem::path& directory) {
  struct statvfs disk{};
  if (::statvfs(directory.c_str(), &disk) != 0) {
    return 64 * mib;
  }
  return std::clamp(std::uint64_t{disk.f_blocks} * disk.f_frsize / 100, 16 * mib, 64 * mib);
}

}  // namespace

FreeSpace::FreeSpace(std::filesystem::path directory, std::optional<std::uint64_t> reserve_bytes)
    : directory_(std::move(directory)),
      reserve_bytes_(reserve_bytes ? *reserve_bytes : default_reserve(directory_)) {}

// Every write asks, so the clock is the cheap one, which moves every few milliseconds.
std::uint64_t FreeSpace::free_bytes() const {
  timespec time{};
  ::clock_gettime(CLOCK_MONOTONIC_COARSE, &time);
  const std::int64_t now = std::int64_t{time.tv_sec} * 1'000'000'000 + time.tv_nsec;
  if (now >= next_question_ns_.load(std::memory_order_relaxed)) {
    struct statvfs disk{};
    const bool has_lock = ::statvfs((directory_ / "LOCK").c_str(), &disk) == 0;
    if (!has_lock && errno == ENOENT && had_lock_) {
      free_bytes_ = 0;  // the open log would accept writes, but no start would find them
    } else if (has_lock || ::statvfs(directory_.c_str(), &disk) == 0) {  // or the last value stays
      had_lock_ = had_lock_ || has_lock;
      free_bytes_ = std::uint64_t{disk.f_bavail} * disk.f_frsize;
    }
    next_question_ns_ = now + between_questions.count();
  }
  return free_bytes_.load(std::memory_order_relaxed);
}

}  // namespace starling
