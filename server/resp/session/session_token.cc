#include "server/resp/session/session_token.h"

#include <utility>

#include "common/text/hex.h"
#include "crdt/entry.h"
#include "crdt/varint.h"

namespace starling::resp {

std::string token_text(const SessionToken& token) {
  std::string bytes;
  put_version_vector(bytes, token.seen);
  return bytes_to_hex(bytes) + (token.shard != 0 ? "@" + to_hex(token.shard) : "");
}

std::optional<SessionToken> parse_token(std::string_view text) {
  const std::size_t at = text.find('@');
  const auto bytes = hex_to_bytes(text.substr(0, at));
  const auto id =
      at == std::string_view::npos ? std::string(8, '\0') : hex_to_bytes(text.substr(at + 1));
  if (!bytes || bytes->empty() || !id || id->size() != 8) {
    return std::nullopt;
  }
  ByteReader in(*bytes);
  SessionToken token{read_version_vector(in), ByteReader(*id).be<std::uint64_t>()};
  return in.complete() ? std::optional(std::move(token)) : std::nullopt;
}

}  // namespace starling::resp
