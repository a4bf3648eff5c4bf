#include "storage/rocksdb/directory.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <fcntl.h>
#include <optional>
#include <string>
#include <string_view>
#include <sys/file.h>
#include <system_error>
#include <unistd.h>

#include <fmt/format.h>

#include "common/try.h"
#include "storage/disk/errors.h"
#include "storage/disk/facts.h"
#include "storage/disk/position_file.h"

namespace starling {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view format_first_line = "starling data directory\n";

std::string os_message(const std::error_code& error) { return error.message(); }

StoreResult<void> ensure_exists(const fs::path& path) {
  std::error_code error;
  const fs::file_status status = fs::status(path, error);
  if (fs::is_directory(status)) {
    return {};
  }
  if (fs::exists(status)) {
    return std::unexpected(refused(fmt::format(
        "data directory {} is not a directory; name a directory with --data", path.string())));
  }
  const fs::path parent = path.has_parent_path() ? path.parent_path() : fs::path(".");
  if (!fs::is_directory(parent, error)) {
    return std::unexpected(refused(
        fmt::format("data directory {} cannot be created: its parent {} does not exist or is not a "
                    "directory; a mount may be missing; create the parent or correct --data",
                    path.string(), parent.string())));
  }
  if (!fs::create_directory(path, error) && error) {
    return std::unexpected(
        refused(fmt::format("data directory {} cannot be created: {}; check the permissions of {}",
                            path.string(), os_message(error), parent.string())));
  }
  return sync_directory(parent);
}

// If the first start ends before FORMAT is written, it leaves only these files.
bool is_left_by_first_start(std::string_view name) {
  constexpr std::array<std::string_view, 7> ours{"LOCK",  "FORMAT.tmp", "outside",   "outside.tmp",
                                                 "facts", "facts.tmp",  "lost+found"};
  return std::ranges::find(ours, name) != ours.end();
}

// True if the directory has no FORMAT yet. An error if it then has files of another program.
StoreResult<bool> is_new(const fs::path& path) {
  std::error_code error;
  if (fs::exists(path / "FORMAT", error)) {
    return false;
  }
  fs::directory_iterator entries(path, error);
  for (; !error && entries != fs::directory_iterator(); entries.increment(error)) {
    const std::string name = entries->path().filename().string();
    if (!is_left_by_first_start(name)) {
      return std::unexpected(
          refused(fmt::format("directory {} is not empty and has no FORMAT file, so it is not "
                              "Starling's (it holds {}); "
                              "nothing was changed; name an empty or new directory with --data",
                              path.string(), name)));
    }
  }
  if (error) {
    return std::unexpected(
        refused(fmt::format("data directory {} cannot be read: {}; check its "
                            "permissions",
                            path.string(), os_message(error))));
  }
  return true;
}

StoreResult<FileDescriptor> lock(const fs::path& path) {
  const fs::path file = path / "LOCK";
  FileDescriptor lock(::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644));
  if (!lock.is_open()) {
    const std::error_code error(errno, std::generic_category());
    return std::unexpected(refused(
        fmt::format("data directory {} is not writable: {}; check its owner, its permissions "
                    "and whether the disk is mounted read-only",
                    path.string(), os_message(error))));
  }
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
    const std::string holder = read_small_file(file, 20).value_or("");
    return std::unexpected(refused(fmt::format(
        "data directory {} is in use by process {}; stop that process or give this one a directory "
        "of its own",
        path.string(), holder.empty() ? "(unknown)" : holder)));
  }
  const std::string pid = std::to_string(::getpid());
  if (::ftruncate(lock.get(), 0) != 0 ||
      ::pwrite(lock.get(), pid.data(), pid.size(), 0) != static_cast<ssize_t>(pid.size())) {
    return std::unexpected(error_from_errno("writing", file));
  }
  return lock;
}

// Reads the line "format V". Drafts of format 0 had more text after it. That text does not matter,
// because format 0 is not read.
std::optional<unsigned> parse_format(std::string_view text) {
  constexpr std::string_view label = "format ";
  if (!text.starts_with(format_first_line) || !text.ends_with('\n')) {
    return std::nullopt;
  }
  text.remove_prefix(format_first_line.size());
  if (!text.starts_with(label)) {
    return std::nullopt;
  }
  text.remove_prefix(label.size());
  unsigned version = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), version);
  const bool alone = error == std::errc() && *end == '\n';
  const bool draft = error == std::errc() && version == 0 && *end == ' ';
  return alone || draft ? std::optional(version) : std::nullopt;
}

StoreResult<void> write_format(const fs::path& path, unsigned format) {
  return write_small_file(path / "FORMAT", fmt::format("{}format {}\n", format_first_line, format));
}

StoreResult<unsigned> check_format(const fs::path& path) {
  auto text = TRY(read_small_file(path / "FORMAT"));
  const auto format = parse_format(text);
  if (!format) {
    return std::unexpected(refused(
        fmt::format("{} does not say that this is a Starling data directory: it is corrupt or "
                    "belongs to another program; name another directory with --data, or {}",
                    (path / "FORMAT").string(), restore_advice())));
  }
  if (*format > directory_format_version) {
    return std::unexpected(
        refused(fmt::format("data directory {} was written by a newer Starling: it has format {} "
                            "and this program knows "
                            "up to {}; nothing was changed; start the newer program",
                            path.string(), *format, directory_format_version)));
  }
  if (*format == 0) {
    return std::unexpected(refused(fmt::format(
        "data directory {} was written before format 1 was settled, and cannot be read any more; "
        "nothing was changed; run the program that wrote it and `kvctl export`, then `kvctl "
        "import` into an empty directory, or start with an empty one and --join",
        path.string())));
  }
  return *format;
}

// Writes FORMAT last. So a directory with FORMAT has all files that must exist from the start.
StoreResult<void> initialise(const fs::path& path) {
  TRY(write_small_file(path / "outside", encode_position(0)));
  TRY(write_small_file(path / "facts", encode_facts({})));
  return write_format(path, first_directory_format);
}

// Deletes the files of checkpoints that were not complete when the process ended.
StoreResult<void> empty_incoming(const fs::path& incoming) {
  std::error_code error;
  fs::remove_all(incoming, error);
  if (!error) {
    fs::create_directory(incoming, error);
  }
  if (error) {
    return std::unexpected(refused(fmt::format("{} cannot be emptied: {}; check its permissions",
                                               incoming.string(), os_message(error))));
  }
  return {};
}

}  // namespace

StoreResult<Directory> Directory::open(const fs::path& given) {
  std::error_code ignored;
  fs::path path = fs::absolute(given, ignored).lexically_normal();
  if (!path.has_filename()) {
    path = path.parent_path();  // "data/" names the same directory as "data"
  }
  TRY(ensure_exists(path));
  if (auto is_ours = is_new(path); !is_ours) {  // before the first write into it
    return std::unexpected(is_ours.error());
  }
  auto locked = TRY(lock(path));
  const auto fresh = TRY(is_new(path));  // again: another process may have written FORMAT meanwhile
  if (fresh) {
    TRY(initialise(path));
  }
  const auto format = TRY(check_format(path));
  Directory directory(std::move(path), std::move(locked), format);
  TRY(empty_incoming(directory.incoming()));
  return directory;
}

StoreResult<void> Directory::raise_format(unsigned format) {
  if (format <= *format_) {
    return {};
  }
  auto written = write_format(path_, format);
  if (written) {
    *format_ = format;
  }
  return written;
}

}  // namespace starling
