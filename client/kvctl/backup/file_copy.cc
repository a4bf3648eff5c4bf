#include "client/kvctl/backup/file_copy.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/backup/new_backup.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/os/pace.h"
#include "common/try.h"
#include "crdt/varint.h"

namespace starling::backup {
namespace {

// The node has linked its files into a folder, and deletes that after the backup. It checks the
// checksums of each file that was just copied, so the check reads from the page cache. The copy
// waits meanwhile: on two cores, a backup that uses both would delay clients.
class FileCopy {
 public:
  FileCopy(cli::Session& session, BackupWriter& writer, const BackupFile* earlier,
           const CopyOptions& options)
      : session_(session),
        node_(backup_queries(session)),
        writer_(writer),
        backup_(writer, earlier),
        known_(earlier),
        pace_(options.mib_per_second << 20),
        facts_(options.node) {
    backup_.index().cluster = options.node.cluster;
    backup_.index().predecessors = options.node.predecessors;
    backup_.index().slots = options.node.slots;
    backup_.index().node = options.node.name;
    backup_.index().is_of_corrupt_node = options.node.is_corrupt;
  }

  std::expected<Index, cli::Failure> run() {
    const auto names = TRY(begin());
    auto failure = copy_all(names);
    if (!has_lost_folder_) {
      (void)node_.ask({query({folder_})});  // otherwise the node waits 30 s
    }
    if (failure) {
      return std::unexpected(std::move(*failure));
    }
    return finish_backup(session_, facts_, writer_, std::move(backup_.index()));
  }

 private:
  using Clock = std::chrono::steady_clock;
  using Outcome = std::optional<cli::Failure>;

  static constexpr std::uint64_t piece_bytes = 256 << 10;  // stays in the cache of the processor

  static Command query(std::vector<std::string> args) {
    return {.code = CommandCode::backup, .key = "files", .args = std::move(args)};
  }

  // Returns the names of the files.
  std::expected<std::vector<std::string>, cli::Failure> begin() {
    auto page = node_.ask_for<Page>(query({}));
    if (!page) {
      return std::unexpected(failure_of(page.error(), "backup", session_));
    }
    folder_ = page->cursor;
    ByteReader about(page->items.empty() ? std::string_view() : page->items.front());
    Index& index = backup_.index();
    index.time_ms = static_cast<std::int64_t>(about.be<std::uint64_t>());
    index.context = about.bytes();
    index.cut = about.rest();
    std::vector<std::string> names(page->items.begin() + (about.ok() ? 1 : 0), page->items.end());
    // kvctl may run as root, and must copy no other files of this machine.
    const bool is_of_backup =
        std::filesystem::path(folder_).filename().string().starts_with("backup-");
    if (!about.ok() || !is_of_backup || names.empty() ||
        !std::ranges::all_of(names, is_plain_name)) {
      return std::unexpected(failure_of(Error{ErrorCode::unsupported, "the answer names no files"},
                                        "backup", session_));
    }
    return names;
  }

  Outcome copy_all(const std::vector<std::string>& names) {
    std::vector<StateFile>& files = backup_.index().files;
    const auto sizes = ask_keys_and_sizes(names.size());
    std::uint64_t total = 0;
    for (const std::string& name : names) {
      const auto file = open_regular_file(path_of(name));
      if (!file && !sizes) {
        return unreadable(name, file.error());
      }
      is_remote_ = is_remote_ || !file;
      const std::uint64_t size = file ? (*file)->size() : (*sizes)[files.size()];
      files.push_back({name, size});
      total += size;
    }
    cli::Progress progress(total);
    for (const StateFile& file : files) {
      if (Outcome failure = is_remote_ ? fetch(file, progress) : copy(file.name, progress)) {
        return failure;
      }
      if (Outcome failure = ask_to_check(file.name)) {
        return failure;
      }
    }
    return std::nullopt;
  }

  // Sets the number of keys. nullopt for a node before 0.4.0, which also sends no pieces.
  std::optional<std::vector<std::uint64_t>> ask_keys_and_sizes(std::size_t files) {
    const std::string answer = node_.ask_for<std::string>(query({folder_, "", ""})).value_or("");
    ByteReader in(answer);
    if (const std::uint64_t keys = in.varint(); keys > 0) {
      backup_.index().key_count = keys - 1;
    }
    std::vector<std::uint64_t> sizes(files);
    std::ranges::generate(sizes, [&in] { return in.varint(); });
    return in.ok() ? std::optional(std::move(sizes)) : std::nullopt;
  }

  Outcome fetch(const StateFile& file, cli::Progress& progress) {
    for (std::uint64_t offset = 0; offset < file.size;) {
      std::string place;
      put_be(place, offset);
      const auto bytes = node_.ask_for<std::string>(query({folder_, file.name, place}));
      if (!bytes) {
        return failure_of_node(bytes.error());
      }
      if (bytes->empty() || bytes->size() > file.size - offset) {
        return unreadable(file.name, EIO);
      }
      for (std::size_t at = 0; at < bytes->size(); at += piece_bytes) {
        if (auto added = add(std::string_view(*bytes).substr(at, piece_bytes), progress); !added) {
          return failure_of(added.error(), "backup");
        }
      }
      offset += bytes->size();
    }
    return std::nullopt;
  }

  Outcome copy(const std::string& name, cli::Progress& progress) {
    constexpr std::chrono::seconds longest_silence(10);
    const auto file = open_regular_file(path_of(name));
    if (!file) {
      return unreadable(name, file.error());
    }
    const std::uint64_t size = (*file)->size();
    for (std::uint64_t offset = 0; offset < size; offset += piece_bytes) {
      const std::string piece = (*file)->read(offset, piece_bytes);
      if (piece.size() != std::min(piece_bytes, size - offset)) {
        return unreadable(name, EIO);
      }
      if (auto added = add(piece, progress); !added) {
        return failure_of(added.error(), "backup");
      }
      if (Clock::now() > asked_ + longest_silence) {
        if (Outcome failure = ask_to_check("")) {
          return failure;
        }
      }
    }
    return std::nullopt;
  }

  FileResult<void> add(std::string_view piece, cli::Progress& progress) {
    const BlockHead head = head_of_piece(piece);
    const IndexEntry* const known = known_.see(head);
    const auto entry = TRY(known != nullptr ? backup_.reuse(*known)
                                            : backup_.store(head, encode_block({head, piece})));
    backup_.index().blocks.push_back(entry);
    bytes_ += piece.size();
    progress.show(bytes_, 0);
    pace_.wait(bytes_);
    return {};
  }

  // An empty name only tells the node that the backup continues.
  Outcome ask_to_check(const std::string& name) {
    const auto checked = node_.ask({query({folder_, name})});
    asked_ = Clock::now();
    return checked ? std::nullopt : Outcome(failure_of_node(checked.error()));
  }

  cli::Failure failure_of_node(const Error& error) {
    has_lost_folder_ = error.code != ErrorCode::storage;
    return has_lost_snapshot(error) ? lost_snapshot(error, session_)
                                    : failure_of(error, "backup", session_);
  }

  std::string path_of(const std::string& name) const { return folder_ + "/" + name; }

  cli::Failure unreadable(const std::string& name, int error) const {
    FileProblem problem{
        .what = fmt::format("cannot read {}: {}", path_of(name), std::strerror(error)),
        .where = session_.where()};
    if (error == EACCES) {
      problem.cause = "only the user of the node can read its data directory";
      problem.advice = "run kvctl as that user or as root, or upgrade the node";
    } else if (error == ENOENT && bytes_ == 0) {
      problem.cause = "the node runs on another machine, or in a container";
      problem.advice = "run kvctl where the node runs, or upgrade the node";
    } else if (error == ENOENT) {
      problem.cause = "the node has stopped";
      problem.advice = "run the backup again; earlier backups are unaffected";
    }
    return failure_of(problem, "backup");
  }

  cli::Session& session_;
  NodeQueries node_;
  BackupWriter& writer_;
  NewBackup backup_;
  KnownBlocks known_;
  cli::Pace pace_;
  NodeFacts facts_;  // before the copy
  std::string folder_;
  bool is_remote_ = false;
  bool has_lost_folder_ = false;
  Clock::time_point asked_ = Clock::now();
  std::uint64_t bytes_ = 0;
};

}  // namespace

std::expected<Index, cli::Failure> copy_files(cli::Session& session, BackupWriter& writer,
                                              const BackupFile* earlier,
                                              const CopyOptions& options) {
  return FileCopy(session, writer, earlier, options).run();
}

}  // namespace starling::backup
