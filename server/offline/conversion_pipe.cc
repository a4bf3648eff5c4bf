#include "server/offline/conversion_pipe.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <fstream>
#include <system_error>

#include <fmt/format.h>

#include "common/try.h"
#include "crdt/varint.h"

namespace starling::conversion_pipe {
namespace {

namespace fs = std::filesystem;
using Received = Expected<void>;

constexpr std::size_t piece_bytes = 1 << 20;

std::optional<std::string> read_input(std::size_t size) {
  std::string bytes(size, '\0');
  return std::fread(bytes.data(), 1, size, stdin) == size ? std::optional(std::move(bytes))
                                                          : std::nullopt;
}

std::optional<std::uint64_t> read_size() {
  const auto bytes = read_input(sizeof(std::uint64_t));
  return bytes ? std::optional(ByteReader(*bytes).be<std::uint64_t>()) : std::nullopt;
}

Received receive_file(const fs::path& path) {
  auto left = read_size();
  std::ofstream file(path, std::ios::binary);
  while (left && *left > 0 && file) {
    const auto piece =
        read_input(static_cast<std::size_t>(std::min<std::uint64_t>(*left, piece_bytes)));
    left = piece ? std::optional(*left - piece->size()) : std::nullopt;
    file << piece.value_or("");
  }
  if (!file.flush()) {
    return errors::corrupt(cannot_write(path));
  }
  return left ? Received() : errors::corrupt(input_ends);
}

}  // namespace

std::optional<std::string> read_text(std::size_t max_bytes) {
  const auto size = read_size();
  return size && *size <= max_bytes ? read_input(static_cast<std::size_t>(*size)) : std::nullopt;
}

bool write_block(std::string_view block) {
  std::string size;
  put_be(size, std::uint64_t{block.size()});
  return std::fwrite(size.data(), 1, size.size(), stdout) == size.size() &&
         std::fwrite(block.data(), 1, block.size(), stdout) == block.size() &&
         (!block.empty() || std::fflush(stdout) == 0);
}

std::string cannot_write(const fs::path& path) {
  return fmt::format("cannot write {}: {}; set TMPDIR to a directory with room for twice the state",
                     path.string(), std::generic_category().message(errno));
}

Received receive_files(const fs::path& folder) {
  for (;;) {
    const auto name = read_text();
    if (!name || name->contains('/') || name->starts_with('.')) {
      return errors::corrupt(input_ends);
    }
    if (name->empty()) {
      return {};
    }
    TRY(receive_file(folder / *name));
  }
}

}  // namespace starling::conversion_pipe
