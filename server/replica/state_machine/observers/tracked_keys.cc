#include "server/replica/state_machine/observers/tracked_keys.h"

#include <algorithm>

#include "common/free_buffer.h"

namespace starling::replica {
namespace {

std::size_t bytes_of(const ObjectKey& key) {
  return TrackedKeys::bytes_of_key + key.key.view().size();
}

}  // namespace

void TrackedKeys::limit(Limits limits) {
  limits_ = limits;
  make_room();
}

void TrackedKeys::remember(const ObjectKey& key, Reader reader,
                           std::optional<std::int64_t> ends_ms) {
  const auto [at, is_new] = keys_.try_emplace(key);
  auto& [readers, deadline] = at->second;
  if (ends_ms && !deadline) {
    deadline = deadlines_.emplace(*ends_ms, &at->first);
    bytes_ += bytes_of_deadline;
  }
  if (const auto place = std::ranges::lower_bound(readers, reader);
      place == readers.end() || *place != reader) {
    readers.insert(place, reader);
    ++readers_;
    bytes_ += sizeof(Reader) + (is_new ? bytes_of(key) : 0);
  }
  make_room();
}

std::uint64_t TrackedKeys::begin_remote_read() {
  constexpr std::size_t slots = 16'384;
  last_writes_.resize(slots);
  return writes_;
}

void TrackedKeys::remember_since(std::uint64_t begin, const ObjectKey& key, Reader reader,
                                 std::optional<std::int64_t> ends_ms) {
  remember(key, reader, ends_ms);
  if (const auto found = keys_.find(key);
      found != keys_.end() &&
      (cleared_ > begin || last_writes_[ObjectKeyHash()(key) % last_writes_.size()] > begin)) {
    report(found);
  }
}

std::int64_t TrackedKeys::report_ended(std::int64_t now_ms) {
  constexpr int max_keys = 10'000;  // of one call
  for (int i = 0; i < max_keys && has_deadlines() && deadlines_.begin()->first <= now_ms; ++i) {
    report(keys_.find(*deadlines_.begin()->second));
  }
  return has_deadlines() ? std::max<std::int64_t>(deadlines_.begin()->first - now_ms, 1)
                         : INT64_MAX;
}

// Keys go in the order of the table, which is nearly random.
void TrackedKeys::make_room() {
  while (!keys_.empty() && (keys_.size() > limits_.keys || bytes_ > limits_.bytes)) {
    next_to_go_ = (next_to_go_ + 1) % keys_.bucket_count();
    if (const auto first = keys_.begin(next_to_go_); first != keys_.end(next_to_go_)) {
      report(keys_.find(first->first));
    }
  }
}

void TrackedKeys::report(Table::iterator at) {
  const auto& [readers, deadline] = at->second;
  readers_ -= readers.size();
  bytes_ -= bytes_of(at->first) + readers.size() * sizeof(Reader);
  if (deadline) {
    deadlines_.erase(*deadline);
    bytes_ -= bytes_of_deadline;
  }
  auto node = keys_.extract(at);
  changes_.read.push_back({std::move(node.key()), std::move(node.mapped().readers)});
  has_changes_ = true;
}

void TrackedKeys::wrote(const ObjectKey& key) {
  if (!last_writes_.empty()) {
    last_writes_[ObjectKeyHash()(key) % last_writes_.size()] = ++writes_;
  }
  if (const auto found = keys_.find(key); found != keys_.end()) {
    report(found);
  }
  if (!lists_all_ || changes_.everything ||
      (!changes_.written.empty() && changes_.written.back() == key)) {
    return;
  }
  has_changes_ = true;
  if (changes_.written.size() < max_written) {
    changes_.written.push_back(key);
  } else {
    wrote_everything();
  }
}

void TrackedKeys::clear() {
  free_buffer(keys_);
  free_buffer(last_writes_);
  cleared_ = ++writes_;
  deadlines_.clear();
  readers_ = bytes_ = 0;
  changes_ = {};
  has_changes_ = false;
}

void TrackedKeys::wrote_everything() {
  clear();
  has_changes_ = changes_.everything = true;
}

TrackedKeys::Changes TrackedKeys::take() {
  has_changes_ = false;
  return std::exchange(changes_, {});
}

}  // namespace starling::replica
