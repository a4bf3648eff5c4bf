#include "server/replica/state_machine/eviction/data_survey.h"

#include <utility>

#include "common/try.h"
#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/object_walk.h"

namespace starling::replica {
namespace {

// The unit of work is the read of one small cell.
constexpr std::int64_t survey_step_work = 1024;
constexpr std::int64_t survey_seek_work = 32;
constexpr std::int64_t survey_bytes_per_work = 1024;
// A step ends within an object only after so much more work.
constexpr std::int64_t survey_overdraft = 256;
// Further fields of a hash count until they are deleted.
constexpr std::size_t max_field_deadlines = 100'000;

}  // namespace

StoreResult<void> DataSurvey::step(EvictionPolicy policy, std::int64_t hot_bytes, Sample* sample) {
  if (std::exchange(restarts_, size_.restarts()) != size_.restarts()) {
    visit_.reset();
  }
  policy_ = policy;
  sample_ = sample;
  work_left_ = survey_step_work;
  std::optional<std::size_t> hot = size_.hottest(hot_bytes);
  std::optional<ObjectWalk> walk;
  std::uint64_t walk_place = 0;
  for (std::size_t moves = DataSize::segments; work_left_ > 0;) {
    if (!visit_) {
      hot ? begin_visit(*std::exchange(hot, std::nullopt), false) : advance_hand(moves);
    }
    if (!visit_) {
      break;
    }
    if (visit_->large) {
      walk.reset();
    } else if (!walk || walk_place != visit_->place) {
      walk.emplace(group_.memtable(), visit_->place);
      work_left_ -= survey_seek_work;
    }
    walk_place = DataSize::first_hash(visit_->segment + 1);
    TRY(walk ? read_keys(*walk) : read_large());
  }
  return {};
}

StoreResult<void> DataSurvey::measure_new_keys(EvictionPolicy policy) {
  policy_ = policy;
  for (work_left_ = survey_step_work; work_left_-- > 0;) {
    const auto guess = size_.take_new_key();
    if (!guess) {
      break;
    }
    Reading reading{{guess->key, guess->hash}};
    TRY(read_on(reading));
    if (!reading.rest && complete(reading.key)) {
      size_.confirm(*guess, reading.key);
    }
  }
  return {};
}

// Of a key that is too large for one step, the size may be too small.
StoreResult<std::optional<MeasuredKey>> DataSurvey::find(EvictionPolicy policy,
                                                         std::uint64_t key_hash) {
  policy_ = policy;
  const auto is_found = [&](Reading& reading) {
    if (reading.rest) {
      (void)recall(reading);
    }
    MeasuredKey& key = reading.key;
    return complete(key) && group_.evictions().is_evictable(policy, key.key, key.deadline);
  };
  std::vector<ObjectTable::Slot> in_memory;  // these need no seek on the disk
  (void)group_.memtable().objects().list(key_hash, in_memory);
  if (!in_memory.empty() && in_memory.front().key_hash() == key_hash) {
    Reading reading{{in_memory.front().entry()->object(), key_hash}};
    work_left_ = survey_step_work;
    if (read_on(reading) && is_found(reading)) {
      return std::move(reading.key);
    }
  }
  ObjectWalk walk(group_.memtable(), key_hash);
  for (; walk.valid() && walk.place() == key_hash; walk.next()) {
    Reading reading{{walk.object(), key_hash}};
    work_left_ = survey_step_work;
    TRY(walk.cells(
        [&](const CellName& name, const CellValue& value) { return see(reading, name, value); }));
    if (is_found(reading)) {
      return std::move(reading.key);
    }
  }
  if (!walk.status()) {
    return std::unexpected(walk.status().error());
  }
  return std::nullopt;
}

void DataSurvey::begin_visit(std::size_t segment, bool is_in_turn) {
  visit_ = Visit{segment, is_in_turn, size_.begin_visit(segment), DataSize::first_hash(segment)};
}

// A sample of the changed segments alone would prefer the newest keys.
void DataSurvey::advance_hand(std::size_t& moves) {
  for (; moves > 0 && !visit_; --moves) {
    if (sample_ != nullptr) {
      ++sample_->segments;
    }
    if (sample_ != nullptr || size_.is_stale(hand_)) {
      begin_visit(hand_, true);
    }
    hand_ = (hand_ + 1) % DataSize::segments;
  }
}

// Returns at the end of the segment, at the end of the step, or in a large object.
StoreResult<void> DataSurvey::read_keys(ObjectWalk& walk) {
  const std::uint64_t end = DataSize::first_hash(visit_->segment + 1);
  for (; walk.valid() && walk.place() < end; walk.next()) {
    if (work_left_-- <= 0) {
      return {};
    }
    Reading reading{{walk.object(), walk.place()}};
    const auto visit = [&](const CellName& name, const CellValue& value) {
      return see(reading, name, value);
    };
    if (group_.shard().serves(walk.object()) && counts_for_size(walk.object())) {
      TRY(walk.cells(visit));
    }
    visit_->place = reading.key.hash + 1;
    if (reading.rest) {
      visit_->large = std::move(reading);
      return {};
    }
    count(std::move(reading));
  }
  if (walk.status()) {
    size_.end_visit(visit_->segment, visit_->before, visit_->found);
    visit_.reset();
  }
  return walk.status();
}

// The key may have been deleted or evicted since the last step.
StoreResult<void> DataSurvey::read_large() {
  Reading& reading = *visit_->large;
  MemTable& memtable = group_.memtable();
  const auto deadline = TRY(memtable.read(reading.key.key, {CellKind::deadline, {}}));
  reading.key.deadline = deadline_of(std::get<DottedCell>(*deadline), memtable.offsets());
  if (has_expired(reading.key) || !memtable.exists(reading.key.key).value_or(true)) {
    reading.key.cells = 0;
    reading.rest.reset();
  } else if (sample_ == nullptr || !recall(reading)) {
    if (auto read = read_on(reading); !read) {
      reading = {{reading.key.key, reading.key.hash}};  // a repeated step begins anew
      return read;
    }
  }
  if (!reading.rest) {
    count(*std::exchange(visit_->large, std::nullopt));
  }
  return {};
}

StoreResult<void> DataSurvey::read_on(Reading& reading) {
  const CellName from =
      std::exchange(reading.rest, std::nullopt).value_or(CellName::first_at(CellKind{0}));
  return group_.memtable().for_each(
      reading.key.key, from, CellKind{0xFF},
      [&](const CellName& name, const CellValue& value) { return see(reading, name, value); });
}

bool DataSurvey::recall(Reading& reading) {
  MeasuredKey& key = reading.key;
  const LargestKeys::Key* const known = size_.large_key(key.hash);
  if (known == nullptr || known->changed_bytes > known->bytes / 16 ||
      !reading.field_deadlines.empty()) {
    return false;
  }
  key.bytes = known->bytes - key_size(key.key);
  key.cells = known->cells;
  key.changed_bytes = known->changed_bytes;
  reading.rest.reset();
  return true;
}

MemTable::Walk DataSurvey::see(Reading& reading, const CellName& name, const CellValue& value) {
  if (work_left_ < -survey_overdraft) {
    reading.rest = name;
    return MemTable::Walk::stop;
  }
  if (is_deadline(name.kind())) {
    const auto at = deadline_of(std::get<DottedCell>(value), group_.memtable().offsets());
    if (name.kind() == CellKind::deadline) {
      reading.key.deadline = at;
      reading.is_evicted = group_.evictions().marks().cover(std::get<DottedCell>(value));
    } else if (at && reading.field_deadlines.size() < max_field_deadlines) {
      reading.field_deadlines.emplace(hash_key(name.subkey()), *at);
    }
  }
  const std::int64_t bytes = live_size(reading, name, value);
  reading.key.bytes += bytes;
  reading.key.cells += bytes > 0 ? 1 : 0;
  work_left_ -= 1 + bytes / survey_bytes_per_work;
  return has_expired(reading.key) ? MemTable::Walk::stop : MemTable::Walk::on;
}

std::int64_t DataSurvey::live_size(const Reading& reading, const CellName& name,
                                   const CellValue& value) {
  const std::int64_t bytes = cell_size(name, value);
  if (reading.field_deadlines.empty() || bytes == 0 ||
      object_type(name.kind()) != ObjectType::hash) {
    return bytes;
  }
  const auto deadline = reading.field_deadlines.find(hash_key(name.subkey()));
  if (deadline == reading.field_deadlines.end()) {
    return bytes;
  }
  if (deadline->second <= size_.now_ms()) {
    return 0;
  }
  size_.found_expiring(reading.key.hash, deadline->second, bytes);
  return bytes;
}

bool DataSurvey::has_expired(const MeasuredKey& key) const {
  return key.deadline && *key.deadline <= size_.now_ms() && !mutant("expired_keys_have_size");
}

bool DataSurvey::complete(MeasuredKey& key) {
  const bool has_size = key.cells > 0 && !has_expired(key);
  VolatileKeys& volatile_keys = group_.evictions().volatile_keys();
  if (volatile_keys.is_on() && has_size &&
      group_.evictions().is_evictable(policy_, key.key, key.deadline)) {
    volatile_keys.put({key.hash, key.deadline.value_or(never_expires)});
  } else {
    volatile_keys.erase(key.hash);
  }
  key.bytes += key_size(key.key);
  return has_size;
}

void DataSurvey::count(Reading&& reading) {
  MeasuredKey& key = reading.key;
  DataSize::Tally& found = visit_->found;
  if (!complete(key)) {
    found.hidden_keys += reading.is_evicted ? 1 : 0;
    return;
  }
  size_.found(key);
  found.bytes += key.bytes;
  found.cells += key.cells;
  ++found.keys;
  if (group_.evictions().is_evictable(policy_, key.key, key.deadline)) {
    ++found.evictable_keys;
    if (sample_ != nullptr && visit_->is_in_turn) {
      sample_->keys.push_back(std::move(key));
    }
  }
}

}  // namespace starling::replica
