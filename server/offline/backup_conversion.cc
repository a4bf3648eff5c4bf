#include "server/offline/backup_conversion.h"

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>
#include <unistd.h>

#include <fmt/format.h>

#include "server/offline/conversion_pipe.h"
#include "server/replica/checkpoint/pages/backup_context.h"
#include "server/replica/checkpoint/pages/backup_page.h"
#include "storage/rocksdb/state_folder.h"

namespace starling {
namespace {

namespace fs = std::filesystem;
using Converted = std::expected<void, ConversionError>;

Converted not_converted(std::string message, bool is_damage = false) {
  return std::unexpected(ConversionError{std::move(message), is_damage});
}

// Makes the pages that the node would have made for a backup of records.
Converted write_blocks(const std::shared_ptr<const Snapshot>& state,
                       const replica::BackupContext& context) {
  constexpr std::size_t page_bytes = 1 << 20;
  constexpr const char* reader_has_gone = "the reader of the output has gone";
  replica::SnapshotJob::Params page;
  page.limit = page_bytes;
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
      return not_converted(done.error->message, done.error->code == StoreError::Code::corruption);
    }
    if (!std::ranges::all_of(done.items, conversion_pipe::write_block)) {
      return not_converted(reader_has_gone);
    }
    seen += done.keys_seen;
    stored = done.keys_stored;
  } while (!page.cursor.empty());
  if (stored && seen != *stored) {
    return not_converted(
        fmt::format("the state has {} keys where {} were counted: it is corrupt", seen, *stored),
        /*is_damage=*/true);
  }
  return conversion_pipe::write_block("") ? Converted() : not_converted(reader_has_gone);
}

Converted convert_in(const fs::path& folder, const replica::BackupContext& context) {
  if (auto received = conversion_pipe::receive_files(folder); !received) {
    return not_converted(received.error().message);
  }
  auto state = open_state_folder(folder);
  return state ? write_blocks(std::move(*state), context) : not_converted(state.error().message);
}

}  // namespace

Converted convert_backup() {
  if (::isatty(STDIN_FILENO) != 0) {
    return not_converted("--convert-backup is for `kvctl restore`, which starts it by itself");
  }
  const auto head = conversion_pipe::read_text();
  const auto context = head ? replica::BackupContext::decode(*head) : std::nullopt;
  if (!context) {
    return not_converted(conversion_pipe::input_ends);
  }
  if (context->format > key_row_format) {
    return not_converted(fmt::format("the state has format {} of a later version; use a newer kvd",
                                     context->format));
  }
  // This process deletes the folder even after Ctrl-C. It ends when kvctl has gone.
  std::signal(SIGINT, SIG_IGN);
  std::signal(SIGTERM, SIG_IGN);
  const char* const temporary = std::getenv("TMPDIR");
  std::string folder = fs::path(temporary != nullptr && *temporary != '\0' ? temporary : "/tmp") /
                       "starling-state-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr) {
    return not_converted(conversion_pipe::cannot_write(folder));
  }
  auto converted = convert_in(folder, *context);
  std::error_code ignored;
  fs::remove_all(folder, ignored);
  return converted;
}

}  // namespace starling
