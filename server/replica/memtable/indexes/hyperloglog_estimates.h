// The last results of PFCOUNT (decision 0022).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "crdt/cell_key.h"
#include "server/replica/memtable/indexes/index_cache.h"

namespace starling::replica {

struct HyperLogLogEstimate {
  std::uint64_t count = 0;

  [[nodiscard]] static std::size_t bytes() { return 0; }
  [[nodiscard]] static std::size_t allocations() { return 0; }
};

// The memtable drops an estimate with each change of its object. Runs on: main thread.
class HyperLogLogEstimates : public IndexCache<HyperLogLogEstimate> {
 public:
  HyperLogLogEstimates(LazyFree& garbage, std::uint64_t& uses, std::size_t max_bytes)
      : IndexCache(garbage, uses), max_bytes_(max_bytes) {}

  [[nodiscard]] std::optional<std::uint64_t> get(const ObjectKey& object) {
    Cached* const cached = find(object);
    if (cached == nullptr) {
      return std::nullopt;
    }
    use(*cached, false);
    return cached->index.count;
  }
  // Requires that the object has no estimate.
  void put(const ObjectKey& object, std::uint64_t count) {
    while (bytes() > max_bytes_) {
      drop_oldest();
    }
    Cached& cached = add(object, {count});
    weigh(cached);
    use(cached, false);
  }

 private:
  std::size_t max_bytes_;
};

}  // namespace starling::replica
