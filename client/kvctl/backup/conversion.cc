#include "client/kvctl/backup/conversion.h"

#include <cstring>

#include <fmt/format.h>

#include "client/kvctl/backup/new_backup.h"
#include "client/kvctl/base/terminal.h"
#include "common/try.h"
#include "crdt/varint.h"

namespace starling::backup {

constexpr int kvd_exit_corrupt = 3;

FileResult<Backup> with_records(Backup backup, const std::string& kvd) {
  if (backup.index().content() == Content::records) {
    return backup;
  }
  const auto conversion = TRY(Conversion::start(backup, kvd));
  const auto writer = TRY(BackupWriter::create_temporary());
  TRY(conversion->send_files());
  const Index index = TRY(conversion->receive(*writer));
  return writer->read_back(index, backup.file().path());
}

FileResult<std::unique_ptr<Conversion>> Conversion::start(const Backup& backup,
                                                          const std::string& kvd) {
  auto process = ChildProcess::start(kvd, "--convert-backup");
  if (!process) {
    return std::unexpected(
        FileProblem{.what = fmt::format("cannot start {}: {}", kvd, std::strerror(process.error())),
                    .where = backup.file().path(),
                    .cause = "the backup was made with --files, and only kvd can read these",
                    .advice = "install kvd beside kvctl, or name it with --kvd PATH",
                    .may_be_valid = true});
  }
  return std::unique_ptr<Conversion>(new Conversion(backup, std::move(*process)));
}

bool Conversion::send_size(std::uint64_t size) {
  std::string bytes;
  put_be(bytes, size);
  return kvd_->send(bytes);
}

bool Conversion::send_text(std::string_view text) {
  return send_size(text.size()) && kvd_->send(text);
}

FileResult<void> Conversion::send_files() {
  const Index& index = backup_.index();
  cli::Progress progress(index.bytes());
  std::uint64_t sent = 0;
  auto piece = index.blocks.begin();
  bool is_heard = send_text(index.context);
  for (const StateFile& file : index.files) {
    is_heard = is_heard && send_text(file.name) && send_size(file.size);
    for (const std::uint64_t end = sent + file.size; is_heard && sent < end; ++piece) {
      const auto bytes = TRY(backup_.read(*piece));
      is_heard = kvd_->send(bytes);
      sent += bytes.size();
      progress.show(sent, 0, "unpacks");
    }
  }
  return is_heard && send_text("") ? FileResult<void>() : std::unexpected(failure_of_kvd());
}

FileResult<Replayed> Conversion::replay(const Replay& order) {
  constexpr std::size_t batch_bytes = 256u << 10;  // most runs are small
  std::string head;
  put_bytes(head, order.context);
  put_be(head, static_cast<std::uint64_t>(order.cut_ms));
  put_varint(head, order.memory_bytes);
  if (!send_text("replay") || !send_text(head)) {
    return std::unexpected(failure_of_kvd());
  }
  TRY(send_files());
  std::string batch;
  bool is_heard = true;
  TRY(order.log.send([&](std::string_view run) {
    if (batch.append(run).size() >= batch_bytes) {
      is_heard = send_text(batch);
      batch.clear();
    }
    return is_heard;
  }));
  is_heard = is_heard && (batch.empty() || send_text(batch)) && send_text("");
  const std::string answer = is_heard ? receive_block().value_or("") : "";
  ByteReader in(answer);
  Replayed replayed{read_version_vector(in), static_cast<std::int64_t>(in.be<std::uint64_t>())};
  return in.complete() ? FileResult<Replayed>(std::move(replayed))
                       : std::unexpected(failure_of_kvd());
}

// Empty behind the last block.
std::optional<std::string> Conversion::receive_block() {
  const auto head = kvd_->receive(sizeof(std::uint64_t));
  const std::uint64_t size = head ? ByteReader(*head).be<std::uint64_t>() : UINT64_MAX;
  return size <= 2 * max_block_bytes ? kvd_->receive(static_cast<std::size_t>(size)) : std::nullopt;
}

FileResult<Index> Conversion::receive(BackupWriter& writer) {
  NewBackup records(writer, nullptr);
  Index& index = records.index();
  const Index& original = backup_.index();
  index.cluster = original.cluster;
  index.node = original.node;
  index.time_ms = original.time_ms;
  index.cut = original.cut;
  index.ends = original.ends;
  index.is_of_corrupt_node = original.is_of_corrupt_node;
  index.predecessors = original.predecessors;
  index.slots = original.slots;
  cli::Progress progress(0, cli::Progress::Unit::keys);
  for (std::uint64_t keys = 0;;) {
    const auto bytes = receive_block();
    if (bytes && bytes->empty()) {
      (void)kvd_->exit_message();
      index.is_of_corrupt_node |= kvd_->exit_code() == kvd_exit_corrupt;
      return std::move(index);
    }
    const auto block = bytes ? decode_block(*bytes) : std::nullopt;
    if (!block) {
      return std::unexpected(failure_of_kvd());
    }
    const auto entry = TRY(records.store(block->head, *bytes));
    index.blocks.push_back(entry);
    keys += block->head.keys;
    progress.show(keys, keys, "converts");
  }
}

FileProblem Conversion::failure_of_kvd() {
  const std::string& path = backup_.file().path();
  FileProblem problem{
      .what = fmt::format("cannot read the files in {}: {}", path, kvd_->exit_message()),
      .where = path};
  problem.may_be_valid = kvd_->exit_code() != kvd_exit_corrupt;
  if (!problem.may_be_valid) {
    problem.cause = "the state of the node was corrupt when the backup was made";
    problem.advice = "use an older backup, or one of another node";
  }
  return problem;
}

}  // namespace starling::backup
