#include "server/replica/memtable/stored/probation.h"

#include <algorithm>

namespace starling::replica {

// A new tag replaces any of its bucket. In the order of age, keys that are read in a cycle would
// replace each other for ever.
void Probation::note_read(std::uint64_t key_hash, std::size_t object_bytes, std::size_t objects) {
  const std::size_t buckets = objects / Bucket().size() + 1;
  if (history_.size() <= buckets / 2 || history_.size() > 2 * buckets) {
    bytes_ -= history_.size() * sizeof(Bucket);
    history_ = std::vector<Bucket>(buckets);
    bytes_ += history_.size() * sizeof(Bucket);
  }
  const auto tag = static_cast<std::uint16_t>(key_hash | 1);
  Bucket& bucket = history_[(key_hash >> 16) % history_.size()];
  if (std::ranges::find(bucket, tag) == bucket.end()) {
    bucket[++first_reads_ % bucket.size()] = tag;
    queue_.push_back({key_hash, object_bytes});
    object_bytes_ += object_bytes;
    bytes_ += sizeof(Object);
  }
}

std::optional<std::uint64_t> Probation::take_above(std::size_t max_bytes) {
  if (object_bytes_ <= max_bytes) {
    return std::nullopt;
  }
  const Object oldest = queue_.front();
  queue_.pop_front();
  object_bytes_ -= oldest.bytes;
  bytes_ -= sizeof(Object);
  return oldest.key_hash;
}

}  // namespace starling::replica
