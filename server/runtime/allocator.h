// Makes mimalloc return free memory to the system. All differences between its versions are here.
#pragma once

#include <bitset>
#include <chrono>
#include <cstddef>
#include <memory>
#include <vector>

namespace starling {

// False in tests and in builds with a sanitizer. All else in this file requires mimalloc.
[[nodiscard]] bool has_mimalloc();

// How long the allocator keeps free pages, and whole free segments. Only 2.0 has a cache of those.
void set_purge_delays(std::chrono::milliseconds of_pages, std::chrono::milliseconds of_segments);
// Returns the free memory of the calling thread's heap. Takes a few milliseconds for each GiB.
void collect_heap();

// mimalloc 2 keeps its pages in segments of 32 MiB. In version 2.0.9, `mi_collect` returns only
// empty segments to the system. The gaps in any other segment stay resident until a page is
// allocated there, which an idle node never does. So the sweep allocates blocks in the gaps, the
// largest first, and then frees them. It does not write to these probes. Version 3 has no segments,
// and its sweep is empty.
//
// Runs on: the thread whose heap it sweeps.
class HeapSweep {
 public:
  HeapSweep();

  // Works for about this time. Returns true if the sweep has ended.
  [[nodiscard]] bool run_for(std::chrono::microseconds time);
  // From now on `run_for` only frees the probes.
  void cancel() { probe_bytes_ = 0; }

 private:
  struct Free {
    void operator()(void* probe) const;
  };
  static constexpr std::size_t largest_probe_bytes = 8 << 20;
  static constexpr std::size_t smallest_probe_bytes = 16 << 10;  // goes into the smallest page
  static constexpr std::size_t segment_numbers = 1 << 17;        // for 4 TiB of addresses

  [[nodiscard]] static std::size_t segment_of(const void* address);
  void add_probe();

  std::bitset<segment_numbers> segments_;  // of the heap when the sweep began
  std::vector<std::unique_ptr<void, Free>> probes_;
  std::size_t probe_bytes_ = largest_probe_bytes;
};

}  // namespace starling
