#include "crdt/object_record.h"

#include <algorithm>

#include <xxhash.h>

#include "crdt/varint.h"

namespace starling {
namespace {

constexpr std::size_t stream_id_size = 16;
constexpr std::size_t mark_size = 8;
constexpr std::size_t group_facts = 3;

std::size_t bytes_size(std::string_view bytes) { return varint_size(bytes.size()) + bytes.size(); }

bool fits(const ObjectRecord& record) {
  const std::vector<std::string_view>& items = record.items;
  const auto every = [&](std::size_t first, std::size_t step, const auto& holds) {
    for (std::size_t i = first; i < items.size(); i += step) {
      if (!holds(items[i])) {
        return false;
      }
    }
    return true;
  };
  const auto sized = [](std::size_t size) {
    return [size](std::string_view item) { return item.size() == size; };
  };
  switch (record.kind) {
    case RecordKind::string:
    case RecordKind::hyperloglog:
    case RecordKind::stream_state:
      return items.size() == 1;
    case RecordKind::json:  // a request may have a part, followed by its place
      return items.size() == 1 || items.size() == 2;
    case RecordKind::flag:
    case RecordKind::dw_flag:
      return items.empty();
    case RecordKind::set:
    case RecordKind::rw_set:
    case RecordKind::mv_register:
      return !items.empty();
    case RecordKind::list:
      return items.size() > (record.before > 0 ? 1 : 0) &&
             (record.before == 0 || items[0].size() == mark_size);
    case RecordKind::hash:
      return !items.empty() && items.size() % 3 == 0 && every(2, 3, [](std::string_view item) {
        return item.empty() || item.size() == sizeof(std::uint64_t);
      });
    case RecordKind::sorted_set:
      return !items.empty() && items.size() % 2 == 0 && every(1, 2, sized(sizeof(double)));
    case RecordKind::stream:
      return !items.empty() && items.size() % 2 == 0 && every(0, 2, sized(stream_id_size));
    case RecordKind::stream_group:
      return items.size() >= group_facts && (items.size() - group_facts) % 2 == 0 &&
             items[1].size() == stream_id_size && every(group_facts, 2, [](std::string_view item) {
               return item.starts_with('c') ||
                      (item.starts_with('p') && item.size() == 1 + stream_id_size);
             });
  }
  return false;  // a kind of a later version
}

}  // namespace

ObjectType object_type(RecordKind kind) {
  return kind == RecordKind::stream_state || kind == RecordKind::stream_group
             ? ObjectType::stream
             : static_cast<ObjectType>(static_cast<std::uint8_t>(kind));
}

void append_record(std::string& out, const ObjectRecord& record) {
  const auto expires = static_cast<std::uint64_t>(record.expires_ms);
  std::size_t size = 2 + bytes_size(record.key) + varint_size(expires) + varint_size(record.before);
  for (const std::string_view item : record.items) {
    size += bytes_size(item);
  }
  put_varint(out, size);
  put_u8(out, static_cast<std::uint8_t>(record.kind));
  put_u8(out, record.db);
  put_bytes(out, record.key);
  put_varint(out, expires);
  put_varint(out, record.before);
  for (const std::string_view item : record.items) {
    put_bytes(out, item);
  }
}

void append_string_record(std::string& out, std::uint8_t db, std::string_view key,
                          std::string_view text) {
  const std::size_t size = 4 + bytes_size(key) + bytes_size(text);
  append_in_place(out, varint_size(size) + size, [&](char* to) {
    to = write_varint(to, size);
    *to++ = static_cast<char>(RecordKind::string);
    *to++ = static_cast<char>(db);
    to = std::ranges::copy(key, write_varint(to, key.size())).out;
    *to++ = 0;  // no deadline
    *to++ = 0;  // no earlier records
    std::ranges::copy(text, write_varint(to, text.size()));
  });
}

std::optional<std::string_view> next_record(std::string_view& bytes) {
  ByteReader in(bytes);
  const std::string_view record = in.bytes();
  if (!in.ok()) {
    return std::nullopt;
  }
  bytes = in.rest();
  return record;
}

std::optional<ObjectRecord> decode_record(std::string_view bytes) {
  ByteReader in(bytes);
  ObjectRecord record;
  record.kind = static_cast<RecordKind>(in.u8());
  record.db = in.u8();
  record.key = in.bytes();
  const std::uint64_t expires = in.varint();
  record.expires_ms = static_cast<std::int64_t>(expires);
  record.before = in.varint();
  while (in.ok() && !in.at_end()) {
    record.items.push_back(in.bytes());
  }
  const bool sound = in.ok() && record.expires_ms >= 0 && record.key.size() <= max_key_size;
  return sound && fits(record) ? std::optional(std::move(record)) : std::nullopt;
}

std::string element_mark(std::string_view element) {
  std::string mark;
  put_be(mark, std::uint64_t{XXH3_64bits(element.data(), element.size())});
  return mark;
}

}  // namespace starling
