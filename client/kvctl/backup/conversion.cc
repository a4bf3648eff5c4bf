#include "client/kvctl/backup/conversion.h"

#include <cstring>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/backup/new_backup.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/os/child_process.h"
#include "common/try.h"
#include "crdt/varint.h"

namespace starling::backup {
namespace {

// kvd reads all files before it writes the first block, so one thread serves both directions.
class Conversion {
 public:
  Conversion(const Backup& backup, ChildProcess& kvd) : backup_(backup), kvd_(kvd) {}

  FileResult<Backup> run() {
    auto writer = TRY(BackupWriter::create_temporary());
    NewBackup records(*writer, nullptr);
    Index& index = records.index();
    const Index& original = backup_.index();
    index.cluster = original.cluster;
    index.node = original.node;
    index.time_ms = original.time_ms;
    index.cut = original.cut;
    index.predecessors = original.predecessors;
    index.slots = original.slots;
    TRY(send_files());
    TRY(receive_blocks(records));
    return writer->read_back(index, backup_.file().path());
  }

 private:
  bool send_size(std::uint64_t size) {
    std::string bytes;
    put_be(bytes, size);
    return kvd_.send(bytes);
  }
  bool send_text(std::string_view text) { return send_size(text.size()) && kvd_.send(text); }

  FileResult<void> send_files() {
    const Index& index = backup_.index();
    cli::Progress progress(index.bytes());
    std::uint64_t sent = 0;
    auto piece = index.blocks.begin();
    bool is_heard = send_text(index.context);
    for (const StateFile& file : index.files) {
      is_heard = is_heard && send_text(file.name) && send_size(file.size);
      for (const std::uint64_t end = sent + file.size; is_heard && sent < end; ++piece) {
        const auto bytes = TRY(backup_.read(*piece));
        is_heard = kvd_.send(bytes);
        sent += bytes.size();
        progress.show(sent, 0, "unpacks");
      }
    }
    return is_heard && send_text("") ? FileResult<void>() : std::unexpected(failure_of_kvd());
  }

  // Empty behind the last block.
  std::optional<std::string> receive_block() {
    const auto head = kvd_.receive(sizeof(std::uint64_t));
    const std::uint64_t size = head ? ByteReader(*head).be<std::uint64_t>() : UINT64_MAX;
    return size <= 2 * max_block_bytes ? kvd_.receive(static_cast<std::size_t>(size))
                                       : std::nullopt;
  }

  FileResult<void> receive_blocks(NewBackup& records) {
    cli::Progress progress(0, cli::Progress::Unit::keys);
    for (std::uint64_t keys = 0;;) {
      const auto bytes = receive_block();
      if (bytes && bytes->empty()) {
        return {};
      }
      const auto block = bytes ? decode_block(*bytes) : std::nullopt;
      if (!block) {
        return std::unexpected(failure_of_kvd());
      }
      const auto entry = TRY(records.store(block->head, *bytes));
      records.index().blocks.push_back(entry);
      keys += block->head.keys;
      progress.show(keys, keys, "converts");
    }
  }

  FileProblem failure_of_kvd() {
    const std::string& path = backup_.file().path();
    FileProblem problem{
        .what = fmt::format("cannot read the files in {}: {}", path, kvd_.exit_message()),
        .where = path};
    constexpr int exit_damaged = 3;
    problem.may_be_valid = kvd_.exit_code() != exit_damaged;
    if (!problem.may_be_valid) {
      problem.cause = "the state of the node was corrupt when the backup was made";
      problem.advice = "use an older backup, or one of another node";
    }
    return problem;
  }

  const Backup& backup_;
  ChildProcess& kvd_;
};

}  // namespace

FileResult<Backup> with_records(Backup backup, const std::string& kvd) {
  if (backup.index().content() == Content::records) {
    return backup;
  }
  const auto process = ChildProcess::start(kvd, "--convert-backup");
  if (!process) {
    return std::unexpected(
        FileProblem{.what = fmt::format("cannot start {}: {}", kvd, std::strerror(process.error())),
                    .where = backup.file().path(),
                    .cause = "the backup was made with --files, and only kvd can read these",
                    .advice = "install kvd beside kvctl, or name it with --kvd PATH",
                    .may_be_valid = true});
  }
  return Conversion(backup, **process).run();
}

}  // namespace starling::backup
