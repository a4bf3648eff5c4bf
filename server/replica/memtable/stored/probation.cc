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
  // An epoch lasts while a quarter of the tags are written. Without a max age, a sweep would find
  // some tags of the sweep before.
  constexpr unsigned epochs = 16;
  constexpr unsigned max_age = 3;
  const auto epoch = static_cast<unsigned>(first_reads_ / history_.size() % epochs);
  const auto tag = static_cast<std::uint16_t>(key_hash * epochs | epochs | epoch);
  const auto is_recent = [&](std::uint16_t known) {
    return known / epochs == tag / epochs && (epoch - known) % epochs <= max_age;
  };
  Bucket& bucket = history_[(key_hash >> 16) % history_.size()];
  if (std::ranges::none_of(bucket, is_recent)) {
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
