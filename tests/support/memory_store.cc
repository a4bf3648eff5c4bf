#include "tests/support/memory_store.h"

#include <utility>

#include "storage/expanded_snapshot.h"

namespace starling {
namespace {

class MemoryRows final : public RowIterator {
 public:
  using Rows = std::map<std::string, std::string, std::less<>>;

  // `reads`: see MemoryStore::reads_.
  MemoryRows(std::shared_ptr<const Rows> rows, std::string_view from, std::string_view to,
             std::shared_ptr<const char> reads = nullptr)
      : rows_(std::move(rows)),
        reads_(std::move(reads)),
        it_(rows_->lower_bound(from)),
        end_(to.empty() ? rows_->end() : rows_->lower_bound(to)) {}

  bool valid() const override { return it_ != end_; }
  std::string_view key() const override { return it_->first; }
  std::string_view value() const override { return it_->second; }
  void next() override { ++it_; }
  void seek(std::string_view key) override {
    if (it_ != end_ && it_->first < key) {
      const auto found = rows_->lower_bound(key);
      it_ = end_ != rows_->end() && (found == rows_->end() || end_->first < found->first) ? end_
                                                                                          : found;
    }
  }
  StoreResult<void> status() const override { return {}; }

 private:
  std::shared_ptr<const Rows> rows_;
  std::shared_ptr<const char> reads_;
  Rows::const_iterator it_;
  Rows::const_iterator end_;
};

class MemorySnapshot final : public Snapshot {
 public:
  MemorySnapshot(std::shared_ptr<const MemoryRows::Rows> rows, std::uint64_t position,
                 std::shared_ptr<const char> reads)
      : rows_(std::move(rows)), position_(position), reads_(std::move(reads)) {}

  std::uint64_t position() const override { return position_; }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override {
    const auto it = rows_->find(key);
    return it == rows_->end() ? std::nullopt : std::optional(it->second);
  }
  std::unique_ptr<RowIterator> scan(std::string_view from, std::string_view to) const override {
    return std::make_unique<MemoryRows>(rows_, from, to, reads_);
  }
  StoreResult<std::vector<std::string>> last_keys(std::string_view from, std::string_view to,
                                                  std::size_t count) const override {
    std::vector<std::string> keys;
    auto row = rows_->lower_bound(to);
    while (keys.size() < count && row != rows_->begin() && (--row)->first >= from) {
      keys.push_back(row->first);
    }
    return keys;
  }

 private:
  std::shared_ptr<const MemoryRows::Rows> rows_;
  std::uint64_t position_;
  std::shared_ptr<const char> reads_;
};

std::unexpected<StoreError> would_block(std::string_view key) {
  return std::unexpected(StoreError::not_cached(key));
}

// Returns the first `near` rows of a range. The rows after them count as rows on disk.
class FarRows final : public RowIterator {
 public:
  FarRows(std::shared_ptr<const MemoryRows::Rows> rows, std::string_view from, std::string_view to,
          std::size_t near)
      : rows_(std::move(rows), from, to), next_(from), near_(near) {}
  bool valid() const override { return near_ > 0 && rows_.valid(); }
  std::string_view key() const override { return rows_.key(); }
  std::string_view value() const override { return rows_.value(); }
  void next() override {
    next_ = std::string(rows_.key()) + '\0';
    rows_.next();
    --near_;
  }
  void seek(std::string_view key) override {
    next_ = key;
    rows_.seek(key);
    near_ -= near_ > 0 ? 1 : 0;
  }
  StoreResult<void> status() const override {
    return near_ > 0 ? StoreResult<void>() : would_block(next_);
  }

 private:
  MemoryRows rows_;
  std::string next_;
  std::size_t near_;
};

class FarSnapshot final : public Snapshot {
 public:
  FarSnapshot(std::shared_ptr<const MemoryRows::Rows> rows, std::uint64_t position,
              std::size_t near)
      : rows_(std::move(rows)), position_(position), near_(near) {}
  std::uint64_t position() const override { return position_; }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override {
    return would_block(key);
  }
  std::unique_ptr<RowIterator> scan(std::string_view from, std::string_view to) const override {
    return std::make_unique<FarRows>(rows_, from, to, near_);
  }
  StoreResult<std::vector<std::string>> last_keys(std::string_view, std::string_view to,
                                                  std::size_t) const override {
    return would_block(to);
  }

 private:
  std::shared_ptr<const MemoryRows::Rows> rows_;
  std::uint64_t position_;
  std::size_t near_;
};

}  // namespace

class MemoryCheckpoint final : public CheckpointWriter {
 public:
  enum class Onto : std::uint8_t { state, nothing };
  MemoryCheckpoint(MemoryStore& store, std::uint64_t position, Onto onto)
      : store_(store), position_(position), onto_(onto) {}

  StoreResult<void> put(std::string_view key, std::string_view value) override {
    return add(key, std::string(value));
  }
  StoreResult<void> erase(std::string_view key) override { return add(key, std::nullopt); }

  StoreResult<void> ingest() override {
    if (onto_ == Onto::nothing) {
      if (store_.reads_.use_count() > 1) {
        return std::unexpected(
            StoreError{StoreError::Code::would_block, "the state is being read"});
      }
      store_.state_ = std::make_shared<MemoryStore::Rows>();
    } else if (store_.state_.use_count() > 1) {
      store_.state_ = std::make_shared<MemoryStore::Rows>(*store_.state_);
    }
    for (auto& [key, value] : rows_) {
      if (value) {
        (*store_.state_)[key] = std::move(*value);
      } else {
        store_.state_->erase(key);
      }
    }
    store_.state_position_ = position_;
    return {};
  }

 private:
  StoreResult<void> add(std::string_view key, std::optional<std::string> value) {
    if (!rows_.empty() && rows_.rbegin()->first >= key) {
      return std::unexpected(
          StoreError{StoreError::Code::refused, "checkpoint rows must be in ascending key order"});
    }
    rows_.emplace_hint(rows_.end(), std::string(key), std::move(value));
    return {};
  }

  MemoryStore& store_;
  std::uint64_t position_;
  Onto onto_;
  std::map<std::string, std::optional<std::string>> rows_;
};

StoreResult<void> MemorySideFile::put(std::string_view key, std::string_view value) {
  if (!rows_->empty() && rows_->rbegin()->first >= key) {
    return std::unexpected(
        StoreError{StoreError::Code::refused, "rows put aside must be in ascending key order"});
  }
  rows_->emplace_hint(rows_->end(), key, value);
  return {};
}

std::unique_ptr<RowIterator> MemorySideFile::rows() const {
  return std::make_unique<MemoryRows>(rows_, std::string_view(), std::string_view());
}

std::unique_ptr<MemoryStore> MemoryStore::clone() const {
  auto copy = std::make_unique<MemoryStore>();
  copy->log_ = log_;
  copy->log_end_ = log_end_;
  copy->synced_ = synced_;
  copy->state_ = state_;
  copy->state_position_ = state_position_;
  copy->facts_ = facts_;
  copy->format_ = format_;
  copy->crash();
  return copy;
}

void MemoryStore::crash() {
  log_.erase(log_.upper_bound(synced_), log_.end());
  log_end_ = std::min(log_end_, std::max(synced_, state_position_));
}

StoreResult<void> MemoryStore::append(std::uint64_t position, std::string_view record) {
  if (position != log_end_ + 1) {
    return std::unexpected(
        StoreError{StoreError::Code::refused, "log positions must be consecutive: expected " +
                                                  std::to_string(log_end_ + 1) + ", got " +
                                                  std::to_string(position)});
  }
  const std::uint64_t before = log_.empty() ? 0 : log_.rbegin()->second.end;
  log_.emplace_hint(log_.end(), position, Record{std::string(record), before + record.size()});
  log_end_ = position;
  return {};
}

StoreResult<std::uint64_t> MemoryStore::sync() {
  synced_ = log_end_;
  return synced_;
}

StoreResult<std::optional<std::string>> MemoryStore::read_record(std::uint64_t position) const {
  const auto it = log_.find(position);
  return it == log_.end() ? std::nullopt : std::optional(it->second.bytes);
}

LogBounds MemoryStore::bounds() const {
  return log_.empty() ? LogBounds{log_end_ + 1, log_end_}
                      : LogBounds{log_.begin()->first, log_.rbegin()->first};
}

std::uint64_t MemoryStore::log_bytes(std::uint64_t behind) const {
  const auto first = log_.upper_bound(behind);
  return first == log_.end()
             ? 0
             : log_.rbegin()->second.end - first->second.end + first->second.bytes.size();
}

StoreResult<void> MemoryStore::truncate(std::uint64_t first_kept) {
  log_.erase(log_.begin(), log_.lower_bound(std::min(first_kept, state_position_ + 1)));
  return {};
}

StoreResult<std::optional<std::string>> MemoryStore::get(std::string_view key) const {
  return snapshot()->get(key);
}

std::unique_ptr<Snapshot> MemoryStore::snapshot() const {
  return expand_key_rows(*this, stored_rows());
}

std::unique_ptr<Snapshot> MemoryStore::stored_rows() const {
  return std::make_unique<MemorySnapshot>(state_, state_position_, reads_);
}

std::unique_ptr<Snapshot> MemoryStore::cached_snapshot() const {
  return far_ ? expand_key_rows(*this,
                                std::make_unique<FarSnapshot>(state_, state_position_, near_rows_))
              : snapshot();
}

StoreResult<std::unique_ptr<CheckpointWriter>> MemoryStore::begin_checkpoint(
    std::uint64_t position) {
  return std::make_unique<MemoryCheckpoint>(*this, position, MemoryCheckpoint::Onto::state);
}

StoreResult<std::unique_ptr<CheckpointWriter>> MemoryStore::begin_new_state(
    std::uint64_t position) {
  return std::make_unique<MemoryCheckpoint>(*this, position, MemoryCheckpoint::Onto::nothing);
}

StoreResult<void> MemoryStore::put_fact(std::string_view name, std::string_view value) {
  facts_.insert_or_assign(std::string(name), std::string(value));
  return {};
}

StoreResult<std::optional<std::string>> MemoryStore::get_fact(std::string_view name) const {
  const auto it = facts_.find(name);
  return it == facts_.end() ? std::nullopt : std::optional(it->second);
}

}  // namespace starling
