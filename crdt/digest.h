// The audit digest (R7.2): replicas with equal version vectors show equal digests.
#pragma once

#include <cstdint>
#include <string>

#include "crdt/cell.h"
#include "crdt/cell_key.h"

namespace starling {

// The sum, modulo 2^128, of one hash per visible cell. The order of the cells does not matter, so
// any scan order works, and the digests of all buckets can be added up.
struct Digest {
  std::uint64_t high = 0;
  std::uint64_t low = 0;

  Digest& operator+=(const Digest& other);
  friend bool operator==(const Digest&, const Digest&) = default;
};

// H128(key without group and bucket, canonical live content); zero for a cell that shows nothing.
[[nodiscard]] Digest digest_of(const CellKey& key, const CellValue& value);

}  // namespace starling
