#include "server/replica/memtable/indexes/field_deadlines.h"

#include <algorithm>
#include <iterator>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {
namespace {

// A node of the tree, a node and a bucket of the hash table, and a name that is too long to lie in
// its string.
std::size_t bytes_of(std::string_view field) {
  constexpr std::size_t nodes = 80 + 48 + 16;
  constexpr std::size_t short_name = 15;
  return nodes + (field.size() > short_name ? field.size() + 16 : 0);
}

}  // namespace

void FieldDeadlineIndex::set(std::string_view field, std::optional<std::int64_t> unix_ms) {
  if (const auto old = at_.find(field); old != at_.end()) {
    erase(old->second);
  }
  if (!unix_ms || !reaches(*unix_ms)) {
    return;
  }
  const auto node = by_time_.emplace(*unix_ms, field).first;
  at_.emplace(node->second, node);
  bytes_ += bytes_of(field);
  if (const auto last = std::prev(by_time_.end());
      bytes_ > max_bytes_ && size() > 1 && last->first > through_ms_) {
    horizon_ms_ = last->first;
    erase(last);
  }
}

void FieldDeadlineIndex::erase(ByTime::iterator node) {
  bytes_ -= bytes_of(node->second);
  at_.erase(node->second);
  by_time_.erase(node);
}

std::optional<std::int64_t> FieldDeadlineIndex::first(std::int64_t from_ms) const {
  const auto next = from_ms == INT64_MIN ? by_time_.begin() : by_time_.lower_bound({from_ms, {}});
  const std::int64_t first = next == by_time_.end() ? horizon_ms_ : next->first;
  return first == never_expires ? std::nullopt : std::optional(first);
}

std::vector<std::string> FieldDeadlineIndex::ended(std::int64_t now_ms, std::size_t count) const {
  std::vector<std::string> fields;
  for (const auto& [at, field] : by_time_) {
    if (at > now_ms || fields.size() == count) {
      break;
    }
    fields.push_back(field);
  }
  return fields;
}

FieldDeadlines::FieldDeadlines(MemTable& cells, LazyFree& garbage, std::uint64_t& uses,
                               std::size_t max_bytes)
    : CellIndexes(cells, cells.backfills(), Backfill::Kind::field_deadlines, garbage, uses),
      max_bytes_(max_bytes) {}

std::optional<std::int64_t> FieldDeadlines::end_of(const CellValue& deadline) const {
  return deadline_of(std::get<DottedCell>(deadline), cells_.offsets());
}

StoreResult<std::optional<std::int64_t>> FieldDeadlines::first_end(const ObjectKey& hash,
                                                                   std::int64_t from_ms) {
  const auto cached = TRY(get(hash));
  return cached->index.first(from_ms);
}

StoreResult<FieldDeadlines::Outline> FieldDeadlines::outline(const ObjectKey& hash,
                                                             std::int64_t now_ms) {
  const auto cached = TRY(get(hash));
  const FieldDeadlineIndex& index = cached->index;
  return Outline{index.reaches(now_ms) ? index.size() : UINT64_MAX, index.last()};
}

StoreResult<std::vector<std::string>> FieldDeadlines::all_ended(const ObjectKey& hash,
                                                                std::int64_t now_ms) {
  auto cached = get(hash);
  if (cached && !(*cached)->index.reaches(now_ms)) {
    cached = build(hash, now_ms);
  }
  if (!cached) {
    return std::unexpected(cached.error());
  }
  std::vector<std::string> fields = (*cached)->index.ended(now_ms, SIZE_MAX);
  peak_hidden_ = std::max(peak_hidden_, fields.size());
  return fields;
}

StoreResult<std::vector<std::string>> FieldDeadlines::some_ended(const ObjectKey& hash,
                                                                 std::int64_t now_ms,
                                                                 std::size_t count) {
  auto cached = get(hash);
  if (cached && (*cached)->index.size() == 0 && !(*cached)->index.reaches(now_ms)) {
    cached = build(hash, INT64_MIN);
  }
  if (!cached) {
    return std::unexpected(cached.error());
  }
  return (*cached)->index.ended(now_ms, count);
}

StoreResult<FieldDeadlines::Cached*> FieldDeadlines::get(const ObjectKey& hash) {
  Cached* const cached = find(hash);
  if (cached == nullptr) {
    return build(hash, INT64_MIN);
  }
  if (cached->unread || !cached->pending.empty()) {
    return finish(*cached);
  }
  use(*cached, false);
  return cached;
}

StoreResult<FieldDeadlines::Cached*> FieldDeadlines::build(const ObjectKey& hash,
                                                           std::int64_t through_ms) {
  drop(hash);
  Cached& cached = add(hash, FieldDeadlineIndex(max_bytes_, through_ms));
  cached.unread = {CellKind::field_deadline};
  return finish(cached);
}

StoreResult<FieldDeadlines::Cached*> FieldDeadlines::finish(Cached& cached) {
  const auto updated = update(cached, nullptr, [this](Cached& one, BackfillStep& step) {
    return cells_.for_next(step, one.unread, [&](const CellName& name, const CellValue& value) {
      one.index.set(name.subkey(), end_of(value));
    });
  });
  account(cached);
  if (!updated) {
    return std::unexpected(updated.error());
  }
  return &cached;
}

// Only deadlines that have come make an index so large. It stays while expiry deletes them, because
// each step would build it again.
void FieldDeadlines::account(Cached& cached) {
  weigh(cached);
  cached.pins = cached.index.size() > 1 && cached.index.bytes() > max_bytes_ ? 1 : 0;
}

StoreResult<void> FieldDeadlines::look_up(const ObjectKey& hash, FieldDeadlineIndex& index,
                                          const std::string& field) {
  const auto deadline = TRY(cells_.read(hash, {CellKind::field_deadline, field}));
  index.set(field, end_of(*deadline));
  return {};
}

std::optional<std::int64_t> FieldDeadlines::first_known(const ObjectKey& hash) {
  const Cached* const cached = find(hash);
  return cached != nullptr ? cached->index.first() : std::nullopt;
}

// A partial cell lacks the concurrent deadlines that are on disk. So it is looked up later
// (scenario field_deadline_on_disk).
void FieldDeadlines::note_change(const CellKey& key, const CellView& deadline) {
  Cached* const cached = find(key.object);
  if (cached == nullptr) {
    return;
  }
  if (!deadline.state.is_partial || mutant("partial_field_deadline")) {
    cached->index.set(key.cell.subkey(), deadline_in(deadline, cells_.origins(), cells_.offsets()));
    account(*cached);
    return;
  }
  cached->pending.emplace_back(key.cell.subkey());
  if (is_far_behind(*cached)) {
    drop(key.object);
  }
}

}  // namespace starling::replica
