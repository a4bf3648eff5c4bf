#include "server/replica/feed_cursor.h"

#include "common/text/hex.h"
#include "crdt/origin_stream.h"
#include "crdt/varint.h"

namespace starling::replica {
namespace {

constexpr std::uint8_t cursor_has_seen = 1;
constexpr std::uint8_t cursor_has_scan = 2;

std::string cursor_checksum(std::string_view bytes) {
  std::string sum;
  put_be(sum, static_cast<std::uint32_t>(roll_hash(0, bytes)));
  return sum;
}

}  // namespace

std::string FeedCursor::text() const {
  std::string bytes;
  put_u8(bytes, static_cast<std::uint8_t>((seen != position ? cursor_has_seen : 0) |
                                          (scan ? cursor_has_scan : 0)));
  put_be(bytes, issuer);
  put_varint(bytes, shard);
  put_version_vector(bytes, position);
  if (seen != position) {
    put_version_vector(bytes, seen);
  }
  put_varint(bytes, permissions);
  if (scan) {
    put_varint(bytes, *scan);
  }
  return bytes_to_hex(cursor_checksum(bytes) + bytes);
}

std::optional<FeedCursor> FeedCursor::parse(std::string_view text) {
  constexpr std::size_t sum_bytes = 4;
  const std::string bytes = hex_to_bytes(text).value_or("");
  if (bytes.size() < sum_bytes || !bytes.starts_with(cursor_checksum(bytes.substr(sum_bytes)))) {
    return std::nullopt;
  }
  ByteReader in(std::string_view(bytes).substr(sum_bytes));
  const std::uint8_t flags = in.u8();
  FeedCursor cursor{in.be<std::uint64_t>(), in.varint(), read_version_vector(in)};
  cursor.seen = (flags & cursor_has_seen) != 0 ? read_version_vector(in) : cursor.position;
  cursor.permissions = static_cast<std::uint32_t>(in.varint());
  if ((flags & cursor_has_scan) != 0) {
    cursor.scan = in.varint();
  }
  const bool is_valid = in.complete() && flags <= (cursor_has_seen | cursor_has_scan) &&
                        cursor.position.leq(cursor.seen);
  return is_valid ? std::optional(std::move(cursor)) : std::nullopt;
}

}  // namespace starling::replica
