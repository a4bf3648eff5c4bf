#include "server/replica/state_machine/eviction/data_size.h"

#include <iterator>
#include <utility>

#include "common/free_buffer.h"
#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/cells/counts.h"

namespace starling::replica {
namespace {

constexpr std::int64_t size_per_key = 32;
constexpr std::int64_t size_per_cell = 16;
constexpr std::int64_t size_of_counter = 8;

std::int64_t size_without_value(const CellName& name) {
  return size_per_cell + std::ssize(name.subkey());
}

std::int64_t guess_of(const DataSize::Figures& segment) {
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

bool counts_for_size(const ObjectKey& key) {
  return key.db != internal_db || key.key.view() != scripts_key;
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
  new_keys_.clear();
  unmeasured_ = stale_ = segments_.size();
  ++restarts_;
}

// ---------------------------------------------------------------- changes

DataSize::Segment& DataSize::mark_stale(Segment& segment) {
  stale_ += std::exchange(segment.is_stale, true) ? 0 : 1;
  return segment;
}

void DataSize::guess_removal(Segment& segment, std::int64_t bytes) {
  segment.removed += bytes;
  sum_.removed += bytes;
}

// A running visit may not have counted the key yet, and the next one must come soon then.
void DataSize::remove_large_key(Segment& segment, const LargestKeys::Key& key) {
  if (segment.is_being_visited) {
    guess_removal(segment, key.bytes);
  } else {
    segment.measured.bytes -= key.bytes;
    sum_.measured.bytes -= key.bytes;
  }
  segment.largest.erase(key.hash);
}

void DataSize::note(const Op& op, std::uint64_t key_hash, bool is_first_write, bool is_own) {
  Segment& segment = mark_stale(segment_of(key_hash));
  LargestKeys::Key* const large =
      mutant("large_delete_is_average") ? nullptr : segment.largest.find(key_hash);
  if (const auto* const kill = std::get_if<Kill>(&op.change)) {
    if (kill->expired) {  // `advance` has counted it
      segment.largest.erase(key_hash);
    } else if (large != nullptr) {
      remove_large_key(segment, *large);
    } else {
      guess_removal(segment, std::max(segment.bytes_per_key, size_per_cell));
    }
    return;
  }
  const CellKind kind = op.key.cell.kind();
  const auto* const assign = std::get_if<Assign>(&op.change);
  const bool adds = assign != nullptr || std::holds_alternative<Increment>(op.change);
  const std::int64_t value =
      assign != nullptr ? static_cast<std::int64_t>(assign->bytes.size()) : size_of_counter;
  const std::int64_t cell = adds && has_size(kind) ? size_without_value(op.key.cell) + value : 0;
  const std::int64_t added = cell + (adds && is_first_write ? key_size(op.key.object) : 0);
  const auto new_key = new_keys_.find(key_hash);
  if (large != nullptr && kind == CellKind::string_register) {
    remove_large_key(segment, *large);
  } else if (large != nullptr && has_size(kind)) {  // the op may replace a larger cell
    const std::int64_t lost = adds && assign == nullptr ? 0 : large->bytes_per_cell - cell;
    const std::int64_t removed = std::clamp<std::int64_t>(lost, 0, large->bytes);
    guess_removal(segment, removed);
    large->bytes -= removed;
    large->changed_bytes += std::max(cell, large->bytes_per_cell);
  } else if (!adds && has_size(kind)) {
    guess_removal(segment, std::max(segment.bytes_per_cell, size_per_cell));
  } else if (new_key == new_keys_.end() &&
             (kind == CellKind::string_register || kind == CellKind::hash_field)) {
    const std::int64_t old =
        kind == CellKind::hash_field ? segment.bytes_per_cell : segment.bytes_per_key;
    guess_removal(segment, std::max<std::int64_t>(old - added, 0));
  }
  segment.added += added;
  sum_.added += added;
  added_here_ += is_own ? added : 0;
  if (new_key != new_keys_.end()) {
    new_key->second.added += added;
  }
}

void DataSize::note_deadline(std::uint64_t key_hash, CellKind kind, std::int64_t deadline_ms) {
  Segment& segment = segment_of(key_hash);
  const LargestKeys::Key average{.bytes = segment.bytes_per_key,
                                 .bytes_per_cell = segment.bytes_per_cell};
  const LargestKeys::Key* const large = segment.largest.find(key_hash);
  const LargestKeys::Key& key = large != nullptr ? *large : average;
  found_expiring(key_hash, deadline_ms,
                 kind == CellKind::deadline ? key.bytes : key.bytes_per_cell);
}

// The keys whose size is not known share the rest evenly.
void DataSize::note_evictions(std::span<const std::uint64_t> key_hashes, std::int64_t bytes) {
  evicted_ += bytes;
  std::vector<Segment*> of_others;
  for (const std::uint64_t hash : key_hashes) {
    Segment& segment = mark_stale(segment_of(hash));
    if (const LargestKeys::Key* const large = segment.largest.find(hash)) {
      bytes -= large->bytes;
      remove_large_key(segment, *large);
    } else {
      of_others.push_back(&segment);
    }
  }
  for (Segment* const segment : of_others) {
    const std::int64_t share = std::max<std::int64_t>(bytes, 0) / std::ssize(of_others);
    segment->measured.bytes -= share;
    sum_.measured.bytes -= share;
  }
}

void DataSize::found_expiring(std::uint64_t key_hash, std::int64_t deadline_ms,
                              std::int64_t bytes) {
  if (deadline_ms != never_expires) {
    Segment& segment = segment_of(key_hash);
    segment.expiring.add(deadline_ms, std::max(bytes, size_per_cell));
    due_ms_ = std::min(due_ms_, segment.expiring.due_ms());
  }
}

void DataSize::advance(std::int64_t now_ms) {
  constexpr std::int64_t bulk_pause_ms = 2000;
  if (std::exchange(now_ms_, now_ms) != now_ms) {
    std::erase_if(bulk_writes_,
                  [&](const auto& one) { return one.second < now_ms - bulk_pause_ms; });
  }
  if (now_ms < due_ms_) {
    return;
  }
  due_ms_ = never_expires;
  for (Segment& segment : segments_) {
    if (segment.expiring.due_ms() <= now_ms) {
      // A key counts once for each deadline that it has had.
      const std::int64_t left = segment.measured.bytes + segment.added - segment.removed;
      const std::int64_t due = segment.expiring.take_due(now_ms);
      guess_removal(mark_stale(segment),
                    segment.is_being_visited ? due : std::clamp<std::int64_t>(left, 0, due));
    }
    due_ms_ = std::min(due_ms_, segment.expiring.due_ms());
  }
}

// ---------------------------------------------------------------- new keys

void DataSize::note_new_key(const ObjectKey& key, std::uint64_t key_hash) {
  constexpr std::size_t max_new_keys = 4096;
  if (!segment_of(key_hash).is_being_visited && new_keys_.size() < max_new_keys) {
    new_keys_.try_emplace(key_hash, NewKey{key, key_hash});
  }
}

std::optional<DataSize::NewKey> DataSize::take_new_key() {
  if (new_keys_.empty()) {
    return std::nullopt;
  }
  return std::move(new_keys_.extract(new_keys_.begin()).mapped());
}

void DataSize::confirm(const NewKey& guess, const MeasuredKey& key) {
  Segment& segment = segment_of(key.hash);
  const std::int64_t others =
      std::max<std::int64_t>(segment.measured.keys - std::ssize(segment.largest.all()), 0);
  segment.bytes_per_key += (key.bytes - segment.bytes_per_key) / (others + 1);
  segment.bytes_per_cell += (key.bytes / key.cells - segment.bytes_per_cell) / (others + 1);
  for (Figures* const one : {static_cast<Figures*>(&segment), &sum_}) {
    one->added -= guess.added;
    one->measured.bytes += key.bytes;
    ++one->measured.keys;
  }
  found(key);
}

// ---------------------------------------------------------------- the survey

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

DataSize::Figures DataSize::begin_visit(std::size_t segment) {
  Segment& visited = segments_[segment];
  stale_ -= std::exchange(visited.is_stale, false) ? 1 : 0;
  visited.is_being_visited = true;
  visited.largest.begin_visit();
  visited.expiring = ExpiringBytes(now_ms_);
  new_keys_.erase(new_keys_.lower_bound(first_hash(segment)),
                  new_keys_.lower_bound(first_hash(segment + 1)));
  return visited;
}

void DataSize::found(const MeasuredKey& key) {
  Segment& segment = segment_of(key.hash);
  segment.largest.put({key.hash, key.bytes, key.cells, (key.bytes - key_size(key.key)) / key.cells,
                       key.changed_bytes});
  found_expiring(key.hash, key.deadline.value_or(never_expires), key.bytes);
  if (key.changed_bytes > 0) {
    mark_stale(segment);
  }
}

void DataSize::end_visit(std::size_t segment, const Figures& before, const Tally& found) {
  Segment& visited = segments_[segment];
  for (Figures* const one : {static_cast<Figures*>(&visited), &sum_}) {
    one->measured.bytes += found.bytes - before.measured.bytes;
    one->measured.keys += found.keys - before.measured.keys;
    one->measured.cells += found.cells - before.measured.cells;
    one->measured.evictable_keys += found.evictable_keys - before.measured.evictable_keys;
    one->measured.hidden_keys += found.hidden_keys - before.measured.hidden_keys;
    one->added -= before.added;
    one->removed -= before.removed;
  }
  visited.is_being_visited = false;
  visited.largest.end_visit();
  Tally others = found;
  for (const LargestKeys::Key& large : visited.largest.all()) {
    others.bytes -= large.bytes;
    others.cells -= large.cells;
    --others.keys;
  }
  visited.bytes_per_key = others.keys > 0 ? others.bytes / others.keys : 0;
  visited.bytes_per_cell = others.cells > 0 ? others.bytes / others.cells : 0;
  unmeasured_ -= std::exchange(visited.is_measured, true) ? 0 : 1;
}

}  // namespace starling::replica
