// Decodes any bytes as the stream of a compressed link, and checks that compressed input comes back
// unchanged, in whatever pieces it arrives.
#include <algorithm>
#include <optional>
#include <string>

#include "server/net/link_compression.h"
#include "tests/fuzz/fuzz.h"

namespace {

using starling::fuzz::require;

// nullopt after an error. Stops after 1 MiB.
std::optional<std::string> decode_in_pieces(std::string_view stream, std::size_t piece) {
  starling::net::LinkDecompressor decompressor;
  std::string plain;
  while (plain.size() < 1u << 20) {
    const auto part = decompressor.next();
    if (!part) {
      return std::nullopt;
    }
    require(part->size() <= 64u << 10);
    plain += *part;
    if (part->empty() && stream.empty()) {
      break;
    }
    if (part->empty()) {
      decompressor.feed(stream.substr(0, piece));
      stream.remove_prefix(std::min(piece, stream.size()));
    }
  }
  return plain;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input =
      starling::fuzz::as_bytes(data, std::min<std::size_t>(size, 1u << 19));
  const std::size_t piece = 1 + size % 13;
  const std::string header("\x28\xB5\x2F\xFD\x00\x38", 6);
  (void)decode_in_pieces(input, piece);
  (void)decode_in_pieces(header + std::string(input), piece);

  starling::net::LinkCompressor compressor;
  std::string stream;
  require(
      compressor.compress(input.substr(0, input.size() / 2), size % 2 == 0, stream).has_value());
  require(compressor.compress(input.substr(input.size() / 2), true, stream).has_value());
  require(decode_in_pieces(stream, piece) == input);

  if (size > 1 && !stream.empty()) {
    stream[data[0] % stream.size()] ^= static_cast<char>(data[1]);
    (void)decode_in_pieces(stream, piece);
  }
  return 0;
}
