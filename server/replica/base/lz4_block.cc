#include "server/replica/base/lz4_block.h"

#include <cstdlib>

#include <lz4.h>

#include "crdt/varint.h"

namespace starling::replica {

std::optional<std::string> compress_block(std::string_view bytes, std::size_t most_bytes) {
  std::string block;
  put_varint(block, bytes.size());
  const std::size_t begin = block.size();
  if (most_bytes <= begin) {
    return std::nullopt;
  }
  block.resize(most_bytes);
  const int size =
      LZ4_compress_default(bytes.data(), block.data() + begin, static_cast<int>(bytes.size()),
                           static_cast<int>(most_bytes - begin));
  if (size == 0) {
    return std::nullopt;
  }
  block.resize(begin + static_cast<std::size_t>(size));
  return block;
}

// This process has compressed the block, so a failure is a bug.
std::string decompress_block(std::string_view block) {
  ByteReader in(block);
  std::string bytes(in.varint(), '\0');
  const auto size = static_cast<int>(bytes.size());
  const std::string_view rest = in.rest();
  if (LZ4_decompress_safe(rest.data(), bytes.data(), static_cast<int>(rest.size()), size) != size) {
    std::abort();
  }
  return bytes;
}

}  // namespace starling::replica
