#include "server/backup_conversion.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <system_error>
#include <unistd.h>

#include <fmt/format.h>

#include "crdt/varint.h"
#include "server/replica/checkpoint/backup_context.h"
#include "server/replica/checkpoint/backup_page.h"
#include "storage/rocksdb/state_folder.h"

namespace starling {
namespace {

namespace fs = std::filesystem;
using Converted = std::expected<void, std::string>;

constexpr std::size_t piece_bytes = 1 << 20;
constexpr const char* input_ends = "the input ends too early, or is not that of `kvctl restore`";

std::optional<std::string> read_input(std::size_t size) {
  std::string bytes(size, '\0');
  return std::fread(bytes.data(), 1, size, stdin) == size ? std::optional(std::move(bytes))
                                                          : std::nullopt;
}

std::optional<std::uint64_t> read_size() {
  const auto bytes = read_input(sizeof(std::uint64_t));
  return bytes ? std::optional(ByteReader(*bytes).be<std::uint64_t>()) : std::nullopt;
}

std::optional<std::string> read_text() {
  const auto size = read_size();
  return size && *size <= piece_bytes ? read_input(static_cast<std::size_t>(*size)) : std::nullopt;
}

bool write_block(const std::string& block) {
  std::string size;
  put_be(size, std::uint64_t{block.size()});
  return std::fwrite(size.data(), 1, size.size(), stdout) == size.size() &&
         std::fwrite(block.data(), 1, block.size(), stdout) == block.size();
}

std::string cannot_write(const fs::path& path) {
  return fmt::format("cannot write {}: {}; set TMPDIR to a directory with room for twice the state",
                     path.string(), std::generic_category().message(errno));
}

Converted receive_file(const fs::path& path) {
  auto left = read_size();
  std::ofstream file(path, std::ios::binary);
  while (left && *left > 0 && file) {
    const auto piece =
        read_input(static_cast<std::size_t>(std::min<std::uint64_t>(*left, piece_bytes)));
    left = piece ? std::optional(*left - piece->size()) : std::nullopt;
    file << piece.value_or("");
  }
  if (!file.flush()) {
    return std::unexpected(cannot_write(path));
  }
  return left ? Converted() : std::unexpected(input_ends);
}

Converted receive_files(const fs::path& folder) {
  for (;;) {
    const auto name = read_text();
    if (!name || name->contains('/') || name->starts_with('.')) {
      return std::unexpected(input_ends);
    }
    if (name->empty()) {
      return {};
    }
    if (auto received = receive_file(folder / *name); !received) {
      return received;
    }
  }
}

// Makes the pages that the node would have made for a backup of records.
Converted write_blocks(const std::shared_ptr<const Snapshot>& state,
                       const replica::BackupContext& context) {
  replica::SnapshotJob::Params page;
  page.limit = piece_bytes;
  page.now_ms = context.now_ms;
  page.clocks = context.clocks;
  std::uint64_t seen = 0;
  std::optional<std::uint64_t> stored;
  do {
    replica::SnapshotJobDone done;
    done.snapshot = state;
    if (replica::SnapshotReader reader(*state, done); reader.prepare()) {
      page.cursor = replica::BackupPage(page, reader, done).write();
    }
    if (done.error) {
      return std::unexpected(done.error->message);
    }
    if (!std::ranges::all_of(done.items, write_block)) {
      return std::unexpected("the reader of the output has gone");
    }
    seen += done.keys_seen;
    stored = done.keys_stored;
  } while (!page.cursor.empty());
  if (stored && seen != *stored) {
    return std::unexpected(
        fmt::format("the state has {} keys where {} were counted: it is damaged", seen, *stored));
  }
  return write_block({}) && std::fflush(stdout) == 0
             ? Converted()
             : std::unexpected("the reader of the output has gone");
}

Converted convert_in(const fs::path& folder, const replica::BackupContext& context) {
  if (auto received = receive_files(folder); !received) {
    return received;
  }
  auto state = open_state_folder(folder);
  return state ? write_blocks(std::move(*state), context) : std::unexpected(state.error().message);
}

}  // namespace

Converted convert_backup() {
  if (::isatty(STDIN_FILENO) != 0) {
    return std::unexpected("--convert-backup is for `kvctl restore`, which starts it by itself");
  }
  const auto head = read_text();
  const auto context = head ? replica::BackupContext::decode(*head) : std::nullopt;
  if (!context) {
    return std::unexpected(input_ends);
  }
  if (context->format > format_2) {
    return std::unexpected(fmt::format(
        "the state has format {} of a later version; use a newer kvd", context->format));
  }
  // This process deletes the folder even after Ctrl-C. It ends when kvctl has gone.
  std::signal(SIGINT, SIG_IGN);
  std::signal(SIGTERM, SIG_IGN);
  const char* const temporary = std::getenv("TMPDIR");
  std::string folder = fs::path(temporary != nullptr && *temporary != '\0' ? temporary : "/tmp") /
                       "starling-state-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr) {
    return std::unexpected(cannot_write(folder));
  }
  auto converted = convert_in(folder, *context);
  std::error_code ignored;
  fs::remove_all(folder, ignored);
  return converted;
}

}  // namespace starling
