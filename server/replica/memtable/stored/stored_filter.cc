#include "server/replica/memtable/stored/stored_filter.h"

#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {

void StoredFilter::complete(StoredFilter stored) {
  if (const auto next = std::move(next_)) {
    *this = mutant("renewal_misses_writes") ? StoredFilter(max_bytes_) : std::move(*next);
  }
  objects_.join(std::move(stored.objects_));
  beyond_text_.join(std::move(stored.beyond_text_));
  complete_ = true;
}

}  // namespace starling::replica
