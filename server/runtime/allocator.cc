#include "server/runtime/allocator.h"

#include <bit>
#include <cstdint>

#include <mimalloc.h>

// Tests and builds with a sanitizer keep their own allocator.
#pragma weak mi_collect
#pragma weak mi_free
#pragma weak mi_heap_get_default
#pragma weak mi_heap_visit_blocks
#pragma weak mi_malloc
#pragma weak mi_option_get
#pragma weak mi_option_set

// 2.0.9 is 209, but 3.4.1 is 30401.
#define STARLING_MIMALLOC_MAJOR \
  (MI_MALLOC_VERSION / (MI_MALLOC_VERSION < 1000 ? 100 : MI_MALLOC_VERSION < 10000 ? 1000 : 10000))

namespace starling {

bool has_mimalloc() { return mi_collect != nullptr; }

void collect_heap() { mi_collect(/*force=*/true); }

void set_purge_delays(std::chrono::milliseconds of_pages,
                      [[maybe_unused]] std::chrono::milliseconds of_segments) {
#if MI_MALLOC_VERSION < 212
  mi_option_set(mi_option_decommit_delay, of_pages.count());
  mi_option_set(mi_option_segment_decommit_delay, of_segments.count());
#else
  if (of_pages.count() == 0 && mi_option_get(mi_option_purge_delay) > 0) {
    collect_heap();  // without a delay, mimalloc never runs the purges that it has scheduled
  }
  mi_option_set(mi_option_purge_delay, of_pages.count());
  mi_option_set(mi_option_arena_purge_mult, 1);
#endif
}

// If segments share a number, or have another size, the sweep makes a few probes more or fewer.
std::size_t HeapSweep::segment_of(const void* address) {
  constexpr std::uintptr_t segment_bytes = 32 << 20;
  return std::bit_cast<std::uintptr_t>(address) / segment_bytes % segment_numbers;
}

void HeapSweep::Free::operator()(void* probe) const { mi_free(probe); }

// The visitor must not allocate, because that changes the lists of pages.
HeapSweep::HeapSweep() {
#if STARLING_MIMALLOC_MAJOR >= 3
  cancel();
#else
  const auto note_page = [](const mi_heap_t*, const mi_heap_area_t* page, void*, std::size_t,
                            void* sweep) {
    static_cast<HeapSweep*>(sweep)->segments_.set(segment_of(page->blocks));
    return true;
  };
  mi_heap_visit_blocks(mi_heap_get_default(), /*visit_all_blocks=*/false, note_page, this);
#endif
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
