#include "client/kvctl/backup/backup_file.h"

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

#include <fmt/format.h>

#include "client/kvctl/backup/directory.h"
#include "client/kvctl/os/random_id.h"
#include "client/kvctl/os/temporary_file.h"
#include "common/error.h"
#include "common/try.h"
#include "crdt/varint.h"

namespace starling::backup {
namespace {

class OpenFile final : public ByteSource {
 public:
  OpenFile(int file, std::uint64_t size) : file_(file), size_(size) {}
  ~OpenFile() override { ::close(file_); }
  [[nodiscard]] std::uint64_t size() const override { return size_; }
  [[nodiscard]] std::string read(std::uint64_t offset, std::uint64_t size) const override {
    std::string bytes(static_cast<std::size_t>(std::min(size, size_ - std::min(offset, size_))),
                      '\0');
    std::size_t done = 0;
    while (done < bytes.size()) {
      const ssize_t part =
          ::pread(file_, &bytes[done], bytes.size() - done, static_cast<off_t>(offset + done));
      if (part < 0 && errno == EINTR) {
        continue;
      }
      if (part <= 0) {
        break;
      }
      done += static_cast<std::size_t>(part);
    }
    bytes.resize(done);
    return bytes;
  }

 private:
  int file_;
  std::uint64_t size_;
};

constexpr const char* temporary_advice = "set TMPDIR to a directory with room for twice the state";

FileProblem system_problem(std::string_view doing, const std::string& path, int error = errno) {
  const bool full = error == ENOSPC || error == EDQUOT || error == EFBIG;
  return {.what = fmt::format("cannot {} {}: {}", doing, path, std::strerror(error)),
          .where = path,
          .cause = full ? "the disk is full" : "",
          .advice = full ? "free space, or write the backup to another disk" : ""};
}

FileProblem damage(const std::string& path, std::string what, std::string advice = {}) {
  return {.what = std::move(what),
          .where = path,
          .cause = "the file was modified, or copied incompletely",
          .advice = advice.empty() ? "use another copy of the file, or an older backup"
                                   : std::move(advice)};
}

bool begins_like_backup(std::string_view bytes) {
  return bytes.starts_with(file_magic.substr(0, file_magic.size() - 2));
}

// True if the bytes begin with a whole first line that names another version.
bool is_of_later_version(std::string_view bytes) {
  const std::size_t version = file_magic.size() - 2;
  return begins_like_backup(bytes) && bytes.size() == file_magic.size() && bytes[version] >= '1' &&
         bytes[version] <= '9' &&
         (bytes.back() == '\n' || std::isdigit(static_cast<unsigned char>(bytes.back())) != 0);
}

FileProblem corrupt_block(const std::string& path, const IndexEntry& entry, std::string_view why) {
  return damage(path,
                fmt::format("the block at byte {} of {} is corrupt: {}", entry.offset, path, why));
}

// The error is the end of a sentence.
Expected<Block> block_in(std::string_view section, const IndexEntry& entry) {
  const auto content = TRY(decode_section(Section::block, section));
  auto block = decode_block(content);
  if (!block || block->head != entry.head) {
    return errors::corrupt("it does not match the index");
  }
  return std::move(*block);
}

// Returns the path of the file behind a link. Refuses to replace what is no backup.
FileResult<std::string> place_for_backup(const std::string& path) {
  namespace fs = std::filesystem;
  std::error_code error;
  fs::path place = path;
  constexpr int max_links = 40;  // as in Linux
  for (int links = 0; fs::is_symlink(place, error) && links < max_links; ++links) {
    const fs::path target = fs::read_symlink(place, error);
    place = target.is_absolute() ? target : place.parent_path() / target;
  }
  const auto refused = [&](std::string what, std::string advice) {
    return std::unexpected(FileProblem{
        .what = std::move(what), .where = path, .cause = {}, .advice = std::move(advice)});
  };
  const fs::file_status status = fs::status(place, error);
  if ((fs::exists(status) && !fs::is_regular_file(status)) || fs::is_symlink(place, error)) {
    return refused(path + " is not a regular file",
                   "name a file on a disk: a restore reads it in any order");
  }
  if (fs::exists(status) && fs::file_size(place, error) > 0 && !is_backup(place)) {
    return refused(path + " exists and is not a backup",
                   "choose another name, or delete the file first");
  }
  return place;
}

// The needed files of a backup lie beside the file itself, or else beside the link to it.
std::string path_beside(const std::string& backup, const std::string& name) {
  namespace fs = std::filesystem;
  std::error_code ignored;
  const fs::path behind_link = fs::canonical(backup, ignored).replace_filename(name);
  return fs::is_symlink(backup, ignored) && fs::exists(behind_link, ignored)
             ? behind_link
             : fs::path(backup).replace_filename(name);
}

}  // namespace

bool is_backup(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  return file >= 0 &&
         begins_like_backup(OpenFile(file, file_magic.size()).read(0, file_magic.size()));
}

// ---------------------------------------------------------------- writing

FileResult<std::unique_ptr<BackupWriter>> BackupWriter::create(const std::string& wanted,
                                                               Content content) {
  const auto place = TRY(place_for_backup(wanted));
  auto file = PartialFile::create(place, S_IRUSR | S_IWUSR);  // it holds the users' data
  const std::string partial = partial_name(place);
  if (!file && file.error() == EEXIST) {
    return std::unexpected(FileProblem{
        .what = "another kvctl writes a backup to " + place,
        .where = partial,
        .cause = {},
        .advice = "wait until it finishes, or choose another name; if none is running, delete " +
                  partial});
  }
  if (!file) {
    return std::unexpected(system_problem("write", partial, file.error()));
  }
  std::unique_ptr<BackupWriter> writer(new BackupWriter(std::move(*file)));
  TRY(writer->write(first_line(content)));
  return writer;
}

FileResult<std::unique_ptr<BackupWriter>> BackupWriter::create_temporary() {
  const std::string path = temporary_directory() + "/starling-records-" + random_hex_id();
  auto writer = create(path);
  if (!writer) {
    writer.error().advice = temporary_advice;
    writer.error().may_be_valid = true;
    return writer;
  }
  (*writer)->is_temporary_ = true;
  (void)::unlink(partial_name(path).c_str());
  return writer;
}

FileProblem BackupWriter::problem_of_write() const {
  FileProblem problem = system_problem("write", file_.path());
  if (is_temporary_) {
    problem.advice = temporary_advice;
    problem.may_be_valid = true;
  }
  return problem;
}

FileResult<void> BackupWriter::write(std::string_view bytes) {
  constexpr std::uint64_t bytes_per_sync = 2u << 20;
  while (!bytes.empty()) {
    const ssize_t part = ::write(file_.descriptor(), bytes.data(), bytes.size());
    if (part < 0 && errno == EINTR) {
      continue;
    }
    if (part <= 0) {
      return std::unexpected(problem_of_write());
    }
    bytes.remove_prefix(static_cast<std::size_t>(part));
    bytes_ += static_cast<std::uint64_t>(part);
  }
  // The disk begins to write now, so that it has little left to do at the end and does not stop the
  // log of a node on the same disk.
  if (!is_temporary_ && bytes_ - synced_ >= bytes_per_sync) {
    (void)::sync_file_range(file_.descriptor(), static_cast<off_t>(synced_),
                            static_cast<off_t>(bytes_ - synced_), SYNC_FILE_RANGE_WRITE);
    synced_ = bytes_;
  }
  return {};
}

FileResult<BackupWriter::Place> BackupWriter::add_block(std::string_view block) {
  const Place place{bytes_, block.size() + section_extra};
  TRY(write(encode_section(Section::block, block)));
  return place;
}

FileResult<void> BackupWriter::write_end(const Index& index) {
  std::string end;
  put_be(end, bytes_);
  end.append(file_end);
  return write(encode_section(Section::index, encode_index(index)) + end);
}

FileResult<void> BackupWriter::finish(const Index& index) {
  TRY(write_end(index));
  if (!file_.finish()) {
    return std::unexpected(problem_of_write());
  }
  return {};
}

FileResult<Backup> BackupWriter::read_back(const Index& index, std::string path) {
  TRY(write_end(index));
  const int own = ::fcntl(file_.descriptor(), F_DUPFD_CLOEXEC, 0);
  if (own < 0) {
    return std::unexpected(system_problem("read", file_.path()));
  }
  auto file = TRY(BackupFile::open(std::move(path), std::make_unique<OpenFile>(own, bytes_)));
  return FileResult<Backup>(Backup(std::move(file)));
}

// ---------------------------------------------------------------- reading

std::expected<std::unique_ptr<ByteSource>, int> open_regular_file(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW);
  if (file < 0) {
    return std::unexpected(errno);
  }
  struct stat info{};
  const bool is_regular = ::fstat(file, &info) == 0 && S_ISREG(info.st_mode);
  auto bytes = std::make_unique<OpenFile>(file, static_cast<std::uint64_t>(info.st_size));
  if (!is_regular) {
    return std::unexpected(EINVAL);
  }
  return bytes;
}

FileResult<BackupFile> BackupFile::open(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (file < 0) {
    return std::unexpected(system_problem("read", path));
  }
  struct stat info{};
  const bool is_regular = ::fstat(file, &info) == 0 && S_ISREG(info.st_mode);
  auto bytes =
      std::make_unique<OpenFile>(file, is_regular ? static_cast<std::uint64_t>(info.st_size) : 0);
  return open(path, std::move(bytes));
}

FileResult<BackupFile> BackupFile::open(std::string name, std::unique_ptr<ByteSource> bytes) {
  const std::string magic = bytes->read(0, file_magic.size());
  const Content content = magic == file_magic ? Content::records : Content::files;
  if (magic != first_line(content)) {
    const bool is_later = is_of_later_version(magic);
    if (!is_later && begins_like_backup(magic)) {
      return std::unexpected(damage(name, fmt::format("the first line of {} is corrupt", name)));
    }
    return std::unexpected(
        FileProblem{.what = is_later ? name + " was written by a later version"
                                     : name + " is not a Starling backup",
                    .where = name,
                    .cause = {},
                    .advice = is_later ? "use a newer kvctl" : "`kvctl backup` makes one"});
  }
  const std::uint64_t size = bytes->size();
  const std::string end =
      size < file_magic.size() + trailer_size ? "" : bytes->read(size - trailer_size, trailer_size);
  ByteReader trailer(end);
  const auto index_at = trailer.be<std::uint64_t>();
  if (trailer.rest() != file_end || index_at < file_magic.size() || index_at > size) {
    return std::unexpected(
        damage(name, fmt::format("{} is truncated: its end is missing at byte {}", name, size)));
  }
  const std::string last = bytes->read(index_at, size - trailer_size - index_at);
  const auto section = decode_section(Section::index, last);
  auto index = section ? decode_index(*section, content) : std::nullopt;
  if (!index) {
    return std::unexpected(
        damage(name, fmt::format("the index of {} at byte {} is corrupt: {}", name, index_at,
                                 section ? "it does not decode" : section.error().message)));
  }
  return BackupFile(std::move(name), std::move(bytes), std::move(*index));
}

FileResult<std::string> BackupFile::read(const IndexEntry& entry) const {
  const std::string bytes = bytes_->read(entry.offset, entry.size);
  const auto block = block_in(bytes, entry);
  const auto unpack = index_.content() == Content::records ? records_of : piece_of;
  auto records = block ? unpack(*block) : std::unexpected(block.error());
  if (!records) {
    return std::unexpected(corrupt_block(path_, entry, records.error().message));
  }
  return std::move(*records);
}

FileResult<void> BackupFile::check(const IndexEntry& entry) const {
  if (const auto block = block_in(bytes_->read(entry.offset, entry.size), entry); !block) {
    return std::unexpected(corrupt_block(path_, entry, block.error().message));
  }
  return {};
}

FileResult<void> Backup::check_blocks() const {
  for (const IndexEntry& entry : index().blocks) {
    TRY(files_[static_cast<std::size_t>(entry.file)].check(entry));
  }
  return {};
}

FileResult<Backup> Backup::open(const std::string& path) {
  std::error_code ignored;
  const auto chosen =
      TRY(std::filesystem::is_directory(path, ignored) ? newest_backup(path)
                                                       : FileResult<std::string>(path));
  const std::string& name = chosen;
  auto file = TRY(BackupFile::open(name));
  Backup backup(std::move(file));
  const std::vector<NeededFile> needs = backup.index().needs;  // `files_` grows
  for (const NeededFile& needed : needs) {
    const std::string needed_path = path_beside(name, needed.name);
    auto older = BackupFile::open(needed_path);
    const bool is_missing = !older && !std::filesystem::exists(needed_path, ignored);
    if (is_missing || (older && older->index().id != needed.id)) {
      return std::unexpected(FileProblem{
          .what = fmt::format("{} has only the changes since an earlier backup and "
                              "needs {}, which is {}",
                              name, needed.name, is_missing ? "missing" : "another one"),
          .where = needed_path,
          .cause = "it was moved, deleted or replaced",
          .advice = "put it back into the same directory, or use a full backup"});
    }
    if (!older) {
      return std::unexpected(older.error());
    }
    backup.files_.push_back(std::move(*older));
  }
  return backup;
}

}  // namespace starling::backup
