#include "server/replica/checkpoint/pages/backup_page.h"

#include <functional>
#include <new>

#include <xxhash.h>
#include <zstd.h>

#include "crdt/internal_db.h"
#include "crdt/varint.h"

namespace starling::replica {
namespace {

constexpr std::size_t bytes_per_record = 1u << 20;
constexpr std::uint8_t inside_mark = 1;  // a stored key begins with 0

std::string block_hash(std::string_view records) {
  const XXH128_hash_t hash = XXH3_128bits(records.data(), records.size());
  std::string bytes;
  put_be(bytes, std::uint64_t{hash.high64});
  put_be(bytes, std::uint64_t{hash.low64});
  return bytes;
}

}  // namespace

// ---------------------------------------------------------------- blocks

BackupBlocks::BackupBlocks(std::string_view known) : compressor_(ZSTD_createCCtx()) {
  if (compressor_ == nullptr) {
    throw std::bad_alloc();
  }
  for (; known.size() >= hash_size; known.remove_prefix(hash_size)) {
    known_.insert(known.substr(0, hash_size));
  }
}

BackupBlocks::~BackupBlocks() { ZSTD_freeCCtx(compressor_); }

void BackupBlocks::end() {
  constexpr int fast = -1;  // level 1 takes twice the time, and makes files of text a third smaller
  if (records_.empty()) {
    return;
  }
  std::string& block = blocks_.emplace_back(block_hash(records_));
  const bool is_known = known_.contains(block);
  put_be(block, first_);
  put_varint(block, records_.size());
  put_varint(block, keys_);
  if (!is_known) {
    if (const std::size_t max_bytes = ZSTD_compressBound(records_.size());
        max_bytes > scratch_.size()) {
      scratch_.resize(max_bytes);
    }
    const std::size_t size = ZSTD_compressCCtx(compressor_, scratch_.data(), scratch_.size(),
                                               records_.data(), records_.size(), fast);
    if (ZSTD_isError(size) != 0) {  // only if memory is short
      throw std::bad_alloc();
    }
    block.append(scratch_, 0, size);
  }
  bytes_ += records_.size();
  records_.clear();
  keys_ = 0;
}

// ---------------------------------------------------------------- pages

std::string BackupPage::cursor_at(const Inside& inside) {
  std::string cursor;
  put_u8(cursor, inside_mark);
  put_varint(cursor, inside.before);
  put_bytes(cursor, inside.mark);
  put_varint(cursor, inside.items);
  return cursor + encode_cell_key(only_group, inside.next);
}

std::optional<BackupPage::Inside> BackupPage::inside_at(std::string_view cursor) {
  ByteReader in(cursor);
  Inside inside;
  if (in.u8() != inside_mark) {
    return std::nullopt;
  }
  inside.before = in.varint();
  inside.mark = in.bytes();
  inside.items = in.varint();
  auto next = decode_cell_key(in.rest());
  if (!in.ok() || !next) {
    return std::nullopt;
  }
  inside.next = std::move(*next);
  return inside;
}

std::string BackupPage::write() {
  std::string next = write_blocks();
  done_.keys_seen = done_.keys.total();
  const auto stored = KeyTally::stored(*done_.snapshot);
  if (!stored) {
    reader_.fail(stored.error());
  } else {
    done_.keys_stored = *stored;
  }
  return next;
}

std::string BackupPage::write_blocks() {
  std::optional<Inside> inside = inside_at(params_.cursor);
  const std::string_view end = params_.end.empty() ? meta_prefix : std::string_view(params_.end);
  if (inside) {
    done_.keys.set_current_object(inside->next.object);
    reader_.open(encode_object_prefix(only_group, inside->next.object), end);
  } else {
    reader_.open(params_.cursor, end);
  }
  std::string next;
  while (!done_.error) {
    auto first = inside ? reader_.next() : pass_plain_strings();
    if (!first) {
      if (!done_.error && reader_.valid()) {
        next = reader_.key();
      }
      break;
    }
    inside = write_object(*first, std::exchange(inside, std::nullopt));
    if (inside) {
      next = cursor_at(*inside);
      break;
    }
  }
  if (next.empty()) {
    blocks_.end();
  }
  done_.items = blocks_.take();
  return next;
}

// A string is one row if nothing was added to it and it does not expire. Nothing is decoded that
// the record does not need: most databases are mostly strings.
std::optional<SnapshotRow> BackupPage::pass_plain_strings() {
  while (!blocks_.at_end(params_.limit) && reader_.valid()) {
    ByteReader in(reader_.key());
    const auto group = in.be<std::uint16_t>();
    const std::uint64_t high = in.be<std::uint16_t>();
    const std::uint64_t key_hash = high << 32 | in.be<std::uint32_t>();
    const std::uint8_t db = in.u8();
    const std::size_t key_size = in.bytes().size();
    const auto kind = static_cast<CellKind>(in.u8());
    const bool is_string =
        in.complete() && group == only_group && kind == CellKind::string_register;
    const std::string_view stored = reader_.value();
    const auto text = is_string && stored.starts_with(static_cast<char>(cell_format_version))
                          ? only_payload(stored)
                          : std::nullopt;
    if (!text) {
      return reader_.next();
    }
    key_ = reader_.key();
    value_ = stored;
    const std::size_t text_size = text->size();  // the text is the end of the row
    const std::string_view prefix(key_.data(), key_.size() - 1);
    const std::string_view key = prefix.substr(prefix.size() - key_size);
    reader_.skip();
    const bool has_more = reader_.valid() && reader_.key().starts_with(prefix);
    if (has_more || key_hash != hash_key(db, key) || done_.error || db == internal_db) {
      return done_.error ? std::nullopt : reader_.decode(key_, value_);
    }
    done_.keys.see_single(db);
    blocks_.key_began();
    append_string_record(blocks_.records(key_hash), db, key,
                         std::string_view(value_).substr(value_.size() - text_size));
    blocks_.key_ended(key_hash);
  }
  return std::nullopt;
}

std::optional<BackupPage::Inside> BackupPage::write_object(const SnapshotRow& first,
                                                           std::optional<Inside> from) {
  const ObjectKey object = first.key.object;
  const std::uint64_t key_hash = hash_key(object);
  const std::string prefix = encode_object_prefix(only_group, object);
  const auto has_more = [&] { return reader_.valid() && reader_.key().starts_with(prefix); };
  const std::size_t max_bytes = from ? 0 : bytes_per_record;
  ObjectRecords whole{VisibleType(params_.now_ms, params_.clocks.get())};
  std::size_t bytes = first.stored_bytes;
  done_.keys.see(first.key, first.value);
  whole.add(first.key, first.value);
  bool is_large = false;
  while (!is_large && has_more()) {
    // An object with more rows is read again, element by element.
    is_large =
        bytes >= max_bytes && is_element(static_cast<CellKind>(reader_.key()[prefix.size()]));
    auto row = is_large ? std::nullopt : reader_.next();
    if (row) {
      bytes += row->stored_bytes;
      done_.keys.see(row->key, row->value);
      whole.add(row->key, row->value);
    }
    if (done_.error) {
      return std::nullopt;
    }
  }
  while (has_more()) {  // only to find the visible type
    const auto row = reader_.next();
    if (!row) {
      return std::nullopt;
    }
    done_.keys.see(row->key, row->value);
    if (whole.look_at(row->key, row->value) == MemTable::Walk::next_kind) {
      reader_.skip_kind(row->key);
    }
  }
  const ObjectType type = whole.shown().type();
  if (type == ObjectType::none || done_.error || is_cluster_state(object.db, object.key.view())) {
    return std::nullopt;
  }
  if (!from && !is_internal(object.db, object.key.view())) {
    blocks_.key_began();
  }
  const auto elements = is_large ? kind_of_elements(type) : std::nullopt;
  if (elements) {
    Inside at = from ? std::move(*from) : Inside{{object, CellName::first_at(*elements)}, 0, {}};
    if (auto stopped = write_elements(std::move(at), type, whole)) {
      return stopped;
    }
    if (type == ObjectType::stream) {
      write_groups_of_large(object, whole);
    }
  } else {
    if (!first.is_in_key_row) {
      reader_.compare_items(object, type, whole.item_count(type));
    }
    std::string mark;
    std::string& records = blocks_.records(key_hash);
    (void)whole.write(object, type, params_.now_ms, 0, mark, records);
    if (type == ObjectType::stream) {
      whole.write_groups(
          object, [&](const ObjectRecords::VisitEntry& visit) { whole.for_each_entry(visit); },
          records);
    }
  }
  blocks_.key_ended(key_hash);
  return std::nullopt;
}

std::optional<BackupPage::Inside> BackupPage::write_elements(Inside at, ObjectType type,
                                                             const ObjectRecords& whole) {
  const ObjectKey object = at.next.object;
  ElementReader elements(*done_.snapshot, done_, object, at.next.cell);
  auto next = elements.next();
  while (next && !done_.error) {
    ObjectRecords part(whole.for_a_part());
    for (std::size_t bytes = 0; next && bytes < bytes_per_record; next = elements.next()) {
      bytes += elements.take(*next, part);
    }
    at.before += part.write(object, type, params_.now_ms, at.before, at.mark,
                            blocks_.records(hash_key(object)));
    at.items += part.item_count(type);
    blocks_.part_ended();
    if (next && blocks_.at_end(params_.limit)) {
      at.next.cell = std::move(*next);
      return at;
    }
  }
  reader_.compare_items(object, type, at.items);
  return std::nullopt;
}

void BackupPage::write_groups_of_large(const ObjectKey& object, const ObjectRecords& whole) {
  struct Cells {
    void add(const CellKey& key, const CellValue& value) { take(key, value); }
    std::function<void(const CellKey&, const CellValue&)> take;
  };
  ObjectRecords states(whole.for_a_part());
  Cells into_states{[&](const CellKey& key, const CellValue& value) { states.add(key, value); }};
  ElementReader rows(*done_.snapshot, done_, object, CellName::first_at(CellKind::stream_state));
  for (auto next = rows.next(); next && !done_.error; next = rows.next()) {
    (void)rows.take(*next, into_states);
  }
  states.write_groups(
      object,
      [&](const ObjectRecords::VisitEntry& visit) {
        bool goes_on = true;
        Cells into_visitor{[&](const CellKey& key, const CellValue& value) {
          goes_on = visit(stream_id(key.cell.subkey()), std::get<DottedCell>(value));
        }};
        ElementReader entries(*done_.snapshot, done_, object,
                              CellName::first_at(CellKind::stream_entry));
        for (auto next = entries.next(); goes_on && next && !done_.error; next = entries.next()) {
          (void)entries.take(*next, into_visitor);
        }
      },
      blocks_.records(hash_key(object)));
}

}  // namespace starling::replica
