#include "common/text/base64.h"

#include <utility>

#include <openssl/evp.h>

namespace starling {
namespace {

// OpenSSL counts in `int`, so it gets pieces. Each piece has whole groups of 3 bytes or 4 digits.
// Stops at a piece that OpenSSL rejects.
std::string convert_base64(decltype(EVP_EncodeBlock)& convert, std::string_view input,
                           std::size_t max_output) {
  constexpr std::size_t piece_bytes = 12U << 10U;
  std::string output(max_output + 1, '\0');  // the encoder appends a zero byte
  std::size_t size = 0;
  for (std::size_t at = 0; at < input.size(); at += piece_bytes) {
    const std::string_view piece = input.substr(at, piece_bytes);
    const int written = convert(reinterpret_cast<unsigned char*>(&output[size]),
                                reinterpret_cast<const unsigned char*>(piece.data()),
                                static_cast<int>(piece.size()));
    if (written < 0) {
      break;
    }
    size += static_cast<std::size_t>(written);
  }
  output.resize(size);
  return output;
}

}  // namespace

std::string to_base64(std::string_view bytes) {
  return convert_base64(EVP_EncodeBlock, bytes, (bytes.size() + 2) / 3 * 4);
}

std::optional<std::string> from_base64(std::string_view text) {
  const std::size_t digits = text.find_last_not_of('=') + 1;
  std::string padded(text.substr(0, digits));
  padded.resize((digits + 3) / 4 * 4, '=');
  std::string bytes = convert_base64(EVP_DecodeBlock, padded, padded.size() / 4 * 3);
  bytes.resize(digits * 3 / 4);
  // OpenSSL's decoder is lenient. Only valid text survives the round trip.
  return to_base64(bytes) == padded ? std::optional(std::move(bytes)) : std::nullopt;
}

}  // namespace starling
