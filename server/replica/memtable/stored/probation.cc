#include "server/replica/memtable/stored/probation.h"

#include <utility>

namespace starling::replica {

void Probation::note_read(std::uint64_t key_hash, std::size_t object_bytes, std::size_t objects) {
  if (history_.size() <= objects / 2 || history_.size() > 2 * objects + 1) {
    bytes_ -= history_.size() * sizeof(std::uint16_t);
    history_ = std::vector<std::uint16_t>(objects + 1);
    bytes_ += history_.size() * sizeof(std::uint16_t);
  }
  const auto tag = static_cast<std::uint16_t>(key_hash | 1);
  if (std::exchange(history_[(key_hash >> 16) % history_.size()], tag) != tag) {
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
