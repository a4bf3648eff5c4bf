#include "server/replica/checkpoint/object_writer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/deadlines.h"

namespace starling::replica {
namespace {

using RowForm = StoredShape::Form;

bool names_deadline(std::string_view name) { return is_deadline(static_cast<CellKind>(name[0])); }

bool names_key_deadline(std::string_view name) {
  return name.size() == 1 && static_cast<CellKind>(name[0]) == CellKind::deadline;
}

bool changes_field_deadline(const StoredCell& cell) {
  return cell.changed && is_deadline(cell.kind) &&
         (cell.kind != CellKind::deadline || !cell.subkey.empty());
}

bool append_within(std::size_t limit, std::string& cells, std::string_view name,
                   std::string_view stored) {
  const auto size = [](std::string_view bytes) { return varint_size(bytes.size()) + bytes.size(); };
  if (cells.size() + size(name) + size(stored) > limit) {
    return false;
  }
  KeyRowCells::append(cells, name, stored);
  return true;
}

}  // namespace

// ---------------------------------------------------------------- whole objects

StoreResult<StoredShape> ObjectWriter::write_whole(std::string_view prefix, StoredShape shape,
                                                   std::span<const StoredCell> cells,
                                                   const Counts& counts, bool has_new_counts) {
  if (!status_) {
    return std::unexpected(status_.error());
  }
  reset(prefix, shape);
  const bool is_small = options_.key_row_bytes > 0 && fold_whole(cells);
  if (is_small && (shape.form == RowForm::no_rows || shape.form == RowForm::key_row) &&
      shape.index_ms != StoredShape::unknown_ms &&
      std::ranges::none_of(cells, changes_field_deadline)) {
    mode_ = Mode::fold;
    return end(counts);
  }
  begin(prefix, is_small && shape.form == RowForm::cell_rows ? StoredShape{} : shape);
  if (!status_ && status_.error().code == StoreError::Code::corruption) {
    reset(prefix, shape);
    replace_unreadable(cells);
    return end(counts);
  }
  for (const StoredCell& cell : cells) {
    if (cell.changed) {
      write(name_of(cell), cell.stored);
    }
  }
  return end(has_new_counts ? std::optional(counts) : std::nullopt);
}

bool ObjectWriter::fold_whole(std::span<const StoredCell> cells) {
  return std::ranges::all_of(cells, [&](const StoredCell& cell) {
    const std::string_view name = name_of(cell);
    if (names_key_deadline(name)) {
      deadline_ms_ = time_of(cell.stored);
    }
    return cell.stored.empty() || append_within(options_.key_row_bytes, cells_, name, cell.stored);
  });
}

// A corrupt block must not stop the checkpoint of a key that memory has. These rows hide either
// form. An old row of the deadline index may stay, and does no harm.
void ObjectWriter::replace_unreadable(std::span<const StoredCell> cells) {
  status_ = {};
  write_row(key_row_name, {});
  for (const StoredCell& cell : cells) {
    write(name_of(cell), cell.stored, std::string_view());
  }
}

// ---------------------------------------------------------------- the old rows

void ObjectWriter::reset(std::string_view prefix, StoredShape shape) {
  prefix_ = prefix;
  mode_ = Mode::patch;
  keeps_shape_ = false;
  old_shape_ = base_ == nullptr || shape.form == RowForm::no_rows ? StoredShape::absent() : shape;
  old_bytes_.clear();
  old_counts_.clear();
  unmerged_ = old_rows_ = KeyRowCells();
  cells_.clear();
  deadline_ms_.reset();
}

void ObjectWriter::begin(std::string_view prefix, StoredShape shape) {
  reset(prefix, shape);
  if (options_.key_row_bytes == 0 || old_shape_.form == RowForm::cell_rows) {
    return;
  }
  if (old_shape_.form == RowForm::no_rows) {
    mode_ = Mode::fold;
  } else if (!take_key_row(read(key_of(key_row_name)))) {
    take_cell_rows_if_small();
  }
}

void ObjectWriter::begin_at(std::string_view prefix, const RowIterator& rows) {
  if (!rows.valid() || !rows.key().starts_with(prefix)) {
    begin(prefix, StoredShape::absent());
    return;
  }
  reset(prefix, {});
  if (!take_key_row(std::string(rows.key_row()))) {
    begin(prefix);
  }
}

void ObjectWriter::begin_in_same_shape(std::string_view prefix) {
  reset(prefix, {});
  keeps_shape_ = options_.key_row_bytes > 0 && take_key_row(read(key_of(key_row_name)));
}

// False if there is none.
bool ObjectWriter::take_key_row(std::string value) {
  if (value.empty()) {
    return false;
  }
  old_bytes_ = std::move(value);
  if (const auto row = KeyRow::decode(old_bytes_)) {
    mode_ = Mode::fold;
    old_shape_ = {RowForm::key_row, row->index_ms};
    old_counts_ = row->counts;
    unmerged_ = KeyRowCells(row->cells);
  } else {
    status_ = std::unexpected(row.error());
  }
  return true;
}

void ObjectWriter::take_cell_rows_if_small() {
  if (!status_) {
    return;
  }
  old_shape_.form = RowForm::cell_rows;
  std::int64_t index_ms = never_expires;
  const auto rows = base_->scan(prefix_, prefix_end(prefix_));
  for (; rows->valid(); rows->next()) {
    const std::string_view name = rows->key().substr(prefix_.size());
    const bool is_corrupt = name <= key_row_name || rows->value().empty();
    if (is_corrupt || !append_within(options_.key_row_bytes, old_bytes_, name, rows->value())) {
      return;
    }
    index_ms = names_key_deadline(name) ? time_of(rows->value()) : index_ms;
  }
  if (!rows->status()) {
    return;  // there is no key row, so the changes need no read
  }
  mode_ = Mode::fold;
  old_shape_ = {old_bytes_.empty() ? RowForm::no_rows : RowForm::cell_rows, index_ms};
  if (!old_bytes_.empty()) {
    old_counts_ = read(counts_key(prefix_));
    unmerged_ = KeyRowCells(old_bytes_);
    old_rows_ = mutant("fold_keeps_cell_rows") ? KeyRowCells() : unmerged_;
  }
}

std::optional<Counts> ObjectWriter::old_counts() const {
  return mode_ == Mode::patch && old_shape_.form != RowForm::no_rows
             ? std::nullopt
             : std::optional(decode_counts(old_counts_).value_or(Counts{}));
}

// ---------------------------------------------------------------- cells

void ObjectWriter::write(std::string_view name, std::string_view stored,
                         std::optional<std::string_view> before) {
  for (; unmerged_.valid() && unmerged_.name() < name; unmerged_.next()) {
    add(unmerged_.name(), unmerged_.stored());
  }
  if (unmerged_.name() == name) {
    before = unmerged_.stored();
    unmerged_.next();
  } else if (mode_ != Mode::patch || old_shape_.form == RowForm::no_rows) {
    before.emplace();
  }
  if (names_deadline(name)) {
    follow_deadline(name, stored, before);
  }
  if (mode_ == Mode::patch) {
    write_row(name, stored);
  } else if (!stored.empty()) {
    add(name, stored);
  }
}

void ObjectWriter::add(std::string_view name, std::string_view stored) {
  if (names_key_deadline(name)) {
    deadline_ms_ = time_of(stored);
  }
  const std::size_t limit = keeps_shape_ ? SIZE_MAX : options_.key_row_bytes;
  if (mode_ == Mode::fold && !append_within(limit, cells_, name, stored)) {
    spill();
  }
  if (mode_ == Mode::spill) {
    write_spilled(name, stored);
  }
}

void ObjectWriter::spill() {
  mode_ = Mode::spill;
  if (old_shape_.form == RowForm::key_row && !mutant("spill_keeps_key_row")) {
    write_row(key_row_name, {});
  }
  for (KeyRowCells cells(cells_); cells.valid(); cells.next()) {
    write_spilled(cells.name(), cells.stored());
  }
}

void ObjectWriter::write_spilled(std::string_view name, std::string_view stored) {
  for (; old_rows_.valid() && old_rows_.name() <= name; old_rows_.next()) {
    if (old_rows_.name() != name) {
      write_row(old_rows_.name(), {});
    }
  }
  write_row(name, stored);
}

StoreResult<StoredShape> ObjectWriter::end(const std::optional<Counts>& new_counts) {
  for (; unmerged_.valid(); unmerged_.next()) {
    add(unmerged_.name(), unmerged_.stored());
  }
  std::string counts = has_derived_rows_ ? old_counts_ : std::string();
  if (new_counts) {
    counts = new_counts->zero() ? std::string() : encode_counts(*new_counts);
  }
  StoredShape shape{RowForm::cell_rows, update_index()};
  if (mode_ == Mode::fold) {
    write_key_row(shape.index_ms, counts);
    shape.form = cells_.empty() ? RowForm::no_rows : RowForm::key_row;
  }
  for (; old_rows_.valid(); old_rows_.next()) {
    write_row(old_rows_.name(), {});
  }
  const bool has_stale_counts_row =
      mode_ == Mode::patch ? new_counts && old_shape_.form != RowForm::no_rows
                           : old_shape_.form == RowForm::cell_rows && !old_counts_.empty();
  if (mode_ != Mode::fold && !counts.empty()) {
    own_rows_.put(counts_key(prefix_), counts);
  } else if (has_stale_counts_row) {
    own_rows_.erase(counts_key(prefix_));
  }
  return status_ ? StoreResult<StoredShape>(shape) : std::unexpected(status_.error());
}

void ObjectWriter::write_key_row(std::int64_t index_ms, std::string_view counts) {
  const bool exists = old_shape_.form == RowForm::key_row;
  value_.clear();
  if (!cells_.empty()) {
    KeyRow{index_ms, counts, cells_}.append_to(value_);
  }
  if (value_.empty() ? exists : !exists || value_ != old_bytes_) {
    write_row(key_row_name, value_);
  }
}

// ---------------------------------------------------------------- the deadline index

void ObjectWriter::follow_deadline(std::string_view name, std::string_view stored,
                                   std::optional<std::string_view> before) {
  const auto before_ms = [&] {
    if (!has_derived_rows_) {
      return never_expires;
    }
    return before ? time_of(*before) : time_of(read(key_of(name)));
  };
  if (!names_key_deadline(name)) {
    own_rows_.move_deadline(prefix_, name.substr(1), before_ms(), time_of(stored));
    return;
  }
  deadline_ms_ = time_of(stored);
  if (old_shape_.index_ms == StoredShape::unknown_ms) {
    old_shape_.index_ms = before_ms();
  }
}

// Returns the new time of the key's index row. That of a key row stays while expiry will still meet
// it, and not too late.
std::int64_t ObjectWriter::update_index() {
  const std::int64_t old_ms = has_derived_rows_ ? old_shape_.index_ms : never_expires;
  if (keeps_shape_ || (mode_ == Mode::patch && !deadline_ms_)) {
    return old_ms;
  }
  const std::int64_t new_ms = deadline_ms_.value_or(never_expires);
  const bool is_ahead = old_ms > options_.passed_ms || mutant("passed_index_row_stays");
  const bool is_in_time = old_ms <= new_ms || mutant("late_index_row_stays");
  if (mode_ == Mode::fold && is_ahead && is_in_time && std::max(old_ms, new_ms) != never_expires) {
    return old_ms;
  }
  own_rows_.move_deadline(prefix_, {}, old_ms, new_ms);
  return new_ms;
}

// A cell that does not decode has no index row.
std::int64_t ObjectWriter::time_of(std::string_view deadline) const {
  if (const auto plain = plain_index_time(deadline)) {
    return *plain;
  }
  const auto cell = decode_stored(CellKind::deadline, deadline, origins_);
  return cell ? index_time(*cell) : never_expires;
}

// ---------------------------------------------------------------- rows

std::string_view ObjectWriter::name_of(const StoredCell& cell) {
  name_.clear();
  const std::uint32_t place = big_endian(cell.place);
  append_at_most(name_, 1 + sizeof place + cell.subkey.size(), [&](char* to) {
    *to++ = static_cast<char>(cell.kind);
    std::memcpy(to, &place, sizeof place);
    to += has_place(cell.kind) ? sizeof place : 0;
    return to + cell.subkey.copy(to, cell.subkey.size());
  });
  return name_;
}

std::string_view ObjectWriter::key_of(std::string_view name) {
  return key_.assign(prefix_).append(name);
}

// Empty if the base has no such row.
std::string ObjectWriter::read(std::string_view key) {
  auto value = base_->get(key);
  if (!value) {
    status_ = std::unexpected(std::move(value.error()));
    return {};
  }
  return std::move(*value).value_or(std::string());
}

// An empty value erases the row.
void ObjectWriter::write_row(std::string_view name, std::string_view value) {
  if (!status_) {
    return;
  }
  const std::string_view key = key_of(name);
  ++rows_;
  bytes_ += value.empty() ? 0 : key.size() + value.size();
  status_ = value.empty() ? file_.erase(key) : file_.put(key, value);
}

}  // namespace starling::replica
