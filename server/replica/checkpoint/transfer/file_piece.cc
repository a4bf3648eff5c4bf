#include "server/replica/checkpoint/transfer/file_piece.h"

#include <algorithm>
#include <numeric>

#include "common/try.h"
#include "crdt/varint.h"

namespace starling::replica {

std::string FilePieceKey::encode() const {
  std::string key;
  put_be(key, end);
  put_be(key, total);
  return key.append(name);
}

std::optional<FilePieceKey> FilePieceKey::decode(std::string_view key) {
  ByteReader in(key);
  const FilePieceKey piece{in.be<std::uint64_t>(), in.be<std::uint64_t>(), in.rest()};
  return in.ok() && piece.end > 0 && piece.end <= piece.total ? std::optional(piece) : std::nullopt;
}

StoreResult<bool> read_file_piece(const StateFiles& files, std::string_view after,
                                  std::size_t max_bytes, std::string& rows) {
  const auto& sizes = files.sizes();
  const std::uint64_t total = std::reduce(sizes.begin(), sizes.end());
  const auto before = after.empty() ? FilePieceKey{} : FilePieceKey::decode(after);
  if (!before || before->end >= total) {
    return std::unexpected(
        StoreError{StoreError::Code::refused, "it asks for a piece that the files do not have"});
  }
  std::size_t file = 0;
  std::uint64_t offset = before->end;
  for (; offset >= sizes[file]; ++file) {
    offset -= sizes[file];
  }
  const std::string& name = files.names()[file];
  const std::size_t size = std::min<std::uint64_t>(max_bytes, sizes[file] - offset);
  const FilePieceKey key{before->end + size, total, name};
  put_bytes(rows, key.encode());
  put_varint(rows, size);
  const std::size_t end = rows.size() + size;
  TRY(files.read(name, offset, size, rows));
  if (rows.size() != end) {
    return std::unexpected(
        StoreError{StoreError::Code::corruption, "the file " + name + " has become shorter"});
  }
  return key.end == total;
}

}  // namespace starling::replica
