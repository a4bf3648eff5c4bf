// Encodes messages as frames and decodes them. Only the codecs use Cap'n Proto, and none of its
// exceptions leaves them. docs/internals/peer-protocol.md and docs/internals/client-protocol.md
// describe the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "wire/frame.h"
#include "wire/messages.h"

namespace starling::wire {

// Limits that a decoder enforces. Senders keep to them.
inline constexpr std::size_t max_name_size = 256;  // names of clusters and nodes
inline constexpr std::size_t max_address_size = 256;
inline constexpr std::size_t max_sentence_size = 1024;  // longer texts for people are cut
inline constexpr std::size_t max_stream_hashes = 4096;  // a Hello sends no more than these
inline constexpr std::size_t max_commands = max_ops_per_entry;

enum class CodecError : std::uint8_t {
  malformed,        // not a Cap'n Proto message of one segment, or it has invalid pointers
  unknown_message,  // a kind of message that this version does not know
  too_many,         // a list is longer than its limit
  bad_text,         // a name or address is too long, not UTF-8, or has control characters
  bad_value,        // a number is out of the range of its field
  bad_bytes         // a version vector or run is not encoded as such
};
[[nodiscard]] std::string_view message(CodecError error);

// Returns a complete frame. Requires names, cluster and addresses to be plain text within their
// limits. Texts for people (Goodbye::detail, Error::message, ClientHello::client) are made plain
// and cut here.
//
// A Response that does not fit into a frame is sent as an Error instead. No other message may
// exceed `max_frame_body`: the code that builds a Run or a Request limits its size.
[[nodiscard]] std::string encode(const PeerMessage& message);
[[nodiscard]] std::string encode(const ClientMessage& message);
// Same as encode(PeerMessage), but without a copy of the run. A push is encoded once and sent to
// many peers.
[[nodiscard]] std::string encode(const Push& push);

// False for a command of a later version. The answer to such a command is ErrorCode::unsupported.
[[nodiscard]] bool is_known(CommandCode code);

// Decodes a body from FrameReader. The body is copied if it is not aligned to 8 bytes. The decoder
// checks structure, counts, enums, texts and version vectors. It does not check their meaning, for
// example whether an origin is known or whether the entries of a run decode.
[[nodiscard]] std::expected<PeerMessage, CodecError> decode_peer(std::string_view body);
[[nodiscard]] std::expected<ClientMessage, CodecError> decode_client(std::string_view body);

}  // namespace starling::wire
