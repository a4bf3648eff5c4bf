#include "server/replica/checkpoint/row_sorter.h"

#include <array>
#include <queue>

#include <boost/sort/pdqsort/pdqsort.hpp>

#include "common/try.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/replica/base/prefetch.h"

namespace starling::replica {
namespace {

// The order of rows: by key, and the winner of one key first.
bool sorts_before(std::pair<std::string_view, std::string_view> a,
                  std::pair<std::string_view, std::string_view> b) {
  return std::pair(a.first, b.second) < std::pair(b.first, a.second);
}

class MergeRows final : public RowIterator {
 public:
  explicit MergeRows(std::vector<std::unique_ptr<RowIterator>> sources)
      : sources_(std::move(sources)) {
    for (const auto& source : sources_) {
      push(*source);
    }
  }

  bool valid() const override { return !heads_.empty(); }
  std::string_view key() const override { return heads_.top().row.first; }
  std::string_view value() const override { return heads_.top().row.second; }
  void next() override {
    for (last_key_ = key(); valid() && key() == last_key_;) {
      RowIterator& source = *heads_.top().source;
      heads_.pop();
      source.next();
      push(source);
    }
  }
  void seek(std::string_view key) override {
    while (valid() && this->key() < key) {
      next();
    }
  }
  StoreResult<void> status() const override {
    for (const auto& source : sources_) {
      TRY(source->status());
    }
    return {};
  }

 private:
  struct Head {
    std::pair<std::string_view, std::string_view> row;
    RowIterator* source;
    bool operator<(const Head& other) const { return sorts_before(other.row, row); }
  };
  void push(RowIterator& source) {
    if (source.valid()) {
      heads_.push({{source.key(), source.value()}, &source});
    }
  }

  std::vector<std::unique_ptr<RowIterator>> sources_;
  std::priority_queue<Head> heads_;  // the first row is on top
  std::string last_key_;
};

}  // namespace

class RowSorter::BufferRows final : public RowIterator {
 public:
  explicit BufferRows(const RowSorter& sorter) : sorter_(sorter) { move_to(0); }

  bool valid() const override { return index_ < sorter_.slots_.size(); }
  std::string_view key() const override { return row_.first; }
  std::string_view value() const override { return row_.second; }
  void next() override {
    for (const std::string_view last = key(); valid() && key() == last;) {
      move_to(index_ + 1);
    }
  }
  void seek(std::string_view key) override {
    while (valid() && this->key() < key) {
      next();
    }
  }
  StoreResult<void> status() const override { return {}; }

 private:
  void move_to(std::size_t index) {
    index_ = index;
    if (const std::size_t ahead = index + 8; ahead < sorter_.slots_.size()) {
      prefetch_line(&sorter_.buffer_[sorter_.slots_[ahead].offset]);
    }
    if (valid()) {
      row_ = sorter_.row_at(sorter_.slots_[index]);
    }
  }

  const RowSorter& sorter_;
  std::size_t index_ = 0;
  std::pair<std::string_view, std::string_view> row_;
};

void RowSorter::add(std::string_view key, std::string_view mark, std::string_view value) {
  std::array<char, sizeof(Slot::head)> head{};
  key.copy(head.data(), head.size());
  ByteReader in({head.data(), head.size()});
  slots_.push_back({{in.be<std::uint64_t>(), in.be<std::uint64_t>()}, buffer_.size()});
  put_bytes(buffer_, key);
  put_varint(buffer_, mark.size() + value.size());
  buffer_.append(mark).append(value);
  if (const std::size_t bytes = buffer_.size() + slots_.size() * sizeof(Slot); bytes > spill_at_) {
    spill_at_ = spill() ? memory_bytes_ : 2 * bytes;
  }
}

StoreResult<void> RowSorter::erase_all(RowIterator& rows) {
  for (; rows.valid(); rows.next()) {
    erase(rows.key());
  }
  return rows.status();
}

void RowSorter::clear() {
  buffer_.clear();
  slots_.clear();
  runs_.clear();
}

std::pair<std::string_view, std::string_view> RowSorter::row_at(const Slot& slot) const {
  ByteReader in(std::string_view(buffer_).substr(slot.offset));
  return {in.bytes(), in.bytes()};
}

void RowSorter::sort_buffer() {
  boost::sort::pdqsort_branchless(
      slots_.begin(), slots_.end(), [this](const Slot& a, const Slot& b) {
        return a.head != b.head ? a.head < b.head : sorts_before(row_at(a), row_at(b));
      });
}

std::unique_ptr<RowIterator> RowSorter::merge_from(std::size_t first_run) {
  sort_buffer();
  auto buffer = std::make_unique<BufferRows>(*this);
  if (first_run == runs_.size() || mutant("spilled_rows_lost")) {
    return buffer;
  }
  std::vector<std::unique_ptr<RowIterator>> sources;
  sources.push_back(std::move(buffer));
  for (std::size_t run = first_run; run < runs_.size(); ++run) {
    sources.push_back(runs_[run].file->rows());
  }
  return std::make_unique<MergeRows>(std::move(sources));
}

// Full levels go into the new run, like the carry of an addition. So few files are open.
bool RowSorter::spill() {
  constexpr std::size_t runs_per_level = 15;
  std::size_t first = runs_.size();
  unsigned level = 0;
  for (; first >= runs_per_level && runs_[first - runs_per_level].level == level; ++level) {
    first -= runs_per_level;
  }
  auto file = store_.begin_side_file();
  if (!file) {
    return false;
  }
  auto rows = merge_from(first);
  while (rows->valid() && (*file)->put(rows->key(), rows->value())) {
    rows->next();
  }
  if (rows->valid() || !rows->status() || !(*file)->finish()) {
    return false;
  }
  rows.reset();
  runs_.resize(first);
  runs_.push_back({std::move(*file), level});
  buffer_.clear();
  slots_.clear();
  return true;
}

StoreResult<void> RowSorter::write_to(CheckpointWriter& writer) {
  const auto row = rows();
  for (; row->valid(); row->next()) {
    const std::string_view value = row->value();
    TRY(value.empty() ? writer.erase(row->key())
                      : writer.put(row->key(), value.substr(put_mark.size())));
  }
  return row->status();
}

}  // namespace starling::replica
