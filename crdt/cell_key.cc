#include "crdt/cell_key.h"

#include <cstring>
#include <utility>

#include <xxhash.h>

#include "crdt/varint.h"

namespace starling {

bool is_known_kind(std::uint8_t kind) {
  switch (static_cast<CellKind>(kind)) {
    case CellKind::header:
    case CellKind::deadline:
    case CellKind::field_deadline:
    case CellKind::rw_removal:
    case CellKind::dw_disable:
    case CellKind::string_register:
    case CellKind::string_totals:
    case CellKind::hyperloglog_root:
    case CellKind::hyperloglog_chunk:
    case CellKind::bitmap_root:
    case CellKind::bitmap_chunk:
    case CellKind::json_root:
    case CellKind::json_node:
    case CellKind::mv_register:
    case CellKind::flag:
    case CellKind::dw_flag:
    case CellKind::set_element:
    case CellKind::rw_element:
    case CellKind::hash_field:
    case CellKind::hash_totals:
    case CellKind::scored_member:
    case CellKind::scored_totals:
    case CellKind::list_element:
    case CellKind::stream_state:
    case CellKind::stream_entry:
      return true;
  }
  return false;
}

ObjectType object_type(CellKind kind) {
  switch (kind) {
    case CellKind::string_register:
    case CellKind::string_totals:
      return ObjectType::string;
    case CellKind::hyperloglog_root:
    case CellKind::hyperloglog_chunk:
      return ObjectType::hyperloglog;
    case CellKind::bitmap_root:
    case CellKind::bitmap_chunk:
      return ObjectType::bitmap;
    case CellKind::json_root:
    case CellKind::json_node:
      return ObjectType::json;
    case CellKind::mv_register:
      return ObjectType::mv_register;
    case CellKind::flag:
      return ObjectType::flag;
    case CellKind::set_element:
      return ObjectType::set;
    case CellKind::rw_element:
    case CellKind::rw_removal:
      return ObjectType::rw_set;
    case CellKind::dw_flag:
    case CellKind::dw_disable:
      return ObjectType::dw_flag;
    case CellKind::hash_field:
    case CellKind::hash_totals:
      return ObjectType::hash;
    case CellKind::scored_member:
    case CellKind::scored_totals:
      return ObjectType::sorted_set;
    case CellKind::list_element:
      return ObjectType::list;
    case CellKind::stream_state:
    case CellKind::stream_entry:
      return ObjectType::stream;
    case CellKind::header:
    case CellKind::deadline:
    case CellKind::field_deadline:
      break;
  }
  return ObjectType::none;
}

std::string_view type_name(ObjectType type) {
  switch (type) {
    case ObjectType::none:
      return "none";
    case ObjectType::string:
      return "string";
    case ObjectType::hash:
      return "hash";
    case ObjectType::set:
      return "set";
    case ObjectType::flag:
      return "flag";
    case ObjectType::mv_register:
      return "mvreg";
    case ObjectType::sorted_set:
      return "zset";
    case ObjectType::list:
      return "list";
    case ObjectType::hyperloglog:
      return "hyperloglog";
    case ObjectType::stream:
      return "stream";
    case ObjectType::bitmap:
      return "bitmap";
    case ObjectType::rw_set:
      return "rwset";
    case ObjectType::dw_flag:
      return "dwflag";
    case ObjectType::json:
      return "json";
  }
  return "none";
}

namespace {

// The first eight bytes of a stored key.
std::uint64_t group_and_hash(std::uint16_t group, std::uint64_t key_hash) {
  constexpr std::uint64_t hash_mask = (std::uint64_t{1} << key_hash_bits) - 1;
  return std::uint64_t{group} << key_hash_bits | (key_hash & hash_mask);
}

}  // namespace

std::uint32_t hash_key(std::string_view subkey) {
  return static_cast<std::uint32_t>(XXH3_64bits(subkey.data(), subkey.size()) >> 32);
}

std::uint64_t hash_key(std::uint8_t db, std::string_view key) {
  const std::uint64_t hash = XXH3_64bits_withSeed(key.data(), key.size(), db);
  return hash >> (64 - key_hash_bits);
}

std::string encode_key_hash(std::uint16_t group, std::uint64_t key_hash) {
  std::string out;
  put_be(out, group_and_hash(group, key_hash));
  return out;
}

std::string encode_object_prefix(std::uint16_t group, const ObjectKey& object) {
  std::string out;
  out.reserve(object.key.size() + 20);
  append_object_prefix(out, group, object.db, object.key);
  return out;
}

void append_object_prefix(std::string& out, std::uint16_t group, std::uint8_t db,
                          std::string_view key) {
  const std::uint64_t head = big_endian(group_and_hash(group, hash_key(db, key)));
  append_in_place(out, sizeof head + 1 + varint_size(key.size()) + key.size(), [&](char* to) {
    std::memcpy(to, &head, sizeof head);
    to[sizeof head] = static_cast<char>(db);
    key.copy(write_varint(to + sizeof head + 1, key.size()), key.size());
  });
}

void append_cell_name(std::string& prefix, const CellName& name) {
  put_u8(prefix, static_cast<std::uint8_t>(name.kind()));
  if (has_place(name.kind())) {
    put_be(prefix, name.place());
  }
  prefix.append(name.subkey());
}

std::string encode_cell_key(std::uint16_t group, const CellKey& key) {
  std::string out = encode_object_prefix(group, key.object);
  append_cell_name(out, key.cell);
  return out;
}

std::optional<StoredObject> decode_object_prefix(std::string_view stored) {
  ByteReader in(stored);
  in.be<std::uint16_t>();  // group
  const std::uint64_t high = in.be<std::uint16_t>();
  const std::uint64_t key_hash = high << 32 | in.be<std::uint32_t>();
  const std::uint8_t db = in.u8();
  const std::string_view key = in.bytes();
  if (!in.ok() || key_hash != hash_key(db, key)) {
    return std::nullopt;
  }
  return StoredObject{db, key, stored.substr(0, stored.size() - in.remaining())};
}

std::optional<CellKey> decode_cell_key(std::string_view stored) {
  const auto object = decode_object_prefix(stored);
  if (!object) {
    return std::nullopt;
  }
  ByteReader in(stored.substr(object->prefix.size()));
  const std::uint8_t kind = in.u8();
  if (!in.ok() || !is_known_kind(kind)) {
    return std::nullopt;
  }
  CellKey key;
  key.object.db = object->db;
  key.object.key = object->key;
  const auto cell_kind = static_cast<CellKind>(kind);
  const std::uint32_t cell_place = has_place(cell_kind) ? in.be<std::uint32_t>() : 0;
  if (!in.ok()) {
    return std::nullopt;
  }
  key.cell = CellName(cell_kind, in.rest());
  return key.cell.place() == cell_place ? std::optional(std::move(key)) : std::nullopt;
}

}  // namespace starling
