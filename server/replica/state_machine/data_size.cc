#include "server/replica/state_machine/data_size.h"

#include <iterator>
#include <utility>

#include "crdt/free_buffer.h"
#include "server/replica/memtable/counts.h"

namespace starling::replica {
namespace {

constexpr std::int64_t size_per_key = 32;
constexpr std::int64_t size_per_cell = 16;
constexpr std::int64_t size_of_counter = 8;

std::int64_t size_without_value(const CellName& name) {
  return size_per_cell + std::ssize(name.subkey());
}

std::int64_t guess_of(const DataSize::Segment& segment) {
  return std::max(segment.added, segment.removed);
}

bool has_size(CellKind kind) { return is_value(kind) || kind == CellKind::json_node; }

}  // namespace

std::int64_t key_size(const ObjectKey& key) { return size_per_key + std::ssize(key.key.view()); }

std::int64_t cell_size(const CellName& name, const CellValue& value) {
  if (!has_size(name.kind()) || !is_present(value)) {
    return 0;
  }
  const auto* const dotted = std::get_if<DottedCell>(&value);
  if (dotted == nullptr) {
    return size_without_value(name) + size_of_counter;
  }
  std::int64_t bytes = size_without_value(name);
  for (const Sibling& sibling : dotted->siblings()) {
    bytes += static_cast<std::int64_t>(sibling.bytes.size());
  }
  return bytes;
}

void DataSize::turn_on() {
  segments_.resize(segments);
  restart();
}

void DataSize::turn_off() {
  free_buffer(segments_);
  restart();
}

void DataSize::restart() {
  std::ranges::fill(segments_, Segment());
  sum_ = {};
  unmeasured_ = stale_ = segments_.size();
  ++restarts_;
}

DataSize::Segment& DataSize::change(std::uint64_t key_hash) {
  Segment& segment = segments_[key_hash >> (key_hash_bits - segment_bits)];
  stale_ += std::exchange(segment.is_stale, true) ? 0 : 1;
  return segment;
}

void DataSize::note(const Op& op, std::uint64_t key_hash, bool is_new_key, bool is_own) {
  Segment& segment = change(key_hash);
  const auto* const assign = std::get_if<Assign>(&op.change);
  const bool is_kill = std::holds_alternative<Kill>(op.change);
  const bool has_value = !is_kill && has_size(op.key.cell.kind());
  if (assign != nullptr || std::holds_alternative<Increment>(op.change)) {
    const std::int64_t value =
        assign != nullptr ? static_cast<std::int64_t>(assign->bytes.size()) : size_of_counter;
    const std::int64_t bytes = (is_new_key ? key_size(op.key.object) : 0) +
                               (has_value ? size_without_value(op.key.cell) + value : 0);
    segment.added += bytes;
    sum_.added += bytes;
    added_here_ += is_own ? bytes : 0;
  } else if (is_kill || has_value) {
    const Tally& like = segment.measured.keys > 0 ? segment.measured : sum_.measured;
    const std::int64_t average =
        like.bytes / std::max<std::int64_t>(is_kill ? like.keys : like.cells, 1);
    const std::int64_t bytes = std::max(average, size_per_cell);
    segment.removed += bytes;
    sum_.removed += bytes;
  }
}

void DataSize::note_eviction(std::uint64_t key_hash, std::int64_t bytes) {
  change(key_hash).measured.bytes -= bytes;
  sum_.measured.bytes -= bytes;
  evicted_ += bytes;
}

// A visit costs as much as the segment has, so a large collection must have changed by a 16th.
std::optional<std::size_t> DataSize::hottest(std::int64_t bytes) const {
  std::optional<std::size_t> found;
  for (std::size_t i = 0; i < segments; ++i) {
    if (guess_of(segments_[i]) > std::max(bytes, segments_[i].measured.bytes / 16)) {
      bytes = guess_of(segments_[i]);
      found = i;
    }
  }
  return found;
}

DataSize::Segment DataSize::begin_visit(std::size_t segment) {
  stale_ -= std::exchange(segments_[segment].is_stale, false) ? 1 : 0;
  return segments_[segment];
}

void DataSize::end_visit(std::size_t segment, const Segment& before, const Tally& found) {
  for (Segment* const one : {&segments_[segment], &sum_}) {
    one->measured.bytes += found.bytes - before.measured.bytes;
    one->measured.keys += found.keys - before.measured.keys;
    one->measured.cells += found.cells - before.measured.cells;
    one->measured.evictable_keys += found.evictable_keys - before.measured.evictable_keys;
    one->added -= before.added;
    one->removed -= before.removed;
  }
  unmeasured_ -= std::exchange(segments_[segment].is_measured, true) ? 0 : 1;
}

}  // namespace starling::replica
