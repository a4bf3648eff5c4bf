// Session tokens as text, so that a client can continue its session at another node.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/version_vector.h"

namespace starling::resp {

// How long a request waits for the writes of its token.
inline constexpr std::uint64_t session_token_timeout_us = 5'000'000;

struct SessionToken {
  VersionVector seen;
  std::uint64_t shard = 0;  // 0: the cluster has no shards
};

// The version vector in hex, and with shards "@" and the id in hex.
[[nodiscard]] std::string token_text(const SessionToken& token);
[[nodiscard]] std::optional<SessionToken> parse_token(std::string_view text);

}  // namespace starling::resp
