#include "storage/rocksdb/incoming_folder.h"

#include <algorithm>
#include <cctype>
#include <fcntl.h>
#include <future>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>

#include "common/try.h"
#include "storage/disk/errors.h"
#include "storage/disk/scratch_folder.h"
#include "storage/disk/small_file.h"
#include "storage/rocksdb/state_folder.h"
#include "storage/rocksdb/state_replacement.h"

namespace starling {
namespace {

// Such as "000012.sst" or "MANIFEST-000005". The name comes from another node, and must not lead
// out of the folder.
bool is_state_file_name(std::string_view name) {
  constexpr std::size_t longest = 64;
  return !name.empty() && name.size() <= longest && name.front() != '.' &&
         std::ranges::all_of(
             name, [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '-'; });
}

StoreResult<void> check_room(const FreeSpace& free_space, std::uint64_t bytes,
                             const std::filesystem::path& folder) {
  free_space.ask_again();
  if (free_space.has_room(bytes)) {
    return {};
  }
  return std::unexpected(StoreError{
      StoreError::Code::no_space,
      fmt::format("the disk of {} has no room for {} more bytes of the state; free space",
                  folder.string(), bytes)});
}

StoreResult<void> check_and_sync(const FileDescriptor& file, const std::filesystem::path& path) {
  auto checked = check_state_file(path);
  if (checked && ::fdatasync(file.get()) != 0) {
    return std::unexpected(error_from_errno("syncing", path));
  }
  return checked;
}

class IncomingFolder final : public IncomingFiles {
 public:
  IncomingFolder(StateDatabase& state, ScratchFolder folder, const FreeSpace& free_space)
      : state_(state), folder_(std::move(folder)), free_space_(free_space) {}

  [[nodiscard]] std::filesystem::path files() const { return folder_.path() / "state"; }

  StoreResult<void> append(std::string_view name, std::string_view bytes) override {
    auto done = check_room(free_space_, bytes.size(), folder_.path());
    if (done && (!file_.is_open() || name != path_.filename().native())) {
      done = begin_file(name);
    }
    return done ? write(bytes) : done;
  }

  StoreResult<std::unique_ptr<Snapshot>> finish() override {
    TRY(end_file());
    TRY(await_check());
    TRY(sync_directory(files()));
    return open_state_folder(files());
  }

  StoreResult<std::unique_ptr<CheckpointWriter>> begin_new_state(std::uint64_t position) override {
    return StateReplacement::begin(state_, std::move(folder_), position);
  }

 private:
  StoreResult<void> begin_file(std::string_view name) {
    if (!is_state_file_name(name)) {
      return std::unexpected(refused("the other node sends a file whose name no state has"));
    }
    TRY(end_file());
    path_ = files() / name;
    size_ = 0;
    auto file = TRY(open_file(path_, O_WRONLY | O_CREAT | O_EXCL));
    file_ = std::move(file);
    return {};
  }

  // The disk begins to write at once, so that the sync at the end has little to wait for.
  StoreResult<void> write(std::string_view bytes) {
    auto written = write_part(file_, path_, size_, bytes);
    (void)::sync_file_range(file_.get(), static_cast<off_t>(size_),
                            static_cast<off_t>(bytes.size()), SYNC_FILE_RANGE_WRITE);
    size_ += bytes.size();
    return written;
  }

  // Another thread checks the file while the next one arrives, and while it is still in the page
  // cache. Returns the result for the file before.
  StoreResult<void> end_file() {
    auto before = await_check();
    if (before && file_.is_open()) {
      // If no thread can start, std::async takes its argument again, and `await_check` runs it.
      const auto check = [file = std::make_shared<FileDescriptor>(std::move(file_)), path = path_] {
        return check_and_sync(*file, path);
      };
      check_ = std::async(check);
    }
    return before;
  }
  StoreResult<void> await_check() { return check_.valid() ? check_.get() : StoreResult<void>(); }

  StateDatabase& state_;
  ScratchFolder folder_;
  const FreeSpace& free_space_;
  // The file that is arriving.
  FileDescriptor file_;
  std::filesystem::path path_;
  std::uint64_t size_ = 0;
  std::future<StoreResult<void>> check_;  // its destructor waits, before the folder is deleted
};

}  // namespace

StoreResult<std::shared_ptr<IncomingFiles>> begin_incoming_folder(
    StateDatabase& state, const std::filesystem::path& incoming, const FreeSpace& free_space,
    std::uint64_t bytes) {
  TRY(check_room(free_space, bytes, incoming));
  auto scratch = TRY(ScratchFolder::make(incoming));
  auto folder = std::make_shared<IncomingFolder>(state, std::move(scratch), free_space);
  if (::mkdir(folder->files().c_str(), 0755) != 0) {
    return std::unexpected(error_from_errno("making the folder", folder->files()));
  }
  return folder;
}

}  // namespace starling
