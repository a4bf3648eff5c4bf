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

#include "common/try.h"
#include "server/offline/conversion_pipe.h"
#include "server/offline/log_replay.h"
#include "server/replica/checkpoint/pages/backup_context.h"
#include "server/replica/checkpoint/pages/backup_page.h"
#include "storage/rocksdb/state_folder.h"

namespace starling {
namespace {

namespace fs = std::filesystem;
using Converted = std::expected<void, ConversionError>;

constexpr const char* reader_has_gone = "the reader of the output has gone";

Converted not_converted(std::string message, bool is_damage = false) {
  return std::unexpected(ConversionError{std::move(message), is_damage});
}

// Makes the pages that the node would have made for a backup of records. Missing items are reported
// after the last block, so that the rest can be restored.
Converted write_blocks(const std::shared_ptr<const Snapshot>& state,
                       const replica::BackupContext& context) {
  constexpr std::size_t page_bytes = 1 << 20;
  replica::SnapshotJob::Params page;
  page.limit = page_bytes;
  page.now_ms = context.now_ms;
  page.clocks = context.clocks;
  std::uint64_t seen = 0;
  std::optional<std::uint64_t> stored;
  bool lacks_items = false;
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
    lacks_items = lacks_items || !done.incomplete_object.empty();
  } while (!page.cursor.empty());
  if (stored && seen != *stored) {
    return not_converted(
        fmt::format("the state has {} keys where {} were counted: it is corrupt", seen, *stored),
        /*is_damage=*/true);
  }
  if (!conversion_pipe::write_block("")) {
    return not_converted(reader_has_gone);
  }
  return lacks_items ? not_converted("a key has other items than were counted", /*is_damage=*/true)
                     : Converted();
}

Converted convert_in(const fs::path& folder, const replica::BackupContext& context) {
  if (auto received = conversion_pipe::receive_files(folder); !received) {
    return not_converted(received.error().message);
  }
  auto state = open_state_folder(folder);
  return state ? write_blocks(std::move(*state), context) : not_converted(state.error().message);
}

Converted apply_runs(LogReplay& replay) {
  for (;;) {
    const auto runs = conversion_pipe::read_text(2 * max_entry_size);
    if (!runs || runs->empty()) {
      return runs ? Converted() : not_converted(conversion_pipe::input_ends);
    }
    for (ByteReader in(*runs); !in.at_end();) {
      const Run run = read_run(in);
      if (!in.ok()) {
        return not_converted(conversion_pipe::input_ends);
      }
      if (const auto applied = replay.apply(run); !applied) {
        return not_converted(applied.error().message);
      }
    }
  }
}

// The clocks come from the node, because the backup does not know processes that began after it.
Converted replay_in(const fs::path& folder, const replica::BackupContext& base,
                    std::string_view order) {
  ByteReader in(order);
  auto context = replica::BackupContext::decode(in.bytes());
  const auto cut_ms = in.be<std::uint64_t>();
  const std::uint64_t memory_bytes = in.varint();
  if (!in.complete() || !context) {
    return not_converted(conversion_pipe::input_ends);
  }
  context->now_ms = replica::from_wall(static_cast<std::int64_t>(cut_ms), context->clocks.get());
  if (std::error_code error; !fs::create_directory(folder / "files", error)) {
    return not_converted(conversion_pipe::cannot_write(folder / "files"));
  }
  if (auto received = conversion_pipe::receive_files(folder / "files"); !received) {
    return not_converted(received.error().message);
  }
  const auto replay = LogReplay::open(folder / "files", folder / "data",
                                      static_cast<unsigned>(base.format), memory_bytes, cut_ms);
  if (!replay) {
    return not_converted(replay.error().message);
  }
  const std::uint64_t newest_of_base_ms = (*replay)->newest_ms();
  TRY(apply_runs(**replay));
  auto state = (*replay)->finish();
  if (!state) {
    return not_converted(state.error().message);
  }
  std::string answer;
  put_version_vector(answer, (*replay)->applied());
  put_be(answer, newest_of_base_ms);
  return conversion_pipe::write_block(answer) ? write_blocks(std::move(*state), *context)
                                              : not_converted(reader_has_gone);
}

}  // namespace

Converted convert_backup() {
  if (::isatty(STDIN_FILENO) != 0) {
    return not_converted("--convert-backup is for `kvctl restore`, which starts it by itself");
  }
  auto head = conversion_pipe::read_text();
  std::optional<std::string> order;
  if (head == "replay") {
    order = conversion_pipe::read_text();
    head = conversion_pipe::read_text();
  }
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
  auto converted = order ? replay_in(folder, *context, *order) : convert_in(folder, *context);
  std::error_code ignored;
  fs::remove_all(folder, ignored);
  return converted;
}

}  // namespace starling
