// The stored rows of one small object.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/store.h"

namespace starling::replica {

// A checkpoint asks several times for the rows of an object that the main thread has not read: to
// join its cells, to find conflicts, and to count it. With this cache they cost one seek together.
// Runs on: checkpoint thread.
class ObjectCache final : public RowIterator {
 public:
  // Objects come in the order of their rows. The cache leaves out one that is large or unreadable.
  void load(const Snapshot& snapshot, const std::string& prefix) {
    constexpr std::size_t max_rows = 16;
    constexpr std::size_t largest_value = 16 << 10;
    prefix_.clear();
    rows_.clear();
    if (source_ == nullptr) {
      source_ = snapshot.scan(prefix, meta_prefix);
    }
    for (source_->seek(prefix); source_->valid() && source_->key().starts_with(prefix);
         source_->next()) {
      if (rows_.size() == max_rows || source_->value().size() > largest_value) {
        return;
      }
      if (rows_.empty()) {
        key_row_ = source_->key_row();
      }
      rows_.emplace_back(source_->key(), source_->value());
    }
    if (source_->status()) {
      prefix_ = prefix;
    }
  }
  // Moves to this key, also backward. False if the cache does not have its object.
  [[nodiscard]] bool move_to(std::string_view key) {
    if (prefix_.empty() || !key.starts_with(prefix_)) {
      return false;
    }
    index_ = 0;
    seek(key);
    return true;
  }

  bool valid() const override { return index_ < rows_.size(); }
  std::string_view key() const override { return rows_[index_].first; }
  std::string_view value() const override { return rows_[index_].second; }
  std::string_view key_row() const override { return key_row_; }
  void next() override { ++index_; }
  void seek(std::string_view key) override {
    while (valid() && this->key() < key) {
      next();
    }
  }
  StoreResult<void> status() const override { return {}; }

 private:
  std::unique_ptr<RowIterator> source_;
  std::string prefix_;  // empty: no object
  std::vector<std::pair<std::string, std::string>> rows_;
  std::string key_row_;
  std::size_t index_ = 0;
};

}  // namespace starling::replica
