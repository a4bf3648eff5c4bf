#include "storage/rocksdb/state_snapshot.h"

#include "storage/key_row.h"
#include "storage/rocksdb/files/table_reads.h"
#include "storage/rocksdb/slice.h"

namespace starling {

// The state has no range deletions, and scans must not look for them. If they do, RocksDB 7.8 loses
// the error of a level that moves to its next file, and reports the end of the rows [fixed in 8.7].
rocksdb::ReadOptions read_options() {
  rocksdb::ReadOptions read;
  read.ignore_range_deletions = true;
  return read;
}

// ---------------------------------------------------------------- snapshot

StateSnapshot::StateSnapshot(const StateReader& state, const rocksdb::Snapshot* snapshot,
                             std::uint64_t position, Reach reach)
    : state_(state),
      counted_(state.readers_),
      read_(read_options()),
      position_(position),
      reach_(reach) {
  read_.snapshot = snapshot;
}

StateSnapshot::~StateSnapshot() {
  if (read_.snapshot != nullptr) {
    state_.database_->ReleaseSnapshot(read_.snapshot);
  }
}

StoreResult<std::optional<std::string>> StateSnapshot::get(std::string_view key) const {
  const NoWaitScope scope(reach_ == Reach::memory);
  return state_.read_row(key, read_);
}

std::unique_ptr<RowIterator> StateSnapshot::scan(std::string_view from, std::string_view to) const {
  return std::make_unique<StateRows>(state_, read_, reach_, from, to);
}

StoreResult<std::vector<std::string>> StateSnapshot::last_keys(std::string_view from,
                                                               std::string_view to,
                                                               std::size_t count) const {
  rocksdb::ReadOptions read = read_;
  read.total_order_seek = true;  // Prev() does not work with prefix filters
  const rocksdb::Slice begin = slice(from);
  const rocksdb::Slice end = slice(to);
  read.iterate_lower_bound = &begin;
  read.iterate_upper_bound = &end;
  const NoWaitScope scope(reach_ == Reach::memory);
  state_.count_search();
  const std::unique_ptr<rocksdb::Iterator> row(state_.database_->NewIterator(read));
  std::vector<std::string> keys;
  for (row->SeekToLast(); row->Valid() && keys.size() < count; row->Prev()) {
    keys.emplace_back(view(row->key()));
  }
  if (const auto status = row->status(); !status.ok()) {
    return std::unexpected(
        state_.read_error(status, "walking back in", status.IsIncomplete() ? to : from));
  }
  return keys;
}

// ---------------------------------------------------------------- rows

StateRows::StateRows(const StateReader& state, rocksdb::ReadOptions read, Reach reach,
                     std::string_view from, std::string_view to)
    : state_(state),
      counted_(state.readers_),
      reach_(reach),
      from_(from),
      to_(to),
      upper_bound_(to_) {
  if (within_one_object(from, to)) {
    read.prefix_same_as_start = true;  // does not open files without the object
  } else {
    read.total_order_seek = true;  // otherwise the prefix filter would hide other objects
    read.fill_cache = false;       // a long scan must not evict hot blocks
  }
  if (!to_.empty()) {
    read.iterate_upper_bound = &upper_bound_;
  }
  const NoWaitScope scope(reach_ == Reach::memory);
  state_.count_search();
  it_.reset(state.database_->NewIterator(read));
  it_->Seek(slice(from));
  skip_own_rows();
}

std::string_view StateRows::key() const { return view(it_->key()); }
std::string_view StateRows::value() const { return view(it_->value()); }

void StateRows::next() {
  const NoWaitScope scope(reach_ == Reach::memory);
  it_->Next();
  skip_own_rows();
}

void StateRows::seek(std::string_view key) {
  if (it_->Valid() && this->key() < key) {
    const NoWaitScope scope(reach_ == Reach::memory);
    state_.count_search();
    it_->Seek(slice(key));
    skip_own_rows();
  }
}

void StateRows::skip_own_rows() {
  while (it_->Valid() && key().starts_with(store_prefix)) {
    it_->Next();
  }
}

StoreResult<void> StateRows::status() const {
  const auto status = it_->status();
  return status.ok() ? StoreResult<void>()
                     : std::unexpected(state_.read_error(status, "scanning", from_));
}

}  // namespace starling
