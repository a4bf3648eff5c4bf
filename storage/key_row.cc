#include "storage/key_row.h"

namespace starling {
namespace {

constexpr std::uint8_t key_row_version = 0;
constexpr std::uint8_t key_row_has_index = 1;
constexpr std::uint8_t key_row_has_counts = 2;

// True if `key` is at most the successor of `prefix`: the least key after all keys that begin with
// `prefix`.
bool not_beyond(std::string_view key, std::string_view prefix) {
  if (key.starts_with(prefix) || key < prefix) {
    return true;
  }
  std::string successor(prefix);
  while (!successor.empty() && static_cast<std::uint8_t>(successor.back()) == 0xFF) {
    successor.pop_back();
  }
  if (successor.empty()) {
    return true;
  }
  successor.back() = static_cast<char>(static_cast<std::uint8_t>(successor.back()) + 1);
  return key <= successor;
}

}  // namespace

std::optional<std::string_view> object_prefix_of(std::string_view key) {
  if (key.starts_with(meta_prefix)) {
    return std::nullopt;
  }
  ByteReader in(key);
  in.be<std::uint16_t>();  // group
  in.be<std::uint16_t>();  // key hash
  in.be<std::uint32_t>();
  in.u8();     // database
  in.bytes();  // user key
  if (!in.ok()) {
    return std::nullopt;
  }
  return key.substr(0, key.size() - in.remaining());
}

bool within_one_object(std::string_view from, std::string_view to) {
  const auto prefix = object_prefix_of(from);
  return prefix && !to.empty() && not_beyond(to, *prefix);
}

std::string key_row_key(std::string_view object_prefix) {
  std::string key;
  key.reserve(object_prefix.size() + key_row_name.size());
  key.append(object_prefix).append(key_row_name);
  return key;
}

void KeyRow::append_to(std::string& out) const {
  const bool has_index = index_ms != never_expires;
  put_u8(out, key_row_version);
  put_u8(out, static_cast<std::uint8_t>((has_index ? key_row_has_index : 0) |
                                        (counts.empty() ? 0 : key_row_has_counts)));
  if (has_index) {
    put_be(out, static_cast<std::uint64_t>(index_ms));
  }
  if (!counts.empty()) {
    put_bytes(out, counts);
  }
  out.append(cells);
}

StoreResult<KeyRow> KeyRow::decode(std::string_view value) {
  ByteReader in(value);
  const std::uint8_t version = in.u8();
  const std::uint8_t flags = in.u8();
  KeyRow row;
  if ((flags & key_row_has_index) != 0) {
    row.index_ms = static_cast<std::int64_t>(in.be<std::uint64_t>());
  }
  if ((flags & key_row_has_counts) != 0) {
    row.counts = in.bytes();
  }
  row.cells = in.rest();
  for (std::string_view last = key_row_name; !in.at_end();) {
    const std::string_view name = in.bytes();
    if (in.bytes().empty() || name <= last) {
      in.fail();
    }
    last = name;
  }
  if (!in.ok() || row.cells.empty() || version != key_row_version ||
      flags > (key_row_has_index | key_row_has_counts)) {
    return std::unexpected(
        StoreError{StoreError::Code::corruption,
                   "a stored cell does not decode (corrupt key row); the disk is likely corrupt"});
  }
  return row;
}

}  // namespace starling
