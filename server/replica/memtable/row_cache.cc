#include "server/replica/memtable/row_cache.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace starling::replica {

// All rows in [from, to).
struct RowCache::Range {
  struct Row {
    std::size_t at = 0;  // in `data`: the key, and then the value
    std::size_t key_size = 0;
    std::size_t value_size = 0;
  };

  [[nodiscard]] std::string_view key(const Row& row) const {
    return {data.data() + row.at, row.key_size};
  }
  [[nodiscard]] std::string_view value(const Row& row) const {
    return {data.data() + row.at + row.key_size, row.value_size};
  }
  [[nodiscard]] std::size_t lower_bound(std::string_view wanted) const {
    const auto key_of = [this](const Row& row) { return key(row); };
    return static_cast<std::size_t>(std::ranges::lower_bound(rows, wanted, {}, key_of) -
                                    rows.begin());
  }
  [[nodiscard]] std::size_t bytes() const {
    constexpr std::size_t nodes = 256;
    return nodes + from.size() + to.size() + data.capacity() + rows.capacity() * sizeof(Row);
  }

  std::string from;
  std::string to;
  std::string data;
  std::vector<Row> rows;
  bool used = false;  // since eviction has visited it
};

// Stands at a row of `range_`. Without a range, it stands where `stored_` does.
class RowCache::Rows final : public RowIterator {
 public:
  Rows(RowCache& cache, std::string_view from, std::string to) : cache_(cache), to_(std::move(to)) {
    range_ = cache_.find(from);
    if (range_) {
      row_ = range_->lower_bound(from);
    } else {
      new_ranges_ = cache_.admits_new_scan() ? 0 : most_new_ranges;
      read(from, first_rows);
    }
    leave_spent_ranges();
  }

  bool valid() const override { return range_ ? row_ < range_->rows.size() : stored_->valid(); }
  std::string_view key() const override {
    return range_ ? range_->key(range_->rows[row_]) : stored_->key();
  }
  std::string_view value() const override {
    return range_ ? range_->value(range_->rows[row_]) : stored_->value();
  }
  void next() override {
    if (!range_) {
      stored_->next();
      return;
    }
    ++row_;
    leave_spent_ranges();
  }
  void seek(std::string_view key) override {
    if (!valid() || key <= this->key()) {
      return;
    }
    if (range_ && key < range_->to) {  // the cache may lack this range, and `stored_` has passed it
      row_ = range_->lower_bound(key);
    } else {
      enter(std::min<std::string_view>(key, to_), first_rows);
    }
    leave_spent_ranges();
  }
  StoreResult<void> status() const override {
    return range_ ? StoreResult<void>() : stored_->status();
  }

 private:
  static constexpr std::size_t first_rows = 2;
  static constexpr std::size_t growth = 4;
  static constexpr std::size_t most_rows = 128;
  static constexpr std::size_t most_range_bytes = 16U << 10;
  // A longer scan pays off its iterator, and must not evict the ranges of short scans.
  static constexpr int most_new_ranges = 4;

  void leave_spent_ranges() {
    while (range_ && row_ == range_->rows.size() && range_->to < to_) {
      const std::shared_ptr<const Range> spent = range_;
      enter(spent->to, std::min(growth * spent->rows.size(), most_rows));
    }
  }

  // Moves to `key`. If the cache does not have it, reads up to `count` rows.
  void enter(std::string_view key, std::size_t count) {
    range_ = cache_.find(key);
    if (range_ && key < range_->to) {
      row_ = range_->lower_bound(key);
    } else {
      read(key, count);
    }
  }

  void read(std::string_view key, std::size_t count) {
    range_.reset();
    row_ = 0;
    seek_stored(key);
    if (key < to_ && ++new_ranges_ <= most_new_ranges && stored_->status()) {
      range_ = read_range(key, count);
      cache_.add(range_);
    }
  }

  void seek_stored(std::string_view key) {
    if (stored_ == nullptr) {
      state_ = cache_.open_state_();
      stored_ = state_->scan(key, to_);
    } else if (stored_->valid() && stored_->key() < key) {
      stored_->seek(key);
    }
  }

  // An error ends the range. It counts only if the caller needs the rows behind.
  [[nodiscard]] std::shared_ptr<Range> read_range(std::string_view from, std::size_t count) {
    auto range = std::make_shared<Range>();
    range->from = from;
    range->rows.reserve(count);
    if (stored_->valid()) {
      const std::size_t row_bytes = stored_->key().size() + stored_->value().size();
      range->data.reserve(std::min(count * row_bytes, most_range_bytes));
    }
    for (; stored_->valid() && count > 0 && range->data.size() < most_range_bytes;
         stored_->next(), --count) {
      const std::string_view key = stored_->key();
      const std::string_view value = stored_->value();
      range->rows.push_back({range->data.size(), key.size(), value.size()});
      range->data.append(key).append(value);
    }
    if (stored_->valid()) {
      range->to = stored_->key();
    } else {
      range->to = stored_->status() ? to_ : std::string(range->key(range->rows.back())) + '\0';
    }
    return range;
  }

  RowCache& cache_;
  const std::string to_;
  std::shared_ptr<Range> range_;
  std::size_t row_ = 0;
  int new_ranges_ = 0;
  std::unique_ptr<Snapshot> state_;
  std::unique_ptr<RowIterator> stored_;
};

RowCache::RowCache(OpenState open_state, std::size_t most_bytes)
    : open_state_(std::move(open_state)), most_bytes_(most_bytes) {}

std::unique_ptr<RowIterator> RowCache::scan(std::string_view from, std::string to) {
  return std::make_unique<Rows>(*this, from, std::move(to));
}

std::optional<std::string_view> RowCache::get(std::string_view key) {
  if (const auto range = find(key)) {
    const std::size_t row = range->lower_bound(key);
    if (row < range->rows.size() && range->key(range->rows[row]) == key) {
      return range->value(range->rows[row]);
    }
  }
  return std::nullopt;
}

void RowCache::clear() {
  ranges_.clear();
  hand_ = ranges_.end();
  bytes_ = 0;
}

std::shared_ptr<RowCache::Range> RowCache::find(std::string_view key) {
  const auto behind = ranges_.upper_bound(key);
  if (behind == ranges_.begin() || std::prev(behind)->second->to < key) {
    return nullptr;
  }
  const std::shared_ptr<Range>& range = std::prev(behind)->second;
  range->used = true;
  return range;
}

// A scan that fills a range takes a third longer, and random draws never come back to it.
bool RowCache::admits_new_scan() {
  constexpr unsigned one_in = 13;  // a prime, so that clients that take turns all get their chance
  return bytes_ < most_bytes_ / 16 || ++new_scans_ % one_in == 0;
}

// Requires that no range has `range->from`. Ranges may overlap, but none lies within another one.
void RowCache::add(const std::shared_ptr<Range>& range) {
  const std::size_t bytes = range->bytes();
  if (bytes > most_bytes_ / 4) {
    return;
  }
  for (auto next = ranges_.lower_bound(range->from);
       next != ranges_.end() && next->second->to <= range->to;) {
    next = erase(next);
  }
  while (bytes_ + bytes > most_bytes_) {
    const auto next = hand_ == ranges_.end() ? ranges_.begin() : hand_;
    hand_ = std::exchange(next->second->used, false) ? std::next(next) : erase(next);
  }
  ranges_.emplace(range->from, range);
  bytes_ += bytes;
}

RowCache::Ranges::iterator RowCache::erase(Ranges::iterator range) {
  if (hand_ == range) {
    ++hand_;
  }
  bytes_ -= range->second->bytes();
  return ranges_.erase(range);
}

}  // namespace starling::replica
