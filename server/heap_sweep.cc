#include "server/heap_sweep.h"

#include <bit>
#include <cstdint>

#include <mimalloc.h>

// Tests and builds with a sanitizer keep their own allocator.
#pragma weak mi_free
#pragma weak mi_heap_get_default
#pragma weak mi_heap_visit_blocks
#pragma weak mi_malloc

namespace starling {

// If segments share a number, or have another size, the sweep makes a few probes more or fewer.
std::size_t HeapSweep::segment_of(const void* address) {
  constexpr std::uintptr_t segment_bytes = 32 << 20;
  return std::bit_cast<std::uintptr_t>(address) / segment_bytes % segment_numbers;
}

void HeapSweep::Free::operator()(void* probe) const { mi_free(probe); }

// The visitor must not allocate, because that changes the lists of pages.
HeapSweep::HeapSweep() {
  const auto note_page = [](const mi_heap_t*, const mi_heap_area_t* page, void*, std::size_t,
                            void* sweep) {
    static_cast<HeapSweep*>(sweep)->segments_.set(segment_of(page->blocks));
    return true;
  };
  mi_heap_visit_blocks(mi_heap_get_default(), /*visit_all_blocks=*/false, note_page, this);
}

bool HeapSweep::run_for(std::chrono::microseconds time) {
  const auto end = std::chrono::steady_clock::now() + time;
  while (std::chrono::steady_clock::now() < end) {
    if (probe_bytes_ >= smallest_probe_bytes) {
      add_probe();
    } else if (!probes_.empty()) {
      probes_.pop_back();
    } else {
      return true;
    }
  }
  return false;
}

// A probe in a new segment shows that no gap of its size is left.
void HeapSweep::add_probe() {
  probes_.emplace_back(mi_malloc(probe_bytes_));
  if (probes_.back() == nullptr || !segments_.test(segment_of(probes_.back().get()))) {
    probes_.pop_back();
    probe_bytes_ /= 2;
  }
}

}  // namespace starling
