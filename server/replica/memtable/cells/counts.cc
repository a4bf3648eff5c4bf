#include "server/replica/memtable/cells/counts.h"

#include "common/try.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"

namespace starling::replica {

Counts& Counts::operator+=(const Counts& other) {
  elements += other.elements;
  rw_elements += other.rw_elements;
  fields += other.fields;
  field_totals += other.field_totals;
  members += other.members;
  member_totals += other.member_totals;
  list_elements += other.list_elements;
  stream_entries += other.stream_entries;
  stream_states += other.stream_states;
  return *this;
}

std::int64_t Counts::of(ObjectType type) const {
  switch (type) {
    case ObjectType::set:
      return elements;
    case ObjectType::rw_set:
      return rw_elements;
    case ObjectType::hash:
      return fields;
    case ObjectType::sorted_set:
      return members;
    case ObjectType::list:
      return list_elements;
    case ObjectType::stream:
      return stream_entries;
    default:
      return 0;
  }
}

Counts Counts::without_registers() const {
  return {.fields = field_totals,
          .field_totals = field_totals,
          .members = member_totals,
          .member_totals = member_totals};
}

CellKind item_kind(CellKind kind) { return is_totals(kind) ? twin_of(kind) : kind; }

CellKind twin_of(CellKind kind) {
  switch (kind) {
    case CellKind::hash_field:
      return CellKind::hash_totals;
    case CellKind::hash_totals:
      return CellKind::hash_field;
    case CellKind::scored_member:
      return CellKind::scored_totals;
    case CellKind::scored_totals:
      return CellKind::scored_member;
    default:
      return kind;
  }
}

CellName twin_of(const CellName& name) { return name.as(twin_of(name.kind())); }

std::string counts_key(std::string_view object_prefix) {
  return meta_key('n').append(object_prefix);
}

std::string counts_end() { return meta_key('n' + 1); }

std::string encode_counts(const Counts& counts) {
  std::string out;
  for (const std::int64_t count : {counts.elements, counts.fields, counts.field_totals,
                                   counts.members, counts.member_totals, counts.list_elements}) {
    put_varint(out, static_cast<std::uint64_t>(count));
  }
  if (counts.stream_entries != 0 || counts.stream_states != 0 || counts.rw_elements != 0) {
    put_varint(out, static_cast<std::uint64_t>(counts.stream_entries));
    put_varint(out, static_cast<std::uint64_t>(counts.stream_states));
  }
  if (counts.rw_elements != 0) {
    put_varint(out, static_cast<std::uint64_t>(counts.rw_elements));
  }
  return out;
}

std::optional<Counts> decode_counts(std::string_view bytes) {
  ByteReader in(bytes);
  Counts counts;
  for (std::int64_t* count : {&counts.elements, &counts.fields, &counts.field_totals,
                              &counts.members, &counts.member_totals, &counts.list_elements}) {
    *count = static_cast<std::int64_t>(in.varint());
  }
  if (!in.at_end()) {
    counts.stream_entries = static_cast<std::int64_t>(in.varint());
    counts.stream_states = static_cast<std::int64_t>(in.varint());
  }
  if (!in.at_end()) {
    counts.rw_elements = static_cast<std::int64_t>(in.varint());
  }
  return in.complete() ? std::optional(counts) : std::nullopt;
}

std::string key_count_key(std::uint8_t db) { return key_counts_begin() + static_cast<char>(db); }

std::string key_counts_begin() { return meta_key('k'); }

std::string key_counts_end() { return meta_key('k' + 1); }

std::string encode_key_count(std::int64_t count) {
  std::string out;
  put_varint(out, static_cast<std::uint64_t>(count));
  return out;
}

std::int64_t decode_key_count(const std::optional<std::string>& bytes) {
  ByteReader in(bytes ? *bytes : std::string_view());
  return bytes ? static_cast<std::int64_t>(in.varint()) : 0;
}

// A new node has no derived rows before its first checkpoint, and needs none.
StoreResult<std::optional<std::int64_t>> keys_on_disk(const Snapshot& snapshot, std::uint8_t db) {
  const auto version = TRY(snapshot.get(derived_version_key()));
  if (version != derived_version) {
    const auto cells = snapshot.scan({}, meta_prefix);
    return cells->valid() || !cells->status() ? std::nullopt : std::optional<std::int64_t>(0);
  }
  const auto row = TRY(snapshot.get(key_count_key(db)));
  return decode_key_count(row);
}

StoreResult<bool> has_stored_text(const Snapshot& snapshot, const ObjectKey& object) {
  const auto row =
      snapshot.get(encode_cell_key(only_group, {object, {CellKind::string_register, {}}}));
  if (!row && row.error().code != StoreError::Code::corruption) {
    return std::unexpected(row.error());
  }
  return !row || row->has_value();
}

std::string derived_version_key() { return meta_key('d'); }

}  // namespace starling::replica
