#include "server/resp/session/session_token.h"

#include <utility>

#include "crdt/entry.h"
#include "crdt/varint.h"
#include "wire/text/hex.h"

namespace starling::resp {

std::string token_text(const VersionVector& seen) {
  std::string bytes;
  put_version_vector(bytes, seen);
  return bytes_to_hex(bytes);
}

std::optional<VersionVector> parse_token(std::string_view text) {
  const auto bytes = hex_to_bytes(text);
  if (!bytes || bytes->empty()) {
    return std::nullopt;
  }
  ByteReader in(*bytes);
  VersionVector seen = read_version_vector(in);
  return in.complete() ? std::optional(std::move(seen)) : std::nullopt;
}

}  // namespace starling::resp
