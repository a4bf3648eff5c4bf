#include "storage/expanded_snapshot.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "storage/key_row.h"

namespace starling {
namespace {

// The prefix of the object whose key row sorts before `key`, and may have cells from `key` on.
std::optional<std::string_view> object_around(std::string_view key) {
  const auto prefix = object_prefix_of(key);
  return prefix && key.substr(prefix->size()) > key_row_name ? prefix : std::nullopt;
}

bool is_key_row(std::string_view key) {
  const auto prefix = key.ends_with(key_row_name) ? object_prefix_of(key) : std::nullopt;
  return prefix && prefix->size() + key_row_name.size() == key.size();
}

StoreResult<KeyRow> decode_or_note(std::string_view prefix, std::string_view value,
                                   DamageNotes* damage) {
  auto row = KeyRow::decode(value);
  if (!row && damage != nullptr) {
    damage->note(prefix, row.error().message);
  }
  return row;
}

// While `cells_` is valid, the present row is a cell of a key row. Otherwise it is that of
// `stored_`.
class ExpandedRows final : public RowIterator {
 public:
  // `stored` is null if the range ends within the key row of `begin_in`.
  ExpandedRows(std::unique_ptr<RowIterator> stored, std::string_view to, DamageNotes* damage)
      : stored_(std::move(stored)), to_(to), damage_(damage) {}

  // Call one of these three first.
  void enter_stored_row() {
    cells_ = KeyRowCells();
    is_before_stored_ = false;
    if (has_stored() && is_key_row(stored_->key())) {
      const std::string_view key = stored_->key();
      (void)enter(key.substr(0, key.size() - key_row_name.size()), stored_->value());
    }
  }
  void begin_in(std::string_view prefix, std::string key_row, std::string_view from) {
    first_row_ = std::move(key_row);
    is_before_stored_ = true;
    status_ = enter(prefix, first_row_);
    seek(from);
  }
  void fail(StoreError error) { status_ = std::unexpected(std::move(error)); }

  bool valid() const override {
    return status_ && (cells_.valid() ? to_.empty() || key_ < to_ : has_stored());
  }
  std::string_view key() const override { return cells_.valid() ? key_ : stored_->key(); }
  std::string_view value() const override {
    return cells_.valid() ? cells_.stored() : stored_->value();
  }
  std::string_view key_row() const override { return cells_.valid() ? row_ : std::string_view(); }
  void next() override {
    cells_.next();
    show_cell_or_leave();
  }
  void seek(std::string_view target) override {
    if (!is_below(target)) {
      return;
    }
    const auto prefix = object_around(target);
    if (prefix && !key().starts_with(*prefix)) {
      seek_stored(*prefix);
      if (!is_below(target)) {
        return;
      }
    }
    if (prefix && cells_.valid()) {
      cells_.seek(target.substr(prefix->size()));
      show_cell_or_leave();
    } else if (prefix && is_key_row(key())) {
      status_ = enter(*prefix, value());  // it does not decode
    } else {
      seek_stored(target);
    }
  }
  StoreResult<void> status() const override {
    return !status_ || cells_.valid() || stored_ == nullptr ? status_ : stored_->status();
  }

 private:
  [[nodiscard]] bool has_stored() const { return stored_ != nullptr && stored_->valid(); }
  [[nodiscard]] bool is_below(std::string_view target) const { return valid() && key() < target; }

  StoreResult<void> enter(std::string_view prefix, std::string_view value) {
    const auto row = TRY(decode_or_note(prefix, value, damage_));
    row_ = value;
    cells_ = KeyRowCells(row.cells);
    prefix_size_ = prefix.size();
    key_.assign(prefix).append(cells_.name());
    return {};
  }

  void show_cell_or_leave() {
    if (cells_.valid()) {
      key_.resize(prefix_size_);
      key_.append(cells_.name());
      return;
    }
    if (!is_before_stored_) {
      stored_->next();
    }
    enter_stored_row();
  }

  void seek_stored(std::string_view target) {
    if (cells_.valid() && !is_before_stored_) {
      stored_->next();  // most seeks skip the rest of an object, and a step is cheaper
    }
    if (has_stored() && stored_->key() < target) {
      stored_->seek(target);
    }
    enter_stored_row();
  }

  std::unique_ptr<RowIterator> stored_;
  std::string to_;
  DamageNotes* damage_;
  StoreResult<void> status_;
  std::string first_row_;          // of a scan that begins within a key row
  bool is_before_stored_ = false;  // the present cell is one of `first_row_`
  std::string_view row_;
  KeyRowCells cells_;
  std::string key_;
  std::size_t prefix_size_ = 0;
};

class ExpandedSnapshot final : public Snapshot {
 public:
  ExpandedSnapshot(std::unique_ptr<Snapshot> stored, DamageNotes* damage)
      : stored_(std::move(stored)), damage_(damage) {}

  std::uint64_t position() const override { return stored_->position(); }

  StoreResult<std::optional<std::string>> get(std::string_view key) const override {
    const auto prefix = object_around(key);
    auto value = TRY(read_key_row(prefix, key));
    if (!value) {
      return stored_->get(key);
    }
    const auto row = TRY(decode_or_note(*prefix, *value, damage_));
    const std::string_view name = key.substr(prefix->size());
    KeyRowCells cells(row.cells);
    cells.seek(name);
    return cells.name() == name ? std::optional<std::string>(cells.stored()) : std::nullopt;
  }

  std::unique_ptr<RowIterator> scan(std::string_view from, std::string_view to) const override {
    const auto prefix = object_around(from);
    auto first = read_key_row(prefix, from);
    const bool has_more = first && !(*first && within_one_object(from, to));
    auto rows =
        std::make_unique<ExpandedRows>(has_more ? stored_->scan(from, to) : nullptr, to, damage_);
    if (!first) {
      rows->fail(std::move(first.error()));
    } else if (*first) {
      rows->begin_in(*prefix, std::move(**first), from);
    } else {
      rows->enter_stored_row();
    }
    return rows;
  }

  StoreResult<std::vector<std::string>> last_keys(std::string_view from, std::string_view to,
                                                  std::size_t count) const override {
    const auto prefix = within_one_object(from, to) ? object_prefix_of(from) : std::nullopt;
    auto value = TRY(read_key_row(prefix, object_around(to) ? to : from));
    if (!value) {
      return stored_->last_keys(from, to, count);
    }
    ExpandedRows rows(nullptr, to, damage_);
    std::vector<std::string> keys;
    for (rows.begin_in(*prefix, std::move(*value), from); rows.valid(); rows.next()) {
      keys.emplace_back(rows.key());
    }
    TRY(rows.status());
    std::ranges::reverse(keys);
    keys.resize(std::min(count, keys.size()));
    return keys;
  }

 private:
  // `would_block` names `wanted`, so that one fetch loads the key row or else the cell row.
  StoreResult<std::optional<std::string>> read_key_row(std::optional<std::string_view> prefix,
                                                       std::string_view wanted) const {
    if (!prefix) {
      return std::nullopt;
    }
    auto value = stored_->get(key_row_key(*prefix));
    if (!value && value.error().code == StoreError::Code::would_block) {
      value.error().row = wanted;
    }
    return value;
  }

  std::unique_ptr<Snapshot> stored_;
  DamageNotes* damage_;  // may be null
};

}  // namespace

std::unique_ptr<Snapshot> expand_key_rows(std::unique_ptr<Snapshot> stored) {
  return std::make_unique<ExpandedSnapshot>(std::move(stored), nullptr);
}

std::unique_ptr<Snapshot> expand_key_rows(const Store& store, std::unique_ptr<Snapshot> stored) {
  if (store.format() < key_row_format) {
    return stored;
  }
  return std::make_unique<ExpandedSnapshot>(std::move(stored), &store.known_damage());
}

}  // namespace starling
